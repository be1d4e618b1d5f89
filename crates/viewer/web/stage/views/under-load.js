/**
 * The picture of a run under load: the users and their requests, the parts with a queue or a bar at
 * each node, and the chart.
 */
import { lowerBound } from '../../links.js';
import { brief, loadChart } from '../../load-chart.js';
import { fitted, textWidth } from '../../text.js';
import { visible } from '../../words.js';
import { cuts, status } from '../film.js';
import { squareAt, stack } from './marks.js';
import { TRAFFIC_HEIGHT, queue, traffic } from './requests.js';
import { shapes, tile } from './ring.js';
import { cornerOf } from './things.js';

/** From this width on, the chart stands beside the parts, which then have the second width. */
const WIDE = 660,
  PARTS = 250;
/** The radius of a node, and the least and the most room for one. */
const RADIUS = 15,
  CELL = [40, 64];
/** The width of a queue whose requests are drawn. */
const QUEUE = 122;
const LINE = 18;
/** The colours of the first two panels: of the bars, of the line, and of the area below it. */
const THROUGHPUT = ['green', 'ink', 'panel'],
  LATENCY = ['plum', 'cyan', 'band-4'];
/** The colours of meters that measure no state. */
const TONES = ['violet', 'olive'];
/** A counter is averaged over so many nanoseconds. */
const WINDOW = 1e9;

/**
 * A gauge, or the rate of a counter, with the values of each node and the end of its scale.
 * @typedef {{ name: string, values: number[][], most: number, tone: string }} Meter
 * @typedef {{ name: string, members: number[], own: Meter[], bar: number, top: number,
 * height: number }} Box
 */

/** @type {(setting: Setting, load: Load) => Drawing} */
export function underLoad(setting, load) {
  const { film, width } = setting,
    { header } = film;
  const isWide = width >= WIDE,
    own = isWide ? PARTS : width,
    left = isWide ? own + 12 : 0;
  const parts = arranged(film, meters(load, film), own);
  const [first, second, ...others] = load.chart.panels;
  const third = others.find(it => it.series[0]?.name === load.meters[0]?.name) ?? others[0];
  // Latency only counts the users who were served, so it looks fine while the others time out.
  const timeouts = others.find(it => it.series[0]?.name === 'timed out');

  const { words, say } = film.lesson;
  const chosen = [...new Set([first, timeouts ?? second, third])].filter(Boolean);
  const shown = chosen.filter(({ series }) => series.some(it => say(`series ${it.name}`) !== ''));
  const colours = shown.map(panel => {
    if (panel === first) return THROUGHPUT;
    return panel === second ? LATENCY : [toneOf(panel.series[0]?.name, 0), 'edge', 'panel'];
  });
  const panels = shown.map(panel => ({
    ...panel,
    title: words(panel.title),
    series: panel.series.map(it => ({ ...it, name: say(`series ${it.name}`) ?? it.name })),
  }));
  const bands = load.chart.bands.map(it => ({ ...it, name: words(it.name) })),
    marks = load.chart.marks.map(it => ({ ...it, name: words(it.name) }));
  const worded = { ...load.chart, panels, bands, marks };
  const chart = loadChart(worded, colours, header.end / 1e6, width - left);
  const top = isWide ? 0 : parts.height;
  const rejections = load.meters.find(({ name }) => name === 'refused');
  /** @type {Drawing['draw']} */
  const draw = (sheet, now) => {
    const { time } = now;
    traffic(sheet, load.chart, own, time / 1e6);

    const row = lowerBound(load.rows, load.rows.length - 1, time);
    parts.draw(sheet, row);
    parts.nodes.forEach((place, node) => {
      marked(sheet, film, place, node, now);
      if (rejections?.values[node][row]) outline(sheet, place, { stroke: 'bad', width: 4 });
    });

    chart.draw(sheet, left, top, time / 1e6);
  };
  const height = Math.max(parts.height, top + chart.height);
  return stack([{ height, draw }, shapes({ ...setting, args: header.script.show })]);
}

/**
 * Requests that wait are amber, and those that fail are red.
 * @type {(name: string, nth: number) => string}
 */
function toneOf(name, nth) {
  if (['queue', 'backlog', 'open'].includes(name)) return 'amber';

  return ['refused', 'timed out'].includes(name) ? 'bad' : TONES[nth];
}

/**
 * A node has one core, unless a slider gives it more.
 * @type {(film: Film, node: number) => number}
 */
const cores = (film, node) => film.sliders.get(`${status(film, node, 0).part?.name}.cores`) ?? 1;

