/**
 * Makes a long run: five nodes with a leader, its followers, ten clients, partitions, crashes, lost
 * messages. `node large.js EVENTS FILE` writes it into a file.
 */
import { writeFileSync } from 'node:fs';
import { pathToFileURL } from 'node:url';
import { written } from './write.js';

const NODES = 5, CLIENTS = 10;
const LABELS = ['Append', 'AppendOk', 'Vote', 'VoteOk', 'write', 'write_ok'];

/** The run as plain objects, in order of time. */
export function large(count) {
  let seed = 7;
  const random = below => {
    seed = (Math.imul(seed, 1664525) + 1013904223) >>> 0;
    return Math.floor(seed / 2 ** 32 * below);
  };
  const events = [], messages = [], operations = [], later = [];
  const add = event => events.push(event) - 1;
  const send = (at, lane, to, label, cause) => {
    const message = messages.push({ label }) - 1;
    const sent = add({ at, lane, cause, event: 'send', to, message, source: -1 });
    later.push({ at: at + 200000 + random(4000000), lane: to, from: lane, message, cause: sent, label });
  };
  let at = 0, leader = 0;
  for (let lane = 0; lane < NODES; lane++) {
    const cause = add({ at, lane, event: 'start' });
    add({ at, lane, cause, event: 'role', text: lane === leader ? 1 : 0 });
  }
  const asked = new Map();
  while (events.length < count) {
    at += 20000 + random(60000);
    later.sort((a, b) => a.at - b.at);
    while (later[0]?.at <= at) {
      const { at: now, lane, from, message, cause, label } = later.shift();
      if (random(100) < 2) {
        add({ at: now, lane: from, cause, event: 'drop', reason: random(2), to: lane, message });
        // A client without an answer gives up.
        const client = Math.max(from, lane), operation = asked.get(client);
        if (label < 4 || operation === undefined) continue;
        operations[operation].end = 2;
        add({ at: now, lane: client, event: 'complete', operation });
        asked.delete(client);
        continue;
      }
      const got = add({ at: now, lane, cause, event: 'deliver', from, message });
      if (label === 0) send(now, lane, from, 1, got);
      if (label === 4) {
        for (let to = 0; to < NODES; to++) if (to !== lane) send(now, lane, to, 0, got);
        send(now, lane, from, 5, got);
      }
      if (label === 5 && asked.has(lane)) {
        operations[asked.get(lane)].completed = now;
        add({ at: now, lane, cause: got, event: 'complete', operation: asked.get(lane) });
        asked.delete(lane);
      }
    }
    const client = NODES + random(CLIENTS);
    if (!asked.has(client)) {
      const operation = operations.push({
        end: 0, process: client - NODES, node: leader, invoked: at, request: `write x=${at}`, answer: '',
      }) - 1;
      asked.set(client, operation);
      send(at, client, leader, 4, add({ at, lane: client, event: 'invoke', operation }));
    }
    if (random(2000) === 0) {
      add({ at, lane: leader, event: 'role', text: 0 });
      leader = random(NODES);
      add({ at, lane: leader, event: 'role', text: 1 });
    }
  }
  return {
    about: { program: 'large', workload: 'lin-kv', time: 'virtual', verdict: 'valid' },
    lanes: Array.from({ length: NODES + CLIENTS }, (_, lane) =>
      lane < NODES ? { name: `n${lane + 1}`, kind: 0 } : { name: `c${lane - NODES + 1}`, kind: 1 }),
    texts: ['follower', 'leader'], labels: LABELS, messages, operations, events,
  };
}

if (import.meta.url === pathToFileURL(process.argv[1] ?? '').href) {
  const [count, file] = process.argv.slice(2);
  writeFileSync(file, Buffer.from(written(large(Number(count)))));
}
