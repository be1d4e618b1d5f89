/** A history of a register in Jepsen's EDN, with faults and one wrong read. */
import { numbers } from './random.js';

/** Five clients send `count` requests. In a fault they wait longer, and some get no answer. */
export function history(count) {
  const next = numbers(1), events = [], processes = [0, 1, 2, 3, 4], free = [0, 0, 0, 0, 0];
  const add = (ms, process, type, f, value) => events.push([ms,
    `{:process ${process} :type :${type} :f :${f} :value ${value} :time ${Math.round(ms * 1e6)}}`]);
  let now = 0, value = 'nil';
  for (let at = 0; at < count; at++) {
    const client = free.indexOf(Math.min(...free)), process = processes[client], part = at / count;
    now = Math.max(now + 10 + next(30), free[client] + 1);
    const fault = { 0.2: 'start-partition', 0.4: 'stop-partition', 0.6: 'kill', 0.7: 'start' }[part];
    for (const ms of fault ? [now - 2, now - 1] : []) add(ms, ':nemesis', 'info', fault, '[:n1 :n2]');
    const isSlow = (part >= 0.2 && part < 0.4) || (part >= 0.6 && part < 0.7);
    const f = at === count / 2 || next(2) ? 'read' : 'write';
    const type = isSlow ? ['ok', 'fail', 'ok', 'info'][next(4)] : 'ok';
    free[client] = now + (type === 'info' ? 1000 : (1 + next(400) / 100) * (isSlow ? 30 : 1));
    if (f === 'write' && type === 'ok') value = at;
    add(now, process, 'invoke', f, f === 'read' ? 'nil' : at);
    add(free[client], process, type, f, f === 'write' ? at : at === count / 2 ? -1 : value);
    if (type === 'info') processes[client] += 5;
  }
  return events.sort((a, b) => a[0] - b[0]).map(([, line]) => `${line}\n`).join('');
}
