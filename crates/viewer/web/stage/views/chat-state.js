/** Finds a chat node's clock and its posts, whatever the node calls them. */
import { wrongBy } from '../../links.js';
import { visible } from '../../words.js';
import { body } from '../film.js';

/**
 * @typedef {{ event: number, stamps: Map<string, string>, isSorted: boolean }} Inventory
 * The posts that a server has from an event on, each with its timestamp if the node shows that.
 * @typedef {{ number: string, node: number, event: number }} Request
 */

const CLOCK_NAME = /clock|lamport|vector|counter|^time(stamp)?$/i;
/** No counter in a simulated run gets this far. */
const EPOCH_MIN_MS = 1e6;

/**
 * Returns a function that gives a node's clock after an event, or '' if it has none. The clock is
 * the shape that the arguments name, or else a clock shape, or else a field with a likely name.
 * @type {(film: Film, args: string[]) => (node: number, event: number) => string}
 */
export function clockReader({ states: { shape, field, nodes, end } }, args) {
  const shapes = [...shape.keys()];
  /** @type {(name: string) => boolean} */
  const isClock = name => allValues(shape.get(name)).some(it => it.kind === 'clock');

  const shapeName =
    args.find(name => shape.has(name)) ??
    shapes.find(isClock) ??
    shapes.find(it => CLOCK_NAME.test(it));
  const fieldName = [...field.keys()].find(name => CLOCK_NAME.test(name));

  return (node, event) => {
    if (event >= end) return '';
    if (shapeName) return clockText(shape.get(shapeName)?.[node]?.at(event) ?? null, nodes);

    const value = field.get(fieldName ?? '')?.[node]?.at(event) ?? '';
    const entries = [...value.matchAll(/(n\d+): (\d+)/g)].map(([, name, count]) => [name, count]);
    if (entries.length) return vectorText(entries, nodes);

    const numbers = value.match(/\b\d+\b/g) ?? [];
    return numbers.length > 1 ? `[${numbers}]` : (numbers[0] ?? '');
  };
}

/** @type {(shape: NodeShape | null, nodes: number) => string} */
function clockText(shape, nodes) {
  if (shape?.kind === 'value') return visible(shape.text, 20);
  if (shape?.kind === 'table') return vectorText(shape.rows, nodes);
  if (shape?.kind !== 'clock') return '';

  const counters = shape.counters.map(Number);
  return counters.length > 1 ? `[${counters}]` : `${counters[0] ?? ''}`;
}

/**
 * A vector clock that is kept as a map from node IDs.
 * @type {(rows: string[][], nodes: number) => string}
 */
function vectorText(rows, nodes) {
  const counts = Array.from({ length: nodes }, (_, node) => {
    const row = rows.find(([name]) => name === `n${node + 1}`);
    return Number(row?.[1] ?? 0);
  });
  return `[${counts}]`;
}

/**
 * Returns a function that gives the wall clock of an event's node, if that is what stamped all of
 * these posts.
 * @type {(film: Film, posts: { event: number, stamp: string }[]) =>
 * ((event: number) => string) | undefined}
 */
export function wallClockReader({ run }, posts) {
  /** @type {(event: number) => number} */
  const elapsedMs = event => Math.floor((run.trace.events.at[event] + wrongBy(run, event)) / 1e6);

  const epochs = new Set(posts.map(post => Number(post.stamp) - elapsedMs(post.event)));
  const [epoch] = epochs;

  const isWallClock = epochs.size === 1 && epoch >= EPOCH_MIN_MS;
  return isWallClock ? event => `${epoch + elapsedMs(event)}` : undefined;
}

/**
 * Returns a function that drops the leading digits that all long timestamps share, so that
 * 1000000047 becomes …047.
 * @type {(stamps: string[]) => (stamp: string) => string}
 */
export function abbreviator(stamps) {
  const long = stamps.filter(it => /^\d{7,}$/.test(it));

  let prefix = long[0]?.slice(0, -3) ?? '';
  while (!long.every(it => it.startsWith(prefix))) prefix = prefix.slice(0, -1);

  return stamp =>
    prefix.length > 1 && long.includes(stamp) ? `…${stamp.slice(prefix.length)}` : stamp;
}

/**
 * For each node, every change to the posts that it has. They come from a shape that lists posts,
 * or else from the messages that mention them.
 * @type {(film: Film, requests: Request[]) => Inventory[][]}
 */
export function inventories(film, requests) {
  const numbers = new Set(requests.map(it => it.number));

  const parts = [...film.states.shape.values()].find(it => {
    const listed = allValues(it).flatMap(shape => [...stampsIn(shape).keys()]);
    return listed.length > 0 && listed.every(number => numbers.has(number));
  });
  if (!parts) return fromMessages(film, requests);

  return parts.map(({ events, values }) =>
    events.map((event, nth) => ({ event, stamps: stampsIn(values[nth]), isSorted: true })),
  );
}

/** @type {(parts?: import('../../states.js').Part<NodeShape>[]) => NodeShape[]} */
const allValues = (parts = []) => parts.flatMap(part => part.values.flatMap(it => it ?? []));

/**
 * Reads a table from posts to timestamps, or a list of posts.
 * @type {(shape: NodeShape | null) => Map<string, string>}
 */
function stampsIn(shape) {
  if (shape?.kind === 'value') {
    const numbers = shape.text.startsWith('[') ? shape.text.match(/\d+(?=[,\]])/g) : [];
    return new Map(numbers?.map(number => [number, '']));
  }
  if (shape?.kind !== 'table') return new Map();

  // Ties, and timestamps that aren't numbers, keep the order in which the node lists them.
  const rows = shape.rows.toSorted((a, b) => Number(a[1]) - Number(b[1]) || 0);
  return new Map(rows.map(([number, stamp]) => [number, visible(stamp, 20)]));
}

/** @type {(film: Film, requests: Request[]) => Inventory[][]} */
function fromMessages(film, requests) {
  /** @type {Inventory[][]} */
  const all = Array.from({ length: film.states.nodes }, () => []);
  /** @type {(node: number, event: number) => string[]} */
  const known = (node, event) => [
    ...(all[node].findLast(it => it.event <= event)?.stamps.keys() ?? []),
  ];

  const deliveries = film.flights
    .filter(flight => !flight.isLost && flight.last >= 0)
    .map(flight => ({ node: flight.to, event: flight.last, flight }));

  for (const step of [...requests, ...deliveries].sort((a, b) => a.event - b.event)) {
    const { node, event } = step;
    const carried =
      'flight' in step
        ? known(step.flight.from, step.flight.first).filter(it =>
            mentions(body(film, step.flight), it),
          )
        : [step.number];

    const numbers = [...known(node, event), ...carried];
    all[node].push({ event, stamps: new Map(numbers.map(it => [it, ''])), isSorted: false });
  }
  return all;
}

/**
 * A timestamp can equal a post's number, so a field named `message` is preferred.
 * @type {(text: string, number: string) => boolean}
 */
function mentions(text, number) {
  const prefix = /\bmessage: \d/.test(text) ? 'message: ' : '';
  return new RegExp(`\\b${prefix}${number}\\b`).test(text);
}