/** @type {(load: Load, film: Film) => Meter[]} */
const meters = ({ rows, meters: all }, film) =>
  all.map(({ name, is_counter: isCounter, values: counted }, nth) => {
    const isBusy = name === 'busy-us';
    /** @type {(node: number, row: number) => number} */
    const rate = (node, row) => {
      const from = Math.min(row, lowerBound(rows, rows.length, rows[row] - WINDOW + 1));
      const sum = counted[node].slice(from, row + 1).reduce((a, b) => a + b, 0);
      const scale = isBusy ? 1e5 / cores(film, node) : 1e9;
      return Math.round((sum * scale) / (rows[row] - (rows[from - 1] ?? 0)));
    };
    const values = isCounter
      ? counted.map((counts, node) => counts.map((_, row) => rate(node, row)))
      : counted;
    return {
      name: isBusy ? '% busy' : film.lesson.words(name) + (isCounter ? '/s' : ''),
      values,
      most: Math.max(isBusy ? 100 : 10, ...values.map(it => Math.max(0, ...it))),
      tone: toneOf(name, nth),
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
  const tallest = isTight || width > PARTS ? 37 : 91;
  let y = TRAFFIC_HEIGHT;
  const boxes = (parts?.length ? parts : [everybody]).map(({ name, nodes: members }) => {
    const own = all.filter(({ values }) => members.some(node => values[node].length));
    const bar = members.length > 1 ? 24 : tallest;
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
    return { name, members, own, bar, top, height: y - top - 8 };
  });
  /** @type {(sheet: Sheet, row: number) => void} */
  const draw = (sheet, row) => boxes.forEach(box => drawBox(sheet, box, nodes, width, row));
  return { nodes, height: y, draw };
}

/** @type {(sheet: Sheet, box: Box, nodes: Target[], width: number, row: number) => void} */
function drawBox(sheet, { name, members, own, bar, top, height }, nodes, width, row) {
  const room = (width - 16) / (own.length + 1),
    isAlone = members.length === 1;
  // A node that has the box to itself has room to show each request in its queue.
  const queued = isAlone ? own.findIndex(it => it.name === 'queue') : -1;
  sheet.rect('back', 1, top, width - 2, height, { fill: 'panel', stroke: 'rule', r: 6 });
  sheet.text('text', 8, top + 12, fitted(visible(name), room, 12, true), { bold: true });
  own.forEach(({ name: text, values, most, tone }, nth) => {
    const title = isAlone ? '' : fitted(text, room - 4);
    // Amber is too pale for text.
    const ink = tone === 'amber' ? 'ink' : tone;
    sheet.text('text', 8 + (nth + 2) * room, top + 12, title, { fill: ink, anchor: 'end' });
    for (const node of members) {
      const { x, y } = nodes[node],
        value = values[node][row] ?? 0,
        base = y - RADIUS - 5;
      if (nth === queued) {
        queue(sheet, { x: x - QUEUE / 2, y: base - bar, w: QUEUE, h: bar }, value, tone);
      } else {
        const high = value && Math.max(1, (value / most) * bar),
          wide = 20 / own.length,
          left = queued < 0 ? x - 10 + nth * wide : x + QUEUE / 2 + 6;
        sheet.rect('back', left, base - bar, wide - 1, bar, { fill: 'grid' });
        sheet.rect('bars', left, base - high, wide - 1, high, { fill: tone });
      }
      const at = base - bar - (own.length - nth) * (LINE - 4) + 6,
        label = isAlone ? `${text}: ${brief(value)}` : brief(value);
      sheet.text('text', x, at, label, { fill: ink, anchor: 'middle' });
    }
  });
}

/**
 * A node, with an outline if it is cut off or slow.
 * @type {(sheet: Sheet, film: Film, place: Target, node: number, now: Now) => void}
 */
function marked(sheet, film, place, node, now) {
  const lost = [...cuts(film, now.event)].filter(link => link.startsWith(`${node} `)).length;
  tile(sheet, film, node, now, place);

  const isCutOff = 2 * lost >= film.states.nodes;
  const { isSlow } = status(film, node, now.event);
  if (isCutOff) outline(sheet, place, { stroke: 'bad', width: 2, dash: [2, 4] });
  else if (isSlow) outline(sheet, place, { stroke: 'amber', width: 3 });
}

/** @type {(sheet: Sheet, place: Target, style: Stroke) => void} */
function outline(sheet, place, style) {
  const box = squareAt({ ...place, r: place.r + 3 });
  sheet.rect('front', box.x, box.y, box.w, box.h, { ...style, r: cornerOf(box) + 1 });
}
