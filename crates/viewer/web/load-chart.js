/**
 * A chart of crates/simulator/report/src/chart.rs at any width, as far as a moment. Its scales depend on the
 * whole run, so nothing jumps while it grows.
 */
import { fitted, textWidth } from './text.js';
import { visible } from './words.js';

/** The height of each panel. */
const HEIGHTS = [92, 56, 48];
/** The width of the scales, the height of a line of text, and that of a legend. */
const LEFT = 50,
  LINE = 20,
  LEGEND = 28;
/** The milliseconds over which a legend takes its mean. */
const RECENT = 3000;
/** The same in a run that is no longer than that, where the mean would hide every change. */
const RECENT_IF_SHORT = 500;

/** A number in at most four characters. @type {(value: number) => string} */
export function brief(value) {
  const [by, unit] = value >= 999500 ? [1e6, 'M'] : value >= 999.5 ? [1e3, 'k'] : [1, ''];
  return `${Number((value / by).toFixed(value / by < 9.95 ? 1 : 0))}${unit}`;
}

/** The next round number. @type {(value: number, factors: number[]) => number} */
function round(value, factors) {
  const power = 10 ** Math.floor(Math.log10(value));
  return power * (factors.find(factor => factor * power >= value) ?? 10);
}

/** @type {(thousandths: number, unit: string) => string} */
const amount = (thousandths, unit) =>
  unit === 'ms' && thousandths >= 999500
    ? `${brief(thousandths / 1e6)}s`
    : brief(thousandths / 1000) + visible(unit, 2);

/**
 * The mean of a series over the last seconds of the present phase. One step alone is mostly chance.
 * @type {(chart: LoadChart, values: (number | null)[], ms: number) => number | null}
 */
export function valueAt({ step, phases }, values, ms) {
  const recent = values.length * step > RECENT ? RECENT : RECENT_IF_SHORT;
  const from = Math.max(ms - recent, phases.findLast(it => it.from < ms)?.from ?? 0);
  const all = values.slice(Math.floor(from / step), Math.ceil(ms / step)).flatMap(it => it ?? []);
  return all.length ? all.reduce((a, b) => a + b, 0) / all.length : null;
}

/**
 * @typedef {{ sheet: Sheet, chart: LoadChart, ms: number, end: number, x: (ms: number) => number }}
 * Frame
 */

/**
 * It has room for three panels. Each has three `colours`: of its bars, of its line, and of the area
 * below that.
 * @type {(chart: LoadChart, colours: string[][], end: number, width: number) =>
 * { height: number, draw: (sheet: Sheet, x: number, y: number, ms: number) => void }}
 */
export function loadChart(chart, colours, end, width) {
  const heights = HEIGHTS.slice(0, chart.panels.length),
    above = chart.phases.length ? LINE : 0;
  return {
    height: heights.reduce((sum, height) => sum + height + LEGEND, above + 2 * LINE + 4),
    draw(sheet, left, y, ms) {
      /** @type {Frame['x']} */
      const x = at => left + LEFT + (Math.min(at, end) / end) * (width - LEFT - 2);
      const frame = { sheet, chart, ms, end, x };
      for (const { from, to, name } of chart.phases) {
        const room = x(to) - x(from);
        const style = { fill: 'panel', stroke: 'rule', r: 3 };
        sheet.rect('back', x(from) + 1, y + 1, room - 2, 18, style);
        sheet.text('text', x(from) + room / 2, y + 10, fitted(visible(name), room - 4), {
          anchor: 'middle',
        });
      }
      y += above;
      heights.forEach((height, nth) => {
        legend(frame, chart.panels[nth], y + LEGEND - 12, colours[nth]);
        panel(frame, chart.panels[nth], y + LEGEND, height, colours[nth]);
        y += LEGEND + height;
      });
      axis(frame, y);
      faults(frame, y + LINE + 12);
    },
  };
}

/**
 * The name of each series with its recent mean.
 * @type {(frame: Frame, panel: LoadChart['panels'][0], y: number, tones: string[]) => void}
 */
function legend({ sheet, chart, ms, end, x }, { title, unit, series }, y, [bars, line, area]) {
  const room = Math.min(140, (x(end) - x(0)) / Math.max(1, series.length));
  series.forEach(({ name, kind, values }, nth) => {
    const left = x(0) + nth * room,
      value = valueAt(chart, values, ms);
    const style = kind === 'bars' ? { fill: bars } : { fill: area, stroke: line };
    const text = `${visible(name)} ${value === null ? '–' : `≈${amount(value, unit)}`}`;
    sheet.rect('text', left, y - 5, 10, 10, style);
    sheet.text('text', left + 15, y, fitted(text, room - 18, 12, true), { bold: true });
  });
  const text = fitted(visible(title), x(end) - x(0) - series.length * room);
  if (text === title) sheet.text('text', x(end), y, text, { fill: 'muted', anchor: 'end' });
}

