/** Nodes side by side, each with what it stores. People stand above them, and wires run below. */
import { fitted, textWidth, wrapped } from '../../text.js';
import { STATES, identity } from '../../vocabulary.js';
import { isWrong, present } from '../calls.js';
import { flying, linesOf, nameOf, progress } from '../film.js';
import { traffic } from './captions.js';
import {
  NARROW,
  apart,
  arrow,
  centred,
  message,
  outcomeFill,
  person,
  pill,
  server,
  sides,
  stack,
  tear,
  through,
} from './marks.js';

const LINE = 22,
  LINES_MAX = 9,
  ABOVE = 84,
  TITLE = 28,
  WIRE = 11;

/** @type {(setting: Setting) => Drawing} */
export const cards = setting =>
  stack([centred(setting, setting.film.states.nodes * 230, row), traffic(setting)], 2);

/**
 * The most lines that a node shows at any time.
 * @type {(film: Film, names: string[], lines: (node: number, event: number) => unknown[]) =>
 * number}
 */
export function longest({ states }, names, lines) {
  const counts = names
    .flatMap(name => states.shape.get(name) ?? [])
    .flatMap((part, nth) =>
      part.events.slice(0, 300).map(event => lines(nth % states.nodes, event).length),
    );
  return Math.max(0, ...counts);
}

/** @type {(setting: Setting) => Drawing} */
function row(setting) {
  const { film, width, args, memory } = setting;
  const order = sides(setting).filter(node => !args.includes(`without n${node + 1}`));
  const gap = width < NARROW ? 16 : 44,
    pitch = (width - 8 + gap) / order.length,
    w = pitch - gap;
  const most = longest(film, args, (node, event) => linesOf(film, node, event, args));
  const count = Math.min(most, LINES_MAX),
    hasRole = film.run.roleNames.length > 0;
  const top = film.calls.some(it => it.begin >= film.begin && order.includes(it.node)) ? ABOVE : 6;
  const body = memory.first(`cards ${args}`, Math.max(count, args.length && 1)) * LINE + 26;
  const base = top + TITLE + body,
    wires = memory.signs.size ? order.length - 1 : 0;
  /** @type {(node: number) => number} */
  const x = node => 4 + order.indexOf(node) * pitch + w / 2;
  /**
   * The way from one node to another: down, along and up.
   * @type {(a: number, b: number) => number[][]}
   */
  const wire = (a, b) => {
    const far = order.indexOf(b) - order.indexOf(a),
      low = base + 8 + Math.abs(far) * WIRE;
    const off = Math.sign(far) * (w / 2) * (1 - Math.abs(far) / order.length) * 0.7;
    return [
      [x(a) + off, base],
      [x(a) + off, low],
      [x(b) - off, low],
      [x(b) - off, base],
    ];
  };
  return {
    height: base + wires * WIRE + 18,
    draw(sheet, now) {
      const isApart = apart(film, now.event);
      order.forEach((node, nth) => {
        card(
          sheet,
          setting,
          node,
          now,
          { x: x(node) - w / 2, y: top, w, h: TITLE + body },
          hasRole,
        );
        if (top === ABOVE) visitor(sheet, film, node, now, x(node), Math.min(pitch, w + 8));
        for (const other of wires ? order.slice(0, nth) : []) {
          const style = isApart(node, other)
            ? { stroke: 'rule', dash: [2, 4] }
            : { stroke: 'edge' };
          sheet.lines('back', through(wire(node, other)), style);
        }
        /** @type {Sides} */
        const link = [order.slice(0, nth), order.slice(nth)];
        if (nth) now.places.push({ x: x(node) - w / 2 - gap, y: top, w: gap, h: body + 56, link });
        if (!nth || !isApart(node, order[nth - 1])) return;
        const isWhole = order.slice(0, nth).every(a => order.slice(nth).every(b => isApart(a, b)));
        const middle = x(node) - pitch / 2;
        tear(sheet, [middle, top - 4, middle, base + 14 + (isWhole ? wires : 1) * WIRE]);
      });
      const between = flying(film, now.time).filter(
        it => order.includes(it.from) && order.includes(it.to),
      );
      for (const flight of between.slice(-40)) {
        const part = progress(film, flight, now.time);
        message(sheet, setting, now, flight, along(wire(flight.from, flight.to), part));
      }
    },
  };
}

