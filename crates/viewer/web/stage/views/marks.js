/** The marks of which all drawings are made: people, nodes, arrows, labels, and a partition. */
import { Sheet, moved } from '../../sheet.js';
import { fitted, textWidth } from '../../text.js';
import { STATES, stateNamed } from '../../vocabulary.js';
import { cuts, isGone, nameOf, status } from '../film.js';
import { cornerOf } from './things.js';

/** Below this width, a drawing is made for a phone. */
export const NARROW = 520;

/** Drawings, one below the other. @type {(all: (Drawing | false)[], gap?: number) => Drawing} */
export function stack(all, gap = 8) {
  const parts = all.flatMap(it => (it && it.height ? [it] : []));
  return {
    height: parts.reduce((sum, { height }) => sum + height + gap, -gap),
    draw(sheet, now) {
      let top = 0;
      for (const part of parts) {
        shifted(part, 0, top).draw(sheet, now);
        top += part.height + gap;
      }
    },
  };
}

/** @type {(drawing: Drawing, left: number, top: number) => Drawing} */
export const shifted = ({ height, draw }, left, top) => ({
  height: top + height,
  draw(sheet, now) {
    const own = new Sheet(),
      places = /** @type {Place[]} */ ([]);
    draw(own, { ...now, places });
    for (const [layer, shapes] of Object.entries(own.layers)) {
      sheet.layers[/** @type {'text'} */ (layer)].push(...shapes.map(it => moved(it, left, top)));
    }
    now.places.push(...places.map(it => ({ ...it, x: it.x + left, y: it.y + top })));
  },
});

/**
 * A drawing that is at most so wide, in the middle of its room.
 * @type {(setting: Setting, most: number, make: (setting: Setting) => Drawing) => Drawing}
 */
export function centred(setting, most, make) {
  const width = Math.min(most, setting.width);
  return shifted(make({ ...setting, width }), Math.round((setting.width - width) / 2), 0);
}

/**
 * A text in a rounded box, around `x` and `y`. It stays between 0 and `within`. Returns its width.
 * @type {(sheet: Sheet, x: number, y: number, text: string, style?: { fill?: string, stroke?:
 * string, ink?: string, bold?: boolean, size?: number, room?: number, within?: number }) => number}
 */
export function pill(sheet, x, y, text, style = {}) {
  const { fill = 'page', stroke, ink, bold, size = 12, within = Infinity, room = within } = style;
  const shown = fitted(text, room - 8, size, bold),
    width = textWidth(shown, size, bold) + 8;
  if (!shown) return 0;
  const middle = within === Infinity ? x : Math.min(Math.max(x, width / 2), within - width / 2);
  sheet.rect('text', middle - width / 2, y - 9, width, 18, { fill, stroke, r: 5 });
  sheet.text('text', middle, y, shown, { fill: ink, bold, size, anchor: 'middle' });
  return width;
}

/** @type {(sheet: Sheet, points: number[], style: Stroke & { stroke: string }) => void} */
export function arrow(sheet, points, style) {
  const [x0, y0, x, y] = points.slice(-4),
    length = Math.hypot(x - x0, y - y0) || 1;
  const [dx, dy] = [(x - x0) / length, (y - y0) / length];
  sheet.lines('lines', points, { width: 1.75, ...style });
  sheet.areas(
    'lines',
    [
      x,
      y,
      x - 9 * dx - 4.5 * dy,
      y - 9 * dy + 4.5 * dx,
      x - 9 * dx + 4.5 * dy,
      y - 9 * dy - 4.5 * dx,
    ],
    style.stroke,
  );
}

/** A line through points, as the pairs that a sheet takes. @type {(all: number[][]) => number[]} */
export const through = all => all.slice(1).flatMap((point, nth) => [...all[nth], ...point]);

