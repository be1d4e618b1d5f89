/** A sequence diagram: a lane for each person and node, and time running down. */
import { fitted, textWidth } from '../../text.js';
import { isWrong } from '../calls.js';
import { isGone, nameOf, progress } from '../film.js';
import { NARROW, arrow, centred, cross, person, pill, server, tear } from './marks.js';
import { lines, rows } from './sequence-rows.js';

/** @typedef {import('./sequence-rows.js').Line} Line */
/** @typedef {{ lines: Line[], top: number, bottom: number, drop: number }} Row */
/**
 * The lanes, and the rows that are in view. `y` places a height of the whole diagram.
 * @typedef {{ sheet: Sheet, setting: Setting, now: Now, x: (lane: string) => number, all: Row[],
 * y: (height: number) => number, first: number }} Page
 */

const HEAD = 46,
  PEOPLE_MAX = 4;
/** With the argument `tall`, the rows only scroll beyond this height. */
const TALL = 1100;
/** How far from its lane a message ends that is lost to a crash, to stay clear of the note. */
const BESIDE_CRASH = 44;

/** @type {(setting: Setting) => Drawing} */
export function sequence(setting) {
  const { film, args } = setting,
    all = lines(film, args),
    lanes = lanesOf(film, all);
  return centred(setting, Math.max(560, lanes.length * 190), own => diagram(own, all, lanes));
}

/**
 * The lanes in the order of the script's names. Too many people share one lane.
 * @type {(film: Film, all: Line[]) => string[]}
 */
function lanesOf(film, all) {
  const nodes = Array.from({ length: film.states.nodes }, (_, node) => nameOf(film, node));
  const used = () => [...new Set(all.flatMap(({ from, to }) => [from, to ?? from]))];
  if (used().filter(name => !nodes.includes(name)).length > PEOPLE_MAX) {
    for (const line of all) {
      if (!nodes.includes(line.from)) line.from = 'clients';
      if (line.to && !nodes.includes(line.to)) line.to = 'clients';
    }
  }
  const order = [...film.lesson.names.values()];
  /** @type {(name: string) => number} */
  const place = name =>
    order.includes(name) && name !== 'you'
      ? order.indexOf(name)
      : nodes.includes(name)
        ? order.length + nodes.indexOf(name)
        : -1;
  return [...new Set([...used(), ...(nodes.length > 4 ? [] : nodes)])].sort(
    (a, b) => place(a) - place(b),
  );
}

/** @type {(setting: Setting, all: Line[], lanes: string[]) => Drawing} */
function diagram(setting, shown, lanes) {
  const { film, width, args, memory, isWhole } = setting;
  const nodes = Array.from({ length: film.states.nodes }, (_, node) => nameOf(film, node));
  const needs = lanes.map(name => textWidth(name) + (nodes.includes(name) ? 12 : 2));
  const spare = (width - 8 - needs.reduce((a, b) => a + b, 0)) / lanes.length;
  const rooms = needs.map(it =>
    width < NARROW && spare > 0 ? it + spare : (width - 8) / lanes.length,
  );
  const middles = rooms.map(
    (room, nth) => rooms.slice(0, nth).reduce((a, b) => a + b, 4) + room / 2,
  );
  /** @type {Page['x']} */
  const x = lane => middles[lanes.indexOf(lane)];
  let bottom = 4;
  const all = rows(film, shown, x, width).map(row => {
    const ends = [row.map(it => it.from), row.map(it => it.to)].map(it => new Set(it).size);
    const drop = !row[0].to ? 0 : Math.min(...ends) > 1 ? 30 : Math.max(...ends) > 1 ? 12 : 0;
    return { lines: row, top: bottom, bottom: (bottom += (row[0].to ? 27 : 23) + drop), drop };
  });
  const most = args.includes('tall') ? TALL : width < NARROW ? 410 : 440;
  const fitting = Math.max(200, Math.min(bottom + 4, most));
  const room = isWhole ? bottom + 4 : memory.first(`sequence ${width}`, fitting);
  return {
    height: HEAD + room,
    draw(sheet, now) {
      const end = all.findLast(row => row.lines[0].at <= now.time)?.bottom ?? 0;
      const first = Math.max(
        0,
        all.findIndex(({ top }) => end + 4 - top <= room),
      );
      const offset = first && all[first].top - 4;
      /** @type {Page} */
      const page = {
        sheet,
        setting,
        now,
        x,
        all,
        first,
        y: height => HEAD + Math.min(room, Math.max(0, height - offset)),
      };
      const fresh = all.find(row => row.lines[0].at > now.from && row.lines[0].at <= now.time);
      if (fresh) {
        const top = page.y(fresh.top - 1);
        sheet.rect('back', 0, top, width, page.y(end + 3) - top, { fill: 'panel', r: 6 });
      }
      lanes.forEach((name, nth) => lane(page, name, nodes.indexOf(name), rooms[nth], HEAD + room));
      partitions(
        page,
        lanes.map(name => nodes.indexOf(name)).filter(node => node >= 0),
        end,
      );
      all.forEach((row, nth) => draw(page, row, nth));
      if (first) sheet.lines('back', [0, HEAD, width, HEAD], { stroke: 'edge', dash: [2, 4] });
    },
  };
}

/** Where an event stands in the diagram. @type {(all: Row[], event: number) => number} */
const heightOf = (all, event) =>
  all.find(({ lines: [line] }) => line.event >= event)?.top ?? all.at(-1)?.bottom ?? 0;

