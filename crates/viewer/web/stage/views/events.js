/**
 * Events on a line for each node, with the messages between them and the clocks that number them.
 * A chosen event has its past and its future shaded [lamport1978]. An argument is the name of a
 * clock, or `choose` and the request whose event is chosen at first.
 */
import { fitted, textWidth } from '../../text.js';
import { identity } from '../../vocabulary.js';
import { origins } from '../calls.js';
import { flying, nameOf, progress } from '../film.js';
import { NARROW, arrow, message, pill, server, through } from './marks.js';

/**
 * A request at its node, or the arrival of a message. `before` are the events that directly
 * precede it.
 * @typedef {{ id: number, at: number, node: number, title: string, asked: string, clocks: string[],
 * before: Dot[], flight?: Flight, x: number, half: number }} Dot
 */

const DOTS_MAX = 200;
const [PAST, FUTURE] = [identity(0), identity(1)];
const SHADES = [
  ['past', PAST.fill, PAST.stroke],
  ['future', FUTURE.fill, FUTURE.stroke],
  ['concurrent', 'page', 'edge'],
];

/** @type {(film: Film, clocks: string[]) => Dot[]} */
function dots({ run, calls, flights, states, lesson, begin }, clocks) {
  const origin = origins(run),
    { cause } = run.trace.events;
  const shown = flights.filter(it => !it.isHidden && it.sent >= begin);
  const own = calls.flatMap(({ id, node, request, asked, begin: at }) => {
    const sent = shown.find(({ first, from }) => origin[first] === id && from === node);
    return sent ? [{ id: cause[sent.first], at, node, title: request, asked }] : [];
  });
  const arrivals = shown
    .filter(it => !it.isLost && it.last >= 0)
    .filter((it, _, all) => all.find(other => other.to === it.to && other.text === it.text) === it)
    .map(flight => ({
      id: flight.last,
      at: flight.ends,
      node: flight.to,
      title: lesson.say(`arrival ${flight.text}`) ?? '',
      asked: '',
      flight,
    }));
  /** @type {Dot[]} */
  const all = [];
  for (const dot of [...own, ...arrivals].sort((a, b) => a.id - b.id).slice(0, DOTS_MAX)) {
    const { flight } = /** @type {Partial<Dot>} */ (dot);
    // A repetition of a message leaves from the event that sent it first.
    const first =
      flight && shown.find(({ from, text }) => from === flight.from && text === flight.text);
    const sender = first && all.findLast(it => it.node === first.from && it.id < first.first);
    const said = clocks.map(name => {
      const part = states.shape.get(name)?.[dot.node];
      const shape = part?.values[part.last(dot.id - 1) + 1];
      return shape?.kind !== 'clock'
        ? ''
        : shape.counters.length > 1
          ? `[${shape.counters.map(Number)}]`
          : `${Number(shape.counters[0])}`;
    });
    const before = [sender, all.findLast(({ node }) => node === dot.node)].flatMap(it => it ?? []);
    const half = Math.max(
      10,
      ...[dot.title, ...said].map(it => Math.min(110, textWidth(it, 12, true)) / 2 + 3),
    );
    const x = Math.max(
      half,
      ...before.map(it => it.x + (it.node === dot.node ? it.half + half : 22)),
    );
    all.push({ ...dot, clocks: said, before, half, x });
  }
  return all;
}

/** An event and all that happened before it. @type {(dot: Dot, all?: Set<Dot>) => Set<Dot>} */
function past(dot, all = new Set()) {
  if (!all.has(dot)) for (const it of (all.add(dot), dot.before)) past(it, all);
  return all;
}

