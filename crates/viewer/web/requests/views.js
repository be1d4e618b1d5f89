/** The tabs of a run: its requests, the two sides of its race, and its logs. */

import { h } from '../dom.js';
import { visible } from '../words.js';
import { brief, description, duration, sideBadge, stepBadge } from './format.js';
import { subtree, traceOf } from './items.js';
import { List } from './list.js';
import { Waterfall } from './waterfall.js';

/** @import { Item, Model, Select, View } from './types.js' */

/** If no report says which traces matter, a run with up to this many starts expanded. */
const EXPANDED_MAX = 4;

/** @type {(model: Model, select: Select) => View} */
export function requestsView({ traces }, select) {
  const view = new Waterfall(select);
  view.show(traces, it => traces.length <= EXPANDED_MAX || subtree(it).some(it => it.inReport));
  return view;
}

/**
 * Lists the calls in the order in which their servers received them, with a column for each side.
 * @type {(model: Model, select: Select) => View | null}
 */
export function raceView({ items }, select) {
  const firsts = ['A', 'B'].flatMap(side => items.find(it => it.side === side) ?? []);
  if (firsts.length < 2) return null;
  const titles = h('div', { className: 'item titles' }, h('span', { className: 'step' }, 'Step'),
    firsts.map(it => h('span', { className: 'what' }, sideBadge(it.side),
      h('span', { className: 'text' },
        `${visible(traceOf(it).who)}: ${brief(traceOf(it).text)}`))));
  const row = (/** @type {Item} */ item) => {
    const column = item.side ? `side-${item.side === 'A' ? 'a' : 'b'}` : 'neither';
    return h('div', null, stepBadge(item), h('span', { className: `what ${column}` },
      h('span', { className: 'unseen' }, item.side), description(item)));
  };
  const list = new List('The two sides of the race', row, select);
  return flatView('race', list, items.filter(it => it.side || it.inReport), titles);
}

/** @type {(model: Model, select: Select) => View} */
export function logsView({ logs }, select) {
  const row = (/** @type {Item} */ { start, who, text }) => h('div', null,
    h('span', { className: 'start time' }, duration(start)),
    h('span', { className: 'who' }, visible(who)),
    h('code', { className: 'text' }, visible(text, 300)));
  return flatView('logs', new List('Logs', row, select), logs);
}

/** @type {(name: string, list: List, items: Item[], titles?: HTMLElement) => View} */
const flatView = (name, list, items, titles) => ({
  element: h('div', { className: `view ${name}` }, titles, list.element),
  filter: test => list.show(test ? items.filter(test) : items),
  reveal: item => list.reveal(item),
});
