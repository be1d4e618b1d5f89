/**
 * The picture of a run, or of a part of it, as a list of shapes.
 *
 * Time goes from left to right, and each lane is a bar. Messages pass behind the bars, from the
 * edge of one to the edge of another. Labels are placed last, the most important first.
 */
import { niceStep } from './axis.js';
import { isOfNetwork } from './causality.js';
import { addCharts, CHARTS } from './charts.js';
import { clipped, isLabelled } from './labels.js';
import { addInside, addLanes, addMarks, hatch } from './lanes.js';
import { layout, SECOND_LINE } from './layout.js';
import { addMessages } from './messages.js';
import { Places } from './places.js';
import { numberRadius, Sheet } from './sheet.js';
import { textWidth } from './text.js';
import { CLIENT } from './trace.js';
import { instant, visible, when } from './words.js';

/** @type {(view: View) => Drawn} */
export function scene(view) {
  const { run, axis, from, to, width } = view;
  const rows = layout(run, view.lanes, axis);
  const { left, top, height } = rows, right = width - 2;
  /** @type {(place: number) => number} */
  const at = place => left + (place - from) / (to - from) * (right - left);
  /** @type {Scene} */
  const scene = {
    ...view,
    sheet: new Sheet(),
    places: new Places([left + 2, rows.hasCharts ? top + CHARTS : top - 6, right, height]),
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
  addCharts(scene);
  addCursor(scene);
  const { sheet, spots, notes } = scene;
  const isShaded = sheet.layers.lines.some(({ op }) => op === 'shades');
  return {
    shapes: sheet.shapes(), width, height, spots, notes, layout: rows, messages, isShaded,
    bands: [{ top: 0, from, to }],
  };
}

/** The times, and a faint line for each. @type {Draw} */
function addAxis(scene) {
  const { run, axis, sheet, layout: { top, height }, left, right, from, to, at } = scene;
  const { about: { time }, events } = run.trace, least = (to - from) / (right - left) * 90;
  /** @type {[number, string][]} */
  const ticks = [];
  if (axis.columns) {
    for (const { place, event, last } of axis.columns.stops) {
      ticks.push([at(place), period(when(run, event), when(run, last))]);
    }
  } else if (axis.kind === 'time') {
    const begin = events.at[0] ?? 0, step = Math.max(time === 'none' ? 1e6 : 1e3, niceStep(least));
    for (let now = Math.ceil((from + begin) / step) * step; now <= to + begin; now += step) {
      // The usual form of a time drops the digits in which close ticks differ.
      ticks.push([at(now - begin), step < 1e6 ? `${now / 1e6}ms` : instant(time, now)]);
    }
  } else {
    const step = Math.max(1, Math.ceil(least));
    for (let place = Math.max(0, Math.ceil(from / step)) * step; place <= to; place += step) {
      ticks.push([at(place), when(run, axis.event(place))]);
    }
  }
  let last = '';
  const lines = [], free = Array(axis.columns ? 2 : 1).fill(left - 8);
  for (const [x, text] of ticks) {
    if (x < left || x > right) continue;
    lines.push(x, top - 6, x, height - 6);
    const half = textWidth(text) / 2, middle = Math.min(Math.max(x, left + half), right - half);
    // Steps at the same time share a label, so another time must not lack its own.
    const line = free.findIndex(edge => middle - half >= edge), y = top - 16 - line * SECOND_LINE;
    if (text === last || line < 0) continue;
    sheet.text('text', middle, y, text, { fill: 'muted', anchor: 'middle' });
    [free[line], last] = [middle + half + 10, text];
  }
  sheet.lines('back', lines, { stroke: 'grid' });
}

/** The times of a column: `620–622ms`, `step 7–8`. @type {(...ends: string[]) => string} */
function period(from, to) {
  if (from === to) return from;
  return `${to.endsWith('ms') ? from.replace('ms', '') : from}–${to.replace('step ', '')}`;
}

/**
 * The middle of the bar on which an event shows.
 * @type {(scene: Scene, event: number) => number}
 */
function barOf({ run, layout: { rows, rowOf, faults } }, event) {
  const fault = run.troubles.findIndex(({ begin, end }) => begin === event || end === event);
  return faults[fault] ?? rows[rowOf[run.trace.events.lane[event]]]?.y ?? 0;
}

/**
 * Numbers that stand together: `5`, `5,6`, `2,5–7`.
 * @type {(numbers: number[]) => string}
 */
function together(numbers) {
  return numbers.map((number, at) => {
    const isInside = numbers[at - 1] === number - 1 && numbers[at + 1] === number + 1;
    return isInside ? '–' : `,${number}`;
  }).join('').slice(1).replace(/–+,/g, '–');
}

/**
 * The numbers of the story. Each covers the place of its event, so those that would cover one
 * another share a mark. The chosen event keeps its place, too.
 * @type {Draw}
 */
function addNumbers(scene) {
  const { numbered, sheet, x, places, left, right, spots, cursor } = scene;
  const all = numbered.map((event, at) => ({ x: x(event), y: barOf(scene, event), event, at }))
    .filter(({ x, y }) => x >= left && x <= right && y).sort((a, b) => a.y - b.y || a.x - b.x);
  /** @type {(own: typeof all) => { own: typeof all, text: string, x: number, half: number }} */
  const mark = own => {
    const text = together(own.map(({ at }) => at + 1).sort((a, b) => a - b));
    const from = own[0].x, to = own[own.length - 1].x;
    const half = own.length > 1 ? Math.max(textWidth(text, 12, true), to - from) / 2 + 6
      : numberRadius(text);
    return { own, text, half, x: Math.min(Math.max((from + to) / 2, left + half), right - half) };
  };
  /** @type {ReturnType<typeof mark>[]} */
  const marks = [];
  for (const one of all) {
    let next = mark([one]), last = marks.at(-1);
    while (last?.own[0].y === one.y && last.x + last.half > next.x - next.half) {
      next = mark([...last.own, ...next.own]);
      marks.pop();
      last = marks.at(-1);
    }
    marks.push(next);
    spots.push({ x: one.x, y: one.y, event: one.event });
  }
  for (const { own: [{ y }], text, x, half } of marks) {
    sheet.number(x, y, text, half);
    places.take(x - half - 1, y - 10, half * 2 + 2, 20);
  }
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
  const { run, axis, sheet, layout: { rows, faults }, places } = scene, outside = [];
  for (const [index, fault] of run.troubles.entries()) {
    const span = clipped(scene, fault.begin, fault.end);
    // In a story, a fault without width lies between two columns.
    if (!span || (axis.columns && span[1] - span[0] < 1) || fault.begin > scene.last) continue;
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
function addGutter({ run, sheet, right, layout: { rows, height, faults, left } }) {
  const anchor = 'end', x = left - 12;
  // A saved picture has a margin on both sides, into which no line may reach.
  sheet.rect('gutter', -20, 0, left + 19, height, { fill: 'page' });
  sheet.rect('gutter', right + 2, 0, 20, height, { fill: 'page' });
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
