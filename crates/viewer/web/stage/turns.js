/**
 * Timing for turn-based figures. After each move the cluster runs for one turn and then waits, so
 * the outcome never depends on how quickly the reader clicks.
 */
import { flying } from './film.js';

/** How long a message takes to cross the screen, in milliseconds. */
const HOP = 650;
/** How much longer a turn may last so that its messages can arrive, in beats. */
const OVERTIME = 6;
/** A turn with more changes than this plays faster, so that it doesn't drag on. */
const CHANGES_MAX = 8;

/** The length of a turn, or 0 if the figure runs continuously. @type {(film: Film) => number} */
export function turnLength({ lesson }) {
  const option = lesson.views.flatMap(it => it.args).find(it => it.startsWith('turn '));
  return option ? parseInt(option.slice('turn '.length)) * 1e6 : 0;
}

/** Whether a figure has rules to switch off. @type {(film: Film) => boolean} */
export const isChallenge = film => turnLength(film) > 0 && Boolean(film.header.sliders?.length);

/** When the turn that starts at this time ends. @type {(film: Film, start: number) => number} */
export function turnEnd(film, start) {
  const due = start + turnLength(film);
  let end = due;
  for (const { sent, gone } of film.flights) {
    if (sent <= end && gone < due + OVERTIME * film.beat) end = Math.max(end, gone);
  }
  return Math.min(Math.ceil(end), film.header.end);
}

/** The times at which a node's role or visible state changes. @type {(film: Film) => number[]} */
const changeTimes = ({ states, run }) =>
  [
    ...[...states.shape.values()].flat().flatMap(part => part.events),
    ...run.roles.flat().map(role => role.begin),
  ].map(event => run.trace.events.at[event]);

/**
 * The time to show after `passed` milliseconds of playback. Playback skips the gaps between
 * messages, hurries through long waits, and jumps to the end once nothing more will change.
 * @type {(film: Film, turn: { start: number, end: number }, time: number, passed: number) =>
 * number}
 */
export function playTurn(film, { start, end }, time, passed) {
  // Such a view animates what happens inside a node, so no moment of the turn is idle.
  const isSteady = film.lesson.views.some(({ args }) => args.includes('steady'));
  if (isSteady) return Math.min(end, time + (passed * film.beat) / HOP);

  const changes = changeTimes(film).filter(at => start <= at && at <= end);
  const next = Math.min(...changes.filter(at => at > time));
  const isQuiet = flying(film, time).length === 0;
  if (next === Infinity) {
    const isOver = isQuiet || time > Math.max(start, ...changes) + 2 * film.beat;
    return isOver ? end : Math.min(end, time + (passed * film.beat) / HOP);
  }
  if (isQuiet) return Math.min(next, film.flights.find(it => it.sent > time)?.sent ?? end);
  const haste = Math.max(1, new Set(changes).size / CHANGES_MAX);
  return Math.min(end, time + (haste * passed * Math.max(film.beat, (next - time) / 1.5)) / HOP);
}
