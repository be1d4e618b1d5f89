/** The orders in the storage view: as records in the server, and as receipts of its customers. */
import { STATES, identity } from '../../vocabulary.js';
import { person } from './marks.js';
import { entry } from './things.js';

/**
 * @typedef {import('./storage-history.js').Order} Order
 * @typedef {import('./things.js').Box} Box
 * @typedef {import('./things.js').BoxLook} BoxLook
 * @typedef {object} Layout
 * @property {boolean} isNarrow
 * @property {number} queue The width of the customers' column.
 * @property {Box} body
 * @property {Box} memory
 * @property {Box} buffer
 * @property {Box} disk
 */

const CELL = { w: 62, h: 42, gap: 7 };
const CUSTOMERS = { top: 70, step: 80, most: 4 };
/** A handler takes no time, so its write, its sync and its reply are drawn afterwards, in turn. */
const STEP_BEATS = 0.5;

/** @type {(from: number[], to: number[], part: number) => number[]} */
const between = (from, to, part) => from.map((value, axis) => value + (to[axis] - value) * part);

/** @type {(box: Box) => number[]} */
const middleOf = ({ x, y, w, h }) => [x + w / 2, y + h / 2];

/** When an order is drawn as leaving the buffer. @type {(film: Film, order: Order) => number} */
const syncStart = ({ beat }, { syncedAt, writtenAt }) =>
  Math.max(syncedAt, writtenAt + STEP_BEATS * beat);

/** @type {(sheet: Sheet, film: Film, now: Now, layout: Layout, orders: Order[]) => void} */
export function records(sheet, film, { time }, layout, orders) {
  const step = STEP_BEATS * film.beat;
  const written = orders.filter(order => order.writtenAt <= time);
  const synced = written.filter(order => !order.call || syncStart(film, order) <= time);
  const unsynced = written.filter(order => !synced.includes(order));

  for (const [order, box] of slots(layout, layout.buffer, unsynced)) {
    const part = (time - order.writtenAt) / step;
    if (order.lostAt <= time) lost(sheet, order, box);
    else if (part < 1) moving(sheet, between(middleOf(layout.memory), middleOf(box), part));
    else record(sheet, order, box, STATES.waiting);
  }

  for (const [order, box] of slots(layout, layout.disk, synced)) {
    const part = order.call ? (time - syncStart(film, order)) / step : 1;
    const start = [box.x + box.w / 2, middleOf(layout.buffer)[1]];
    if (part < 1) moving(sheet, between(start, middleOf(box), part));
    else record(sheet, order, box, STATES.confirmed);
  }
}

/**
 * As many of the latest orders as fit, each with its place.
 * @type {(layout: Layout, tier: Box, orders: Order[]) => [Order, Box][]}
 */
function slots({ isNarrow, disk }, tier, orders) {
  const left = tier.x + (isNarrow ? 10 : 128);
  const count = Math.floor((tier.x + tier.w - left) / (CELL.w + CELL.gap));
  const margin = (isNarrow ? 7 : 18) + (tier === disk ? 6 : 0);
  const y = tier.y + tier.h - margin - CELL.h;

  return orders
    .slice(-count)
    .map((order, nth) => [order, { x: left + nth * (CELL.w + CELL.gap), y, w: CELL.w, h: CELL.h }]);
}

/** @type {(sheet: Sheet, centre: number[]) => void} */
function moving(sheet, [x, y]) {
  entry(sheet, { x: x - 21, y: y - 14, w: 42, h: 28 }, '', STATES.waiting);
}

/** @type {(sheet: Sheet, order: Order, box: Box, look: BoxLook, note?: string) => void} */
function record(sheet, { number, call }, box, look, note = call?.who) {
  const [x, y] = middleOf(box);

  entry(sheet, box, '', look);
  sheet.text('text', x, note ? y - 7 : y, number, { size: 16, bold: true, anchor: 'middle' });
  if (note) sheet.text('text', x, y + 11, note, { anchor: 'middle' });
}

