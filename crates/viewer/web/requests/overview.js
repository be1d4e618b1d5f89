/** The whole run on one time axis. A click selects the trace or fault at that time. */

import { h } from '../dom.js';
import { brief, duration } from './format.js';
import { bar } from './waterfall.js';

/** @import { Item, Model, Select } from './types.js' */

const LANES = 4, LANE_PX = 7;
/** Bars that start in the same slot of a lane would cover each other, so only one is drawn. */
const SLOTS = 300;

/** @type {(model: Model, select: Select) => { element: HTMLElement, mark: Select }} */
export function overview({ traces, items }, select) {
  const scale = { start: 0, end: items.reduce((last, it) => Math.max(last, it.end), 1) };
  const shown =
    traces.filter(it => it.end > it.start).concat(items.filter(it => it.kind === 'fault'));
  /** @type {Map<EventTarget | null, Item>} */
  const targets = new Map();
  const ends = Array(LANES - 1).fill(0), taken = new Set();
  const bars = shown.flatMap(item => {
    // Background work has the last lane to itself.
    const free = Math.max(0, ends.findIndex(it => it <= item.start));
    const lane = item.kind === 'call' ? free : LANES - 1;
    if (item.kind === 'call') ends[lane] = item.end;
    const slot =
      [item.kind, item.hasFailed, lane, Math.floor(SLOTS * item.start / scale.end)].join();
    if (taken.has(slot)) return [];
    taken.add(slot);
    const element = Object.assign(bar(item, scale), { title: brief(item.text) });
    element.classList.add(`is-${item.kind}`);
    if (item.kind !== 'fault') element.style.top = `${2 + lane * LANE_PX}px`;
    targets.set(element, item);
    return element;
  });
  const cursor = h('i', { className: 'cursor' });
  const onclick = (/** @type {MouseEvent} */ { target, offsetX }) => {
    const time = scale.end * offsetX / track.clientWidth;
    const distance = (/** @type {Item} */ it) => Math.max(it.start - time, time - it.end);
    select(targets.get(target) ?? shown.reduce((a, b) => distance(b) < distance(a) ? b : a));
  };
  const track = h('div', { className: 'track', onclick }, bars, cursor);
  const ticks = [0, 1, 2, 3, 4].map(it => h('span', null, it && duration(it * scale.end / 4)));
  return {
    element: h('div', { className: 'minimap', ariaHidden: true, hidden: shown.length === 0 },
      track, h('p', { className: 'quiet' }, ticks)),
    mark(item) {
      cursor.hidden = item.kind === 'wait';
      cursor.style.left = `${100 * Math.min(1, item.start / scale.end)}%`;
    },
  };
}
