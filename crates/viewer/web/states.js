/**
 * The state of each node at any event: its shapes, its fields and its timers. A trace has each of
 * these parts as a text, whenever it changes (docs/internals/formats/traces.md).
 */
import { lowerBound } from './links.js';
import { NODE } from './trace.js';

const KINDS = ['value', 'log', 'tree', 'ring', 'table', 'clock', 'votes'];

/** The values that one part of one node has had. @template T */
export class Part {
  /** @type {number[]} */
  events = [];
  /** @type {(T | null)[]} */
  values = [];

  /** The position of the last change up to this event, or -1. @param {number} event */
  last(event) {
    return lowerBound(this.events, this.events.length, event + 1) - 1;
  }

  /** @param {number} event */
  at(event) {
    return this.values[this.last(event)] ?? null;
  }

  /** The event of the last change up to this event, or -1. @param {number} event */
  changed(event) {
    return this.events[this.last(event)] ?? -1;
  }
}

/** @type {(trace: Trace) => States} */
export function states({ texts, lanes, events }) {
  const nodes = lanes.filter(({ kind }) => kind === NODE).length;
  /** @type {States} */
  const all = { nodes, shape: new Map(), field: new Map(), timer: new Map(), end: events.count };
  for (let index = 0; index < texts.count; index++) {
    const [kind, event, node, name, content] = texts.get(index).split('\t');
    if (kind === 'states end') all.end = Number(event);
    if (kind !== 'shape' && kind !== 'field' && kind !== 'timer') continue;
    if (content === undefined || !(Number(node) >= 0 && Number(node) < nodes)) continue;
    /** @type {Map<string, Part<any>[]>} */
    const known = all[kind];
    const parts = known.get(name) ?? Array.from({ length: nodes }, () => new Part());
    known.set(name, parts);
    parts[Number(node)]?.events.push(Number(event));
    parts[Number(node)]?.values.push(kind === 'shape' ? shape(content) : content || null);
  }
  return all;
}

/** A shape, if the text is one. @type {(text: string) => NodeShape | null} */
function shape(text) {
  try {
    const it = text ? JSON.parse(text) : null;
    const list = it?.entries ?? it?.blocks ?? it?.known ?? it?.rows ?? it?.counters ?? it?.voters;
    const isWhole = it?.kind === 'value' ? typeof it.text === 'string' : Array.isArray(list);
    return isWhole && KINDS.includes(it.kind) ? it : null;
  } catch {
    return null;
  }
}

/**
 * The parts of one node that exist at an event, and whether each has changed after `since`.
 * @type {<T>(parts: Map<string, Part<T>[]>, node: number, event: number, since?: number) =>
 * { name: string, value: T, isNew: boolean }[]}
 */
export const partsOf = (parts, node, event, since = event) =>
  [...parts].flatMap(([name, all]) => {
    const value = all[node]?.at(event) ?? null;
    return value === null ? [] : [{ name, value, isNew: all[node].changed(event) > since }];
  });
