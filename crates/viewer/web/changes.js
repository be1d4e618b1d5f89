/** The possible changes of a run. The server repeats the run with one of them. */
import { LOST } from './links.js';
import { FAULT_BEGIN, NODE } from './trace.js';
import { label, laneName, visible } from './words.js';

/** @typedef {{ event: number, change: Record<string, any> }} Change */

/** The reason of a loss: a partition stopped the message. */
const CUT_OFF = 1;
/** How much later a message arrives, in nanoseconds. */
const LATER = 1e8;

/**
 * The possible changes at an event, each with its text. Without an event: the run without one of
 * its faults.
 * @type {(run: Run, id: number) => [string, Change][]}
 */
export function changes(run, id) {
  const { flights, flightOf, trace: { about, lanes, events } } = run;
  const { kind, lane, peer, at, ref, extra } = events;
  /** @type {[string, Change][]} */
  const all = [];
  /** @type {(event: number, text: string, change: Record<string, any>) => void} */
  const add = (event, text, change) => { all.push([text, { event, change }]); };
  /** @type {(lane: number) => boolean} */
  const isNode = lane => lanes[lane]?.kind === NODE;
  const flight = flightOf[id] ?? -1, send = flights.send[flight], end = flights.end[flight];
  // A partition would stop the message at any time.
  const isCut = flights.fate[flight] === LOST && extra[end] === CUT_OFF;
  const from = lane[send], to = peer[send];
  if (flight >= 0 && !isCut && isNode(from) && isNode(to) && from !== to) {
    const name = `${label(run, ref[send])} to ${laneName(run, to)}`;
    if (flights.fate[flight] !== LOST) add(send, `${name} is lost`, { do: 'lose' });
    add(send, `${name} arrives first`, { do: 'arrive_first' });
    const arrival = Math.max(at[send], at[end] ?? 0) + LATER;
    add(send, `${name} arrives 100 ms later`, { do: 'arrive', at_ns: arrival });
  }
  if (id >= 0 && isNode(lane[id]) && kind[id] < FAULT_BEGIN) {
    const node = laneName(run, lane[id]);
    add(id, `${node} crashes here`, { do: 'crash' });
    add(id, `${node} is cut off from here on`, { do: 'cut_off', node: lane[id] });
  }
  for (const { begin, end, text } of about.faults) {
    if (begin === null || (id >= 0 && (begin > id || (end ?? Infinity) < id))) continue;
    add(begin, `without the fault: ${visible(text, 60)}`, { do: 'spare' });
  }
  return all;
}
