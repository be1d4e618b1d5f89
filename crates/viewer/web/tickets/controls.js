/** The buttons and links that lie on top of the drawing. */
import { h } from '../dom.js';
import { LIMA, PARIS } from './cast.js';
import { MIDDLE } from './layout.js';

/** Room around the thing that a button covers, in the drawing's units. */
const MARGIN = 8;
const TAB_HEIGHT = 18;

/** @type {<T extends HTMLElement>(element: T, place: object) => T} */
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
 * The one thing to touch in a scene.
 * @type {(cue: Cue, box: Footprint, text: string, onclick: () => void) => HTMLElement}
 */
export function cueButton(cue, box, text, onclick) {
  const side = box.x < MIDDLE - 50 ? 'from-left' : box.x > MIDDLE + 50 ? 'from-right' : '';
  const className = `cue ${labelPlace(cue)} ${side}`;

  // A server's awning or term stands above its box.
  const above = cue.node !== undefined && cue.node >= PARIS ? TAB_HEIGHT * box.scale : 0;
  const whole = { ...box, y: box.y - above / 2, h: box.h + above };

  return cover(whole, { className, onclick }, h('span', null, text));
}

/** Where a label hides nothing. @param {Cue} cue */
function labelPlace({ clock, link, message }) {
  if (clock !== undefined || (link ?? message)?.includes(LIMA)) return 'above';
  if (message) return 'beside';

  return link ? 'far-below' : 'below';
}
