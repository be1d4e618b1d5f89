/**
 * The rows of a sequence diagram.
 *
 * IDEA   Each message and each note has a row, in the order of the events. Equal messages share
 *        one, if the order on each lane allows it. An arrow ends in its own row, unless something
 *        happens to its receiver while it is on its way: only then does it slope.
 */
import { textWidth } from '../../text.js';
import { DELIVER, START, TIMER_FIRE } from '../../trace.js';
import { STATES, stateNamed } from '../../vocabulary.js';
import { eventAt, linesOf, nameOf, status } from '../film.js';

/** How many rows back a message looks for its equals. */
const REACH = 4;
/** A longer run shows only its end. */
const ITEMS_MAX = 3000;
const CRASH_NOTE = 'crashes';

/** @typedef {{ fill: string, stroke: string, ink: string }} Look */
/**
 * An arrow, or a note if it has no `to`. Lanes are names. `row` and `lands` are the rows in which
 * it begins and ends.
 * @typedef {{ event: number, at: number, from: string, to?: string, text: string, look?: Look,
 * flight?: Flight, call?: Call, isAnswer?: boolean, isLost?: boolean, row: number, lands: number,
 * repeats: number[] }} Line
 */

/**
 * Besides shapes, or one node's shape as in `count@n2`, `role` adds the roles, and `once` leaves
 * out what a link has carried before.
 * @type {(film: Film, shapes: string[]) => Line[]}
 */
export function lines(film, shapes) {
  const start = film.begin ? eventAt(film, film.begin) : -1;
  /** @type {Line[]} */
  const all = [];
  /** @type {(event: number, from: string, text: string, more?: Partial<Line>) => unknown} */
  const add = (event, from, text, more) =>
    text &&
    all.push({
      event,
      at: film.run.trace.events.at[Math.floor(event)],
      from,
      text,
      row: 0,
      lands: 0,
      repeats: [],
      ...more,
    });
  for (const call of film.calls.filter(({ first }) => first > start)) {
    const node = nameOf(film, call.node),
      isLost = status(film, call.node, call.first).isDown;
    add(call.first, call.who, call.request, { to: node, call, isLost });
    if (call.last < 0) continue;
    if (call.isAnswered) add(call.last, node, call.answer, { to: call.who, call, isAnswer: true });
    else add(call.last, call.who, call.answer, { look: STATES.plain, call });
  }
  const seen = new Set();
  for (const flight of film.flights.filter(({ first }) => first > start)) {
    const key = `${flight.from} ${flight.to} ${flight.text}`;
    if (shapes.includes('once') && seen.has(key)) continue;
    if (!flight.isLost) seen.add(key);
    const [from, to] = [flight.from, flight.to].map(node => nameOf(film, node));
    add(flight.first, from, flight.text, { to, flight, isLost: flight.isLost });
  }
  for (let node = 0; node < film.states.nodes; node++) {
    const own = shapes.map(name => name.replace(new RegExp(`@n${node + 1}$`), ''));
    for (const [event, text, look] of notes(film, node, own, start)) {
      add(event, nameOf(film, node), text, event > start + 0.5 ? { look } : { look, at: 0 });
    }
  }
  return all.sort((a, b) => a.event - b.event).slice(-ITEMS_MAX);
}

/**
 * What happens to a node, and what it stores. A change stands before the messages of its handler.
 * @type {(film: Film, node: number, shapes: string[], start: number) => [number, string, Look][]}
 */
function notes(film, node, shapes, start) {
  const {
    run: {
      gaps,
      roles,
      trace: { events },
    },
    states,
    lesson,
  } = film;
  /** @type {(event: number) => number} */
  const handler = event =>
    [DELIVER, TIMER_FIRE, START].includes(events.kind[event]) ||
    !(events.cause[event] >= 0 && events.cause[event] < event)
      ? event
      : events.cause[event];
  /** @type {[number, string, Look][]} */
  const all = [];
  for (const { begin, end, isPause } of gaps[node]) {
    const look = isPause ? STATES.paused : STATES.down;
    all.push([Math.max(begin, start), isPause ? 'pauses' : CRASH_NOTE, { ...look, ink: 'ink' }]);
    if (end < events.count) all.push([end, isPause ? 'wakes up' : 'restarts', STATES.plain]);
  }
  for (const { begin, end, name } of shapes.includes('role') ? roles[node] : []) {
    const text = lesson.say(`role: ${name}`) ?? lesson.words(name);
    const look = stateNamed(name) ?? stateNamed(text) ?? STATES.changed;
    if (end > start) all.push([Math.max(handler(begin), start) + 0.25, text, look]);
  }
  const changes = shapes.flatMap(name => states.shape.get(name)?.[node].events ?? []);
  let known = /** @type {string[]} */ ([]);
  for (const event of [start, ...new Set(changes.filter(it => it > start).sort((a, b) => a - b))]) {
    const shown = linesOf(film, node, event, shapes),
      fresh = shown.filter(it => !known.includes(it));
    const at = event === start ? start : Math.max(start + 1, handler(event));
    const text = fresh.join(', ');
    all.push([at + 0.5, text, stateNamed(text) ?? STATES.changed]);
    known = shown;
  }
  return all.filter(([event]) => event >= start);
}

