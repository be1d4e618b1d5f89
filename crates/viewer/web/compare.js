/** Two runs that were the same up to an event. */
import { FAULT_BEGIN, FAULT_END, SEND } from './trace.js';

/**
 * The first event in which two runs differ. The numbers of faults are not compared: if one run
 * lacks a fault, all later faults have other numbers.
 * @type {(one: Trace, other: Trace) => number}
 */
export function difference(one, other) {
  const a = one.events, b = other.events, least = Math.min(a.count, b.count);
  for (let id = 0; id < least; id++) {
    const kind = a.kind[id];
    if (kind !== b.kind[id] || a.at[id] !== b.at[id] || a.lane[id] !== b.lane[id]) return id;
    if (a.cause[id] !== b.cause[id] || a.peer[id] !== b.peer[id]) return id;
    if (kind === FAULT_BEGIN || kind === FAULT_END) continue;
    const ref = a.ref[id];
    if (ref !== b.ref[id]) return id;
    if (kind === SEND && one.messages.label[ref] !== other.messages.label[ref]) return id;
  }
  return least;
}

/**
 * The first `count` events of a run, without any information about the rest.
 * @type {(trace: Trace, count: number) => Trace}
 */
export function until(trace, count) {
  const { events, operations, about } = trace;
  if (count >= events.count) return trace;
  /** @type {any} */
  const cut = { count };
  for (const [name, column] of Object.entries(events)) {
    if (typeof column !== 'number') cut[name] = column.subarray(0, count);
  }
  const now = events.at[count - 1], isKnown = operations.completed.map(at => Number(at <= now));
  const end = operations.end.map((end, at) => isKnown[at] ? end : 2);
  const faults = about.faults.filter(({ begin }) => begin !== null && begin < count)
    .map(fault => fault.end !== null && fault.end < count ? fault : { ...fault, end: count });
  const verdict = /** @type {const} */ ('unknown');
  return {
    ...trace,
    events: cut,
    operations: { ...operations, end },
    about: { ...about, findings: [], story: [], undecided: [], verdict, faults },
  };
}
