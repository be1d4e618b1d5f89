/**
 * The events that explain a finding, and their places in the picture.
 *
 * PROBLEM   The write, its loss and its answer may happen in the same millisecond, between a
 * hundred heartbeats. On an axis of time, all of them are at the same place.
 * IDEA      Walk from the events that the finding names back along their causes. Add the changes of
 * the nodes on the way: roles, crashes, faults, lost messages. Fold repeats into one.
 * Then give each step a column of its own, in order of time.
 */
import { ARRIVED, isLie, LOST } from './links.js';
import { causes, isOfNetwork, pastOfAll } from './causality.js';
import {
  COMPLETE, CRASH, DELIVER, DROP, FAULT_BEGIN, FAULT_END, INVOKE, NODE, NOTE, PAUSE, RESUME, ROLE,
  START, VIOLATED,
} from './trace.js';

/** The reasons for showing an item, the most important first. */
export const NAMED = 0;
const CAUSE = 1, CHANGE = 2, MISSED = 3, BEFORE = 4, NEVER = 9;
/** The maximum numbers of causes of a named event, and of earlier messages. */
const CAUSES = 6, CONTEXT = 8;
/** The maximum number of messages to choose from, the latest first. */
const MESSAGES = 4000;

/** @type {Record<number, number>} */
const CHANGES = {
  [VIOLATED]: NAMED, [CRASH]: CHANGE, [START]: CHANGE, [PAUSE]: CHANGE, [RESUME]: CHANGE,
  [ROLE]: CHANGE, [FAULT_BEGIN]: CHANGE, [FAULT_END]: CHANGE, [NOTE]: MISSED,
};

/**
 * The events that a finding names. They must be shown.
 * @type {(run: Run, finding: number) => number[]}
 */
export function named({ trace: { about, events }, invoked, completed }, finding) {
  const found = about.findings[finding];
  if (!found) return [];
  const all = found.operations.flatMap(operation => [invoked[operation], completed[operation]]);
  if (finding === 0) all.push(...about.story.map(({ event }) => event));
  const known = new Set([...all, ...found.events].filter(id => id >= 0 && id < events.count));
  return [...known].sort((a, b) => a - b);
}

/**
 * At most `most` items that explain the finding, in order.
 * @type {(run: Run, finding: number, most: number) => Item[]}
 */
export function told(run, finding, most) {
  const seeds = named(run, finding), { lane, kind, cause } = run.trace.events;
  if (!seeds.length) return [];
  /** @type {Map<number, number>} */
  const ranks = new Map();
  for (const seed of seeds) {
    for (const id of causes(run, seed, CAUSES)) ranks.set(id, CAUSE);
    // The message with the request is an effect of the named event, not a cause.
    if (kind[seed] === INVOKE && cause[seed + 1] === seed) ranks.set(seed + 1, CAUSE);
  }
  for (const seed of seeds) ranks.set(seed, NAMED);
  const lanes = new Set([...ranks.keys()].map(id => lane[id]));
  let end = seeds[seeds.length - 1];
  // The other events of the last step belong to the story, too.
  while (end + 1 < lane.length && stepOf(run, end + 1) === stepOf(run, end)) end++;
  const all = [...marks(run, ranks, lanes, end), ...messages(run, ranks, lanes, end)];
  const items = folded(run, all).sort((a, b) => a.rank - b.rank || b.event - a.event);
  const certain = items.filter(({ rank }) => rank < BEFORE).length;
  return items.slice(0, Math.min(most, certain + CONTEXT)).sort((a, b) => a.event - b.event);
}

/**
 * The items without the least important one. Of several, the first is left out.
 * @type {(items: Item[]) => Item[]}
 */
export function lightened(items) {
  const least = Math.max(...items.map(({ rank }) => rank));
  const lightest = items.findIndex(({ rank }) => rank === least);
  return items.filter((_, at) => at !== lightest);
}

/**
 * The important events other than messages, up to the last named one.
 * @type {(run: Run, ranks: Map<number, number>, lanes: Set<number>, end: number) => Item[]}
 */