/** @type {(page: Page, name: string, node: number, room: number, bottom: number) => void} */
function lane({ sheet, setting: { film }, now, x, y, all }, name, node, room, bottom) {
  const middle = x(name),
    w = Math.min(room - 6, Math.max(64, textWidth(name, 14, true) + 20));
  sheet.lines('back', [middle, HEAD - 4, middle, bottom], { stroke: 'rule', width: 2 });
  if (node < 0) {
    person(sheet, middle, 12);
    pill(sheet, middle, 33, name, {
      fill: now.named.has(name) ? 'grid' : 'page',
      room: room + 8,
    });
    return;
  }
  server(sheet, film, node, now, { x: middle - w / 2, y: 10, w, h: 30 });
  for (const { begin, end } of film.run.gaps[node].filter(it => it.begin <= now.event)) {
    const top = y(heightOf(all, begin) + 12);
    const low = end <= now.event ? y(heightOf(all, end) + 12) : bottom;
    sheet.rect('back', middle - 5, top, 10, low - top, {
      fill: 'grid',
      stroke: 'edge',
      dash: [3, 3],
    });
  }
}

/**
 * A tear between the lanes of neighbours.
 * @type {(page: Page, nodes: number[], end: number) => void}
 */
function partitions({ sheet, setting: { film }, now, x, y, all }, nodes, end) {
  for (const { begin, end: over, cut } of film.run.troubles.filter(it => it.begin <= now.event)) {
    const top = y(Math.min(end, heightOf(all, begin)));
    const low = y(over <= now.event ? Math.min(end, heightOf(all, over)) : end + 24);
    nodes.slice(1).forEach((right, nth) => {
      const left = nodes[nth],
        middle = (x(nameOf(film, left)) + x(nameOf(film, right))) / 2;
      // A cut in one direction is a wall only for some, so it shows in its lost messages alone.
      const isCut = cut.has(`${left} ${right}`) && cut.has(`${right} ${left}`);
      if (isCut && low > top) tear(sheet, [middle, top, middle, low]);
    });
  }
}

/** @type {(page: Page, row: Row, nth: number) => void} */
function draw(page, row, nth) {
  const {
    sheet,
    setting: { film, width },
    now,
    x,
    y,
    first,
  } = page;
  const begun = row.lines.filter(({ at }) => at <= now.time),
    [line] = begun;
  if (!line || nth < first) return;
  const isBad = line.call
    ? line.event === line.call.last && isWrong(film, line.call, now.time)
    : line.flight?.isLie;
  if (!line.to) {
    for (const { from, text, look } of begun) {
      pill(sheet, x(from), y(row.top + 12), text, { ...look, bold: true, within: width });
    }
    return;
  }
  const ends = row.lines.flatMap(it => [x(it.from), x(it.to ?? '')]);
  const times = Math.max(...begun.map(it => it.repeats.filter(at => at <= now.time).length));
  const size = width < NARROW ? 12 : 13,
    suffix = times ? ` (${times + 1} times)` : '';
  const text = fitted(line.text, width - 8 - textWidth(suffix, size, true), size, Boolean(isBad));
  pill(sheet, (Math.min(...ends) + Math.max(...ends)) / 2, y(row.top + 9), text + suffix, {
    size,
    within: width,
    fill: line.at > now.from ? 'panel' : 'page',
    ...(isBad && { fill: 'bad-band', stroke: 'bad', bold: true }),
  });
  for (const it of begun) way(page, row, it);
}

/**
 * The arrow of a line, as far as it has come.
 * @type {(page: Page, row: Row, line: Line) => void}
 */
function way({ sheet, setting: { film, memory }, now, x, y, all }, row, line) {
  const { flight, from, to = '', isLost, isAnswer } = line,
    start = row.top + 22;
  const goal = line.lands > line.row ? all[line.lands].bottom - 1 : start + row.drop;
  const isOver = !flight || (isLost ? isGone(film, flight, now.time) : now.time >= flight.ends);
  const usual = flight && flight.ends - flight.sent < film.beat * 0.7 ? 30 : 12;
  const short = line.lands > line.row ? BESIDE_CRASH : usual;
  const most = isLost ? Math.max(0.5, 1 - short / Math.abs(x(to) - x(from))) : 1;
  // A message that leaves as the story ends will never move, so it must reach its label at once.
  const least = film.lesson.isReadOnly && flight?.sent === film.header.told ? 0.65 : 0.08;
  const part = isOver ? most : Math.max(least, Math.min(most, progress(film, flight, now.time)));
  // A lost message stops short of its lane, but still comes down to the row of the crash.
  const descent = line.lands > line.row ? most : 1;
  const tip = [x(from) + (x(to) - x(from)) * part, y(start + ((goal - start) * part) / descent)];
  const style = {
    stroke: flight ? memory.sign(flight).tone : 'muted',
    dash: isAnswer ? [6, 3] : [],
  };
  if (isLost && isOver) {
    sheet.lines('lines', [x(from), y(start), ...tip], { ...style, width: 1.75 });
    cross(sheet, tip[0], tip[1], 5);
  } else arrow(sheet, [x(from), y(start), ...tip], style);
  sheet.disc('lines', x(from), y(start), 2.5, { fill: style.stroke });
  if (flight && !isOver) now.places.push({ x: tip[0] - 16, y: tip[1] - 14, w: 32, h: 28, flight });
}
