/**
 * The three ways to spread a run from left to right: `story`, the events that explain a finding;
 * `order`, every step next to the one before; `time`, to scale.
 */
import { isConversation, LOST, lowerBound } from './links.js';
import { columns, lightened, NAMED, told } from './story.js';
import {
  CRASH, DELIVER, FAULT_BEGIN, FAULT_END, INVOKE, PAUSE, RESUME, START, SYNCED, TIMER_FIRE,
} from './trace.js';

/** A step of 1, 2 or 5 and zeros. @type {(least: number) => number} */
export function niceStep(least) {
  const power = 10 ** Math.floor(Math.log10(Math.max(1, least)));
  return power * ([1, 2, 5].find(step => step * power >= least) ?? 10);
}

/** @type {(run: Run) => Axis} */
export function timeAxis({ trace: { events: { at, count } } }) {
  const begin = at[0] ?? 0;
  const size = Math.max(1000, (at[count - 1] ?? 0) - begin);
  return {
    kind: 'time',
    begin: -size / 100,
    end: size * 1.01,
    least: Math.min(size, 1000),
    place: event => (event < count ? at[event] : at[count - 1]) - begin,
    event: place => lowerBound(at, count, place + begin),
    columns: null,
    spans: [],
    ways: null,
  };
}

/**
 * The places where the operations of a lane begin and end, in turn. They are kept, because each
 * frame needs them, and a run can have a million events.
 * @type {(run: Run, axis: Axis, lane: number) => Float64Array}
 */
export function spansOf({ asked, invoked, completed, trace: { events } }, { spans, place }, lane) {
  return spans[lane] ??= Float64Array.from({ length: asked[lane].length * 2 }, (_, at) => {
    const event = (at % 2 ? completed : invoked)[asked[lane][at >> 1]];
    return place(event < 0 ? events.count : event);
  });
}

/**
 * Four numbers for each message: the places where it is sent and where it arrives, and the lanes of
 * its sender and of its receiver. A lost message has no second place.
 * @type {(run: Run, axis: Axis) => Float64Array}
 */
export function waysOf({ flights, trace: { events: { lane, peer } } }, axis) {
  if (axis.ways) return axis.ways;
  const ways = axis.ways = new Float64Array(flights.count * 4);
  for (let flight = 0; flight < flights.count; flight++) {
    const send = flights.send[flight], end = flights.end[flight], place = axis.place(send);
    ways[flight * 4] = place;
    ways[flight * 4 + 1] = flights.fate[flight] === LOST ? NaN : end < 0 ? place : axis.place(end);
    ways[flight * 4 + 2] = lane[send];
    ways[flight * 4 + 3] = peer[send];
  }
  return ways;
}

const BEGINS_STEP = new Set([
  DELIVER, TIMER_FIRE, INVOKE, SYNCED, START, CRASH, PAUSE, RESUME, FAULT_BEGIN, FAULT_END,
]);

/** @type {(run: Run) => Axis} */
export function orderAxis({ trace: { events: { kind, count } } }) {
  const steps = new Int32Array(count);
  let step = 0;
  for (let id = 0; id < count; id++) {
    if (id && BEGINS_STEP.has(kind[id])) step++;
    steps[id] = step;
  }
  return {
    kind: 'order',
    begin: -0.5,
    end: step + 0.5,
    least: Math.min(step + 1, 4),
    place: event => event < count ? steps[event] : step + 1,
    event: place => lowerBound(steps, count, place),
    columns: null,
    spans: [],
    ways: null,
  };
}

/** The width of a column at which its texts fit. */
export const COLUMN = 56;

/** The maximum number of items in a story. */
const ITEMS = 48;

/**
 * The story of a finding in at most `most` columns; null if the finding names no event.
 * @type {(run: Run, finding: number, numbered: Set<number>, most: number) => Axis | null}
 */
export function storyAxis(run, finding, numbered, most) {
  const items = told(run, finding, ITEMS);
  if (!items.length) return null;
  let all = columns(run, items, numbered);
  while (all.size > most && all.items.length > 6) {
    // A numbered call keeps its column anyway, and makes no sense without its arrow.
    if (isConversation(run.trace) && all.items.every(({ rank }) => rank === NAMED)) break;
    all = columns(run, lightened(all.items), numbered);
  }
  const { events, places, size } = all;
  return {
    kind: 'story',
    begin: -0.35,
    end: size - 0.5,
    least: Math.min(size, 3),
    place: event => {
      const next = lowerBound(events, events.length, event);
      if (events[next] === event) return places[next];
      // Other events are between their neighbours in the story.
      const before = next ? places[next - 1] : -1;
      return (before + (places[next] ?? size)) / 2;
    },
    event: place => events[lowerBound(places, places.length, place)] ?? events[events.length - 1],
    columns: all,
    spans: [],
    ways: null,
  };
}
