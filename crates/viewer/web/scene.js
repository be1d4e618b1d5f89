/**
 * The picture of a run, or of a part of it, as a list of shapes.
 *
 * Time goes from left to right, and each lane is a bar. Messages pass behind the bars, from the
 * edge of one to the edge of another. Labels are placed last, the most important first.
 */
import { isOfNetwork } from './causality.js';
import { addInside, addLanes, addMarks, hatch } from './lanes.js';
import { layout } from './layout.js';
import { addMessages } from './messages.js';
import { Places } from './places.js';
import { Sheet } from './sheet.js';
import { textWidth } from './text.js';
import { CLIENT } from './trace.js';
import { instant, visible, when } from './words.js';

/** @type {(view: View) => Drawn} */
export function scene(view) {
  const { run, axis, from, to, width } = view;
  const rows = layout(run, view.lanes, axis.columns);
  const { left, top, height } = rows, right = width - 2;
  /** @type {(place: number) => number} */
  const at = place => left + (place - from) / (to - from) * (right - left);
  /** @type {Scene} */
  const scene = {
    ...view,
    sheet: new Sheet(),
    places: new Places([left + 2, top - 6, right, height]),
    layout: rows,
    left,
    right,
    first: Math.max(0, axis.event(from)),
    last: Math.min(run.trace.events.count, axis.event(to) + 1) - 1,
    at,
    x: event => at(axis.place(event)),
    spots: [],
    notes: [],
    bars: [],
    marked: 0,
  };
  addAxis(scene);
  addDifference(scene);
  addNumbers(scene);
  addFaults(scene);
  addLanes(scene);
  const messages = addMessages(scene);
  addMarks(scene);
  addGutter(scene);
  addCursor(scene);
  const { sheet, spots, notes } = scene;
  const isShaded = sheet.layers.lines.some(({ op }) => op === 'shades');
  return {
    shapes: sheet.shapes(), width, height, spots, notes, layout: rows, messages, isShaded,
    bands: [{ top: 0, from, to }],
  };
}

/**
 * The part of a span that can be seen, or null.
 * @type {(scene: Scene, begin: number, end: number) => [number, number] | null}
 */
export function clipped({ x, left, right, run }, begin, end) {
  const from = Math.max(left, x(begin));
  const to = end >= run.trace.events.count ? right : Math.min(right, x(end));
  return to >= from && from < right ? [from, to] : null;
}

/**
 * Writes a text where it has room. Returns false if it has none.
 * @type {(scene: Scene, near: Near, text: string,
 * style?: Ink) => boolean}
 */
export function isLabelled({ places, sheet }, near, text, style) {
  const place = places.find(near, text, style?.bold);
  if (place) sheet.label(...place, text, style);
  return place !== null;
}

/**
 * For a text without room: writes a number near its place, and the text in the list below.
 * @type {(scene: Scene, near: Near, text: string, event: number) => void}
 */
export function addNote({ sheet, places, notes, noted = 0, numbered }, near, text, event) {
  const number = numbered.length + noted + notes.length + 1;
  const place = places.find(near, String(number), true);
  if (!place) return;
  sheet.rect('text', place[0] - 8, place[1] - 8, 16, 16, { fill: 'page', stroke: 'ink', r: 4 });
  sheet.text('text', ...place, String(number), { bold: true, anchor: 'middle' });
  notes.push({ number, text, event });
}

/** The times, and a faint line for each. @type {Draw} */
function addAxis(scene) {
  const { run, axis, sheet, layout: { top, height }, left, right, from, to, at } = scene;
  const { about: { time }, events } = run.trace, least = (to - from) / (right - left) * 90;
  /** @type {[number, string][]} */
  const ticks = [];
  if (axis.columns) {
    for (const { place, event } of axis.columns.stops) ticks.push([at(place), when(run, event)]);
  } else if (axis.kind === 'time') {
    const begin = events.at[0] ?? 0, step = Math.max(time === 'none' ? 1e6 : 1e3, niceStep(least));
    for (let now = Math.ceil((from + begin) / step) * step; now <= to + begin; now += step) {
      ticks.push([at(now - begin), instant(time, now)]);
    }
  } else {
    const step = Math.max(1, Math.ceil(least));
    for (let place = Math.max(0, Math.ceil(from / step)) * step; place <= to; place += step) {
      ticks.push([at(place), when(run, axis.event(place))]);
    }
  }
  let free = left - 8, last = '';
  const lines = [];
  for (const [x, text] of ticks) {
    if (x < left || x > right) continue;
    lines.push(x, top - 6, x, height - 6);
    const half = textWidth(text) / 2, middle = Math.min(Math.max(x, left + half), right - half);
    // Steps at the same time share a label.
    if (text === last || middle - half < free) continue;
    sheet.text('text', middle, 10, text, { fill: 'muted', anchor: 'middle' });
    [free, last] = [middle + half + 10, text];
  }
  sheet.lines('back', lines, { stroke: 'grid' });
}

/** A step of 1, 2 or 5 and zeros. @type {(least: number) => number} */
export function niceStep(least) {
  const power = 10 ** Math.floor(Math.log10(Math.max(1, least)));
  return power * ([1, 2, 5].find(step => step * power >= least) ?? 10);
}

/**
 * The middle of the bar on which an event shows.
 * @type {(scene: Scene, event: number) => number}
 */
