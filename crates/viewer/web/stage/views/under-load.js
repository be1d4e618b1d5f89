/**
 * The picture of a run under load. There are too many messages to draw, so it shows what they add
 * up to: the parts with a bar at each node, and the chart.
 */
import { lowerBound } from '../../links.js';
import { brief, loadChart, valueAt } from '../../load-chart.js';
import { fitted, textWidth } from '../../text.js';
import { visible } from '../../words.js';
import { cuts, status } from '../film.js';
import { arrow, person, stack } from './marks.js';
import { disc, shapes } from './ring.js';

/** From this width on, the chart stands beside the parts, which then have the second width. */
const WIDE = 660,
  PARTS = 250;
/** The radius of a node, and the least and the most room for one. */
const RADIUS = 15,
  CELL = [40, 64];
const LINE = 18,
  USERS = 40,
  TONES = ['plum', 'blue'];
/** A counter is averaged over so many nanoseconds. */
const WINDOW = 1e9;

/**
 * A gauge, or the rate of a counter, with the values of each node and the end of its scale.
 * @typedef {{ name: string, values: number[][], most: number, tone: string }} Meter
 */

/** @type {(setting: Setting, load: Load) => Drawing} */
export function underLoad(setting, load) {
  const { film, width } = setting,
    { header } = film;
  const isWide = width >= WIDE,
    own = isWide ? PARTS : width,
    left = isWide ? own + 12 : 0;
  const parts = arranged(film, meters(load), own);
  const [first, second, ...others] = load.chart.panels;
  const third = others.find(it => it.series[0]?.name === load.meters[0]?.name) ?? others[0];
  const { words } = film.lesson;
  const panels = [first, second, third]
    .filter(Boolean)
    .map(it => ({ ...it, title: words(it.title) }));
  const bands = load.chart.bands.map(it => ({ ...it, name: words(it.name) })),
    marks = load.chart.marks.map(it => ({ ...it, name: words(it.name) }));
  const chart = loadChart({ ...load.chart, panels, bands, marks }, header.end / 1e6, width - left);
  const top = isWide ? 0 : parts.height;
  /** @type {Drawing['draw']} */
  const draw = (sheet, now) => {
    const { time } = now,
      offered = valueAt(load.chart, first.series[0].values, time / 1e6) ?? 0;
    const text = `${brief(offered / 1000)} requests per second`,
      x = (own - textWidth(text)) / 2;
    for (const nth of [0, 1, 2]) person(sheet, x - 18 + nth * 18, 11);
    sheet.text('text', x + 32, 12, text);
    arrow(sheet, [own / 2, 23, own / 2, USERS - 1], { stroke: 'amber' });
    parts.draw(sheet, lowerBound(load.rows, load.rows.length - 1, time));
    parts.nodes.forEach((place, node) => marked(sheet, film, place, node, now));
    chart.draw(sheet, left, top, time / 1e6);
  };
  const height = Math.max(parts.height, top + chart.height);
  return stack([{ height, draw }, shapes({ ...setting, args: header.script.show })]);
}

/** @type {(load: Load) => Meter[]} */
const meters = ({ rows, meters: all }) =>
  all.map(({ name, is_counter: isCounter, values: counted }, nth) => {
    const isBusy = name === 'busy-us';
    /** @type {(value: number, row: number, counts: number[]) => number} */
    const rate = (_, row, counts) => {
      const from = Math.min(row, lowerBound(rows, rows.length, rows[row] - WINDOW + 1));
      const sum = counts.slice(from, row + 1).reduce((a, b) => a + b, 0);
      return Math.round((sum * (isBusy ? 1e5 : 1e9)) / (rows[row] - (rows[from - 1] ?? 0)));
    };
    const values = isCounter ? counted.map(counts => counts.map(rate)) : counted;
    return {
      name: isBusy ? '% busy' : visible(name) + (isCounter ? '/s' : ''),
      values,
      most: Math.max(isBusy ? 100 : 10, ...values.map(it => Math.max(0, ...it))),
      tone: TONES[nth],
    };
  });

