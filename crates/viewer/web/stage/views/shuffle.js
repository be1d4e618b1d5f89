/**
 * A word count: each worker's map output on top, the reduce tasks below, and the shuffle between
 * them. A trace has no word counts, so the script supplies a sample for each map task.
 */
import { fitted } from '../../text.js';
import { identity } from '../../vocabulary.js';
import { body, flying, nameOf, progress } from '../film.js';
import { listed } from '../lesson.js';
import { people } from './captions.js';
import { arrow, centred, message, pill, server, stack } from './marks.js';

/**
 * A task that a worker has received. Its `sources` are the map tasks to fetch, with their workers.
 * @typedef {{ flight: Flight, job: string, isMap: boolean, number: number, done: number,
 * sources: { map: number, node: number }[] }} Assignment
 * @typedef {{ x: number, y: number, w: number }} Slot
 */

/** The colours of the two reduce tasks, and of the words that belong to them. */
const COLOURS = [identity(0), identity(1)];
const WORKERS_TOP = 50,
  MAPS_TOP = 84,
  MAP_HEIGHT = 66,
  SHUFFLE_HEIGHT = 76,
  REDUCE_HEIGHT = 66;
const CENTRED = /** @type {const} */ ({ anchor: 'middle' });

/** @type {(setting: Setting) => Drawing} */
export const shuffle = setting => stack([centred(setting, 640, wordCount), people(setting)], 0);

/** @type {(setting: Setting) => Drawing} */
function wordCount(setting) {
  const { film, width } = setting,
    all = assignments(film);
  const workers = Array.from({ length: film.states.nodes - 1 }, (_, nth) => nth + 1),
    column = width / workers.length;
  /** @type {(node: number) => number} */
  const xOf = node => (node - 0.5) * column;
  /** The latest attempt at each map task. @type {(of: Assignment[], node: number) => typeof of} */
  const mapsOf = (tasks, node) => {
    const own = tasks.filter(it => it.isMap && it.flight.to === node);
    return [...new Map(own.map(it => [it.number, it])).values()];
  };
  const bottom = MAPS_TOP + MAP_HEIGHT * Math.max(2, ...workers.map(it => mapsOf(all, it).length));
  return {
    height: bottom + SHUFFLE_HEIGHT + REDUCE_HEIGHT + 2,
    draw(sheet, now) {
      const begun = all.filter(it => it.flight.ends <= now.time);
      server(sheet, film, 0, now, { x: width / 2 - 56, y: 4, w: 112, h: 26 });
      for (const node of workers) {
        const x = xOf(node),
          w = column - 4;
        sheet.lines('back', [width / 2, 30, x, WORKERS_TOP], { stroke: 'rule' });
        sheet.rect('back', x - w / 2, MAPS_TOP - 20, w, bottom - MAPS_TOP + 20, {
          fill: 'grid',
          r: 8,
        });
        server(sheet, film, node, now, { x: x - 44, y: WORKERS_TOP, w: 88, h: 26 });
        mapsOf(begun, node).forEach((task, nth) =>
          mapCard(sheet, film, now, task, { x, y: MAPS_TOP + nth * MAP_HEIGHT, w: w - 4 }),
        );
      }
      COLOURS.forEach((colour, number) => {
        const slot = { x: (width * (number + 0.5)) / 2, y: bottom + SHUFFLE_HEIGHT, w: width / 2 },
          task = begun.findLast(it => !it.isMap && it.number === number);
        const box = task ? colour : { stroke: 'edge', dash: [4, 3] };
        sheet.rect('bars', slot.x - slot.w / 2 + 3, slot.y, slot.w - 6, REDUCE_HEIGHT, {
          ...box,
          r: 8,
        });
        sheet.text('text', slot.x, slot.y + 13, `reduce ${number}`, { ...CENTRED, bold: true });
        if (task) reduceTask(sheet, film, now, task, slot, xOf);
      });
      for (const flight of flying(film, now.time).filter(it => it.from === 0)) {
        const part = progress(film, flight, now.time),
          x = width / 2 + (xOf(flight.to) - width / 2) * part;
        message(sheet, setting, now, flight, [x, 30 + (WORKERS_TOP - 30) * part]);
      }
    },
  };
}

