/**
 * Draws the messages: up to 400 as arrows (on a narrow screen, up to one for every two pixels),
 * more as lines, and more than one per pixel as shades. A lost message is a short line towards its
 * receiver.
 */
import { waysOf } from './axis.js';
import { addNote, isLabelled } from './labels.js';
import { ARRIVED, eachFlight, isLie, LOST, lowerBound } from './links.js';
import { LOOKS } from './looks.js';
import { CLIENT } from './trace.js';
import { label, reason } from './words.js';

const LABELS = 60, ARROWS = 400, LINES = 1;
/** The approximate number of messages from which the shades are computed. */
const SAMPLE = 20000;

/** Draws the messages, and returns their number. @type {(scene: Scene) => number} */
export function addMessages(scene) {
  const { run: { flights }, axis, first, last, left, right } = scene;
  if (axis.columns) {
    const items = axis.columns.items.filter(({ flight }) => flight >= 0);
    addArrows(scene, items);
    return items.length;
  }
  const begin = lowerBound(flights.send, flights.count, first);
  const count = lowerBound(flights.send, flights.count, last + 1) - begin;
  const room = right - left;
  if (count > Math.max(ARROWS, room * LINES)) {
    addShades(scene, begin, count);
    return count;
  }
  /** @type {Item[]} */
  const items = [];
  eachFlight(flights, first, last, flight =>
    items.push({ event: flights.send[flight], flight, times: 1, rank: 4 }));
  if (count > Math.min(ARROWS, room / 2)) addLines(scene, items);
  else addArrows(scene, items);
  return count;
}

/**
 * The two ends of the line of a message, as x, y, x, y; null if an end has no row.
 * @type {(scene: Scene, flight: number) => number[] | null}
 */
function pointsOf({ run: { flights, trace: { events } }, x, layout: { rows, rowOf } }, flight) {
  const send = flights.send[flight], end = flights.end[flight];
  const from = rowOf[events.lane[send]], to = rowOf[events.peer[send]] ?? rows.length;
  if (from < 0 || to < 0) return null;
  const way = Math.sign(to - from), here = rows[from], there = rows[to];
  const y = here.y + way * here.half, begin = x(send);
  if (flights.fate[flight] === ARRIVED && there) {
    return [begin, y, x(end), there.y - way * there.half];
  }
  // The run does not show an arrival: the line ends half the way to the next bar.
  const next = rows[from + way];
  return [begin, y, begin + 9, next ? (y + next.y - way * next.half) / 2 : y + 14];
}

/** The colour and the dashes of a message. @type {(scene: Scene, flight: number) => Look} */
function toneOf({ run: { flights, trace }, tones, lit }, flight) {
  const { events, messages } = trace, send = flights.send[flight], end = flights.end[flight];
  const isLost = flights.fate[flight] === LOST;
  const tone = isLie(trace, send) ? LOOKS.lie : tones.of(messages.label[events.ref[send]]);
  if (lit && !(lit(send) && (isLost || (end >= 0 && lit(end))))) return { ...tone, tone: 'rule' };
  return isLost ? { ...tone, tone: LOOKS.lost.tone } : tone;
}

/** @type {(scene: Scene, items: Item[]) => void} */
function addArrows(scene, items) {
  const { sheet, places, run: { flights }, spots, cursor, left, right } = scene;
  /** @type {Arrow[]} */
  const all = [];
  addCopies(scene, new Set(items.map(({ flight }) => flight)));
  for (const { flight, times, rank } of items) {
    const points = pointsOf(scene, flight), fate = flights.fate[flight];
    if (!points || points[2] < left || points[0] > right) continue;
    const send = flights.send[flight], end = flights.end[flight], isLost = fate === LOST;
    const { tone: stroke, dash } = toneOf(scene, flight);
    const isChosen = cursor >= 0 && (send === cursor || end === cursor);
    if (points[1] === points[3]) addLoop(scene, points, stroke);
    else {
      // No honest message may hide a lie.
      const isFalse = isLie(scene.run.trace, send), layer = isFalse ? 'front' : 'lines';
      const width = isChosen || isFalse ? 3.5 : times > 1 ? 3 : 1.75;
      sheet.lines(layer, points, { stroke, width, dash });
      if (times > 1) sheet.lines(layer, points, { stroke: 'page', width: 1 });
      if (fate === ARRIVED) sheet.areas('front', head(points), stroke);
    }
    const [x0, y0, x1, y1] = points;
    if (isLost) {
      sheet.lines('front', cross(x1, y1, 4), { stroke, width: 2 });
      places.take(x1 - 6, y1 - 6, 12, 12);
      // A label on so short a line would hide it.
      places.take(x0 - 1, Math.min(y0, y1 + 8), 11, Math.abs(y1 - y0) - 8);
    } else if (end >= 0) spots.push({ x: x1, y: y1, event: end });
    spots.push({ x: x0, y: y0, event: send });
    places.lines.push(points);
    all.push({ flight, times, rank, points, isLost });
  }
  all.sort((a, b) => Number(b.isLost) - Number(a.isLost) || a.rank - b.rank);
  if (all.length <= LABELS) for (const arrow of all) addLabel(scene, arrow);
}

