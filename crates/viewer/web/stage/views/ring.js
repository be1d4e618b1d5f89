/** Nodes in a circle, with their links: for runs in which it matters who talks to whom. */
import { EPOCHS, board } from '../../board.js';
import { fitted, textWidth } from '../../text.js';
import { STATES } from '../../vocabulary.js';
import { firstWord, flying, linesOf, progress, status, timers } from '../film.js';
import { captioned } from './captions.js';
import {
  apart,
  lookOf,
  message,
  pill,
  serverBox,
  shifted,
  squareAt,
  stack,
  tear,
} from './marks.js';
import { timerAround } from './things.js';

/** From this width on, the board stands beside the ring, which then has the second width. */
const WIDE = 660,
  OWN = 340;
/** How far the two sides of a partition move apart. */
const GAP = 12;

/** @type {(setting: Setting) => Drawing} */
export const ring = setting => captioned(setting, circle(setting));

/**
 * The ring with the shapes of all nodes: the picture of a run that has no script.
 * @type {(setting: Setting) => Drawing}
 */
export function cluster(setting) {
  const { film, width, memory } = setting,
    { show } = film.header.script;
  const args = (show.length ? show : [...memory.shapes]).filter(
    it => film.states.nodes > 7 || !EPOCHS.includes(it),
  );
  const own = circle({ ...setting, args: EPOCHS, width: width < WIDE ? width : OWN });
  const beside = shapes({ ...setting, args, width: width < WIDE ? width : width - OWN - 20 });
  const both =
    width < WIDE
      ? stack([own, beside])
      : {
          height: Math.max(own.height, beside.height),
          /** @type {Drawing['draw']} */
          draw: (sheet, now) =>
            [own, shifted(beside, OWN + 20, 0)].forEach(it => it.draw(sheet, now)),
        };
  return captioned(setting, both);
}

/** The board of the viewer. @type {(setting: Setting) => Drawing} */
export function shapes({ film: { run, states, lesson }, width, args }) {
  const block = board(run, states, args, width - 4);
  return {
    height: block.height,
    draw: (sheet, now) =>
      block.draw(sheet, 2, 0, { ...now, words: text => lesson.say(text) ?? lesson.words(text) }),
  };
}

/** @type {(setting: Setting) => Drawing} */
function circle(setting) {
  const { film, width, args } = setting,
    count = film.states.nodes;
  const height = count > 2 ? 316 : 130,
    homes = places(count, width, height);
  const used = new Set(film.flights.flatMap(({ from, to }) => [`${from} ${to}`, `${to} ${from}`]));
  return {
    height,
    draw(sheet, now) {
      const isApart = apart(film, now.event),
        all = parted(sheet, homes, isApart, height);
      all.forEach((one, from) =>
        all.slice(0, from).forEach((other, to) => {
          if (count > 7 || !used.has(`${from} ${to}`)) return;
          const isCut = isApart(from, to),
            [x, y] = [(one.x + other.x) / 2, (one.y + other.y) / 2];
          sheet.lines('back', [one.x, one.y, other.x, other.y], {
            stroke: 'rule',
            dash: isCut ? [2, 6] : [],
          });
          const [dx, dy] = [other.x - one.x, other.y - one.y].map(
            it => (it * 14) / Math.hypot(other.x - one.x, other.y - one.y),
          );
          if (isCut && all === homes) tear(sheet, [x - dy, y + dx, x + dy, y - dx]);
          now.places.push({ x: x - 14, y: y - 14, w: 28, h: 28, link: [[to], [from]] });
        }),
      );
      all.forEach((place, node) => {
        const { word, isStill } = tile(sheet, film, node, now, place),
          down = place.y < height / 2 - 20 ? -1 : 1;
        clocks(sheet, setting, node, now, place);
        const old = linesOf(film, node, now.since, args).join(', ');
        const values = isStill ? '' : linesOf(film, node, now.event, args).join(', ');
        const valueLook = old === values ? { fill: 'panel' } : STATES.changed;
        const lines = count > 7 ? [] : [word, values].filter(Boolean);
        lines.forEach((text, nth) =>
          pill(
            sheet,
            place.x,
            place.y + down * (place.r + 16 + nth * 17),
            text,
            text === word
              ? { ink: 'muted', within: width }
              : { ...valueLook, room: 136, within: width },
          ),
        );
      });
      for (const flight of flying(film, now.time).slice(-200)) {
        const [one, other] = [all[flight.from], all[flight.to]];
        const [dx, dy] = [other.x - one.x, other.y - one.y],
          length = Math.hypot(dx, dy);
        const way =
          (one.r + 8 + progress(film, flight, now.time) * (length - 2 * one.r - 16)) / length;
        // Messages keep to the right, so those of the two directions pass each other.
        message(sheet, setting, now, flight, [
          one.x + dx * way - (dy / length) * 6,
          one.y + dy * way + (dx / length) * 6,
        ]);
      }
    },
  };
}