function barOf({ run, layout: { rows, rowOf, faults } }, event) {
  const fault = run.troubles.findIndex(({ begin, end }) => begin === event || end === event);
  return faults[fault] ?? rows[rowOf[run.trace.events.lane[event]]]?.y ?? 0;
}

/** How far from its event a number may stand, in pixels, the best place first. */
const NUMBER_SHIFTS = [0, 24, 48, 72, 96, -24, -48, -72, -96, -120, -144, -168, -192];

/**
 * The numbers of the story. Those of the same moment stand side by side. The chosen event keeps its
 * place, too.
 * @type {Draw}
 */
function addNumbers(scene) {
  const { numbered, sheet, x, places, left, right, spots, cursor } = scene;
  numbered.forEach((event, index) => {
    const y = barOf(scene, event), wanted = x(event);
    if (wanted < left || wanted > right || !y) return;
    const at = NUMBER_SHIFTS.map(away => wanted + away)
      .find(at => places.isFree([at - 8, y - 8, at + 8, y + 8])) ?? wanted;
    sheet.number(at, y, index + 1);
    places.take(at - 10, y - 10, 20, 20);
    spots.push({ x: at, y, event });
  });
  const at = cursor < 0 || numbered.includes(cursor) ? -1 : x(cursor);
  if (at >= left) places.take(at - 8, barOf(scene, cursor) - 8, 16, 16);
  scene.marked = places.boxes.length;
}

/** Where the run begins to differ from another one. @type {Draw} */
function addDifference({ run, mark, axis, at: to, left, right, sheet, places, layout }) {
  if (!mark) return;
  const { top, height } = layout, begin = run.trace.events.at[0] ?? 0, y = height - 12;
  const at = to(axis.kind === 'time' ? mark.at_ns - begin : axis.place(mark.event));
  if (at < left || at > right) return;
  sheet.lines('back', [at, top - 6, at, height - 6], { stroke: 'bad', width: 2 });
  const place = places.find([[at + 3, y, 1], [at - 3, y, -1]], 'first difference');
  if (place) sheet.label(...place, 'first difference', { fill: 'bad' });
}

/** The faults, and walls between the nodes that a partition separates. @type {Draw} */
function addFaults(scene) {
  const { run, sheet, layout: { rows, faults }, places } = scene, outside = [];
  for (const [index, fault] of run.troubles.entries()) {
    const span = clipped(scene, fault.begin, fault.end);
    if (!span || span[1] - span[0] < 1 || fault.begin > scene.last) continue;
    const x = span[0], width = Math.max(3, span[1] - x), y = faults[index];
    sheet.rect('bars', x, y - 9, width, 18, { fill: 'panel', stroke: 'rule', r: 3 });
    hatch(sheet, x, y - 9, width, 18, 'grid');
    const text = visible(fault.text, 120);
    if (textWidth(text) + 10 < width) addInside(scene, text, x, y, width, { ground: 'panel' });
    else outside.push({ text, x, y, width });
    places.take(x, y - 9, width, 18);
    const wall = [];
    for (let row = 1; row < rows.length; row++) {
      const one = rows[row - 1], other = rows[row];
      const middle = (one.y + one.half + other.y - other.half) / 2;
      const links = [`${one.lane} ${other.lane}`, `${other.lane} ${one.lane}`];
      if (links.some(link => fault.cut.has(link))) wall.push(x, middle, x + width, middle);
    }
    sheet.lines('back', wall, { stroke: 'edge', width: 2, dash: [2, 4] });
  }
  for (const { text, x, y, width } of outside) {
    if (isLabelled(scene, [[x + width + 2, y, 1], [x - 2, y, -1]], text)) continue;
    addInside({ ...scene, places: new Places([]) }, text, x, y, width, { ground: 'panel' });
  }
}

/** The names of the lanes, on top of what passes behind them. @type {Draw} */
function addGutter({ run, sheet, layout: { rows, height, faults, left } }) {
  const anchor = 'end', x = left - 12;
  sheet.rect('gutter', 0, 0, left - 1, height, { fill: 'page' });
  if (faults.length) {
    sheet.text('gutter', x, Math.min(...faults), 'faults', { fill: 'muted', anchor });
  }
  let free = 0;
  for (const { y, name, clock, more, lane } of rows) {
    if (y < free) continue;
    free = y + 14;
    const size = run.trace.lanes[lane].kind === CLIENT ? 12 : 13;
    sheet.text('gutter', x, clock ? y - 6 : y, name, { bold: !more, size, anchor });
    if (clock) sheet.text('gutter', x, y + 9, clock, { fill: 'muted', anchor });
  }
}

/** The chosen event, and a line through everything at its place. @type {Draw} */
function addCursor(scene) {
  const { run, x, left, right, sheet, layout: { top, height }, numbered } = scene;
  const flight = run.flightOf[scene.cursor] ?? -1;
  const isLoss = flight >= 0 && isOfNetwork(run.trace.events.kind[scene.cursor]);
  const cursor = isLoss ? run.flights.send[flight] : scene.cursor;
  if (cursor < 0 || x(cursor) < left || x(cursor) > right) return;
  const at = x(cursor), y = barOf(scene, cursor), r = numbered.includes(cursor) ? 12 : 6;
  sheet.lines('back', [at, top - 6, at, height - 6], { stroke: 'ink', dash: [1, 3] });
  sheet.disc('text', at, y, r, { stroke: 'page', width: 5 });
  sheet.disc('text', at, y, r, { stroke: 'ink', width: 2.5 });
}