/**
 * @type {(frame: Frame, panel: LoadChart['panels'][0], top: number, height: number, tones:
 * string[]) => void}
 */
function panel({ sheet, chart, ms, end, x }, { unit, series, bound }, top, height, tones) {
  const peak = Math.max(1000, bound ?? 0, ...series.flatMap(({ values }) => values.map(Number)));
  const most = round(peak, [1, 1.5, 2, 3, 4, 5, 6, 8]);
  /** @type {(value: number) => number} */
  const y = value => top + height - (value / most) * height;
  /** @type {(at: number) => number[]} */
  const upright = at => [x(at), top, x(at), top + height];
  for (const { from, to } of chart.bands.filter(({ from }) => from < ms)) {
    const wide = Math.max(1.5, x(Math.min(to, ms)) - x(from));
    sheet.rect('back', x(from), top, wide, height, { fill: 'grid' });
  }
  for (const value of [0, most]) {
    sheet.lines('back', [x(0), y(value), x(end), y(value)], { stroke: value ? 'rule' : 'edge' });
    const text = value ? amount(value, unit) : '0';
    sheet.text('text', x(0) - 5, y(value), text, { fill: 'muted', anchor: 'end' });
  }
  for (const { kind, values } of series) {
    /** @type {number[]} */
    const line = [];
    values.slice(0, Math.ceil(ms / chart.step)).forEach((value, nth) => {
      if (value === null) return;
      const [from, to] = [x(nth * chart.step), x(Math.min(ms, (nth + 1) * chart.step))];
      const high = value && Math.max(1, y(0) - y(value)),
        before = values[nth - 1] ?? value;
      const layer = kind === 'bars' ? 'bars' : 'lines',
        fill = tones[kind === 'bars' ? 0 : 2];
      if (high) sheet.rect(layer, from, y(0) - high, to - from - 0.6, high, { fill });
      line.push(from, y(before), from, y(value), from, y(value), to, y(value));
    });
    if (kind === 'line') sheet.lines('front', line, { stroke: tones[1], width: 1.75 });
  }
  const phases = chart.phases.slice(1).flatMap(({ from }) => upright(from));
  const marks = chart.marks.filter(({ at }) => at <= ms).flatMap(({ at }) => upright(at));
  sheet.lines('front', phases, { stroke: 'edge', dash: [2, 3] });
  sheet.lines('front', marks, { stroke: 'bad', width: 1.5 });
  if (bound !== null)
    sheet.lines('front', [x(0), y(bound), x(end), y(bound)], { stroke: 'bad', dash: [7, 4] });
  if (ms < end) sheet.lines('front', upright(ms), { stroke: 'ink' });
}

/** @type {(frame: Frame, y: number) => void} */
function axis({ sheet, end, x }, y) {
  const step = round((end * 56) / (x(end) - x(0)), [1, 2, 5]);
  for (let at = 0; at <= end; at += step) {
    const text = `${at / 1000}s`,
      isLast = x(at) + textWidth(text) / 2 > x(end);
    sheet.lines('back', [x(at), y, x(at), y + 4], { stroke: 'edge' });
    sheet.text('text', x(at), y + 14, text, { fill: 'muted', anchor: isLast ? 'end' : 'middle' });
  }
}

/**
 * The latest faults, and the moment at which things went wrong.
 * @type {(frame: Frame, y: number) => void}
 */
function faults({ sheet, chart, ms, end, x }, y) {
  const [mark] = chart.marks.filter(({ at }) => at <= ms),
    begun = chart.bands.filter(({ from }) => from < ms);
  const wrong = mark ? fitted(visible(mark.name), x(end) - x(0)) : '';
  sheet.text('text', x(end), y, wrong, { fill: 'bad', anchor: 'end' });
  const names = [...new Set(begun.slice(-3).map(({ name }) => visible(name)))].join(', ');
  const text = fitted(names, x(end) - x(0) - textWidth(wrong) - 24);
  if (!text) return;
  sheet.rect('text', x(0), y - 5, 10, 10, { fill: 'grid', stroke: 'edge' });
  sheet.text('text', x(0) + 15, y, text, { fill: 'muted' });
}