/** Second arrivals, as thin lines. @type {(scene: Scene, shown: Set<number>) => void} */
function addCopies(scene, shown) {
  const { run: { flights }, x, sheet } = scene;
  for (const { flight, end } of flights.copies) {
    const points = shown.has(flight) && flights.fate[flight] === ARRIVED && pointsOf(scene, flight);
    if (!points || points[1] === points[3]) continue;
    points[2] = x(end);
    const { tone: stroke } = toneOf(scene, flight);
    sheet.lines('lines', points, { stroke, dash: [1, 3], width: 1.5 });
    sheet.areas('front', head(points), stroke);
  }
}

/** @type {(x: number, y: number, r: number) => number[]} */
const cross = (x, y, r) => [x - r, y - r, x + r, y + r, x - r, y + r, x + r, y - r];

/** The head of an arrow. @type {(points: number[]) => number[]} */
function head([x0, y0, x1, y1]) {
  const scale = 8 / (Math.hypot(x1 - x0, y1 - y0) || 1);
  const x = (x1 - x0) * scale, y = (y1 - y0) * scale;
  return [x1, y1, x1 - x - y * 0.42, y1 - y + x * 0.42, x1 - x + y * 0.42, y1 - y - x * 0.42];
}

/**
 * A message of a node to itself.
 * @type {(scene: Scene, points: number[], stroke: string) => void}
 */
function addLoop({ sheet, layout: { rows } }, points, stroke) {
  const half = rows.find(row => row.y === points[1])?.half ?? 10, x = points[0];
  const y = points[1] + half, low = y + 9, end = Math.max(points[2], x + 12);
  sheet.lines('lines', [x, y, x, low, x, low, end, low, end, low, end, y], { stroke, width: 1.5 });
  sheet.areas('front', head([end, low, end, y]), stroke);
  points.splice(0, 4, x, low, end, low);
}

/** Labels a message on its line, near its sender. @type {(scene: Scene, arrow: Arrow) => void} */
function addLabel(scene, { flight, times, rank, points, isLost }) {
  const { run, axis } = scene, [, y0, x1, y1] = points;
  const { flights, trace: { events, lanes } } = run, send = flights.send[flight];
  // The bar of the client's operation already shows the request and the answer.
  const ends = [events.lane[send], events.peer[send]];
  if (!isLost && ends.some(lane => lanes[lane]?.kind === CLIENT)) return;
  // A story does not count further: see `MESSAGES`.
  const many = times > 999 ? ' ×1000+' : times > 1 ? ` ×${times}` : '';
  const isFalse = isLie(run.trace, send);
  const name = `${label(run, events.ref[send])}${many}${isFalse ? ', a lie' : ''}`;
  const whole = isLost ? `${name}, ${reason(run, flights.end[flight])}` : name;
  const style = { fill: isLost || isFalse ? 'bad' : 'ink' };
  const beyond = y1 + Math.sign(y1 - y0) * 17;
  /** @type {Near} */
  const near = isLost ? [[x1 + 6, y1, 1], [x1 - 6, y1, -1], [x1, beyond, 1], [x1 + 40, beyond, -1]]
    : between(scene, points);
  if (isLabelled(scene, near, whole, style)) return;
  if (isLost && isLabelled(scene, near, name, style)) return;
  if (axis.columns && rank < 4) addNote(scene, [[x1 + 6, y1, 1], [x1 - 6, y1, -1]], whole, send);
}

/**
 * Places on a line that are between two bars, beginning at the sender.
 * @type {(scene: Scene, points: number[]) => Near}
 */
function between({ layout: { rows } }, [x0, y0, x1, y1]) {
  /** @type {Near} */
  const all = [];
  for (let row = 1; row < rows.length; row++) {
    const above = rows[row - 1].y + rows[row - 1].half, below = rows[row].y - rows[row].half;
    if (above < Math.min(y0, y1) - 1 || below > Math.max(y0, y1) + 1) continue;
    if (below - above < 18) continue;
    for (const part of [0.5, 0.3, 0.7]) {
      const y = above + 9 + (below - above - 18) * part;
      all.push([x0 + (x1 - x0) * (y - y0) / (y1 - y0), y, 0]);
    }
  }
  return y0 < y1 ? all : all.reverse();
}

