/** One shape for each role, at any size. See docs/internals/design/pictures.md. */
import { fitted } from '../../text.js';
import { STATES } from '../../vocabulary.js';

/** @typedef {{ x: number, y: number, w: number, h: number }} Box */
/** @typedef {Stroke & { fill?: string, ink?: string }} BoxLook */

/** The number of straight pieces in half an ellipse. */
const PIECES = 16;

/** The radius of a server's corners. @type {(box: { w: number, h: number }) => number} */
export const cornerOf = ({ w, h }) => Math.min(14, Math.min(w, h) / 4);

/**
 * A server: a rounded box with its name in bold.
 * @type {(sheet: Sheet, box: Box, name: string, look?: BoxLook, size?: number) => void}
 */
export function machine(sheet, box, name, look = STATES.plain, size = 14) {
  sheet.rect('front', box.x, box.y, box.w, box.h, { ...look, r: cornerOf(box) });
  caption(sheet, box, name, look, size);
}

/**
 * A log entry or another stored record: a cell with square corners.
 * @type {(sheet: Sheet, box: Box, text: string, look?: BoxLook, size?: number) => void}
 */
export function entry(sheet, box, text, look = STATES.plain, size = 14) {
  sheet.rect('front', box.x, box.y, box.w, box.h, { ...look, r: 0 });
  caption(sheet, box, text, look, size);
}

/**
 * A disk: a cylinder. Returns the room on its side, for what it stores.
 * @type {(sheet: Sheet, box: Box, look?: BoxLook) => Box}
 */
export function disk(sheet, { x, y, w, h }, look = STATES.plain) {
  const depth = Math.min(12, w / 8, h / 5);
  /** @type {(middle: number, bulge: number) => number[][]} */
  const rim = (middle, bulge) =>
    Array.from({ length: PIECES + 1 }, (_, nth) => {
      const angle = (nth / PIECES) * Math.PI;
      return [x + (w / 2) * (1 - Math.cos(angle)), middle + bulge * Math.sin(angle)];
    });

  const lid = rim(y + depth, -depth);
  const outline = [...lid, ...rim(y + h - depth, depth).reverse(), lid[0]];
  const triangles = outline.slice(1).flatMap((point, nth) => [lid[0], outline[nth], point]);
  sheet.areas('bars', triangles.flat(), look.fill ?? 'page');

  const line = { stroke: look.stroke, width: look.width };
  sheet.lines('bars', [...segments(outline), ...segments(rim(y + depth, depth))], line);

  return { x, y: y + 2 * depth, w, h: h - 3 * depth };
}

/**
 * A queue: a tray that is open on the left, with a dot for each request. The first request is on
 * the right, next to its server. Requests that don't fit are left out.
 * @type {(sheet: Sheet, box: Box, tones: string[]) => void}
 */
export function queue(sheet, { x, y, w, h }, tones) {
  const tray = segments([[x, y], [x + w, y], [x + w, y + h], [x, y + h]]);
  sheet.lines('bars', tray, { stroke: 'edge', width: 1.5 });

  const step = h * 0.8;
  const shown = tones.slice(0, Math.floor((w - h * 0.1) / step));
  for (const [nth, fill] of shown.entries()) {
    sheet.disc('front', x + w - h / 2 - nth * step, y + h / 2, h * 0.32, { fill });
  }
}

/** @type {(sheet: Sheet, box: Box, text: string, look: BoxLook, size: number) => void} */
function caption(sheet, { x, y, w, h }, text, { ink }, size) {
  if (!text) return;

  const shown = fitted(text, w, size, true);
  sheet.text('front', x + w / 2, y + h / 2, shown, { fill: ink, size, bold: true, anchor: 'middle' });
}

/** @type {(points: number[][]) => number[]} */
const segments = points => points.slice(1).flatMap((point, nth) => [...points[nth], ...point]);