/**
 * Gives each line its row, and leaves out those that only repeat a lost message.
 * @type {(film: Film, all: Line[], x: (lane: string) => number, width: number) => Line[][]}
 */
export function rows(film, all, x, width) {
  /** @type {Line[][]} */
  const placed = [];
  /** The last row in which each lane has done or received something. @type {Map<string, number>} */
  const busy = new Map();
  /** The last row in which each lane has crashed. @type {Map<string | undefined, number>} */
  const crashed = new Map();
  const steps = all
    .flatMap(line => [
      { line, event: line.event, isEnd: false },
      ...(line.to && (!line.isLost || isLostToCrash(film, line))
        ? [{ line, event: line.flight ? line.flight.last : line.event, isEnd: true }]
        : []),
    ])
    .filter(({ event }) => event >= 0)
    .sort((a, b) => a.event - b.event);
  /** @type {(time: number) => number} */
  const paragraph = time => film.paragraphs.findLastIndex(({ from }) => from < time);
  for (const { line, isEnd } of steps) {
    const crashRow = crashed.get(line.to) ?? -1;
    if (isEnd && line.isLost) {
      line.lands = Math.max(line.row, crashRow);
      // The restart must come below the message that the crash has swallowed.
      busy.set(line.to ?? '', Math.max(busy.get(line.to ?? '') ?? 0, line.lands));
      continue;
    }
    if (isEnd) {
      const isSlow = line.flight && line.flight.ends - line.at > 3 * film.beat && !film.isStepped;
      const after = busy.get(line.to ?? '') ?? 0;
      if (!isSpare(line, placed))
        line.lands = Math.max(line.row, isSlow ? placed.length - 1 : after);
      busy.set(line.to ?? '', Math.max(after, line.lands));
      continue;
    }
    const last = busy.get(line.from) ?? -1;
    const row = placed.findIndex(
      (others, nth) =>
        nth >= placed.length - REACH &&
        nth > crashRow &&
        (nth > last || (nth === last && others.some(it => it.to && it.from === line.from))) &&
        paragraph(others[0].at) === paragraph(line.at) &&
        others.every(other => fits(line, other, x, width)),
    );
    const twin = placed[row]?.find(it => it.from === line.from && it.to === line.to);
    line.row = line.lands = row < 0 ? placed.push([]) - 1 : row;
    if (twin) twin.repeats.push(line.at);
    else placed[line.row].push(line);
    busy.set(line.from, line.row);
    if (line.text === CRASH_NOTE) crashed.set(line.from, line.row);
  }
  return placed;
}

/** Whether a message reaches a node that is down. @type {(film: Film, line: Line) => boolean} */
const isLostToCrash = (film, { flight }) =>
  flight !== undefined && flight.ends > flight.sent && status(film, flight.to, flight.last).isDown;

/**
 * Whether a message only says what its receiver has just heard from somebody else, such as a vote
 * beyond the majority. It may end in its own row: its order tells nothing.
 * @type {(line: Line, placed: Line[][]) => boolean}
 */
const isSpare = ({ to, text, row, flight }, placed) =>
  placed
    .slice(Math.max(0, row - REACH), row + 1)
    .flat()
    .some(it => it.to === to && it.text === text && Number(it.flight?.ends) < Number(flight?.ends));

/** @type {(line: Line, other: Line, x: (lane: string) => number, width: number) => boolean} */
function fits(line, other, x, width) {
  if (line.to) {
    const isTwin = line.from === other.from && line.to === other.to;
    return (
      Boolean(line.flight && other.flight) &&
      line.text === other.text &&
      line.flight?.isLie === other.flight?.isLie &&
      (!isTwin || Boolean(line.isLost && other.isLost))
    );
  }
  const [one, two] = [line, other].map(({ text, from }) => {
    const half = textWidth(text, 12, true) / 2 + 5;
    return { half, middle: Math.min(Math.max(x(from), half), width - half) };
  });
  return !other.to && Math.abs(one.middle - two.middle) >= one.half + two.half;
}
