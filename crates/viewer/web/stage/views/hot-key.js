/**
 * Sharded servers under load, each with its keys and its queue. One key is marked, and so are the
 * requests for it. The arguments are the number of keys and a server's capacity, and the script's
 * meters must be `backlog` and `dropped`.
 *
 * A run under load records how many requests arrived, waited and were dropped, but not their keys.
 * Each dot therefore gets its key from the distribution that the run's users follow.
 */
import { lowerBound } from '../../links.js';
import { valueAt } from '../../load-chart.js';
import { textWidth } from '../../text.js';
import { STATES, identity } from '../../vocabulary.js';
import { count } from '../../words.js';
import { arrow, centred, cross, person } from './marks.js';
import { eventsBetween } from './requests.js';
import { entry, machine, queue } from './things.js';

/** @typedef {ReturnType<typeof layout>} Layout */
/** @typedef {Layout & { sheet: Sheet, now: Now, load: Load, row: number }} Scene */

const WIDTH_MAX = 680;
/** Below this width, large servers would leave the requests no room to travel. */
const WIDE = 600;
const HOT_KEY = 0;
const HOT = identity(0).stroke;
const HOT_KEY_SIZE_MIN = 8;
const OTHER = 'edge';
/** The top of the first row. Dropped requests fly into the room above it. */
const TOP = 76;
const QUEUE_SLOTS = 8;
/** How long a request takes to reach its queue, and a dropped one to fly off. */
const TRAVEL_MS = 450;
const FALL_MS = 350;
/** Multiples of these fill the range from 0 to 1 evenly, and independently of each other. */
const GOLDEN = 0.6180339887;
const SILVER = 0.4142135624;

/** @type {(setting: Setting) => Drawing} */
export const hotKey = setting => centred(setting, WIDTH_MAX, drawing);

/**
 * Each key's share of the requests. As in the simulator, `skew` is Zipf's exponent in hundredths.
 * @type {(keys: number, skew: number) => number[]}
 */
export function keyShares(keys, skew) {
  const weights = Array.from({ length: keys }, (_, key) => (key + 1) ** (-skew / 100));
  return weights.map(weight => weight / sum(weights));
}

/** @param {number[]} numbers */
const sum = numbers => numbers.reduce((total, number) => total + number, 0);

/** @type {(setting: Setting) => Drawing} */
function drawing(setting) {
  const plan = layout(setting);
  const { load } = setting.film.header;
  if (!load) throw new Error('the view "hot-key" needs a load');

  return {
    height: TOP + plan.servers.length * plan.pitch,
    draw(sheet, now) {
      const row = lowerBound(load.rows, load.rows.length - 1, now.time);
      const scene = { ...plan, sheet, now, load, row };

      headings(scene);
      arrivals(scene);
      for (const shard of plan.servers.keys()) serverRow(scene, shard);
      drops(scene);
    },
  };
}

/** @param {Setting} setting */
function layout({ film, width, args }) {
  const isWide = width >= WIDE;
  const [pitch, trayHeight, serverWidth, rateWidth] = isWide ? [40, 26, 190, 64] : [34, 14, 94, 46];
  const trayWidth = Math.ceil(trayHeight * (QUEUE_SLOTS * 0.8 + 0.2));
  const serverX = width - rateWidth - serverWidth;

  const shards = film.sliders.get('shards') ?? 1;
  const shares = keyShares(parseInt(args[0]), film.sliders.get('skew') ?? 0);
  const servers = film.header.parts?.find(({ name }) => name === 'server')?.nodes ?? [];
  const trayX = serverX - trayWidth - 4;
  const sizes = { width, pitch, trayHeight, trayWidth, trayX, serverWidth, serverX };
  const keysX = serverX + (isWide ? 74 : 22);

  return { ...sizes, keysX, isWide, shards, shares, servers, capacity: parseInt(args[1]) };
}

/** @type {(scene: Scene, shard: number) => number} */
const middleOf = ({ pitch }, shard) => TOP + (shard + 0.5) * pitch;

/** @type {(scene: Scene, name: string, shard: number) => number[]} */
const meter = ({ load, servers }, name, shard) =>
  load.meters.find(it => it.name === name)?.values[servers[shard]] ?? [];