/** A part of a circle, clockwise from the top. Angles are parts of a whole turn. */
export function arc(
  /** @type {Target} */ { x, y, r },
  /** @type {number} */ from,
  /** @type {number} */ to,
) {
  const pieces = Math.max(1, Math.ceil((to - from) * Math.max(36, r))),
    step = (to - from) / pieces;
  /** @type {(at: number) => number[]} */
  const point = at => [x + Math.sin(at * 2 * Math.PI) * r, y - Math.cos(at * 2 * Math.PI) * r];
  // The pieces overlap a little, so that no gaps show between them.
  return Array.from({ length: to > from ? pieces : 0 }, (_, nth) => [
    ...point(from + nth * step),
    ...point(Math.min(to, from + (nth + 1.15) * step)),
  ]).flat();
}

/** @type {(sheet: Sheet, x: number, y: number, r?: number) => void} */
export const cross = (sheet, x, y, r = 6) =>
  sheet.lines('text', [x - r, y - r, x + r, y + r, x - r, y + r, x + r, y - r], {
    stroke: 'bad',
    width: 2.5,
  });

/**
 * A client, around `x` and `y`. At a `scale` of 1, it is 20 pixels high.
 * @type {(sheet: Sheet, x: number, y: number, fill?: string, scale?: number) => void}
 */
export function person(sheet, x, y, fill = 'muted', scale = 1) {
  sheet.disc('front', x, y - 5.5 * scale, 4.5 * scale, { fill });
  sheet.rect('front', x - 8 * scale, y, 16 * scale, 10 * scale, { fill, r: 5 * scale });
  sheet.rect('front', x - 8 * scale, y + 5 * scale, 16 * scale, 5 * scale, { fill });
}

/**
 * A message's dot. Responses are hollow, later types have a ring, and a lie is a warning triangle.
 * @type {(sheet: Sheet, x: number, y: number, sign: Sign) => void}
 */
export function sign(sheet, x, y, { tone, form }) {
  const style =
    form % 2 ? { fill: 'page', stroke: tone, width: 2.5 } : { fill: tone, stroke: 'page' };
  if (form < 0) sheet.areas('text', [x - 9, y + 7, x + 9, y + 7, x, y - 10], tone);
  else sheet.disc('text', x, y, form % 2 ? 5.5 : 7, style);
  if (form > 1) sheet.disc('text', x, y, 9, { stroke: tone, width: 1.5 });
}

/**
 * A message on its way, or the cross that ends it.
 * @type {(sheet: Sheet, setting: Setting, now: Now, flight: Flight, at: number[]) => void}
 */
export function message(sheet, { film, memory }, now, flight, [x, y]) {
  if (isGone(film, flight, now.time)) cross(sheet, x, y);
  else sign(sheet, x, y, memory.sign(flight));
  now.places.push({ x: x - 12, y: y - 12, w: 24, h: 24, flight });
}

/**
 * The colour behind a response. A refusal or a timeout does no harm by itself, so it is grey.
 * @type {(call: Call, time: number) => string}
 */
export function outcomeFill({ end, outcome }, time) {
  if (end > time) return STATES.waiting.fill;

  return outcome === 'ok' ? STATES.confirmed.fill : 'grid';
}

/** A partition: a tear from one point to another. @type {(sheet: Sheet, ends: number[]) => void} */
export function tear(sheet, [x0, y0, x1, y1]) {
  const length = Math.hypot(x1 - x0, y1 - y0),
    teeth = Math.max(2, Math.round(length / 9));
  const [nx, ny] = [(y1 - y0) / (length || 1), (x0 - x1) / (length || 1)];
  /** @type {(side: number) => number[]} */
  const edge = side =>
    through(
      Array.from({ length: teeth + 1 }, (_, nth) => {
        const off = side + (nth % 2 ? 2 : -2),
          part = nth / teeth;
        return [x0 + (x1 - x0) * part + nx * off, y0 + (y1 - y0) * part + ny * off];
      }),
    );
  sheet.lines('bars', [x0, y0, x1, y1], { stroke: 'bad-band', width: 8 });
  sheet.lines('bars', [...edge(-4), ...edge(4)], { stroke: 'bad', width: 1.25 });
}

