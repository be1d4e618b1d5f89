/** Draws the state inside a server: a table with its locks, a log, or a connection pool. */
import { textWidth } from '../text.js';
import { STATES } from '../vocabulary.js';
import { person } from './views/marks.js';

/**
 * @typedef {import('./recorded-graph.js').Panel} Panel
 * @typedef {import('../sheet.js').Sheet} Sheet
 * @typedef {{ x: number, y: number, w: number,
 * colour: (lane: string) => { tone: string, band: string } }} Area
 */

const SMALL = { size: 11, fill: 'muted' },
  CENTRED = /** @type {const} */ ({ anchor: 'middle' }),
  EMPTY = { stroke: 'rule', dash: [3, 3] };
/** In a wide table, the space beside each row that says who has locked or written it. */
const TAG_WIDTH = 142;

/** Draws a panel and returns its height. @type {(sheet: Sheet, it: Panel, area: Area) => number} */
export function drawPanel(sheet, panel, area) {
  sheet.text('text', area.x, area.y + 7, panel.name, { size: 11, bold: true });
  if (panel.type === 'table') return table(sheet, panel, area);
  return panel.type === 'log' ? log(sheet, panel, area) : pool(sheet, panel, area);
}

/** The same information for screen readers. @type {(panel: Panel) => string} */
export function describePanel(panel) {
  if (panel.type === 'pool') {
    const [using, waiting] = [panel.slots, panel.queue].map(it => it.join(' and ') || 'nobody');
    return `${panel.name}: used by ${using}, with ${waiting} waiting`;
  }
  const items =
    panel.type === 'log'
      ? [...panel.entries.map(it => `${it.text} (${it.label})`), panel.caption]
      : panel.rows.map(row =>
          [...row.cells.map((it, nth) => `${panel.columns[nth]} ${it}`), tag(row)].join(' '),
        );
  return `${panel.name}: ${items.filter(Boolean).map(it => it.trim()).join(', ') || 'empty'}`;
}

/** @type {(row: { owner?: string, mode?: string }) => string} */
const tag = ({ owner, mode }) =>
  !owner ? '' : mode === 'locked' ? `locked by ${owner}` : `${mode} (${owner})`;

/** @type {(sheet: Sheet, panel: Panel & { type: 'table' }, area: Area) => number} */
function table(sheet, { name, columns, rows }, { x, y, w, colour }) {
  const isWide = w > 2 * TAG_WIDTH,
    room = w - 10 - (isWide ? TAG_WIDTH : 0);
  const widths = columns.map((column, nth) =>
    Math.max(textWidth(column, 11), ...rows.map(it => textWidth(it.cells[nth]))),
  );
  const gap = (room - widths.reduce((a, b) => a + b)) / columns.length,
    lefts = widths.map((_, nth) => widths.slice(0, nth).reduce((a, b) => a + b + gap, x + 6));
  // With a single column, its name fits beside the table's.
  if (columns.length > 1) {
    columns.forEach((it, nth) => sheet.text('text', lefts[nth], y + 22, it, SMALL));
  } else sheet.text('text', x + textWidth(name, 11, true) + 5, y + 7, `(${columns[0]})`, SMALL);
  let top = y + (columns.length > 1 ? 31 : 17);
  for (const row of rows) {
    const { tone, band } = row.owner ? colour(row.owner) : { tone: 'rule', band: 'page' },
      isLocked = row.mode === 'locked',
      height = row.owner && !isWide ? 36 : 22;
    const style = row.owner && !isLocked ? { fill: 'page', dash: [4, 3] } : { fill: band };
    sheet.rect('bars', x, top, w, height, { ...style, stroke: tone });
    row.cells.forEach((it, nth) => sheet.text('text', lefts[nth], top + 11, it));
    const left = isWide ? x + w - TAG_WIDTH : x + 6,
      middle = top + height - 11;
    if (isLocked) padlock(sheet, left + 5, middle, tone);
    if (row.owner) sheet.text('text', left + (isLocked ? 15 : 0), middle, tag(row), { size: 11 });
    top += height + 3;
  }
  if (rows.length) return top - y;
  sheet.rect('bars', x, top, w, 22, EMPTY);
  sheet.text('text', x + w / 2, top + 11, 'empty', { ...SMALL, ...CENTRED });
  return top + 25 - y;
}

/** @type {(sheet: Sheet, x: number, y: number, tone: string) => void} */
function padlock(sheet, x, y, tone) {
  sheet.rect('front', x - 3, y - 6, 6, 9, { stroke: tone, width: 1.5, r: 3 });
  sheet.rect('front', x - 5, y - 2, 10, 8, { fill: tone, r: 1.5 });
}

/** @type {(sheet: Sheet, panel: Panel & { type: 'log' }, area: Area) => number} */
function log(sheet, { entries, caption, offset }, { x, y, w }) {
  const count = Math.max(offset === undefined ? 3 : 2, entries.length),
    pitch = (w + 2) / count;
  if (caption) sheet.text('text', x + w, y + 7, caption, { size: 11, anchor: 'end' });
  for (let nth = 0; nth < count; nth++) {
    const entry = entries[nth],
      left = x + nth * pitch,
      middle = left + pitch / 2 - 1;
    const look = entry?.isDone ? STATES.confirmed : STATES.waiting;
    sheet.rect('bars', left, y + 17, pitch - 3, 28, entry ? look : EMPTY);
    if (!entry) continue;
    sheet.text('text', middle, y + 31, entry.text, { ...CENTRED, bold: true });
    sheet.text('text', middle, y + 54, entry.label, { ...SMALL, ...CENTRED });
  }
  if (offset === undefined) return 62;
  const tip = x + Math.min(w, (offset + 0.5) * pitch);
  sheet.areas('front', [tip, y + 63, tip - 8, y + 75, tip + 8, y + 75], 'ink');
  sheet.rect('front', x, y + 74, w, 22, { fill: 'page', stroke: 'ink', r: 5 });
  sheet.text('text', x + w / 2, y + 85, `committed offset: ${offset}`, CENTRED);
  return 99;
}

/** @type {(sheet: Sheet, panel: Panel & { type: 'pool' }, area: Area) => number} */
function pool(sheet, { size, slots, queue }, { x, y, w, colour }) {
  const pitch = (w * 0.66) / size,
    line = x + w * 0.7;
  /** @type {(name: string, left: number) => void} */
  const user = (name, left) => {
    person(sheet, left + 12, y + 38, colour(name).tone);
    sheet.text('text', left + 27, y + 39, name, { bold: true });
  };
  for (let nth = 0; nth < size; nth++) {
    const name = slots[nth],
      left = x + nth * pitch;
    const style = name
      ? { fill: colour(name).band, stroke: colour(name).tone, width: 2 }
      : { ...EMPTY, fill: 'page', stroke: 'edge' };
    sheet.rect('bars', left, y + 18, pitch - 8, 40, { ...style, r: 20 });
    if (name) user(name, left + 12);
    else sheet.text('text', left + pitch / 2 - 4, y + 38, 'free', { fill: 'muted', ...CENTRED });
  }
  sheet.text('text', line, y + 7, 'waiting', { size: 11, bold: true });
  if (queue.length) user(queue.join(', '), line);
  else sheet.text('text', line, y + 38, 'nobody', { fill: 'muted' });
  return 62;
}