/** The requests per second that users are sending. @type {(scene: Scene) => number} */
const offered = ({ load: { chart }, now }) =>
  (valueAt(chart, chart.panels[0].series[0].values, now.time / 1e6) ?? 0) / 1000;

/** @param {Scene} scene */
function headings(scene) {
  const { sheet, shares, isWide, width, trayX, trayWidth, keysX, capacity } = scene;
  const { serverX, serverWidth } = scene;
  const size = isWide ? 14 : 12;
  const x = keysX + (isWide ? 7 : 4);
  const share = `${Math.round(shares[HOT_KEY] * 100)}% of requests`;

  const hot = { fill: HOT, bold: true, anchor: /** @type {const} */ ('middle') };
  sheet.text('text', x, 12, share, { ...hot, size: isWide ? 17 : 14 });
  sheet.text('text', x, 31, 'want this one key', { ...hot, size: size + 1, bold: false });
  arrow(sheet, [x, 43, x, TOP + 2], { stroke: HOT, width: 2 });

  const style = { size, fill: 'muted', anchor: /** @type {const} */ ('end') };
  sheet.text('text', trayX + trayWidth, TOP - 7, 'queue', style);
  sheet.text('text', serverX + serverWidth - 6, TOP - 7, isWide ? 'stored keys' : 'keys', style);
  sheet.text('text', width - 2, TOP - 23, 'limit', style);
  sheet.text('text', width - 2, TOP - 7, `${capacity}/s`, style);
}

/** The users, and a dot for each request on its way. @param {Scene} scene */
function arrivals(scene) {
  const { sheet, load: { chart }, now, shares, shards, servers, trayX, isWide } = scene;
  const [scale, left] = isWide ? [1.6, 74] : [1, 44];
  const middle = middleOf(scene, (servers.length - 1) / 2);

  for (const [x, y] of [[-1, -1], [1, -1], [0, 0]]) {
    person(sheet, left / 2 - 2 + x * 11 * scale, middle + y * 12 * scale + 4, 'muted', scale);
  }
  const rate = `${Math.round(offered(scene))}/s`;
  const style = { size: isWide ? 17 : 12, bold: true, anchor: /** @type {const} */ ('middle') };
  sheet.text('text', left / 2 + 1, middle + 14 * scale + 14, rate, style);
  const unit = { ...style, size: 14, bold: false };
  if (isWide) sheet.text('text', left / 2 + 1, middle + 54, 'requests', unit);

  /** @type {(shard: number, part: number) => [number, number]} */
  const point = (shard, part) => {
    const eased = part * part * (3 - 2 * part);
    return [left + (trayX - left) * part, middle + (middleOf(scene, shard) - middle) * eased];
  };
  for (let shard = 0; shard < shards; shard++) {
    const steps = Array.from({ length: 20 }, (_, step) => [step / 20, (step + 1) / 20]);
    const pieces = steps.flat().flatMap(part => point(shard, part));
    sheet.lines('back', pieces, { stroke: 'grid', width: 2 });
  }

  const ms = now.time / 1e6;
  const rates = chart.panels[0].series[0].values;
  for (const { id, at } of eventsBetween(rates, chart.step, ms - TRAVEL_MS, ms)) {
    const key = keyAt(shares, (id * GOLDEN) % 1);
    const [x, y] = point(key % shards, (ms - at) / TRAVEL_MS);
    const scatter = (((id * SILVER) % 1) - 0.5) * 14 * scale;
    const fill = key === HOT_KEY ? HOT : OTHER;
    sheet.disc('bars', x + scatter / 3, y + scatter, 2.8 * scale, { fill, stroke: 'page' });
  }
}

/** The key at a point of the distribution. @type {(shares: number[], point: number) => number} */
function keyAt(shares, point) {
  let rest = point;
  return Math.max(0, shares.findIndex(share => (rest -= share) < 0));
}

