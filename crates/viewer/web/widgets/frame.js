/** The elements that all widgets share. widgets.css styles them. */
import { fill, h } from '../dom.js';

/** @import { Child } from '../dom.js' */
/** @import { DoneTasks } from '../stage/done-tasks.js' */

/**
 * @param {string} name
 * @param {string} title
 * @param {{ element: HTMLElement, mark?: HTMLElement, progress?: DoneTasks }} goal
 *   A `Goal` or `Challenges`.
 * @param {Child[]} children
 * @returns {HTMLElement}
 */
export function card(name, title, goal, ...children) {
  const element = h('section', { className: `widget ${name}`, 'aria-label': title },
    h('p', { className: 'title' }, goal.mark, title),
    goal.element,
    children);

  goal.progress?.follow(element);
  return element;
}

/** @type {(...children: Child[]) => HTMLElement} */
export const row = (...children) => h('div', { className: 'row' }, children);

/** Says what just happened. Keep its element in place, so that screen readers announce changes. */
export class Status {
  element = h('p', { className: 'status', role: 'status' });

  /** @param {Child} text @param {'' | 'good' | 'bad'} tone */
  show(text, tone = '') {
    this.element.className = `status ${tone}`;
    fill(this.element, text);
  }
}

/** @type {(label: Child, onclick: () => void, props?: Record<string, any>) => HTMLButtonElement} */
export const button = (label, onclick, props) =>
  h('button', { type: 'button', onclick, ...props }, label);

/** @type {(label: Child, isOn: boolean, onchange: (isOn: boolean) => void) => HTMLButtonElement} */
export function toggle(label, isOn, onchange) {
  const element = button(label, () => {
    element.ariaChecked = String(element.ariaChecked !== 'true');
    onchange(element.ariaChecked === 'true');
  }, { role: 'switch', 'aria-checked': isOn });
  return element;
}

/**
 * Creates an SVG element.
 * @type {(tag: string, attributes?: Record<string, any> | null, ...children: Child[]) => SVGElement}
 */
export function svg(tag, attributes, ...children) {
  const element = document.createElementNS('http://www.w3.org/2000/svg', tag);
  for (const [name, value] of Object.entries(attributes ?? {})) {
    if (name.startsWith('on')) element.addEventListener(name.slice(2), value);
    else if (value != null) element.setAttribute(name, String(value));
  }
  fill(element, ...children);
  return element;
}

/**
 * Replaces an element's content. The focus moves to the control with the same `data-key` or name,
 * or else to the one in the same position.
 * @type {(element: Element, ...children: Child[]) => void}
 */
export function redraw(element, ...children) {
  const controls = () =>
    /** @type {HTMLElement[]} */ ([...element.querySelectorAll(':enabled, [tabindex]')]);
  const key = (/** @type {HTMLElement} */ it) => it.dataset.key ?? it.ariaLabel ?? it.textContent;
  const before = controls(),
    index = before.findIndex(it => it === document.activeElement);
  fill(element, ...children);
  if (index < 0) return;
  const after = controls(),
    next = after.find(it => key(it) === key(before[index])) ?? after[index] ?? after.at(-1);
  next?.focus({ preventScroll: true });
}
