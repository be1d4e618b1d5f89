/**
 * A picture as a list of shapes. The canvas and the SVG draw the same list. Colours are names from
 * theme.css, so one list serves the light and the dark theme.
 */
import { textWidth } from './text.js';

/** From the back to the front. */
const LAYERS = /** @type {const} */ (['back', 'lines', 'bars', 'front', 'text', 'gutter']);
/** @typedef {typeof LAYERS[number]} Layer */

/** Half the width of a number's badge. @type {(number: number | string) => number} */
export const numberRadius = number => 5 + 4 * String(number).length;

export class Sheet {
  /** @type {Record<Layer, Shape[]>} */
  layers = { back: [], lines: [], bars: [], front: [], text: [], gutter: [] };

  /**
   * @type {(layer: Layer, x: number, y: number, w: number, h: number, style: Stroke & { r?:
   * number, fill?: string }) => void}
   */
  rect(layer, x, y, w, h, style) {
    this.layers[layer].push({ op: 'rect', x, y, w: Math.max(0, w), h, r: 0, ...style });
  }

  /** @type {(layer: Layer, points: number[], style: Stroke) => void} */
  lines(layer, points, style) {
    if (points.length) this.layers[layer].push({ op: 'lines', points, ...style });
  }

  /** @type {(layer: Layer, points: number[], fill: string) => void} */
  areas(layer, points, fill) {
    if (points.length) this.layers[layer].push({ op: 'areas', points, fill });
  }

  /**
   * @type {(layer: Layer, x: number, y: number, r: number, style: Stroke & { fill?: string }) =>
   * void}
   */
  disc(layer, x, y, r, style) {
    this.layers[layer].push({ op: 'disc', x, y, r, ...style });
  }

  /**
   * `y` is the middle of the letters.
   * @type {(layer: Layer, x: number, y: number, text: string, style?: { fill?: string, size?:
   * number, bold?: boolean, anchor?: 'start' | 'middle' | 'end' }) => void}
   */
  text(layer, x, y, text, { fill = 'ink', size = 12, bold = false, anchor = 'start' } = {}) {
    const at = y + Math.round(size * 0.36);
    this.layers[layer].push({ op: 'text', x, y: at, text, fill, size, bold, anchor });
  }

  /**
   * A text on the colour of the page, so that lines end there. `x` and `y` are its middle.
   * @type {(x: number, y: number, text: string, style?: Ink) => void}
   */
  label(x, y, text, { fill = 'ink', bold = false } = {}) {
    const width = textWidth(text, 12, bold) + 4;
    this.rect('text', x - width / 2, y - 8, width, 16, { fill: 'page', r: 2 });
    this.text('text', x, y, text, { fill, bold, anchor: 'middle' });
  }

  /**
   * A number of the story, or several. `half` is half the width of the mark.
   * @type {(x: number, y: number, number: number | string, half?: number) => void}
   */
  number(x, y, number, half = numberRadius(number)) {
    const style = { fill: 'ink', stroke: 'page', width: 1.5 };
    if (half > 9) this.rect('text', x - half, y - 9, half * 2, 18, { ...style, r: 9 });
    else this.disc('text', x, y, 9, style);
    this.text('text', x, y, String(number), { fill: 'page', bold: true, anchor: 'middle' });
  }

  /** @type {() => Shape[]} */
  shapes() {
    return LAYERS.flatMap(layer => this.layers[layer]);
  }
}

/** @type {(shape: Shape, x: number, y: number) => Shape} */
export function moved(shape, x, y) {
  if (!('points' in shape)) return { ...shape, x: shape.x + x, y: shape.y + y };
  return { ...shape, points: shape.points.map((value, at) => value + (at % 2 ? y : x)) };
}
