/** Quotes the code behind a call, with a stack for moving to its callers. */

import { fill, h } from '../dom.js';
import { visible } from '../words.js';
import { place } from './format.js';

/** @import { Frame, Sources } from './types.js' */

const CONTEXT_LINES = 6;

/** @type {(frames: Frame[], first: Frame, sources: Sources) => HTMLElement[]} */
export function sourcePanel(frames, first, sources) {
  const quote = h('div');
  const buttons = frames.map((frame, index) =>
    h('button', { className: 'link', onclick: () => show(index) },
      h('code', null, visible(frame.function || '(anonymous)')), ' ',
      h('span', { className: 'quiet' }, place(frame))));
  /** @param {number} index */
  function show(index) {
    buttons.forEach((it, own) => { it.ariaCurrent = String(own === index); });
    fill(quote, excerpt(frames[index], sources[frames[index].file] ?? {}));
  }
  show(Math.max(0, frames.findIndex(it => place(it) === place(first))));
  const stack = buttons.map(it => h('li', null, it));
  return [quote, h('ol', { className: 'stack', 'aria-label': 'Stack' }, stack)];
}

/** @type {(frame: Frame, lines: Record<number, string>) => HTMLElement} */
function excerpt({ line }, lines) {
  if (lines[line] === undefined) return h('p', { className: 'quiet' }, 'This code was not saved.');
  const numbers =
    Array.from({ length: 2 * CONTEXT_LINES + 1 }, (_, at) => line - CONTEXT_LINES + at)
    .filter(it => lines[it] !== undefined);
  const indent = Math.min(...numbers.map(it => lines[it].search(/\S/)).filter(it => it >= 0));
  return h('pre', { className: 'excerpt', tabIndex: 0 }, numbers.map(number =>
    h(number === line ? 'mark' : 'span', { 'data-line': number },
      visible(lines[number].slice(indent), 2000))));
}