/** @type {(sheet: Sheet, order: Order, box: Box) => void} */
function lost(sheet, order, box) {
  const y = box.y + box.h / 2 - 7;

  record(sheet, order, box, { ...STATES.harm, dash: [4, 3] }, 'lost');
  sheet.lines('text', [box.x + 6, y, box.x + box.w - 6, y], { stroke: 'bad', width: 1.5 });
}

/** @type {(sheet: Sheet, film: Film, now: Now, layout: Layout, orders: Order[]) => void} */
export function customers(sheet, film, { time }, layout, orders) {
  const calls = film.calls.filter(call => call.begin <= time).slice(-CUSTOMERS.most);

  for (const [nth, call] of calls.entries()) {
    const top = CUSTOMERS.top + nth * CUSTOMERS.step;
    const box = layout.isNarrow
      ? { x: 1, y: top + 26, w: layout.queue - 2, h: 44 }
      : { x: 62, y: top + 6, w: layout.queue - 63, h: 52 };
    customer(sheet, layout, call, top);

    const order = orders.find(it => it.call === call);
    const part = order ? (time - replyStart(film, order)) / (STEP_BEATS * film.beat) : 1;
    if (!order) receipt(sheet, box, '?', [STATES.paused, 'no response']);
    else if (part < 1) reply(sheet, layout, call, box, part);
    else receipt(sheet, box, order.number, fateOf(film, time, order, orders));
  }
}

/** The reply waits for a sync in its own handler. @type {(film: Film, order: Order) => number} */
function replyStart({ beat }, { writtenAt, syncedAt, call }) {
  const steps = call && syncedAt <= call.end ? 2 : 1;
  return writtenAt + steps * STEP_BEATS * beat;
}

/** @type {(sheet: Sheet, layout: Layout, call: Call, top: number) => void} */
function customer(sheet, { isNarrow }, { id, who }, top) {
  const tone = identity(id).stroke;

  if (isNarrow) {
    person(sheet, 12, top + 11, tone);
    sheet.text('text', 26, top + 12, who, { size: 14, bold: true });
  } else {
    person(sheet, 26, top + 22, tone, 1.6);
    sheet.text('text', 26, top + 51, who, { size: 14, bold: true, anchor: 'middle' });
  }
}

/** @type {(sheet: Sheet, layout: Layout, call: Call, to: Box, part: number) => void} */
function reply(sheet, { memory }, call, to, part) {
  sheet.rect('back', to.x, to.y, to.w, to.h, { stroke: 'rule', width: 1.5, dash: [4, 4] });
  if (part < 0) return;

  const [x, y] = between([memory.x, memory.y + memory.h / 2], middleOf(to), part);
  sheet.disc('text', x, y, 8, { fill: identity(call.id).stroke, stroke: 'page' });
}

/** @type {(film: Film, time: number, order: Order, orders: Order[]) => [BoxLook, string]} */
function fateOf(film, time, order, orders) {
  const first = orders.find(({ number }) => number === order.number);

  if (first !== order) return [STATES.harm, 'duplicate!'];
  if (order.lostAt <= time) return [STATES.harm, 'forgotten'];

  const isOnDisk = syncStart(film, order) + STEP_BEATS * film.beat <= time;
  return isOnDisk ? [STATES.confirmed, '✓ on disk'] : [STATES.waiting, 'not on disk'];
}

/** @type {(sheet: Sheet, box: Box, number: string, fate: [BoxLook, string]) => void} */
function receipt(sheet, box, number, [look, word]) {
  const [x, y] = middleOf(box);
  const fill = look === STATES.harm ? 'bad' : 'ink';

  entry(sheet, box, '', look);
  sheet.text('text', x, y - 8, number, { size: 19, bold: true, anchor: 'middle' });
  sheet.text('text', x, y + 12, word, { fill, size: 13, anchor: 'middle' });
}
