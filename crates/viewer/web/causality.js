/**
 * What led to an event, and what it led to [lamport1978].
 *
 * The events of one lane happen one after another, and a message is sent before it arrives. So the
 * past of an event consists of the first events of each lane. One number per lane is enough to
 * store it: the last of these events. Losses, second copies and faults are events of the network:
 * no node knows of them, and no other event happens because of them.
 */
import { DELIVER, DROP, DUPLICATE, FAULT_BEGIN, FAULT_END, SEND } from './trace.js';

/** @type {(kind: number) => boolean} */
export const isOfNetwork = kind =>
  kind === DROP || kind === DUPLICATE || kind === FAULT_BEGIN || kind === FAULT_END;

/**
 * For each lane the last event that happened before this one, or -1. On the event's own lane, that
 * is the event itself. The past of a loss is that of the sending.
 * @type {(run: Run, event: number) => Int32Array}
 */
export const past = (run, event) => pastOfAll(run, [event]);

/** The same for several events together. @type {(run: Run, all: number[]) => Int32Array} */
export function pastOfAll({ flights: { send }, flightOf, trace: { events, lanes } }, all) {
  const { kind, lane } = events, last = new Int32Array(lanes.length).fill(-1);
  for (const event of all) {
    const start = isOfNetwork(kind[event]) ? send[flightOf[event]] ?? -1 : event;
    if (start > last[lane[start]]) last[lane[start]] = start;
  }
  for (let id = last.reduce((one, other) => Math.max(one, other), -1); id >= 0; id--) {
    if (kind[id] !== DELIVER || id > last[lane[id]] || flightOf[id] < 0) continue;
    const sent = send[flightOf[id]];
    if (sent > last[lane[sent]]) last[lane[sent]] = sent;
  }
  return last;
}

/**
 * For each lane the first event that this one led to, or the number of events.
 * @type {(run: Run, event: number) => Int32Array}
 */
export function future({ flights: { send }, flightOf, trace: { events, lanes } }, event) {
  const { kind, lane, count } = events, first = new Int32Array(lanes.length).fill(count);
  if (!isOfNetwork(kind[event])) first[lane[event]] = event;
  for (let id = event; id < count; id++) {
    if (kind[id] !== DELIVER || flightOf[id] < 0 || id > first[lane[id]]) continue;
    const sent = send[flightOf[id]];
    if (sent >= first[lane[sent]]) first[lane[id]] = id;
  }
  return first;
}

/**
 * The events that directly led to this one, nearest first: for an arrival the sending, otherwise
 * the cause.
 * @type {(run: Run, event: number, most: number) => number[]}
 */
export function causes({ flights, flightOf, trace: { events: { kind, cause } } }, event, most) {
  const chain = [];
  for (let id = event; chain.length < most;) {
    const before = flights.send[kind[id] === SEND ? -1 : flightOf[id]] ?? cause[id];
    if (before < 0 || before >= id) break;
    chain.push(id = before);
  }
  return chain;
}
