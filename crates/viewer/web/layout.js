/**
 * The rows of the picture: clients above, then faults, nodes, and services below.
 */
import { CHARTS } from './charts.js';
import { isHistory } from './links.js';
import { CLIENT, NODE } from './trace.js';
import { clock, laneName, plural } from './words.js';
import { textWidth } from './text.js';

const TOP = 26, CLIENT_ROW = 34, FAULT_ROW = 24, FAULT_ROWS = 4;
/** The times of a story may need a second line. */
export const SECOND_LINE = 14;

/**
 * The distance of two nodes, and half the height of a bar.
 * @type {(count: number) => [number, number]}
 */
const spacing = count => count <= 3 ? [88, 11] : count <= 5 ? [76, 11] : count <= 7 ? [62, 11]
  : count <= 12 ? [46, 10] : count <= 30 ? [28, 7] : [15, 4];

/** Of a history with more clients than this, several share a row; and the number of such rows. */
const CLIENTS = 12, SHARED_ROWS = 30;

/** Whether the picture has latency and throughput. @type {(trace: Trace, axis: Axis) => boolean} */
export const hasCharts = (trace, axis) =>
  axis.kind === 'time' && trace.about.time !== 'none' && isHistory(trace);

/** @type {WeakMap<Run, number[][]>} */
const packings = new WeakMap();

/**
 * The clients of a history in rows. A client that has no answer often stops, and a new one takes
 * its place. So a client may continue the row of one whose last event has passed.
 * @type {(run: Run) => number[][]}
 */
function packed(run) {
  const { asked, invoked, completed } = run, known = packings.get(run);
  if (known) return known;
  const rows = /** @type {number[][]} */ ([]), ends = /** @type {number[]} */ ([]);
  const busy = [...asked.keys()].filter(lane => asked[lane].length);
  for (const lane of busy.sort((a, b) => invoked[asked[a][0]] - invoked[asked[b][0]])) {
    const free = ends.findIndex(end => end >= 0 && end < invoked[asked[lane][0]]);
    const row = free < 0 ? ends.length : free;
    if (row === SHARED_ROWS) continue;
    (rows[row] ??= []).push(lane);
    ends[row] = completed[asked[lane][asked[lane].length - 1]];
  }
  packings.set(run, rows.sort((a, b) => a[0] - b[0]));
  return rows;
}

/**
 * The rows for these lanes.
 * @type {(run: Run, lanes: number[], axis: Axis) => Layout}
 */
export function layout(run, lanes, axis) {
  const { trace } = run, story = axis.columns, isWhole = !story && isHistory(trace);
  /** @type {(test: (kind: number) => boolean) => number[]} */
  const of = test => lanes.filter(lane => test(trace.lanes[lane].kind));
  const nodes = of(kind => kind === NODE), services = of(kind => kind !== NODE && kind !== CLIENT);
  const clients = isWhole && trace.lanes.length > CLIENTS ? packed(run)
    : of(kind => kind === CLIENT).map(lane => [lane]);
  const [pitch, half] = spacing(nodes.length + services.length);
  const rows = /** @type {Row[]} */ ([]), rowOf = new Int16Array(trace.lanes.length).fill(-1);
  const [levels, depth] = stacked(run, story), charts = hasCharts(trace, axis);
  // The faults of a history stand between its charts and its clients.
  const top = story ? TOP + SECOND_LINE : TOP, first = top + (charts ? CHARTS : 0);
  let y = first + (isWhole ? depth * FAULT_ROW : 0);
  /** @type {(own: number[], height: number, half: number) => void} */
  const add = (own, height, half) => {
    const [lane] = own, isShared = own.length > 1, clock = wrongClock(run, lane);
    const name = laneName(run, lane) + (isShared ? ` +${own.length - 1}` : '');
    for (const lane of own) rowOf[lane] = rows.length;
    rows.push({ lane, y: y + height / 2, half, name, clock, more: false, isShared });
    y += height;
  };
  for (const own of clients) add(own, isWhole ? FAULT_ROW : CLIENT_ROW, isWhole ? 9 : 10);
  const hidden = [...rowOf.keys()].filter(at => rowOf[at] < 0 && trace.lanes[at].kind === CLIENT);
  if (hidden.length && !story) {
    add(hidden, CLIENT_ROW, 10);
    const name = `+${plural(hidden.length, 'client')}`;
    Object.assign(rows[rows.length - 1], { name, more: true });
  }
  const faults = levels.map(level => (isWhole ? first : y) + level * FAULT_ROW + FAULT_ROW / 2);
  y += isWhole ? 0 : depth * FAULT_ROW + (story ? 8 : 0);
  for (const lane of [...nodes, ...services]) add([lane], pitch, half);
  const widest = Math.max(...rows.map(({ name, clock }) =>
    Math.max(textWidth(name, 13, true), textWidth(clock))), textWidth('faults'));
  return {
    rows, rowOf, faults: depth ? faults : [], left: widest + 22, top, height: y + 6,
    hasCharts: charts,
  };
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