/** @type {(setting: Setting) => Drawing} */
export function events(setting) {
  const { film, width, args } = setting,
    clocks = args.filter(it => film.states.shape.has(it));
  const all = dots(film, clocks),
    left = width < NARROW ? 54 : 84,
    pitch = 66 + clocks.length * 16;
  const whole = Math.max(1, ...all.map(it => it.x + it.half)),
    room = width - left;
  const scale = Math.max(1, Math.min(2.6, room / whole)),
    bottom = film.states.nodes * pitch;
  const usual = all.find(({ asked }) => args.includes(`choose ${asked}`));
  return {
    height: bottom + 46,
    draw(sheet, now) {
      const begun = all.filter(({ at }) => at <= now.time);
      const shift = Math.max(0, ...begun.map(it => (it.x + it.half) * scale - room));
      /** @type {(dot: { x: number, node: number }) => number[]} */
      const at = ({ x, node }) => [left + x * scale - shift, node * pitch + 34];
      const isTold = now.from >= (film.paragraphs.at(-1)?.from ?? 0);
      const chosen = begun.find(
        ({ id }) => id === (now.marks.get('event') ?? (isTold ? usual?.id : -1)),
      );
      /** @type {(dot: Dot) => string[] | undefined} */
      const shade = dot =>
        chosen && dot !== chosen
          ? SHADES[past(chosen).has(dot) ? 0 : past(dot).has(chosen) ? 1 : 2]
          : undefined;
      for (let node = 0; node < film.states.nodes; node++) {
        const [, y] = at({ x: 0, node }),
          own = begun.filter(it => it.node === node);
        server(sheet, film, node, now, { x: 2, y: y - 13, w: left - 8, h: 26 });
        const last = own.findLast(it => it === chosen || shade(it) === SHADES[0]);
        const first = own.find(it => it === chosen || shade(it) === SHADES[1]);
        if (last)
          sheet.rect(
            'back',
            left - 4,
            y - 13,
            at(last)[0] - left + 4 + (last === chosen ? 0 : 13),
            26,
            { fill: PAST.fill, r: 13 },
          );
        const start = first ? Math.max(left, at(first)[0] - (first === chosen ? 0 : 13)) : width;
        const future = { fill: FUTURE.fill, r: first ? 13 : 0 };
        sheet.rect('back', start, y - 13, width - start, 26, future);
        sheet.lines('back', [left - 4, y, width, y], { stroke: 'edge', width: 1.5 });
      }
      for (const dot of begun.filter(it => at(it)[0] - it.half >= left - 6))
        draw(sheet, film, dot, { now, at, shade: shade(dot), isChosen: dot === chosen, begun });
      for (const flight of flying(film, now.time)) {
        const goal = all.find(dot => dot.flight === flight),
          [sender] = goal?.before ?? [];
        const part = progress(film, flight, now.time);
        if (goal && sender)
          message(
            sheet,
            setting,
            now,
            flight,
            at(sender).map((it, axis) => it + (at(goal)[axis] - it) * part),
          );
      }
      legend(sheet, film, chosen, clocks, width, bottom + 10);
    },
  };
}

/**
 * @type {(sheet: Sheet, film: Film, dot: Dot, look: { now: Now, at: (dot: Dot) => number[], shade?:
 * string[], isChosen: boolean, begun: Dot[] }) => void}
 */
function draw(sheet, film, dot, { now, at, shade, isChosen, begun }) {
  const [x, y] = at(dot),
    [sender] = dot.flight ? dot.before : [];
  if (sender && sender.node !== dot.node && at(sender)[0] > 50) {
    const start = at(sender),
      middle = [(start[0] + x) / 2, (start[1] + y) / 2];
    // An arrow across another line goes around an event there.
    const isInWay = begun.some(it => Math.hypot(...at(it).map((v, axis) => v - middle[axis])) < 14);
    const [x0, y0] = isInWay ? [middle[0] + 44, middle[1] - 6] : middle,
      part = 1 - 8 / Math.hypot(x - x0, y - y0);
    const end = [x0 + (x - x0) * part, y0 + (y - y0) * part];
    arrow(sheet, through([start, [x0, y0], end]), { stroke: 'muted', width: 1.5 });
  }
  const isApart = shade === SHADES[2];
  sheet.disc('front', x, y, isChosen ? 9 : dot.flight ? 5.5 : 7, {
    fill: isChosen ? 'ink' : isApart ? 'page' : (shade?.[2] ?? 'ink'),
    stroke: isApart || isChosen ? 'ink' : 'page',
    width: 1.5,
  });
  pill(sheet, x, y - 23, dot.title, {
    bold: !dot.flight,
    room: 2 * dot.half + 4,
    stroke: isChosen ? 'ink' : undefined,
  });
  dot.clocks.forEach((text, nth) =>
    pill(sheet, x, y + 23 + nth * 17, text, { bold: true, room: 2 * dot.half + 4 }),
  );
  now.places.push({
    x: x - 12,
    y: y - 12,
    w: 24,
    h: 24,
    mark: { key: 'event', value: dot.id, label: titleOf(film, dot) },
  });
}

/** @type {(film: Film, dot: Dot) => string} */
const titleOf = (film, { title, node, flight }) =>
  flight ? `${nameOf(film, node)} gets ${flight.text}` : title;

/**
 * @type {(sheet: Sheet, film: Film, chosen: Dot | undefined, clocks: string[], width: number, y:
 * number) => void}
 */
function legend(sheet, film, chosen, clocks, width, y) {
  const numbers = clocks.length
    ? `numbers: ${clocks.join(' and ')} clock${clocks.length > 1 ? 's' : ''}`
    : 'time runs to the right';
  const text = chosen
    ? `seen from “${titleOf(film, chosen)}”`
    : 'click an event for its past and its future';
  sheet.text('text', width / 2, y - 4, fitted(numbers, width), { anchor: 'middle', fill: 'muted' });
  sheet.text('text', width / 2, y + 12, fitted(text, width), {
    anchor: 'middle',
    fill: chosen ? 'ink' : 'muted',
  });
  (chosen ? SHADES : []).forEach(([name, , tone], nth) => {
    const x = width / 2 - 118 + [0, 66, 146][nth];
    sheet.disc('text', x, y + 28, 5.5, nth < 2 ? { fill: tone } : { stroke: 'ink', width: 1.5 });
    sheet.text('text', x + 11, y + 28, name, { bold: true });
  });
}
