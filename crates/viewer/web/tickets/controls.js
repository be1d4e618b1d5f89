/** The buttons and links that lie on top of the drawing. */
import { h } from '../dom.js';

/** Room around the thing that a button covers, in the drawing's units. */
const MARGIN = 8;

/** @type {<T extends HTMLElement>(element: T, place: Record<string, number>) => T} */
export function placed(element, place) {
  for (const [name, value] of Object.entries(place)) {
    element.style.setProperty(`--${name}`, String(value));
  }
  return element;
}

/**
 * A button that covers a thing.
 * @type {(box: Footprint, properties: object, label?: HTMLElement) => HTMLButtonElement}
 */
export function cover({ x, y, w, h: height }, properties, label) {
  const button = h('button', { type: 'button', ...properties }, label);
  return placed(button, { x, y, w: w + MARGIN, h: height + MARGIN });
}

/**
 * The one thing to touch in a scene, with a label that stays inside the drawing.
 * @type {(box: Footprint, text: string, onclick: () => void) => HTMLElement}
 */
export function cueButton(box, text, onclick) {
  const side = box.x < 100 ? 'from-left' : box.x > 266 ? 'from-right' : '';
  const className = `cue ${side}`;

  return cover(box, { className, onclick }, h('span', null, text));
}
