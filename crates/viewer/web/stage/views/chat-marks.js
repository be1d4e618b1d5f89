/**
 * The marks of a chat picture, in which each server is a column: its timeline, then its window.
 * The time lesson's own chat and the playground's `chat` view are both drawn with them.
 */
import { fitted, textWidth } from '../../text.js';
import { identity } from '../../vocabulary.js';
import { arrow, through } from './marks.js';

/** The heights of a window's title bar, and of each post in it. */
export const WINDOW_HEADER = 28;
export const WINDOW_ROW = 33;

/** The line and fill colours of the nth post. @type {(nth: number) => string[]} */
export const coloursOf = nth => [identity(nth).stroke, identity(nth).fill];

/** @type {(column: number) => number} */
export const windowWidth = column => Math.min(column - 4, 210);

/**
 * A server's timeline from `start` to `top`, and its empty window from there to `bottom`.
 * @type {(sheet: Sheet, city: string, clock: string,
 * box: { x: number, w: number, start: number, top: number, bottom: number }) => void}
 */
export function drawColumn(sheet, city, clock, { x, w, start, top, bottom }) {
  const left = x - w / 2;
  const middle = top + WINDOW_HEADER / 2;

  sheet.lines('back', [x, start, x, top], { stroke: 'rule', width: 2 });
  sheet.rect('back', left, top, w, bottom - top - 1, { fill: 'panel', stroke: 'edge', r: 10 });
  sheet.text('text', left + 7, middle, fitted(city, w - 10, 12, true), { bold: true });

  const room = w - 8 - textWidth(city, 12, true);
  const label = clock && w > 160 ? `clock: ${clock}` : clock;
  const shown = [label, clock].find(it => textWidth(it) <= room) ?? '';
  sheet.text('text', left + w - 7, middle, shown, { anchor: 'end' });
}

/**
 * A post on its server's timeline. `r` is half its height.
 * @type {(sheet: Sheet, at: number[], text: string, colours: string[], r: number) => void}
 */
export function drawPost(sheet, [x, y], text, [stroke, fill], r) {
  const half = textWidth(text) / 2 + 7;
  sheet.rect('text', x - half, y - r, half * 2, r * 2, { fill, stroke, width: 1.5, r });
  sheet.text('text', x, y, text, { anchor: 'middle' });
}

/**
 * The arrow along which a post came, and the receiver's clock at its end, if it has one.
 * @type {(sheet: Sheet, path: number[][], clock: string, colours: string[], r: number) => void}
 */
export function drawArrival(sheet, path, clock, [stroke], r) {
  const [x, y] = path[path.length - 1];
  const radius = clock ? r : 6;
  const extra = Math.max(0, textWidth(clock) / 2 + 4 - radius);

  const outside = path.filter(
    ([px, py]) => Math.hypot(Math.max(0, Math.abs(px - x) - extra), py - y) > radius,
  );
  if (outside.length > 1) arrow(sheet, through(outside), { stroke, width: 2 });

  const style = { fill: 'page', stroke, width: 2 };
  const half = radius + extra;
  if (extra)
    sheet.rect('text', x - half, y - radius, half * 2, radius * 2, { ...style, r: radius });
  else sheet.disc('text', x, y, radius, style);
  sheet.text('text', x, y, clock, { anchor: 'middle' });
}

/**
 * The way that a post in flight has come.
 * @type {(sheet: Sheet, path: number[][], colours: string[]) => void}
 */
export function drawTrail(sheet, path, [stroke]) {
  sheet.lines('lines', through(path), { stroke, width: 1.5, dash: [3, 5] });
}

/**
 * The points along a message's path. It bends around the events on any timeline that it crosses.
 * @type {(from: number[], to: number[], events: number[][]) => number[][]}
 */
export function route([x0, y0], [x1, y1], events) {
  const crossed = events
    .map(([x, y]) => ({ t: (x - x0) / (x1 - x0), y }))
    .filter(({ t }) => t > 0.1 && t < 0.9);
  /** @type {(bend: number, t: number) => number} */
  const height = (bend, t) => y0 + (y1 - y0) * (t + bend * t * (1 - t));
  /** @type {(bend: number) => number} */
  const clearance = bend =>
    Math.min(36, ...crossed.map(({ t, y }) => Math.abs(y - height(bend, t))));
  const bend = [0, 0.5, 1, -0.5, -1].reduce((a, b) => (clearance(b) > clearance(a) ? b : a));
  return Array.from({ length: 61 }, (_, nth) => [
    x0 + ((x1 - x0) * nth) / 60,
    height(bend, nth / 60),
  ]);
}
