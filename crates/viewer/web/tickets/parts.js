/** Describes the drawing as nested parts, and keeps elements in step with such a description. */
import { h, set } from '../dom.js';

/** @type {WeakMap<Element, Map<string, HTMLElement>>} */
const drawn = new WeakMap();

/**
 * The first class names the part among its siblings, unless it has a `key`. All other properties
 * become CSS variables.
 * @type {(classes: string | (string | false)[], properties?: Record<string, any> | null,
 * ...content: (DrawnPart | string | false | undefined)[]) => DrawnPart}
 */
export function part(classes, properties, ...content) {
  const names = [classes].flat().filter(Boolean);
  const { key = '', ...variables } = properties ?? {};

  return {
    key: `${names[0]}/${key}`,
    className: names.join(' '),
    variables,
    text: content.find(item => typeof item === 'string'),
    children: content.flatMap(item => (typeof item === 'object' ? [item] : [])),
  };
}

/**
 * A part keeps its element from frame to frame, so that styles can animate its arrival and moves.
 * @type {(parent: Element, parts: DrawnPart[]) => void}
 */
export function draw(parent, parts) {
  const old = drawn.get(parent) ?? new Map();
  const elements = new Map(parts.map(({ key }) => [key, old.get(key) ?? h('div')]));
  drawn.set(parent, elements);
  for (const [key, element] of old) {
    if (!elements.has(key)) element.remove();
  }

  parts.forEach(({ key, className, variables, text, children }, index) => {
    const element = elements.get(key);
    if (parent.children[index] !== element) parent.insertBefore(element, parent.children[index]);

    set(element, 'className', className);
    for (const [name, value] of Object.entries(variables)) {
      element.style.setProperty(`--${name}`, String(value));
    }
    if (text === undefined) draw(element, children);
    else set(element, 'textContent', text);
  });
}