/** The point after a part of a way. @type {(points: number[][], part: number) => number[]} */
export function along(points, part) {
  const lengths = points
    .slice(1)
    .map(([x, y], nth) => Math.hypot(x - points[nth][0], y - points[nth][1]));
  let rest = part * lengths.reduce((a, b) => a + b, 0),
    nth = 0;
  while (nth < lengths.length - 1 && rest > lengths[nth]) rest -= lengths[nth++];
  return points[nth].map(
    (it, axis) => it + ((points[nth + 1][axis] - it) * rest) / (lengths[nth] || 1),
  );
}

/**
 * A line that begins with a node's name and ends with a number also has a bar of that length.
 * @type {(sheet: Sheet, setting: Setting, node: number, now: Now, box: Place, hasRole: boolean) =>
 * void}
 */
function card(sheet, { film, args }, node, now, { x, y, w, h }, hasRole) {
  sheet.rect('bars', x, y, w, h, { fill: 'page', stroke: 'rule', width: 1.5, r: 6 });
  const { word, wordInk, isStill } = server(sheet, film, node, now, { x, y, w, h: TITLE });
  now.places.push({ x, y, w, h, node });
  const room = Math.round((h - TITLE - 26) / LINE),
    all = linesOf(film, node, now.event, args);
  const old = linesOf(film, node, now.since, args),
    first = y + TITLE + (hasRole ? 32 : 16);
  const lines =
    all.length > room ? [...all.slice(0, room - 1), `${all.length - room + 1} more`] : all;
  const names = Array.from({ length: film.states.nodes }, (_, it) => nameOf(film, it));
  pill(sheet, x + w / 2, hasRole ? y + TITLE + 12 : y + h - 11, word, { ink: wordInk, room: w });
  lines.forEach((text, nth) => {
    const middle = first + nth * LINE,
      isNew = !old.includes(text) && all.includes(text);
    const [, owner = '', count] = /^(.+?): (\d+)$/.exec(text) ?? [];
    const size = textWidth(text, 13) < w - 12 ? 13 : 12;
    sheet.rect('front', x + 4, middle - 9.5, w - 8, 19, isNew ? STATES.changed : { fill: 'panel' });
    const hasTally = names.includes(owner);
    if (hasTally) {
      const fill = identity(names.indexOf(owner)).stroke;
      for (let unit = 0; unit < Math.min(Number(count), (w - 10) / 8 - 1); unit++) {
        sheet.rect('front', x + 6 + unit * 8, middle + 6, 6, 2.5, { fill });
      }
    }
    sheet.text('text', x + w / 2, middle - (hasTally ? 2 : 1), fitted(text, w - 4, size), {
      size,
      fill: isStill ? 'muted' : 'ink',
      anchor: 'middle',
    });
  });
}

/**
 * The person who has last asked this node, with request and answer.
 * @type {(sheet: Sheet, film: Film, node: number, now: Now, x: number, room: number) => void}
 */
function visitor(sheet, film, node, now, x, room) {
  const call = present(film, now).findLast(it => it.node === node);
  if (!call) return;
  const name = fitted(call.who, room - 24, 12, true),
    left = x - (textWidth(name, 12, true) + 20) / 2;
  const [request = '', ...more] = wrapped(call.request, room, 12);
  const isBad = isWrong(film, call, now.time),
    isOver = call.end <= now.time;
  person(sheet, left + 8, 11);
  sheet.text('text', left + 20, 13, name, { bold: true });
  sheet.text('text', x, 31, request, { anchor: 'middle' });
  sheet.text('text', x, 45, fitted(more.join(' '), room), { anchor: 'middle' });
  const low = more.length ? 62 : 50;
  arrow(sheet, [x, low - 8, x, ABOVE - 3], { stroke: 'muted' });
  pill(sheet, x, low, isOver ? call.answer : '', {
    room: room + 4,
    bold: true,
    ...(isBad ? STATES.harm : { fill: outcomeFill(call, now.time) }),
  });
}