/**
 * Each part is a box with its nodes in rows. Above a node stand its bars, with their numbers.
 * @type {(film: Film, all: Meter[], width: number) =>
 * { nodes: Target[], height: number, draw: (sheet: Sheet, row: number) => void }}
 */
function arranged({ header: { parts }, states }, all, width) {
  const everybody = { name: 'nodes', nodes: Array.from({ length: states.nodes }, (_, it) => it) };
  /** @type {Target[]} */
  const nodes = [];
  const isTight = states.nodes > 4 || (parts?.length ?? 0) > 2;
  const bar = isTight || width > PARTS ? 24 : 64;
  let y = USERS;
  const boxes = (parts?.length ? parts : [everybody]).map(({ name, nodes: members }) => {
    const own = all.filter(({ values }) => members.some(node => values[node].length));
    const lines = Math.ceil(members.length / Math.floor((width - 8) / CELL[0]));
    const count = Math.ceil(members.length / lines),
      cell = Math.min(CELL[1], (width - 8) / count);
    const high = (own.length && bar + own.length * (LINE - 4) + 4) + 2 * RADIUS + 10,
      top = y;
    // Nodes without bars stand beside the name of their part, if there is room.
    const head =
      !own.length && count * cell < width - 2 * textWidth(name, 12, true) - 24 ? 0 : LINE + 4;
    members.forEach((node, nth) => {
      const x = width / 2 + ((nth % count) - (count - 1) / 2) * cell;
      const bottom = top + head + (Math.floor(nth / count) + 1) * high;
      nodes[node] = { x, y: bottom - RADIUS - 6, r: RADIUS };
    });
    y += head + lines * high + 8;
    return { name, members, own, top, height: y - top - 8 };
  });
  /** @type {(sheet: Sheet, row: number) => void} */
  const draw = (sheet, row) => {
    for (const { name, members, own, top, height } of boxes) {
      const room = (width - 16) / (own.length + 1);
      sheet.rect('back', 1, top, width - 2, height, { fill: 'panel', stroke: 'rule', r: 6 });
      sheet.text('text', 8, top + 12, fitted(visible(name), room, 12, true), { bold: true });
      own.forEach(({ name: text, values, most, tone }, nth) => {
        const style = /** @type {const} */ ({ fill: tone, anchor: 'end' });
        const title = members.length > 1 ? fitted(text, room - 4) : '';
        sheet.text('text', 8 + (nth + 2) * room, top + 12, title, style);
        for (const node of members) {
          const { x, y: middle } = nodes[node],
            value = values[node][row] ?? 0;
          const base = middle - RADIUS - 5,
            high = value && Math.max(1, (value / most) * bar),
            wide = 20 / own.length;
          sheet.rect('back', x - 10 + nth * wide, base - bar, wide - 1, bar, { fill: 'grid' });
          sheet.rect('bars', x - 10 + nth * wide, base - high, wide - 1, high, { fill: tone });
          const at = base - bar - (own.length - nth) * (LINE - 4) + 6;
          const said = members.length > 1 ? brief(value) : `${text}: ${brief(value)}`;
          sheet.text('text', x, at, said, { fill: tone, anchor: 'middle' });
        }
      });
    }
  };
  return { nodes, height: y, draw };
}

/**
 * A node, with a ring if it is cut off or slow.
 * @type {(sheet: Sheet, film: Film, place: Target, node: number, now: Now) => void}
 */
function marked(sheet, film, place, node, now) {
  const lost = [...cuts(film, now.event)].filter(link => link.startsWith(`${node} `)).length;
  /** @type {(style: Stroke) => void} */
  const ring = style => sheet.disc('front', place.x, place.y, place.r + 3, style);
  disc(sheet, film, node, now, place);
  if (2 * lost >= film.states.nodes) ring({ stroke: 'bad', width: 2, dash: [2, 4] });
  else if (status(film, node, now.event).isSlow) ring({ stroke: 'amber', width: 3 });
}
