/**
 * Latency and throughput of a history, above its clients and on the same axis of time.
 *
 * Each operation is a mark at the time of its request. Throughput counts the operations that end.
 */
import { niceStep } from './axis.js';
import { clock, count } from './words.js';

const LATENCY = 104, THROUGHPUT = 64, TITLE = 24;
/** The height of both charts. */
export const CHARTS = LATENCY + THROUGHPUT + TITLE * 2 + 12;

/** The three outcomes, in the order of the trace file. */
export const OUTCOMES = [
  { name: 'ok ■', tone: 'blue', dash: [] },
  { name: 'failed ○', tone: 'amber', dash: [7, 4] },
  { name: 'unknown ✗', tone: 'bad', dash: [2, 3] },
];

/** The units of the latency axis, in nanoseconds. @type {[number, string][]} */
const UNITS = [[1e9, 's'], [1e6, 'ms'], [1e3, 'µs'], [1, 'ns']];

/** @type {Draw} */
export function addCharts(scene) {
  const { top, hasCharts } = scene.layout;
  if (!hasCharts) return;
  addLatency(scene, top + TITLE);
  addThroughput(scene, top + TITLE * 2 + LATENCY);
}

/**
 * The title of a chart, and the faults behind it.
 * @type {(scene: Scene, top: number, height: number, title: string) => void}
 */
function addFrame({ sheet, left, right, run, x }, top, height, title) {
  for (const { begin, end } of run.troubles) {
    const from = Math.max(left, x(begin)), to = Math.min(right, Math.max(x(end), x(begin) + 1));
    if (to > from) sheet.rect('back', from, top, to - from, height, { fill: 'grid' });
  }
  sheet.text('text', left + 2, top - 11, title, { bold: true });
}

/** A line of the scale. @type {(scene: Scene, y: number, text: string) => void} */
function addLevel({ sheet, left, right }, y, text) {
  sheet.lines('back', [left, y, right, y], { stroke: 'rule' });
  sheet.text('gutter', left - 8, y, text, { fill: 'muted', anchor: 'end' });
}

/** The scale is logarithmic, and the same for every part of the history.
 * @type {(scene: Scene, top: number) => void} */
function addLatency(scene, top) {
  const { sheet, at, left, right, spots, run } = scene, { operations, events } = run.trace;
  const { invoked, completed, end } = operations;
  let least = Infinity, most = 1;
  for (let id = 0; id < operations.count; id++) {
    const lasts = completed[id] - invoked[id];
    if (lasts > 0) [least, most] = [Math.min(least, lasts), Math.max(most, lasts)];
  }
  const low = Math.floor(Math.log10(Math.min(least, most)));
  const high = Math.max(low + 1, Math.ceil(Math.log10(most)));
  /** @type {(power: number) => number} */
  const level = power => top + (high - Math.max(low, power)) / (high - low) * LATENCY;
  addFrame(scene, top, LATENCY, 'Latency');
  for (let power = high; power >= low; power -= Math.ceil((high - low) / 6)) {
    const [size, unit] = UNITS.find(([size]) => size <= 10 ** power) ?? UNITS[3];
    addLevel(scene, level(power), `${10 ** power / size}${unit}`);
  }
  // Of the marks that would cover one another, one is drawn.
  const seen = new Uint8Array(Math.ceil(right) * LATENCY), squares = [], crosses = [];
  for (let id = 0; id < operations.count; id++) {
    const x = at(invoked[id] - events.at[0]);
    if (x < left || x > right || Number.isNaN(completed[id])) continue;
    const y = level(Math.log10(completed[id] - invoked[id]));
    const cell = (x / 3 | 0) * LATENCY + ((y - top) / 3 | 0);
    if (seen[cell] & 1 << end[id]) continue;
    seen[cell] |= 1 << end[id];
    spots.push({ x, y, event: run.completed[id] });
    if (!end[id]) squares.push(x - 1.5, y, x + 1.5, y);
    else if (end[id] === 1) sheet.disc('bars', x, y, 2.5, { stroke: OUTCOMES[1].tone });
    else crosses.push(x - 3, y - 3, x + 3, y + 3, x - 3, y + 3, x + 3, y - 3);
  }
  sheet.lines('lines', squares, { stroke: OUTCOMES[0].tone, width: 3 });
  sheet.lines('front', crosses, { stroke: OUTCOMES[2].tone, width: 1.5 });
}

/**
 * The operations per second that end in each period in view, for each outcome. The last period of
 * the history may be up to twice as long, so that none is very short.
 * @type {(run: Run, from: number, to: number, step: number) =>
 * { edges: number[], rates: number[][] }}
 */
export function throughput({ trace: { operations, events } }, from, to, step) {
  const begin = events.at[0], size = Math.max(1, events.at[events.count - 1] - begin);
  const periods = Math.max(1, Math.floor(size / step));
  /** @type {(place: number) => number} */
  const period = place => Math.min(periods - 1, Math.max(0, Math.floor(place / step)));
  const first = period(from), length = period(to) - first + 1;
  const edges = Array.from({ length: length + 1 }, (_, at) =>
    first + at < periods ? (first + at) * step : size);
  const rates = OUTCOMES.map(() => Array(length).fill(0));
  for (let id = 0; id < operations.count; id++) {
    const at = period(operations.completed[id] - begin) - first, rate = rates[operations.end[id]];
    if (rate && at >= 0 && at < length) rate[at] += 1e9 / (edges[at + 1] - edges[at]);
  }
  return { edges, rates };
}

/** @type {(scene: Scene, top: number) => void} */
function addThroughput(scene, top) {
  const { sheet, run, at, from, to, left, right } = scene, { operations, events } = run.trace;
  // A period has room for several operations: otherwise the line would only jump.
  const apart = (events.at[events.count - 1] - events.at[0]) / Math.max(1, operations.count);
  const step = niceStep(Math.max((to - from) / (right - left) * 12, apart * 5));
  const { edges, rates } = throughput(run, from, to, step);
  const most = niceStep(Math.max(...rates.flat())), bottom = top + THROUGHPUT;
  addFrame(scene, top, THROUGHPUT, `Operations per second, every ${clock(step)}`);
  addLevel(scene, top, most < 1e4 ? count(most) : `${most / 1e3}k`);
  addLevel(scene, bottom, '0');
  const xs = edges.map(edge => Math.min(right, Math.max(left, at(edge))));
  rates.forEach((rate, outcome) => {
    const ys = rate.map(value => bottom - value / most * THROUGHPUT), { tone, dash } =
      OUTCOMES[outcome];
    const points = ys.flatMap((y, at) => [xs[at], ys[at - 1] ?? y, xs[at], y,
      ...outcome && !rate[at] ? [] : [xs[at], y, xs[at + 1], y]]);
    sheet.lines('lines', points, { stroke: tone, width: 1.75, dash });
  });
}
