/** One shape for each role, at any size. See docs/internals/design/pictures.md. */
import { fitted, textWidth } from '../../text.js';
import { STATES, identity } from '../../vocabulary.js';

/** @typedef {{ x: number, y: number, w: number, h: number }} Box */
/** @typedef {Stroke & { fill?: string, ink?: string }} BoxLook */

/** The number of straight pieces in half an ellipse. */
const PIECES = 16;
/** How far each piece of a line reaches into the next. */
const OVERLAP = 0.5;
/** The heights of the line on which a log entry names its term, and of the bar below that. */
const TERM_LINE = 12;
const TERM_BAR = 5;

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
 * An entry of a replicated log. Its colour says whether it is committed. If `epoch` has the
 * protocol's word for a term, the entry also names that, above a bar in the term's colour.
 * @type {(sheet: Sheet, box: Box, it: { text: string, term: number, isCommitted: boolean },
 * epoch: string, size?: number) => void}
 */
export function logEntry(sheet, box, { text, term, isCommitted }, epoch, size = 14) {
  const look = isCommitted ? STATES.confirmed : STATES.waiting;
  const { x, y, w, h } = box;
  if (!epoch) return entry(sheet, box, text, look, size);

  entry(sheet, box, '', look);
  sheet.rect('front', x, y + h - TERM_BAR, w, TERM_BAR, { fill: identity(term - 1).stroke });

  const above = { x: x + 1, y: y + 2, w: w - 2, h: h - TERM_BAR - 2 };
  if (!fitted(text, above.w, size, true)) return caption(sheet, above, `${term}`, look, size);

  caption(sheet, { ...above, h: above.h - TERM_LINE }, text, look, size);
  const labels = [`${epoch} ${term}`, `${epoch[0]}${term}`];
  const label = labels.find(it => textWidth(it) < above.w) ?? `${term}`;
  sheet.text('front', x + w / 2, y + h - TERM_BAR - 7, label, { anchor: 'middle' });
}

/**
 * A timer: a line around a server, clockwise from the top, as long as the `part` that is left.
 * @type {(sheet: Sheet, box: Box, gap: number, part: number, style: Stroke) => void}
 */
export function timerAround(sheet, box, gap, part, style) {
  const corner = cornerOf(box);
  const radius = corner + gap;
  const [left, right] = [box.x + corner, box.x + box.w - corner];
  const [top, bottom] = [box.y + corner, box.y + box.h - corner];

  const centres = [[right, top], [right, bottom], [left, bottom], [left, top]];
  const bends = centres.flatMap(([x, y], quarter) =>
    Array.from({ length: PIECES / 2 + 1 }, (_, nth) => {
      const angle = (quarter / 2 + nth / PIECES) * Math.PI;
      return [x + Math.sin(angle) * radius, y - Math.cos(angle) * radius];
    }),
  );

  const start = [box.x + box.w / 2, box.y - gap];
  sheet.lines('bars', segments([start, ...bends, start], part), style);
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
  const style = /** @type {const} */ ({ fill: ink, size, bold: true, anchor: 'middle' });
  sheet.text('front', x + w / 2, y + h / 2, shown, style);
}

/**
 * The first `part` of a line through points, as the pairs that a sheet takes. The pieces overlap a
 * little, so that no gaps show between them.
 * @type {(points: number[][], part?: number) => number[]}
 */
function segments(points, part = 1) {
  const lengths = points.slice(1).map(([x, y], nth) => {
    const [fromX, fromY] = points[nth];
    return Math.hypot(x - fromX, y - fromY);
  });
  let rest = part * lengths.reduce((sum, length) => sum + length, 0);

  return lengths.flatMap((length, nth) => {
    if (rest <= 0 || length === 0) return [];

    const share = Math.min(rest, length + OVERLAP) / length;
    rest -= length;
    const [from, to] = [points[nth], points[nth + 1]];
    return [...from, ...from.map((it, axis) => it + (to[axis] - it) * share)];
  });
}
