/** The operations of a film, in the words of its lesson, and the events that each has caused. */
import { DELIVER, INVOKE } from '../trace.js';
import { exchange, laneName } from '../words.js';

/** @type {(run: Run, lesson: Lesson) => Call[]} */
export function calls(run, { say, words }) {
  const { operations, events } = run.trace;
  return Array.from({ length: operations.count }, (_, id) => {
    const [first, last] = [run.invoked[id], run.completed[id]];
    const asked = operations.request.get(id),
      raw = exchange(run, id);
    const outcome = /** @type {const} */ (['ok', 'failed', 'unknown'])[operations.end[id]];
    const usual = outcome === 'unknown' ? 'no answer' : operations.answer.get(id) || outcome;
    return {
      id,
      who: words(laneName(run, events.lane[first])),
      node: operations.node[id],
      begin: operations.invoked[id],
      end: last < 0 ? Infinity : events.at[last],
      first,
      last,
      asked,
      raw,
      request: say(asked) ?? words(asked),
      answer: say(`answer ${raw}`) ?? words(usual),
      outcome,
      isAnswered: outcome !== 'unknown' || events.kind[events.cause[last]] === DELIVER,
    };
  }).filter(({ first, request }) => first >= 0 && request);
}

/** For each event the operation that has led to it, or -1. @type {(run: Run) => Int32Array} */
export function origins({ flights, flightOf, trace: { events } }) {
  const all = new Int32Array(events.count).fill(-1);
  for (let id = 0; id < events.count; id++) {
    const before = events.kind[id] === DELIVER ? flights.send[flightOf[id]] : events.cause[id];
    all[id] = events.kind[id] === INVOKE ? events.ref[id] : (all[before] ?? -1);
  }
  return all;
}

/**
 * Whether the finding is known by now, and this is the last of its operations: the one that tells.
 */
export function isWrong(
  /** @type {Film} */ { finding, run },
  /** @type {Call} */ { id },
  /** @type {number} */ time,
) {
  if (!finding?.operations.includes(id) || time < finding.at) return false;

  // An operation that began earlier can still be the one whose response completes the error.
  const answered = finding.operations.filter(it => run.trace.operations.end[it] === 0);
  const newest = Math.max(...finding.operations);
  if (!answered.includes(newest)) return id === newest;

  return run.completed[id] === Math.max(...answered.map(it => run.completed[it]));
}

/**
 * The operations that belong to this moment: those that are open, or have ended in this paragraph.
 * @type {(film: Film, now: Now) => Call[]}
 */
export const present = (film, { time, from }) =>
  film.calls.filter(({ begin, end }) => film.begin <= begin && begin <= time && end > from);
