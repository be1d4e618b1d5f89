/** Draws traces as rows that expand into their calls, for both a run and an incident. */

import { h } from '../dom.js';
import { visible } from '../words.js';
import { description, duration, sideBadge, stepBadge } from './format.js';
import { lineage, subtree, traceOf } from './items.js';
import { List } from './list.js';

/** @import { Item, Select } from './types.js' */
/** @typedef {{ start: number, end: number, shortest: number, first?: Item }} Scale */

/** Overlapping traces share a time scale, unless it would shrink one by more than this factor. */
const SHRINK_MAX = 4;
const INDENT_PX = 14, DEPTH_MAX = 6;

export class Waterfall {
  /** @type {Item[]} */
  #traces = [];
  /** @type {Map<Item, Scale>} */
  #scales = new Map();
  /** The scale of the traces that aren't expanded. */
  #whole = { start: 0, end: 0 };
  /** @type {Set<Item>} */
  #open = new Set();
  /** While there is a filter, the items to list, and which were open before. */
  #filter = /** @type {{ listed: Set<Item>, open: Set<Item> } | null} */ (null);
  #list;
  #select;

  /** @param {Select} select */
  constructor(select) {
    this.#select = select;
    this.#list = new List('Requests and background work', item => this.#row(item), select);
    this.#list.element.addEventListener('keydown', event => this.#onKey(event));
    const titles = { step: 'Step', start: 'Start', who: 'Where', what: 'Call', span: 'Timing' };
    this.element = h('div', { className: 'view waterfall' },
      h('div', { className: 'item titles', ariaHidden: true },
        Object.entries(titles).map(([className, title]) => h('span', { className }, title)),
        h('span', { className: 'length' }, 'Duration')),
      this.#list.element);
  }

  /** @type {(traces: Item[], isOpen: (trace: Item) => boolean) => void} */
  show(traces, isOpen) {
    [this.#traces, this.#scales] = [traces, scales(traces)];
    const end = traces.reduce((last, it) => Math.max(last, it.end), 0);
    this.#whole = { start: traces[0]?.start ?? 0, end };
    this.#open = new Set(traces.filter(isOpen).flatMap(subtree));
    this.#update();
  }

  /** A match is listed beneath its ancestors. @param {((item: Item) => boolean) | null} test */
  filter(test) {
    const open = this.#filter?.open ?? this.#open;
    const matches = test ? this.#traces.flatMap(subtree).filter(test) : [];
    this.#filter = test && { listed: new Set(matches.flatMap(lineage)), open };
    this.#open = test ? new Set(matches.flatMap(it => lineage(it).slice(1))) : open;
    this.#update();
  }

  /** @param {Item} item */
  reveal(item) {
    const closed = lineage(item).slice(1).filter(it => !this.#open.has(it));
    if (closed.length > 0 && this.#isListed(item)) {
      for (const it of closed) this.#open.add(it);
      this.#update();
    }
    return this.#list.reveal(item);
  }

  /** @param {Item} item */
  #isListed(item) {
    return this.#filter?.listed.has(item) ?? true;
  }

  #update() {
    const rows = [], pending = this.#traces.toReversed();
    for (let item = pending.pop(); item; item = pending.pop()) {
      if (!this.#isListed(item)) continue;
      rows.push(item);
      if (this.#open.has(item)) for (const it of item.children.toReversed()) pending.push(it);
    }
    this.#list.show(rows);
  }

  /** Expanding an item shows everything beneath it, even in a search. @param {Item} item */
  #toggle(item) {
    for (const it of this.#open.delete(item) ? [] : subtree(item)) {
      this.#open.add(it);
      this.#filter?.listed.add(it);
    }
    this.#update();
  }

  /** @param {KeyboardEvent} event */
  #onKey(event) {
    const item = this.#list.selected;
    if (!item || event.altKey || event.metaKey) return;
    const isOpen = item.children.length > 0 && this.#open.has(item);
    if (['Enter', ' ', isOpen ? 'ArrowLeft' : 'ArrowRight'].includes(event.key)) this.#toggle(item);
    else if (event.key === 'ArrowLeft' && item.parent) this.#select(item.parent);
    else return;
    event.preventDefault();
  }

  /** @param {Item} item */
  #row(item) {
    const level = lineage(item).length, scale = this.#scales.get(traceOf(item));
    const isOpen = item.children.length > 0 ? this.#open.has(item) : null;
    const arrow = h('span', { className: 'arrow', ariaHidden: true });
    arrow.style.marginLeft = `${Math.min(level - 1, DEPTH_MAX) * INDENT_PX}px`;
    const onclick = (/** @type {MouseEvent} */ { target }) => {
      if (isOpen === false || isOpen && target === arrow) this.#toggle(item);
    };
    const zoom = (isOpen || level > 1) && scale;
    const className = !zoom ? 'unzoomed' : zoom.first === item ? 'new-scale' : '';
    return h('div', { className, ariaLevel: level, ariaExpanded: isOpen, onclick },
      stepBadge(item),
      h('span', { className: 'start time' }, duration(item.start)),
      h('span', { className: 'who', title: visible(item.who) }, visible(item.who)),
      h('span', { className: 'what' },
        arrow, item.side !== item.parent?.side && sideBadge(item.side), description(item)),
      h('span', { className: 'span' }, bar(item, zoom || this.#whole)),
      h('span', { className: 'length time' },
        item.end > item.start && duration(item.end - item.start)));
  }
}

/** @param {Item[]} traces */
function scales(traces) {
  /** @type {Map<Item, Scale>} */
  const all = new Map();
  /** @type {Scale} */
  let scale = { start: 0, end: 0, shortest: 0 };
  for (const trace of traces) {
    const { start } = trace, end = subtree(trace).reduce((last, it) => Math.max(last, it.end), 0);
    if (trace.children.length === 0) continue;
    const shared = {
      start: Math.min(start, scale.start),
      end: Math.max(end, scale.end),
      shortest: Math.min(end - start, scale.shortest),
    };
    const fits = start < scale.end && shared.end - shared.start <= SHRINK_MAX * shared.shortest;
    scale = fits
      ? Object.assign(scale, shared) : { start, end, shortest: end - start, first: trace };
    all.set(trace, scale);
  }
  return all;
}

/** @type {(item: Item, scale: { start: number, end: number }) => HTMLElement} */
export function bar(item, { start, end }) {
  const element = h('i', { className: item.hasFailed ? 'bar failed' : 'bar' });
  element.style.left = `${100 * Math.max(0, item.start - start) / (end - start || 1)}%`;
  element.style.width = `${100 * (item.end - item.start) / (end - start || 1)}%`;
  return element;
}
