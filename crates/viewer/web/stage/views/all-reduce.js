/** Three workers in a ring. Each chunk has a coloured square for every worker that it includes. */
import { STATES, identity } from '../../vocabulary.js';
import { body, flying, isGone, progress } from '../film.js';
import { apart, arc, arrow, centred, cross, server } from './marks.js';

/** A chunk's number, and the nodes in its sum, such as `n1+n3`. @typedef {string[]} Chunk */

const WORKERS = [0, 1, 2];
const CARD_WIDTH = 104,
  CARD_HEIGHT = 104,
  SQUARE = 20;
/** The parts of the ring between the cards, as fractions of a turn from the top. */
const LINKS = [
  [0.075, 0.255],
  [0.415, 0.585],
  [0.745, 0.925],
];

/** The argument is the table of chunks. @type {(setting: Setting) => Drawing} */
export const allReduce = setting => centred(setting, 344, ring);

/** @type {(setting: Setting) => Drawing} */
function ring({ film, width, args: [table] }) {
  const r = (width - CARD_WIDTH - 4) / Math.sqrt(3),
    circle = { x: width / 2, y: r + CARD_HEIGHT / 2 + 4, r };
  /** @type {(turn: number) => number[]} */
  const point = turn => [
    circle.x + r * Math.sin(turn * 2 * Math.PI),
    circle.y - r * Math.cos(turn * 2 * Math.PI),
  ];
  return {
    height: Math.ceil(circle.y + r + 16),
    draw(sheet, now) {
      const sent = film.flights.filter(it => it.sent <= now.time && carried(film, it)),
        inFlight = flying(film, now.time).filter(it => sent.includes(it));
      for (const node of WORKERS) {
        const [start, end] = LINKS[node],
          isCut = apart(film, now.event)(node, (node + 1) % WORKERS.length);
        card(sheet, film, now, node, point(node / WORKERS.length), held(film, table, node, now));
        arrow(sheet, arc(circle, start, end), { stroke: isCut ? 'bad' : 'edge', width: 2.5 });
        const flight = inFlight.findLast(it => it.from === node);
        if (!flight) continue;
        const [x, y] = point((start + end) / 2 + 0.07 * (progress(film, flight, now.time) - 0.5));
        if (isGone(film, flight, now.time)) cross(sheet, x, y);
        else {
          sheet.rect('bars', x - 44, y - 13, 88, 26, { fill: 'page', stroke: 'ink', r: 13 });
          chunk(sheet, x, y, carried(film, flight) ?? []);
        }
        now.places.push({ x: x - 44, y: y - 13, w: 88, h: 26, flight });
      }
      if (!sent.length) return;
      const round = Math.max(...sent.map(it => Number(/round: (\d+)/.exec(body(film, it))?.[1])));
      const phase = round < WORKERS.length - 1 ? 'adding up' : 'sharing the sums',
        style = /** @type {const} */ ({ anchor: 'middle', size: 13 });
      sheet.text('text', circle.x, circle.y - 22, `round ${round + 1}`, { ...style, bold: true });
      sheet.text('text', circle.x, circle.y - 4, phase, style);
    },
  };
}

/** @type {(film: Film, flight: Flight) => Chunk | undefined} */
const carried = (film, flight) => /chunk: #(\d+) (.*)/.exec(body(film, flight))?.slice(1);

/**
 * A worker's chunks. It applies and clears them the moment that the last sum arrives, so the
 * picture keeps its final table, with that sum in place.
 * @type {(film: Film, table: string, node: number, now: Now) => Chunk[]}
 */
function held(film, table, node, { event }) {
  const part = film.states.shape.get(table)?.[node];
  /** @type {(at: number) => Chunk[]} */
  const rowsAt = at => {
    const shape = part?.at(at);
    return shape?.kind === 'table' ? shape.rows : [];
  };
  if (!part || rowsAt(event).length) return rowsAt(event);
  const { at } = film.run.trace.events,
    cleared = at[part.changed(event)];
  const last = film.flights.find(it => it.to === node && it.ends === cleared),
    sum = last && carried(film, last);
  return sum ? rowsAt(last.last - 1).map(row => (row[0] === sum[0] ? sum : row)) : [];
}

/** @type {(sheet: Sheet, film: Film, now: Now, node: number, at: number[], of: Chunk[]) => void} */
function card(sheet, film, now, node, [x, y], chunks) {
  const [left, top] = [x - CARD_WIDTH / 2, y - CARD_HEIGHT / 2],
    style = { fill: 'panel', stroke: identity(node).stroke, width: 2, r: 9 };
  sheet.rect('back', left, top, CARD_WIDTH, CARD_HEIGHT, style);
  server(sheet, film, node, now, { x: left + 7, y: top + 7, w: CARD_WIDTH - 14, h: 24 });
  chunks.forEach((it, nth) => chunk(sheet, x, top + 47 + nth * (SQUARE + 1), it));
}

/** @type {(sheet: Sheet, x: number, y: number, chunk: Chunk) => void} */
function chunk(sheet, x, y, [number, sum]) {
  sheet.text('text', x - 31, y, 'ABC'[Number(number)], { bold: true, anchor: 'middle' });
  for (const node of WORKERS) {
    const times = sum.split(`n${node + 1}`).length - 1,
      left = x - 20 + node * SQUARE;
    const filled = times > 1 ? STATES.harm : identity(node);
    const style = times ? filled : { stroke: 'rule' };
    sheet.rect('front', left, y - 9, SQUARE - 2, SQUARE - 2, style);
    const label = times > 1 ? `×${times}` : `${node + 1}`;
    if (times) sheet.text('text', left + 9, y, label, { anchor: 'middle' });
  }
}
