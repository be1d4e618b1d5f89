/** A lone server with its log, and the client's latest write. It has no role, term or timer. */
import { STATES } from '../../vocabulary.js';
import { arrow, centred, cross, lookOf, person } from './marks.js';
import { entry, machine } from './things.js';
import { writes } from './writes.js';

/** @import { Log } from './writes.js' */

const WIDTH_MAX = 440;
const HEIGHT = 236;
const SERVER = { y: 24, w: 104, h: 84 };
const CLIENT_X = 44;
const CELL = { y: 152, h: 50 };
const CELLS = 6;
const BUTTON = { fill: 'page', stroke: 'blue', width: 1.5, r: 6 };

/** @type {(setting: Setting) => Drawing} */
export const oneServer = setting =>
  centred(setting, WIDTH_MAX, ({ film, width, args: [log] }) => ({
    height: HEIGHT,
    draw(sheet, now) {
      const box = { ...SERVER, x: width - SERVER.w - 8 };
      const stored = /** @type {Log | null} */ (film.states.shape.get(log)?.[0].at(now.event));

      drawServer(sheet, film, now, box);
      drawClient(sheet, box, writes(film, log, [], now).at(-1));
      drawLog(sheet, film, now, width, stored?.entries ?? []);
    },
  }));

/** @type {(sheet: Sheet, film: Film, now: Now, box: Place) => void} */
function drawServer(sheet, film, now, box) {
  const { name } = lookOf(film, 0, now);
  const isDown = now.isDown(0);
  const middle = box.x + box.w / 2;

  machine(sheet, box, name, isDown ? STATES.down : STATES.plain, 20);
  if (isDown) sheet.text('text', middle, box.y - 12, 'down', { ...centre(14), fill: 'bad' });
  sheet.lines('back', [middle, box.y + box.h, middle, CELL.y], { stroke: 'rule', width: 4 });
  now.places.push({ ...box, node: 0 });
}

/** @type {(sheet: Sheet, server: Place, write?: { value: string, fate: string }) => void} */
function drawClient(sheet, server, write) {
  const y = server.y + server.h / 2;
  person(sheet, CLIENT_X, y - 6, 'muted', 2.2);
  sheet.text('text', CLIENT_X, y + 32, 'client', { ...centre(14), fill: 'muted' });
  if (!write) return;

  const [left, right] = [CLIENT_X + 36, server.x - 12];
  const middle = (left + right) / 2;
  arrow(sheet, [left, y - 10, right, y - 10], { stroke: 'ink' });
  sheet.text('text', middle, y - 25, `write ${write.value}`, centre(16));

  if (write.fate === 'saved') {
    arrow(sheet, [right, y + 12, left, y + 12], { stroke: 'green', dash: [6, 4] });
    sheet.text('text', middle, y + 28, '✓ saved', { ...centre(16), bold: true });
  } else {
    cross(sheet, right, y - 10, 8);
    sheet.text('text', middle, y + 28, 'not saved', { ...centre(16), bold: true, fill: 'bad' });
  }
}

/**
 * The latest entries, and a button in the next free cell.
 * @type {(sheet: Sheet, film: Film, now: Now, width: number, entries: Log['entries']) => void}
 */
function drawLog(sheet, film, now, width, entries) {
  const size = (width - 16) / CELLS;
  const skipped = Math.max(0, entries.length + 1 - CELLS);
  sheet.text('text', 8, CELL.y - 13, 'log, on disk', { size: 14, fill: 'muted' });

  for (let column = 0; column < CELLS; column++) {
    const index = skipped + column;
    const box = { ...CELL, x: 8 + column * size, w: size };
    const [middle, below] = [box.x + size / 2, CELL.y + CELL.h + 14];
    sheet.text('text', middle, below, `${index + 1}`, { ...centre(13), fill: 'muted' });

    if (index < entries.length) {
      const [, text] = entries[index];
      entry(sheet, box, film.lesson.say(`entry ${text}`) ?? text, STATES.confirmed, 20);
      continue;
    }
    sheet.rect('bars', box.x, box.y, box.w, box.h, { fill: 'panel', stroke: 'rule', r: 0 });
    if (index === entries.length) drawWriteButton(sheet, now, box);
  }
}

/** @type {(sheet: Sheet, now: Now, cell: Place) => void} */
function drawWriteButton(sheet, now, cell) {
  const box = { x: cell.x + 4, y: cell.y + 4, w: cell.w - 8, h: cell.h - 8 };
  const middle = box.x + box.w / 2;

  sheet.rect('front', box.x, box.y, box.w, box.h, BUTTON);
  sheet.text('text', middle, box.y + 13, '+', { ...centre(16), bold: true, fill: 'blue' });
  sheet.text('text', middle, box.y + 30, 'write', { ...centre(12), fill: 'blue' });
  now.places.push({ ...box, writeTo: 0 });
}

/** @param {number} size */
const centre = size => /** @type {const} */ ({ size, anchor: 'middle' });
