/**
 * The inside of one server: its memory, the operating system's buffer and the disk, with a power
 * switch. An order falls from the top as far as the node sends it.
 */
import { STATES } from '../../vocabulary.js';
import { plural } from '../../words.js';
import { firstWord, linesOf, timers } from '../film.js';
import { NARROW, arrow, centred } from './marks.js';
import { ordersOf, powerCuts } from './storage-history.js';
import { customers, records } from './storage-orders.js';
import { disk } from './things.js';

/**
 * @typedef {import('./storage-orders.js').Layout} Layout
 * @typedef {import('./things.js').Box} Box
 */

const HEIGHT = 392;

/** @type {(setting: Setting) => Drawing} */
export const storage = setting => centred(setting, 660, inside);

/** @type {(setting: Setting) => Drawing} */
function inside(setting) {
  const { film, width, args } = setting;
  const layout = layOut(width);
  const orders = ordersOf(film, args[0]);

  return {
    height: HEIGHT,
    draw(sheet, now) {
      casing(sheet, now, layout);
      outages(sheet, powerCuts(film, now), layout);
      memory(sheet, setting, now, layout);
      bufferAndDisk(sheet, now, layout);
      syncButton(sheet, setting, now, layout);
      records(sheet, film, now, layout, orders);
      orderButton(sheet, now, layout);
      customers(sheet, film, now, layout, orders);
    },
  };
}

/** @type {(width: number) => Layout} */
function layOut(width) {
  const isNarrow = width < NARROW;
  const [queue, gap, padding] = isNarrow ? [88, 8, 10] : [170, 36, 22];
  const body = { x: queue + gap, y: 1, w: width - queue - gap - 1, h: HEIGHT - 2 };
  /** @type {(y: number, h: number) => Box} */
  const tier = (y, h) => ({ x: body.x + padding, y, w: body.w - 2 * padding, h });

  const tiers = { memory: tier(62, 54), buffer: tier(148, 78), disk: tier(278, 104) };
  return { isNarrow, queue, body, ...tiers };
}

/** @type {(sheet: Sheet, now: Now, layout: Layout) => void} */
function casing(sheet, now, { body, memory: tier }) {
  const isOff = now.isDown(0);
  sheet.rect('back', body.x, body.y, body.w, body.h, {
    ...(isOff ? STATES.down : STATES.plain),
    r: 14,
  });
  sheet.text('text', tier.x, 25, 'Server', { size: 16, bold: true });

  const lever = { x: tier.x + tier.w - 66, y: 13, w: 66, h: 34 };
  const knob = lever.x + (isOff ? 17 : lever.w - 17);
  const tone = isOff ? 'bad' : 'ink';
  sheet.rect('front', lever.x, lever.y, lever.w, lever.h, { fill: tone, r: 17 });
  sheet.disc('front', knob, 30, 14, { fill: 'page' });
  bolt(sheet, knob, 30, isOff ? 'rule' : 'amber');
  sheet.text('text', lever.x - 8, 25, isOff ? 'Power off' : 'Power on', {
    size: 14,
    bold: true,
    fill: tone,
    anchor: 'end',
  });

  now.places.push({ ...lever, node: 0, label: isOff ? 'Turn the power on' : 'Cut the power' });
}

/** @type {(sheet: Sheet, count: number, layout: Layout) => void} */
function outages(sheet, count, { memory: tier }) {
  if (count === 0) return;

  const text = `after ${plural(count, 'power cut')}`;
  sheet.text('text', tier.x, 46, text, { size: 13, bold: true, fill: 'bad' });
}

/** @type {(sheet: Sheet, x: number, y: number, fill: string) => void} */
function bolt(sheet, x, y, fill) {
  for (const way of [-1, 1]) {
    const corners = [[3, -11], [-7, 2], [1, 2]];
    sheet.areas('front', corners.flatMap(([dx, dy]) => [x + dx * way, y + dy * way]), fill);
  }
}