function marks({ trace: { events: { kind, lane, at } }, troubles }, ranks, lanes, end) {
  const faults = new Set(troubles.flatMap(fault => [fault.begin, fault.end])), items = [];
  for (let event = 0; event <= end; event++) {
    const what = kind[event], change = CHANGES[what];
    if (what <= DROP || (change === undefined && !ranks.has(event))) continue;
    const own = ranks.get(event) ?? BEFORE, isFault = what === FAULT_BEGIN || what === FAULT_END;
    const isBegin = !at[event] && (what === ROLE || what === START);
    // The lanes themselves show the first role of each node, and some faults.
    if (isFault ? !faults.has(event) : isBegin && own !== NAMED) continue;
    if (change === undefined && own !== NAMED && what !== INVOKE && what !== COMPLETE) continue;
    const isNear = isFault || lanes.has(lane[event]);
    const rank = Math.min(own, (change ?? BEFORE) + (isNear ? 0 : 2));
    items.push({ event, flight: -1, rank, times: 1 });
  }
  return items;
}

/**
 * The messages that led to a named event, and those that the nodes missed.
 * @type {(run: Run, ranks: Map<number, number>, lanes: Set<number>, end: number) => Item[]}
 */
function messages(run, ranks, lanes, end) {
  const { flights, flightOf, trace: { events: { lane, peer } } } = run;
  const seeds = [...ranks.keys()].filter(id => ranks.get(id) === NAMED);
  const before = pastOfAll(run, [...seeds, end]);
  /** @type {Item[]} */
  const items = [];
  /** @type {(flight: number) => void} */
  const add = flight => {
    const event = flights.send[flight], arrival = flights.end[flight], fate = flights.fate[flight];
    if (!(event <= end)) return;
    const isMissed = fate === LOST && (lanes.has(lane[event]) || lanes.has(peer[event]));
    const isBefore = fate === ARRIVED && arrival <= before[peer[event]];
    const rank = Math.min(ranks.get(event) ?? NEVER, ranks.get(arrival) ?? NEVER,
      isMissed ? MISSED : isBefore ? BEFORE : NEVER);
    if (rank < NEVER) items.push({ event, flight, rank, times: 1 });
  };
  // The messages of the finding come first: there may be many later ones.
  const named = new Set([...ranks.keys()].map(id => flightOf[id]));
  named.forEach(add);
  for (let flight = flights.count - 1; flight >= 0 && items.length < MESSAGES; flight--) {
    if (!named.has(flight)) add(flight);
  }
  return items;
}

/**
 * Folds equal messages into one item, unless something else happened to their sender or receiver
 * in between.
 * @type {(run: Run, items: Item[]) => Item[]}
 */
function folded({ flights, trace }, items) {
  const { events: { lane, peer, ref, kind, extra }, messages: { label }, bodies } = trace;
  /** Equal messages have the same body and the same fate. @type {(item: Item) => string} */
  const content = ({ event, flight }) => {
    const fate = flights.fate[flight], why = fate === LOST && extra[flights.end[flight]];
    return `${fate} ${why} ${isLie(trace, event)} ${bodies.get(ref[event]) ?? event}`;
  };
  items.sort((a, b) => a.event - b.event || b.flight - a.flight);
  /** The latest message of each type between two lanes. @type {Map<string, [Item, string]>} */
  const open = new Map(), kept = [];
  for (const item of items) {
    const { event, flight, rank } = item, from = lane[event], to = flight < 0 ? from : peer[event];
    const isPlain = rank >= MISSED && flight >= 0;
    const key = `${from} ${to} ${label[ref[event]]}`, says = flight < 0 ? '' : content(item);
    const [first, said] = open.get(key) ?? [];
    if (first && isPlain && said === says) {
      first.times++;
      first.rank = Math.min(first.rank, rank);
      continue;
    }
    kept.push(item);
    for (const other of isPlain ? [] : open.keys()) {
      const ends = other.split(' ', 2).map(Number);
      if (isOfNetwork(kind[event]) || ends.includes(from) || ends.includes(to)) open.delete(other);
    }
    if (flight >= 0) open.set(key, [item, says]);
  }
  return kept;
}

/** The distance of two events of one step, in columns. */
const NEXT = 0.42;

