/**
 * The rows of the picture: clients above, then faults, nodes, and services below.
 */
import { CLIENT, NODE } from './trace.js';
import { clock, laneName, plural } from './words.js';
import { textWidth } from './text.js';

const TOP = 26, CLIENT_ROW = 34, FAULT_ROW = 24, FAULT_ROWS = 4;

/**
 * The distance of two nodes, and half the height of a bar.
 * @type {(count: number) => [number, number]}
 */
const spacing = count => count <= 3 ? [88, 11] : count <= 5 ? [76, 11] : count <= 7 ? [62, 11]
  : count <= 12 ? [46, 10] : count <= 30 ? [28, 7] : [15, 4];

/**
 * The rows for these lanes.
 * @type {(run: Run, lanes: number[], story: Columns | null) => Layout}
 */
export function layout(run, lanes, story) {
  const { trace } = run;
  /** @type {(test: (kind: number) => boolean) => number[]} */
  const of = test => lanes.filter(lane => test(trace.lanes[lane].kind));
  const nodes = of(kind => kind === NODE), clients = of(kind => kind === CLIENT);
  const services = of(kind => kind !== NODE && kind !== CLIENT);
  const [pitch, half] = spacing(nodes.length + services.length);
  /** @type {Row[]} */
  const rows = [];
  let y = TOP;
  /** @type {(lane: number, height: number, half: number) => void} */
  const add = (lane, height, half) => {
    const name = laneName(run, lane), clock = wrongClock(run, lane);
    rows.push({ lane, y: y + height / 2, half, name, clock, more: false });
    y += height;
  };
  for (const lane of clients) add(lane, CLIENT_ROW, 10);
  const hidden = trace.lanes.filter(({ kind }) => kind === CLIENT).length - clients.length;
  if (hidden && !story) {
    add(trace.lanes.findIndex(({ kind }) => kind === CLIENT), CLIENT_ROW, 10);
    Object.assign(rows[rows.length - 1], { name: `+${plural(hidden, 'client')}`, more: true });
  }
  const [levels, depth] = stacked(run, story);
  const faults = levels.map(level => y + level * FAULT_ROW + FAULT_ROW / 2);
  y += depth * FAULT_ROW + (story ? 8 : 0);
  for (const lane of [...nodes, ...services]) add(lane, pitch, half);
  const rowOf = new Int16Array(trace.lanes.length).fill(-1);
  const more = rows.findIndex(row => row.more);
  trace.lanes.forEach(({ kind }, lane) => { if (kind === CLIENT) rowOf[lane] = more; });
  rows.forEach((row, at) => { if (!row.more) rowOf[row.lane] = at; });
  const widest = Math.max(...rows.map(({ name, clock }) =>
    Math.max(textWidth(name, 13, true), textWidth(clock))), textWidth('faults'));
  return { rows, rowOf, faults: depth ? faults : [], left: widest + 22, top: TOP, height: y + 6 };
}

/**
 * For each fault a row in which it covers no other, and the number of rows.
 * @type {(run: Run, story: Columns | null) => [number[], number]}
 */
function stacked({ troubles }, story) {
  /** @type {number[]} */
  const ends = [];
  const first = story?.events[0] ?? 0, last = story?.events.at(-1) ?? Infinity;
  const levels = troubles.map(({ begin, end }) => {
    if (end < first || begin > last) return 0;
    const free = ends.findIndex(last => last <= begin);
    const level = free >= 0 ? free : Math.min(ends.length, FAULT_ROWS - 1);
    ends[level] = Math.max(end, ends[level] ?? 0);
    return level;
  });
  return [levels, ends.length];
}

/** How wrong the clock of a node is at the start. @type {(run: Run, lane: number) => string} */
function wrongClock({ trace: { about } }, lane) {
  const first = about.clocks.find(it => it.lane === lane);
  if (!first?.ahead_ns) return '';
  return `clock ${first.ahead_ns > 0 ? '+' : ''}${clock(first.ahead_ns)}`;
}
