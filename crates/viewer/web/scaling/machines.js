/** Draws a machine as a tank that fills with load, and the queue that piles up in front of it. */
import { textWidth } from '../text.js';
import { STATES } from '../vocabulary.js';
import { centre } from './layout.js';

/**
 * @import { Layer, Sheet } from '../sheet.js'
 * @import { Box, Cell } from './layout.js'
 * @import { Status } from './status.js'
 */

/** The number of simulated requests that fills the space for a queue. */
const FULL_QUEUE = 100;

/** The first text that fits. @type {(texts: string[], width: number, bold?: boolean) => string} */
export const firstFitting = (texts, width, bold = false) =>
  texts.find(text => text && textWidth(text, 12, bold) <= width) ?? '';

/**
 * The outline and the fill for a load. Red starts above 100%, so a full machine doesn't flicker.
 * @type {(load: number) => string[]}
 */
const tones = load =>
  load >= 105 ? ['bad', 'bad-band'] : load >= 80 ? ['amber', 'band-1'] : ['edge', 'grid'];

/**
 * Each of the `lines` lists its wordings from longest to shortest. The first line is bold.
 * In the 'text' layer, the machine hides the requests that pass through it.
 * @type {(sheet: Sheet, layer: Layer, cell: Cell, status: Status, lines: string[][]) => void}
 */
export function drawMachine(sheet, layer, cell, { load, isDown, role }, lines) {
  if (isDown) return drawCrashed(sheet, cell);
  const { x, y, w, h } = cell,
    r = Math.min(7, h / 4, w / 4),
    [stroke, band] = load === null ? ['edge', 'panel'] : tones(load),
    texts = lines
      .map((wordings, nth) => firstFitting(wordings, w - 2, !nth))
      .filter(Boolean)
      .slice(0, Math.floor(h / 14));
  sheet.rect(layer, x, y, w, h, { r, fill: load === null ? band : 'page' });
  if (load) {
    const level = (h * Math.min(load, 100)) / 100;
    sheet.rect(layer, x, y + h - level, w, level, { r, fill: band });
  }
  sheet.rect(layer, x, y, w, h, { r, stroke, width: h > 20 ? 2 : 1.5 });
  texts.forEach((text, nth) => {
    const middle = y + h / 2 + (nth - (texts.length - 1) / 2) * 14;
    sheet.text('text', x + w / 2, middle, text, { anchor: 'middle', bold: !nth });
  });
  if (role && role !== 'replica') drawCrown(sheet, x, y + 1, role === 'taking over');
}

/** Draws a square for each core. @type {(s: Sheet, c: Cell, cores: number) => void} */
export function drawCores(sheet, { x, y, w, lane }, cores) {
  const columns = Math.min(cores, cores > 16 ? 16 : 8),
    pitch = Math.min(10, (w - 22) / columns, (lane - 3) / Math.ceil(cores / columns));
  if (pitch < 3) return;
  for (let nth = 0; nth < cores; nth++) {
    const left = x + w / 2 + ((nth % columns) - columns / 2) * pitch,
      top = y - 1 - Math.floor(nth / columns + 1) * pitch;
    sheet.rect('bars', left, top, pitch * 0.8, pitch * 0.8, { r: 1, fill: 'edge' });
  }
}

/** Marks a primary. @type {(sheet: Sheet, x: number, y: number, isPending: boolean) => void} */
export function drawCrown(sheet, x, y, isPending) {
  const points = [-1, 5, 11].flatMap(tip => [x, y, x + 10, y, x + tip, y - 9]);
  sheet.areas('text', points, isPending ? 'edge' : 'amber');
}

/** @type {(sheet: Sheet, box: Box) => void} */
function drawCrashed(sheet, box) {
  const { x, y } = centre(box),
    text = box.h >= 14 && firstFitting(['crashed', 'down'], box.w - 2, true);
  const { fill, stroke, width, dash } = STATES.down;
  const look = { r: Math.min(7, box.h / 4), fill, stroke, width, dash };

  sheet.rect('bars', box.x, box.y, box.w, box.h, look);
  if (text) sheet.text('text', x, y, text, { anchor: 'middle', bold: true });
  else drawCross(sheet, x, y, Math.min(box.w, box.h) / 3.5, 'bad');
}

/** @type {(sheet: Sheet, x: number, y: number, r: number, stroke: string) => void} */
export function drawCross(sheet, x, y, r, stroke) {
  const points = [x - r, y - r, x + r, y + r, x - r, y + r, x + r, y - r];
  sheet.lines('front', points, { stroke, width: 2.5 });
}

/**
 * The pile grows logarithmically, so that both a short queue and a runaway one are visible.
 * @type {(sheet: Sheet, cell: Cell, simulated: number) => void}
 */
export function drawQueue(sheet, { x, y, w, lane }, simulated) {
  const pitch = Math.max(3, Math.min(8, lane / 2)),
    columns = Math.min(12, Math.floor(w / pitch)),
    rows = Math.max(1, Math.floor(lane / pitch)),
    share = Math.min(1, Math.log1p(simulated) / Math.log1p(FULL_QUEUE)),
    dots = Math.round(Math.min(simulated, share * columns * rows));
  for (let nth = 0; nth < dots; nth++) {
    const row = Math.floor(nth / columns),
      offset = (nth % columns) - (Math.min(columns, dots - row * columns) - 1) / 2;
    sheet.disc('bars', x + w / 2 + offset * pitch, y - 1 - (row + 0.5) * pitch, pitch * 0.43, {
      fill: share > 0.7 ? 'bad' : 'edge',
    });
  }
}