/** @type {(scene: Scene, shard: number) => void} */
function serverRow(scene, shard) {
  const { sheet, now, row, shares, shards, trayX, trayWidth, trayHeight, isWide } = scene;
  const y = middleOf(scene, shard);
  const keys = [...shares.keys()].filter(key => key % shards === shard);
  const share = sum(keys.map(key => shares[key]));

  const hotPart = keys.includes(HOT_KEY) ? shares[HOT_KEY] / share : 0;
  const waiting = Array.from({ length: meter(scene, 'backlog', shard)[row] ?? 0 },
    (_, slot) => (((row + slot) * GOLDEN) % 1 < hotPart ? HOT : OTHER));
  queue(sheet, { x: trayX, y: y - trayHeight / 2, w: trayWidth, h: trayHeight }, waiting);

  const isDropping = recentDrops(scene, shard).length > 0;
  const isDown = now.isDown(scene.servers[shard]);
  const look = isDown ? STATES.down : isDropping ? STATES.harm : STATES.plain;
  const height = scene.pitch - 7;
  const box = { x: scene.serverX, y: y - height / 2, w: scene.serverWidth, h: height };
  const name = `${isWide ? 'server ' : ''}${shard + 1}`;
  machine(sheet, box, '', look);
  sheet.text('front', box.x + 8, y, name, { size: 13, bold: true, fill: look.ink });

  const room = box.x + box.w - scene.keysX - 6;
  keyCells(sheet, { x: scene.keysX, y: box.y + 3, w: room, h: height - 6 }, keys);

  const rate = isDown ? 'down' : `${Math.round(offered(scene) * share)}/s`;
  const style = { size: isWide ? 15 : 12, bold: isDropping, fill: isDropping ? 'bad' : 'muted' };
  sheet.text('text', scene.width - 2, y, rate, { ...style, anchor: 'end' });
}

/** @type {(sheet: Sheet, room: Place, keys: number[]) => void} */
function keyCells(sheet, { x, y, w, h }, keys) {
  const rows = Math.ceil(Math.sqrt(keys.length / 8));
  const columns = Math.ceil(keys.length / rows);
  const side = Math.min(w / columns, h / rows);
  const top = y + (h - rows * side) / 2;

  for (const nth of keys.keys()) {
    const [left, down] = [x + (nth % columns) * side, top + Math.floor(nth / columns) * side];
    const cell = { x: left + 1, y: down + 1, w: side - 2, h: side - 2 };
    entry(sheet, cell, '', { fill: 'page', stroke: OTHER });
  }

  if (keys[0] !== HOT_KEY) return;
  const size = Math.max(side, HOT_KEY_SIZE_MIN);
  entry(sheet, { x, y: top, w: size, h: size }, '', { fill: HOT, stroke: HOT });
}

/** @type {(scene: Scene, shard: number) => { id: number, at: number }[]} */
function recentDrops(scene, shard) {
  const { step } = scene.load.chart;
  const ms = scene.now.time / 1e6;
  const rates = meter(scene, 'dropped', shard).map(dropped => (dropped * 1e6) / step);

  return eventsBetween(rates, step, ms - FALL_MS, ms);
}

/** Requests that bounce off a full queue, and their number so far. @param {Scene} scene */
function drops(scene) {
  const { sheet, row, servers, trayX, isWide } = scene;
  const ms = scene.now.time / 1e6;
  const reach = isWide ? 120 : 70;

  for (const shard of servers.keys()) {
    for (const { id, at } of recentDrops(scene, shard)) {
      const part = (ms - at) / FALL_MS;
      const x = trayX - 4 - part * reach * ((id * GOLDEN) % 1);
      cross(sheet, x, middleOf(scene, shard) - 16 - part * 36, isWide ? 4 : 3);
    }
  }

  const dropped = sum(servers.map((_, it) => sum(meter(scene, 'dropped', it).slice(0, row + 1))));
  if (dropped === 0) return;
  const style = { size: isWide ? 17 : 14, bold: true, fill: 'bad' };
  const text = `${count(dropped)} dropped`;
  const x = Math.max(0, trayX - textWidth(text, style.size, true));
  sheet.text('text', x, 12, text, style);
  sheet.text('text', x, 29, 'in total', { size: isWide ? 14 : 12, fill: 'bad' });
}