/** @type {(sheet: Sheet, setting: Setting, now: Now, layout: Layout) => void} */
function memory(sheet, { film, args }, now, layout) {
  const box = layout.memory;
  const pins = [];
  for (let x = box.x + 12; x < box.x + box.w - 8; x += 12) {
    pins.push(x, box.y - 5, x, box.y + box.h + 5);
  }
  sheet.lines('back', pins, { stroke: 'rule', width: 4 });
  volatile(sheet, now, box);

  const middle = box.y + box.h / 2;
  title(sheet, layout, box, middle, 'Memory', 'needs power');

  const [number] = now.isDown(0) ? [] : linesOf(film, 0, now.event, [args[0]]);
  const right = box.x + box.w - 12;
  const style = /** @type {const} */ ({ anchor: 'end', size: 21, bold: true });
  if (!number) return sheet.text('text', right, middle, 'wiped', { ...style, fill: 'bad' });

  const words = layout.isNarrow ? 'order' : 'last order';
  sheet.text('text', right - 66, middle, words, { anchor: 'end', fill: 'muted', size: 13 });
  sheet.text('text', right, middle, number, style);
}

/** A part that needs power. @type {(sheet: Sheet, now: Now, box: Box) => void} */
function volatile(sheet, now, { x, y, w, h }) {
  const look = now.isDown(0) ? { fill: 'grid', stroke: 'rule' } : { fill: 'page', stroke: 'edge' };
  sheet.rect('back', x, y, w, h, { ...look, width: 1.5, r: 4 });
}

/**
 * @type {(sheet: Sheet, layout: Layout, box: Box, y: number, name: string, note: string) => void}
 */
function title(sheet, { isNarrow }, box, y, name, note) {
  sheet.text('text', box.x + 12, isNarrow ? y : y - 9, name, { size: 15, bold: true });
  if (!isNarrow) sheet.text('text', box.x + 12, y + 10, note, { fill: 'muted' });
}

/** @type {(sheet: Sheet, now: Now, layout: Layout) => void} */
function bufferAndDisk(sheet, now, layout) {
  const { isNarrow, memory: above, buffer } = layout;
  const x = buffer.x + buffer.w / 2;

  arrow(sheet, [x, above.y + above.h + 7, x, buffer.y - 2], { stroke: 'edge' });
  sheet.text('text', x + 12, buffer.y - 14, 'write', { size: 13, fill: 'muted' });
  volatile(sheet, now, buffer);
  const bufferTitle = buffer.y + (isNarrow ? 14 : buffer.h / 2);
  title(sheet, layout, buffer, bufferTitle, 'Buffer', 'needs power');

  disk(sheet, layout.disk, { ...STATES.plain, fill: 'page' });
  const diskTitle = layout.disk.y + (isNarrow ? 33 : 60);
  title(sheet, layout, layout.disk, diskTitle, 'Disk', 'needs no power');
}

/**
 * Fires the timer with which the node syncs by itself.
 * @type {(sheet: Sheet, setting: Setting, now: Now, layout: Layout) => void}
 */
function syncButton(sheet, { film, args }, now, { buffer, disk: below }) {
  const x = buffer.x + buffer.w / 2;
  const top = buffer.y + buffer.h;
  const kind = timers(film, 0, now.time)
    .map(({ name }) => firstWord(name))
    .find(name => args.includes(`button ${name}`));

  arrow(sheet, [x, top + 2, x, below.y - 2], { stroke: 'edge' });
  if (!kind) return sheet.text('text', x + 12, top + 26, 'sync', { size: 13, fill: 'muted' });

  const box = { x: x + 12, y: top + 10, w: 88, h: 32 };
  button(sheet, box, 'Sync now');
  now.places.push({ ...box, timer: { node: 0, kind }, label: 'Sync now' });
}

/** @type {(sheet: Sheet, now: Now, layout: Layout) => void} */
function orderButton(sheet, now, { isNarrow, queue }) {
  const box = { x: 1, y: 9, w: queue - 2, h: 42 };
  const isOff = now.isDown(0);

  button(sheet, box, isNarrow ? '+ Order' : '+ Take an order', isOff ? 'edge' : 'blue');
  if (!isOff) now.places.push({ ...box, writeTo: 0, label: 'Take an order' });
}

/** @type {(sheet: Sheet, box: Box, text: string, tone?: string) => void} */
function button(sheet, { x, y, w, h }, text, tone = 'blue') {
  sheet.rect('bars', x, y, w, h, { fill: 'page', stroke: tone, width: 1.5, r: 8 });
  const style = /** @type {const} */ ({ fill: tone, size: 14, bold: true, anchor: 'middle' });
  sheet.text('text', x + w / 2, y + h / 2, text, style);
}
