/** What became of each order that a machine has written, according to the events of its run. */
import { CRASH, SYNCED } from '../../trace.js';
import { origins } from '../calls.js';

/**
 * A time that never comes is Infinity. An order without a `call` was there from the start.
 * @typedef {object} Order
 * @property {string} number
 * @property {Call | undefined} call
 * @property {number} writtenAt
 * @property {number} syncedAt
 * @property {number} lostAt
 */

/** How often the power has been cut so far. @type {(film: Film, now: Now) => number} */
export const powerCuts = ({ run }, { event }) =>
  run.trace.events.kind.filter((kind, id) => kind === CRASH && id <= event).length;

/**
 * `counter` names the shape with the last order's number. The first sync or crash after a write
 * decides its fate.
 * @type {(film: Film, counter: string) => Order[]}
 */
export function ordersOf({ states, run, calls }, counter) {
  const { events } = run.trace;
  const [part] = states.shape.get(counter) ?? [];
  const operations = origins(run);

  return part.events.flatMap((event, nth) => {
    const shape = part.values[nth];
    const call = calls.find(({ id }) => id === operations[event]);
    // A restart changes the counter too, but writes no order.
    if (shape?.kind !== 'value' || (!call && nth > 0)) return [];

    const fate = events.kind.findIndex((kind, id) => id > event && [SYNCED, CRASH].includes(kind));
    /** @type {(kind: number) => number} */
    const timeOf = kind => (events.kind[fate] === kind ? events.at[fate] : Infinity);

    return {
      number: shape.text,
      call,
      writtenAt: events.at[event],
      syncedAt: timeOf(SYNCED),
      lostAt: timeOf(CRASH),
    };
  });
}