/**
 * Lines without arrows, all of one colour at once.
 * @type {(scene: Scene, items: Item[]) => void}
 */
function addLines(scene, items) {
  /** @type {Map<string, number[]>} */
  const byTone = new Map(), crosses = [];
  for (const { flight } of items) {
    const points = pointsOf(scene, flight), { tone } = toneOf(scene, flight);
    if (!points) continue;
    const list = byTone.get(tone) ?? [];
    byTone.set(tone, list);
    list.push(...points);
    if (scene.run.flights.fate[flight] === LOST) crosses.push(...cross(points[2], points[3], 2));
  }
  for (const [stroke, points] of byTone) scene.sheet.lines('lines', points, { stroke });
  scene.sheet.lines('front', crosses, { stroke: 'bad' });
}

/**
 * Draws the messages as shades. The more messages pass between two rows in a column of pixels, the
 * darker is the column. Lost messages have shades of their own, next to their sender.
 * @type {(scene: Scene, begin: number, count: number) => void}
 */
function addShades(scene, begin, count) {
  const { layout: { rows }, left, right, sheet } = scene, width = Math.ceil(right - left);
  const gaps = rows.length - 1, strips = [];
  const passed = new Uint32Array(gaps * width), lost = new Uint32Array(gaps * width);
  countPassing(scene, begin, begin + count, passed, width);
  countLost(scene, begin, begin + count, lost, width);
  const most = passed.reduce((one, other) => Math.max(one, other), 1);
  for (let gap = 0; gap < gaps; gap++) {
    const y = rows[gap].y + rows[gap].half, h = rows[gap + 1].y - rows[gap + 1].half - y;
    const part = [gap * width, (gap + 1) * width], low = Math.min(6, h * 0.4);
    strips.push({ y, h: low, cells: shades(lost.subarray(...part), most / 8), fill: 'bad' });
    const cells = shades(passed.subarray(...part), most);
    strips.push({ y: y + low, h: h - low, cells, fill: 'blue' });
  }
  sheet.layers.lines.push({ op: 'shades', x: left, y: 0, strips });
}

/**
 * Counts the messages between each two rows, in each column of pixels. If there are very many, only
 * a sample is counted.
 * @type {(scene: Scene, begin: number, end: number, counts: Uint32Array, width: number) => void}
 */
function countPassing({ run, axis, layout: { rowOf }, left, right, from, to }, begin, end, counts,
  width) {
  const ways = waysOf(run, axis), scale = (right - left) / (to - from);
  // The sample always has the same messages. Otherwise the shades would flicker when the picture
  // moves.
  const each = 2 ** Math.max(0, Math.ceil(Math.log2((end - begin) / SAMPLE)));
  for (let at = Math.ceil(begin / each) * each * 4; at < end * 4; at += each * 4) {
    const one = rowOf[ways[at + 2]], other = rowOf[ways[at + 3]], way = one < other ? 1 : -1;
    const lasts = ways[at + 1] - ways[at];
    if (one < 0 || !(other >= 0) || one === other || Number.isNaN(lasts)) continue;
    const step = lasts * scale / Math.abs(other - one);
    let x = (ways[at] - from) * scale + step / 2;
    for (let row = one; row !== other; row += way, x += step) {
      if (x >= 0 && x < width) counts[(way > 0 ? row : row - 1) * width + Math.floor(x)] += each;
    }
  }
}

/** @type {typeof countPassing} */
function countLost({ run, axis, layout: { rowOf }, left, right, from, to }, begin, end, counts,
  width) {
  const ways = waysOf(run, axis), { lost } = run.flights, scale = (right - left) / (to - from);
  for (let at = lowerBound(lost, lost.length, begin); lost[at] < end; at++) {
    const way = lost[at] * 4, one = rowOf[ways[way + 2]], other = rowOf[ways[way + 3]];
    const x = Math.floor((ways[way] - from) * scale);
    if (one < 0 || !(other >= 0) || one === other || x < 0 || x >= width) continue;
    counts[Math.min(one, other) * width + x]++;
  }
}

/** @type {(counts: Uint32Array, most: number) => Uint8Array} */
const shades = (counts, most) =>
  new Uint8Array(counts.map(count => count && Math.min(255, 35 + 200 * Math.sqrt(count / most))));