/** @type {(film: Film) => Assignment[]} */
function assignments(film) {
  return film.flights.flatMap(flight => {
    const found = /(attempt: \d+), task: (\w+)\((\d+)\), job: ([^,]+)(.*)/.exec(body(film, flight));
    if (!found || flight.isLost) return [];
    const [, attempt, kind, number, job, rest] = found;
    const report = film.flights.find(it => body(film, it).includes(`${attempt}, status: ${kind}`));
    const sources = [...rest.matchAll(/\((\d+), n(\d+)\)/g)].map(([, map, id]) => ({
      map: Number(map),
      node: Number(id) - 1,
    }));
    const done = report?.sent ?? Infinity;
    return { flight, job, isMap: kind === 'Map', number: Number(number), done, sources };
  });
}

/** The start of a map task's text, and the count of one word for each reduce task. */
function sample(/** @type {Film} */ film, /** @type {string} */ job, /** @type {number} */ map) {
  const [text = '', ...counts] = listed(film.lesson.say(`${job}, map ${map}`) ?? '', '|');
  return { text, counts: counts.map(it => it.split(' ')) };
}

/** @type {(sheet: Sheet, film: Film, now: Now, task: Assignment, slot: Slot) => void} */
function mapCard(sheet, film, now, { flight, job, number, done }, { x, y, w }) {
  const { text, counts } = sample(film, job, number);
  const isLost = film.run.gaps[flight.to].some(
    ({ begin, isPause }) => !isPause && flight.last < begin && begin <= now.event,
  );
  sheet.rect('bars', x - w / 2, y, w, MAP_HEIGHT - 4, { fill: 'page', r: 6 });
  sheet.text('text', x, y + 11, `map ${number}`, { ...CENTRED, bold: true });
  sheet.text('text', x, y + 27, fitted(text, w - 4), { ...CENTRED, fill: 'muted' });
  if (isLost) sheet.text('text', x, y + 48, 'lost', { ...CENTRED, fill: 'bad' });
  else if (now.time < done) sheet.text('text', x, y + 48, 'counting…', CENTRED);
  else {
    counts.forEach((it, n) => pill(sheet, x - 26 + 50 * n, y + 48, it.join(' '), COLOURS[n]));
  }
}

/**
 * Draws the counts that a reduce task fetches from each worker, and their sum.
 * @type {(sheet: Sheet, film: Film, now: Now, task: Assignment, slot: Slot,
 * xOf: (node: number) => number) => void}
 */
function reduceTask(sheet, film, now, { flight, job, number, done, sources }, { x, y, w }, xOf) {
  const colour = COLOURS[number],
    top = y - SHUFFLE_HEIGHT,
    [word] = sample(film, job, 0).counts[number] ?? [];
  const nodes = [...new Set(sources.map(it => it.node))].sort();
  const received = nodes.flatMap((node, nth) => {
    const count = sources
      .filter(it => it.node === node)
      .reduce((sum, { map }) => sum + Number(sample(film, job, map).counts[number]?.[1]), 0);
    const reply = film.flights
      .filter(it => it.from === node && it.to === flight.to && it.sent >= flight.ends && !it.isLost)
      .find(it => it.sent <= now.time && body(film, it).includes('counts of'));
    const part = node === flight.to ? 1 : reply ? progress(film, reply, now.time) : 0;
    const [from, to] = [xOf(node) - 26 + 50 * number, x + (nth - (nodes.length - 1) / 2) * 52];
    arrow(sheet, [from, top, to, y], { stroke: colour.stroke, dash: part ? [] : [3, 4] });
    if (word && 0 < part && part < 1)
      pill(sheet, from + (to - from) * part, top + (y - top) * part, `${word} ${count}`, colour);
    return part < 1 ? [] : count;
  });
  sheet.text('text', x, y + 30, `on ${nameOf(film, flight.to)}`, CENTRED);
  if (!word) return;
  const total = now.time < done ? '' : ` = ${received.reduce((a, b) => a + b, 0)}`;
  const sum = `${word}: ${received.join(w < 200 ? '+' : ' + ')}${total}`;
  sheet.text('text', x, y + 51, sum, { ...CENTRED, size: w < 200 ? 12 : 14, bold: true });
}
