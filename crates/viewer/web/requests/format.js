/** The short texts and badges that the views of a run share. */

import { h } from '../dom.js';
import { visible } from '../words.js';

/** @import { Frame, Item, RowChange } from './types.js' */

/** @param {number} micros */
export const seconds = micros => `${(micros / 1e6).toFixed(2)} s`;

/** @param {number} micros */
export function duration(micros) {
  if (micros >= 1e6) return seconds(micros);
  return `${micros < 1e4 ? (micros / 1e3).toFixed(1) : Math.floor(micros / 1e3)} ms`;
}

/** @param {Frame} frame */
export const place = ({ file, line }) => visible(`${file}:${line}`, 300);

/** An ORM's list of columns would push the table and the condition out of sight. */
export const brief = (/** @type {string} */ text) =>
  visible(text.replace(/^(select )(.*?)( from )/i,
    (all, verb, columns, from) => columns.length > 40 ? `${verb}…${from}` : all), 300);

/** Such as `stock.available 5 → 4, +orders`. @param {RowChange[]} changes */
export function changeSummary(changes) {
  const updates = changes.filter(it => it.kind === 'update').flatMap(({ table, columns }) =>
    columns.filter(it => !it.is_key)
      .map(it => `${table}.${it.name} ${it.old ?? '?'} → ${it.new ?? '?'}`));
  const others = changes.filter(it => it.kind !== 'update')
    .map(it => `${it.kind === 'insert' ? '+' : '−'}${it.table}`);
  return [...new Set([...updates, ...others])].join(', ');
}

/** @param {Item} item */
export const stepBadge = ({ step, inReport }) => h('span', { className: 'step' },
  step !== null && h('span', { className: inReport ? 'number' : 'quiet' }, step));

/** @param {string | null} side */
export const sideBadge = side =>
  side && h('b', { className: `badge side-${side === 'A' ? 'a' : 'b'}` }, visible(side, 2));

/** An item's text and result, and the line of code behind it. @param {Item} item */
export function description({ kind, text, result, hasFailed, isHit, call }) {
  const source = kind === 'call' && call?.source;
  return [
    isHit && h('b', { className: 'badge hit' }, 'fault'),
    h('code', { className: kind === 'reply' && hasFailed ? 'text invalid' : 'text' }, brief(text)),
    !/^(ok)?$/i.test(result) && h('code',
      { className: `result ${hasFailed ? 'invalid' : 'quiet'}` }, `⇒ ${visible(result)}`),
    source && h('span', { className: 'place quiet' }, place(source).split('/').at(-1)),
  ];
}

/** @type {(columns: string[], rows: (string | Node)[][]) => HTMLElement} */
export const table = (columns, rows) => h('table', { className: 'values' },
  columns.length > 0
    && h('thead', null, h('tr', null, columns.map(it => h('th', null, visible(it))))),
  h('tbody', null, rows.map(row => h('tr', null,
    row.map(it => h('td', null, typeof it === 'string' ? visible(it, 2000) : it))))));
