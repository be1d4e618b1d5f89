/**
 * Draws the requests in a load figure, with one dot for each. These runs only record how many
 * requests fell into each short interval, so the dots are spread evenly within their interval.
 */
import { brief, valueAt } from '../../load-chart.js';
import { arrow, person, through } from './marks.js';

/** The top and the height of the area that the dots cross. */
const TOP = 24,
  LANE = 44;
export const TRAFFIC_HEIGHT = TOP + LANE;
/** How long a dot takes to cross that area. */
const CROSSING_MS = 300;
/** Above this many requests per second, full-size dots would merge. */
const CROWDED = 700;
/** The room for one request in a queue. */
const SLOT = 9;
/** Multiples of the golden ratio scatter consecutive dots without clumps. */
const SCATTER = 0.618034;

/**
 * The users, with their requests going down on the left and responses coming up on the right.
 * @type {(sheet: Sheet, chart: LoadChart, width: number, ms: number) => void}
 */
export function traffic(sheet, chart, width, ms) {
  const middle = width / 2,
    isCrowded = chart.panels[0].series[0].values.some(rate => Number(rate) > CROWDED * 1000),
    radius = isCrowded ? 1.4 : 2.2;
  for (const offset of [-17, 0, 17]) person(sheet, middle + offset, 11);
  chart.panels[0].series.slice(0, 2).forEach(({ values }, nth) => {
    const isResponse = nth === 1,
      [side, fill, verb] = isResponse ? [1, 'green', 'served'] : [-1, 'muted', 'sent'];
    /** @type {(progress: number) => number} */
    const y = progress => TOP + 2 + (isResponse ? 1 - progress : progress) * (LANE - 6);
    const label = `${brief((valueAt(chart, values, ms) ?? 0) / 1000)}/s ${verb}`;
    sheet.text('text', middle + side * 31, 12, label, { anchor: isResponse ? 'start' : 'end' });
    arrow(sheet, [middle + side * 8, y(0), middle + side * 8, y(1)], { stroke: fill });
    for (const { id, at } of eventsBetween(values, chart.step, ms - CROSSING_MS, ms)) {
      const x = middle + side * (20 + ((id * SCATTER) % 1) * (middle - 26));
      sheet.disc('bars', x, y((ms - at) / CROSSING_MS), radius, { fill });
    }
  });
}

/**
 * Turns a series of rates, in thousandths per second, back into numbered events.
 * @type {(rates: (number | null)[], step: number, from: number, to: number) =>
 * { id: number, at: number }[]}
 */
export function eventsBetween(rates, step, from, to) {
  let total = 0;
  return rates.flatMap((rate, nth) => {
    const first = total,
      length = Math.round(((rate ?? 0) * step) / 1e6);
    total += length;
    if ((nth + 1) * step < from || nth * step > to) return [];
    return Array.from({ length }, (_, it) => ({ id: first + it, at: (nth + it / length) * step }))
      .filter(({ at }) => from <= at && at < to);
  });
}

/**
 * Fills a tray with waiting requests, from the bottom centre outwards and upwards.
 * @type {(sheet: Sheet, box: Place, length: number, fill: string) => void}
 */
export function queue(sheet, { x, y, w, h }, length, fill) {
  const columns = 2 * Math.floor((w / SLOT - 1) / 2) + 1,
    rows = Math.floor(h / SLOT);
  // A queue that doesn't fit gives up its top two rows to a label.
  const shown = length > columns * rows ? columns * (rows - 2) : length;
  const [rim, floor] = [y + h - 2 * SLOT, y + h + 1];
  const tray = [[x, rim], [x, floor], [x + w, floor], [x + w, rim]];
  sheet.lines('back', through(tray), { stroke: 'edge', width: 1.5 });
  for (let nth = 0; nth < shown; nth++) {
    const column = nth % columns,
      offset = Math.ceil(column / 2) * (column % 2 ? -SLOT : SLOT),
      rise = (Math.floor(nth / columns) + 0.5) * SLOT;
    sheet.disc('bars', x + w / 2 + offset, y + h - rise, 3.4, { fill });
  }
  if (shown < length) {
    const text = `and ${brief(length - shown)} more`;
    sheet.text('text', x + w / 2, y + SLOT + 1, text, { bold: true, anchor: 'middle' });
  }
}
