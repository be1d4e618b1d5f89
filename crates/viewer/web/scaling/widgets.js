/** Small elements that several of the game's panels use. */
import { fill, h } from '../dom.js';

/** @import { Child } from '../dom.js' */

export const PRIMARY = { className: 'primary' };

/** @type {(label: Child, onclick: () => unknown, props?: object) => HTMLButtonElement} */
export const button = (label, onclick, props) =>
  h('button', { type: 'button', onclick, ...props }, label);

/** @type {(...children: Child[]) => HTMLElement} */
export const actions = (...children) => h('div', { className: 'actions' }, children);

/** @type {(...children: Child[]) => HTMLElement} */
export const help = (...children) => h('p', { className: 'help' }, children);

/** @type {(...children: Child[]) => HTMLElement} */
export const heading = (...children) => h('h3', null, children);

export const newBadge = () => h('span', { className: 'new' }, 'new');

/** @type {(rows: string[][]) => HTMLElement} */
export const pairs = rows =>
  h('dl', null, rows.map(([label, value]) =>
    h('div', null, h('dt', null, label), h('dd', null, value))));

/** An item of a checklist. @type {(met: boolean | null, text: Child, detail: Child) => HTMLElement} */
export function check(met, text, detail) {
  const result = met ? ['✓', 'Met'] : ['✗', 'Missed'];
  const [sign, label] = met === null ? ['–', 'Not tested'] : result;
  return h('li', null,
    h('b', { role: 'img', 'aria-label': label }, sign),
    h('div', null, text, ' ', h('div', { className: 'help' }, detail)));
}

/** @type {(count: number) => HTMLElement} */
export const stars = count =>
  h('span', { className: 'stars', role: 'img', 'aria-label': `${count} of 3 stars` },
    [1, 2, 3].map(nth => h('span', { className: nth <= count ? 'earned' : '' })));

/**
 * Replaces an element's content. The focus moves to the new control with the same `data-key`, or
 * else to the element itself.
 * @type {(element: HTMLElement, ...children: Child[]) => void}
 */
export function refill(element, ...children) {
  const focused = document.activeElement,
    hadFocus = element.contains(focused),
    key = focused?.getAttribute('data-key');
  fill(element, children);
  if (!hadFocus) return;
  const successor = key && element.querySelector(`[data-key="${CSS.escape(key)}"]`);
  /** @type {HTMLElement} */ (successor || element).focus({ preventScroll: true });
}

/** @type {(title: string, ...children: Child[]) => HTMLDialogElement} */
export function openDialog(title, ...children) {
  const dialog = h('dialog', { 'aria-label': title, onclose: () => dialog.remove() });
  const close = button('Close', () => dialog.close(), { className: 'close' });
  fill(dialog, heading(title), children, close);
  document.querySelector('.scaling')?.append(dialog);
  dialog.showModal();
  return dialog;
}