/** Marks a place to cut. @type {(sheet: Sheet, x: number, y: number) => void} */
export function scissors(sheet, x, y) {
  const style = { stroke: 'edge', width: 1.4 };
  sheet.disc('lines', x, y, 12, { fill: 'page', stroke: 'rule' });
  for (const side of [-1, 1]) {
    sheet.disc('lines', x + side * 3.6, y + 4.6, 2.3, style);
    sheet.lines('lines', [x + side * 2.2, y + 2.6, x - side * 4, y - 7], style);
  }
}

/** Tells whether messages are lost between two nodes, in either direction. */
export function apart(/** @type {Film} */ film, /** @type {number} */ event) {
  const cut = cuts(film, event);
  return (/** @type {number} */ one, /** @type {number} */ other) =>
    cut.has(`${one} ${other}`) || cut.has(`${other} ${one}`);
}

/**
 * The nodes in an order in which the sides of the first partition stand together.
 * @type {(setting: Setting) => number[]}
 */
export function sides({ film, memory }) {
  const all = Array.from({ length: film.states.nodes }, (_, node) => node);
  const first = film.run.troubles.find(({ cut }) => cut.size);
  const isApart = apart(film, first?.begin ?? -1);
  const order = all.toSorted((a, b) => Number(isApart(0, a)) - Number(isApart(0, b)));
  return memory.first(`sides ${all.length}`, order);
}

/** How a node looks now, and a word on its state. */
export function lookOf(
  /** @type {Film} */ film,
  /** @type {number} */ node,
  /** @type {Now} */ now,
) {
  const { isDown, isPaused, isLying, skew, role } = status(film, node, now.event);
  const isStill = isDown || isPaused;
  const { ink, ...style } = stateOf({ isDown, isPaused, isLying, role });
  const name = nameOf(film, node);
  const clock = skew && `${skew > 0 ? '+' : '−'}${Math.abs(skew / 1e6)}ms`;
  return {
    name,
    style,
    ink,
    word: isDown
      ? 'down'
      : isPaused
        ? 'paused'
        : isLying
          ? 'lying'
          : clock || film.lesson.words(role),
    wordInk: isDown || isLying ? 'bad' : 'muted',
    isStill,
    halo: now.chosen.includes(node)
      ? { fill: 'grid', stroke: 'ink', width: 2 }
      : now.named.has(name) && { fill: 'rule' },
  };
}

/**
 * @type {(status: { isDown: boolean, isPaused: boolean, isLying: boolean, role: string }) =>
 * import('../../vocabulary.js').StateLook}
 */
function stateOf({ isDown, isPaused, isLying, role }) {
  if (isDown) return STATES.down;
  if (isPaused) return STATES.paused;

  const usual = stateNamed(role) ?? STATES.plain;
  if (!isLying) return usual;

  // A leader that lies is still the leader.
  return { ...(usual === STATES.leader ? usual : STATES.harm), stroke: 'bad', width: 3 };
}

/**
 * The box of a node, without its name.
 * @type {(sheet: Sheet, box: Place, look: ReturnType<typeof lookOf>) => void}
 */
export function serverBox(sheet, { x, y, w, h }, { style, halo }) {
  const r = cornerOf({ w, h });

  if (halo) sheet.rect('back', x - 4, y - 4, w + 8, h + 8, { ...halo, r: r + 4 });
  sheet.rect('front', x, y, w, h, { ...style, r });
}

/** The square around a point. @type {(place: Target) => Place} */
export const squareAt = ({ x, y, r }) => ({ x: x - r, y: y - r, w: 2 * r, h: 2 * r });

/**
 * A node as a box with its name, which the reader can choose.
 * @type {(sheet: Sheet, film: Film, node: number, now: Now, box: Place) =>
 * ReturnType<typeof lookOf>}
 */
export function server(sheet, film, node, now, { x, y, w, h }) {
  const look = lookOf(film, node, now),
    bold = textWidth(look.name, 12, true) <= w - 2;
  serverBox(sheet, { x, y, w, h }, look);
  const size = textWidth(look.name, 14, true) <= w - 8 ? 14 : 12;
  sheet.text('front', x + w / 2, y + h / 2, fitted(look.name, w, size, bold), {
    fill: look.ink,
    bold,
    size,
    anchor: 'middle',
  });
  now.places.push({ x, y, w, h, node });
  return look;
}