/** @type {(count: number, width: number, height: number) => Target[]} */
function places(count, width, height) {
  const r = count > 7 ? 17 : 26,
    side = Math.min(width / 2 - (count > 7 ? 34 : 62), 150);
  const angles = Array.from(
    { length: count },
    (_, node) => ((node + (count === 2 ? 1.5 : count === 4 ? -0.5 : 0)) / count) * 2 * Math.PI,
  );
  const high = Math.max(...angles.map(Math.cos)),
    low = Math.min(...angles.map(Math.cos));
  const reach = Math.max(0.01, ...angles.map(Math.sin)),
    margin = r + (count > 7 ? 18 : 50);
  return angles.map(angle => ({
    r,
    x: width / 2 + (Math.sin(angle) / reach) * side,
    y:
      high - low < 0.01
        ? height / 2 - 16
        : margin + ((high - Math.cos(angle)) / (high - low)) * (height - 2 * margin),
  }));
}

/**
 * If a straight line separates two sides that cannot talk, it is torn open, and they move apart.
 * @type {(sheet: Sheet, homes: Target[], isApart: (a: number, b: number) => boolean, height:
 * number)
 * => Target[]}
 */
function parted(sheet, homes, isApart, height) {
  const nodes = homes.map((_, node) => node),
    far = nodes.filter(node => isApart(0, node));
  const near = nodes.filter(node => !far.includes(node));
  if (!far.length || !near.every(one => far.every(other => isApart(one, other)))) return homes;
  const [a, b, middle] = [near, far, nodes].map(side =>
    /** @type {const} */ (['x', 'y']).map(
      axis => side.reduce((sum, it) => sum + homes[it][axis], 0) / side.length,
    ),
  );
  const length = Math.hypot(b[0] - a[0], b[1] - a[1]),
    [dx, dy] = [0, 1].map(it => (b[it] - a[it]) / length);
  /** @type {(node: number) => number} */
  const along = node => (homes[node].x - middle[0]) * dx + (homes[node].y - middle[1]) * dy;
  const [last, first] = [Math.max(...near.map(along)), Math.min(...far.map(along))];
  if (!(first - last > 30)) return homes;
  const [x, y] = [middle[0] + (dx * (first + last)) / 2, middle[1] + (dy * (first + last)) / 2],
    half = height * 0.36;
  tear(sheet, [x - dy * half, y + dx * half, x + dy * half, y - dx * half]);
  return homes.map((it, node) => {
    const by = far.includes(node) ? GAP : -GAP;
    return { ...it, x: it.x + dx * by, y: it.y + (dy * by) / 2 };
  });
}

/**
 * The time that is left on the first two timers.
 * @type {(sheet: Sheet, setting: Setting, node: number, now: Now, place: Target) => void}
 */
function clocks(sheet, { film, memory }, node, { time }, place) {
  const left = new Map(
    timers(film, node, time)
      .reverse()
      .map(it => [firstWord(it.name), it.left]),
  );
  [...memory.rings]
    .filter(([name]) => left.has(name))
    .slice(0, 2)
    .forEach(([name, stroke], nth) =>
      timerAround(sheet, squareAt(place), 4 + nth * 4, left.get(name) ?? 0, { stroke, width: 2.5 }),
    );
}

/**
 * A node as a square, which the reader can choose. A small one has only its number.
 * @type {(sheet: Sheet, film: Film, node: number, now: Now, place: Target) =>
 * ReturnType<typeof lookOf>}
 */
export function tile(sheet, film, node, now, { x, y, r }) {
  const look = lookOf(film, node, now),
    { part } = status(film, node, now.event);
  const box = squareAt({ x, y, r });
  serverBox(sheet, box, look);
  const fits = textWidth(look.name, 12, true) <= 2 * r;
  const text = fits
    ? look.name
    : part
      ? `${part.nodes.indexOf(node) + 1}`
      : fitted(look.name, 2 * r);
  sheet.text('front', x, y, text, { fill: look.ink, bold: fits, anchor: 'middle' });
  now.places.push({ ...box, node });
  return look;
}