/**
 * Gives each step a column. Steps of different nodes share one if they are near in time and none
 * led to the other.
 * @type {(run: Run, items: Item[], numbered: Set<number>) => Columns}
 */
export function columns(run, items, numbered) {
  const { flights, flightOf, trace: { events: { lane, at, kind, cause } } } = run;
  const shown = new Set(numbered);
  for (const { event, flight } of items) {
    const end = flights.fate[flight] === ARRIVED ? flights.end[flight] : event;
    shown.add(event).add(end);
    // The bar of an operation begins with its request and ends with its answer.
    if (kind[cause[event]] === INVOKE) shown.add(cause[event]);
    if (kind[end + 1] === COMPLETE && cause[end + 1] === end) shown.add(end + 1);
  }
  const events = [...shown].sort((a, b) => a - b);
  const near = (at[events[events.length - 1]] - at[events[0]]) / 40;
  /** @type {Columns} */
  const out = { items, size: 0, events, places: [], stops: [] };
  /** @type {Map<number, Post[]>} */
  let posts = new Map();
  let begin = 0, width = 0, first = -1, isAlone = false;
  for (const id of events) {
    const here = posts.get(lane[id]), isFault = isOfNetwork(kind[id]);
    const isSameStep = here && !isAlone && !isFault && stepOf(run, id) === here[0].step;
    const sent = kind[id] === DELIVER ? flights.send[flightOf[id]] : -1;
    const isLater = isFault || isAlone || first < 0 || here || at[id] - at[first] > near
      || (sent >= first && shown.has(sent));
    if (!isSameStep && isLater) {
      begin += first < 0 ? 0 : 1 + width;
      [posts, width, first, isAlone] = [new Map(), 0, id, isFault];
      out.stops.push({ place: begin, event: id, last: id });
    }
    out.stops[out.stops.length - 1].last = id;
    const place = post(run, posts, id, numbered) * NEXT;
    width = Math.max(width, place);
    out.places.push(begin + place);
  }
  out.size = begin + width + 1;
  return out;
}

/**
 * The content of one place of a step: at most one number, one loss in each direction, and one
 * message to each lane.
 * @typedef {{ step: number, isNumbered: boolean, lost: Set<boolean>, to: Set<number> }} Post
 */

/**
 * The first event of the handler that an event belongs to.
 * @type {(run: Run, id: number) => number}
 */
function stepOf({ trace: { events: { cause, lane, at, kind } } }, id) {
  while (kind[id] !== DELIVER && cause[id] >= 0 && lane[cause[id]] === lane[id]
    && at[cause[id]] === at[id]) id = cause[id];
  return id;
}

/**
 * Finds a place for an event in its step. Returns the number of this place.
 * @type {(run: Run, posts: Map<number, Post[]>, id: number, numbered: Set<number>) => number}
 */
function post(run, posts, id, numbered) {
  const { flights, flightOf, trace: { events: { lane, peer } } } = run;
  const here = posts.get(lane[id]) ?? [], flight = flightOf[id];
  const isSent = flights.send[flight] === id;
  const isLost = isSent && flights.fate[flight] === LOST;
  const isDown = peer[id] > lane[id], isNumbered = numbered.has(id);
  let last = here[here.length - 1];
  posts.set(lane[id], here);
  if (!last || (isNumbered && last.isNumbered) || (isLost && last.lost.has(isDown))
    || (isSent && last.to.has(peer[id]))) {
    last = { step: stepOf(run, id), isNumbered: false, lost: new Set(), to: new Set() };
    here.push(last);
  }
  last.isNumbered ||= isNumbered;
  if (isLost) last.lost.add(isDown);
  if (isSent) last.to.add(peer[id]);
  return here.length - 1;
}

/**
 * The lanes to show: all nodes, and the clients and services that take part.
 * @type {(run: Run, items: Item[]) => number[]}
 */
export function lanesOf({ trace: { lanes, events: { kind, lane, peer } } }, items) {
  const busy = new Set(lanes.flatMap(({ kind }, at) => kind === NODE ? [at] : []));
  for (const { event, flight } of items) {
    if (!isOfNetwork(kind[event])) busy.add(lane[event]);
    if (flight >= 0 && lanes[peer[event]]) busy.add(peer[event]);
  }
  return [...busy];
}
