/**
 * Three servers, their links and their data, drawn large enough to act on with a finger. The fate
 * of each client write appears along the top. The arguments `without terms` and `without cuts`
 * leave out what a lesson hasn't introduced yet.
 */
import { LOOKS } from '../../looks.js';
import { fitted, textWidth } from '../../text.js';
import { STATES } from '../../vocabulary.js';
import { firstWord, flying, isGone, linesOf, progress, status, timers } from '../film.js';
import {
  apart,
  centred,
  cross,
  lookOf,
  person,
  pill,
  scissors,
  serverBox,
  squareAt,
  tear,
} from './marks.js';
import { entry, logEntry, timerAround } from './things.js';
import { commits, writes } from './writes.js';

/** @typedef {import('./writes.js').Log} Log */
/**
 * A server's centre. Its labels and data are stacked in the direction `out`, away from the links.
 * @typedef {{ node: number, x: number, y: number, out: number }} Corner
 */

const RADIUS = 30,
  SIDE = 138,
  CELL = 42;
/** The distance from a server's centre to its role and to its data. */
const ROLE = 48,
  DATA = 79;
/** @type {Record<string, string>} */
const FATES = {
  waiting: STATES.waiting.fill,
  saved: STATES.confirmed.fill,
  committed: STATES.confirmed.fill,
};

/** @type {(setting: Setting) => Drawing} */
export const triangle = setting => centred(setting, 580, cluster);

/** @type {(args: string[], name: string) => string | undefined} */
const option = (args, name) => args.find(it => it.startsWith(`${name} `))?.slice(name.length + 1);

/** @type {(args: string[]) => boolean} */
const hasTerms = args => !args.includes('without terms');

/** @type {(setting: Setting) => Drawing} */
function cluster(setting) {
  const { film, width, args } = setting;
  const data = args.find(name => film.states.shape.has(name)) ?? '';
  const parts = film.states.shape.get(data) ?? [],
    hasLog = parts.some(part => part.values.some(it => it?.kind === 'log'));
  const top = data ? 130 : 62,
    height = top + SIDE + (hasLog ? 124 : data ? 100 : 60);
  const corners = [
    { node: 0, x: width / 2, y: top, out: -1 },
    { node: 1, x: width / 4, y: top + SIDE, out: 1 },
    { node: 2, x: (width * 3) / 4, y: top + SIDE, out: 1 },
  ];
  const allCommits = commits(film, data);
  return {
    height,
    draw(sheet, now) {
      const committed = allCommits.filter(it => it.event <= now.event);
      const disputed = committed.map(it => it.index).filter((it, n, all) => all.indexOf(it) < n);
      const logs = parts.map(part => /** @type {Log | null} */ (part.at(now.event)));
      for (const corner of corners) {
        server(sheet, setting, now, corner);
        if (hasLog) log(sheet, setting, now, corner, logs, disputed);
        else if (data) value(sheet, setting, now, corner, data);
      }
      for (const [a, b] of [[0, 1], [0, 2], [1, 2]]) {
        link(sheet, setting, now, corners[a], corners[b]);
      }
      messages(sheet, film, now, corners);
      receipts(sheet, width, writes(film, data, committed, now));
      if (hasLog && hasTerms(args)) legend(sheet, width, height - 9);
    },
  };
}

/** @type {(film: Film, node: number, now: Now) => boolean} */
function isLeading(film, node, { event }) {
  const { role, isDown } = status(film, node, event);
  return !isDown && LOOKS.roles[role] === LOOKS.roles.leader;
}

/** @type {(film: Film, node: number, now: Now) => boolean} */
const takesWrites = (film, node, now) => !film.lesson.isReadOnly && isLeading(film, node, now);

/** @type {(sheet: Sheet, setting: Setting, now: Now, corner: Corner) => void} */
function server(sheet, { film, args, width }, now, { node, x, y, out }) {
  const look = lookOf(film, node, now);
  const [term, vote] = ['term', 'voted for'].map(name =>
    hasTerms(args) ? linesOf(film, node, now.event, [name])[0]?.replace(':', '') : '',
  );
  const box = squareAt({ x, y, r: RADIUS });
  serverBox(sheet, box, { ...look, halo: now.chosen.includes(node) && look.halo });
  const style = /** @type {const} */ ({ fill: look.ink, anchor: 'middle' });
  sheet.text('front', x, y - (term ? 8 : 0), look.name, { ...style, size: 15, bold: true });
  if (term) sheet.text('front', x, y + 10, term, style);
  const hasVoted = vote && !look.isStill && ![look.name, 'nobody'].some(it => vote.endsWith(it));
  const role = hasVoted ? `${look.word}, ${vote}` : look.word,
    leads = isLeading(film, node, now);
  sheet.text('text', x, y + out * ROLE, fitted(role, width / 2, 13), {
    size: 13,
    bold: leads,
    fill: leads ? 'ink' : look.wordInk,
    anchor: 'middle',
  });
  now.places.push({ ...box, node });
  for (const { name, left } of timers(film, node, now.time)) {
    const kind = firstWord(name);
    if (kind === option(args, 'timer'))
      timerAround(sheet, box, 5, left, { stroke: 'amber', width: 4 });
    if (kind !== option(args, 'button')) continue;
    const beside = x + (node === 1 ? -1 : 1) * (RADIUS + 26);
    alarmClock(sheet, beside, y - 4);
    now.places.push({ x: beside - 22, y: y - 26, w: 44, h: 44, timer: { node, kind } });
  }
}

/** @type {(sheet: Sheet, x: number, y: number) => void} */
export function alarmClock(sheet, x, y) {
  for (const side of [-1, 1]) {
    sheet.disc('bars', x + side * 9, y - 10, 4.5, { fill: 'amber' });
    sheet.lines('bars', [x, y, x + side * 10, y + 14], { stroke: 'amber', width: 2 });
  }
  sheet.disc('front', x, y, 12, { fill: 'band-1', stroke: 'amber', width: 2 });
  sheet.lines('front', [x, y - 7, x, y + 0.5, x, y, x + 5, y + 3], { stroke: 'ink', width: 1.5 });
}

/** @type {(sheet: Sheet, setting: Setting, now: Now, one: Corner, other: Corner) => void} */
function link(sheet, { film, args }, now, one, other) {
  const isCut = apart(film, now.event)(one.node, other.node);
  const [x, y] = [(one.x + other.x) / 2, (one.y + other.y) / 2],
    [dx, dy] = direction(one, other).map(it => it * 16);
  sheet.lines('back', [one.x, one.y, other.x, other.y], {
    stroke: 'rule',
    ...(isCut ? { width: 2, dash: [2, 7] } : { width: 4 }),
  });
  if (isCut) tear(sheet, [x - dy, y + dx, x + dy, y - dx]);
  if (args.includes('without cuts')) return;

  if (!isCut && !film.lesson.isReadOnly) scissors(sheet, x, y);
  now.places.push({ x: x - 21, y: y - 21, w: 42, h: 42, link: [[one.node], [other.node]] });
}

/** @type {(from: Corner, to: Corner) => number[]} */
const direction = (from, to) =>
  [to.x - from.x, to.y - from.y].map(it => it / Math.hypot(to.x - from.x, to.y - from.y));

/**
 * Messages carry their labels. One whose label is in parentheses, or would overlap, is just a dot.
 * @type {(sheet: Sheet, film: Film, now: Now, corners: Corner[]) => void}
 */
function messages(sheet, film, now, corners) {
  /** @type {number[][]} */
  const labels = corners.map(({ x, y }) => [x, y, 48, 27]);
  for (const flight of flying(film, now.time)) {
    const [from, to] = [corners[flight.from], corners[flight.to]],
      [dx, dy] = direction(from, to);
    const gap = RADIUS + 18,
      length = Math.hypot(to.x - from.x, to.y - from.y) - 2 * gap;
    const way = gap + progress(film, flight, now.time) * length;
    // Messages keep to the right, so that the two directions can pass each other.
    const [x, y] = [from.x + dx * way - dy * 15, from.y + dy * way + dx * 15];
    const w = textWidth(flight.text, 12, true) + 8;
    const isCrowded = labels.some(
      ([left, top, wide, high]) => Math.abs(left - x) < (w + wide) / 2 && Math.abs(top - y) < high,
    );
    if (isGone(film, flight, now.time)) cross(sheet, x, y);
    else if (isCrowded || flight.text.startsWith('('))
      sheet.disc('front', x, y, 6, { fill: 'muted', stroke: 'page' });
    else {
      pill(sheet, x, y, flight.text, { fill: 'ink', ink: 'page', bold: true });
      labels.push([x, y, w, 18]);
    }
    now.places.push({ x: x - 18, y: y - 18, w: 36, h: 36, flight });
  }
}

/**
 * A server's log. Entries at a `disputed` index, where two writes were committed, are red.
 * @type {(sheet: Sheet, setting: Setting, now: Now, corner: Corner, logs: (Log | null)[],
 * disputed: number[]) => void}
 */
function log(sheet, { film, width, args }, now, { node, x, y, out }, logs, disputed) {
  const needed = Math.max(...logs.map(it => it?.entries.length ?? 0)) + 1,
    room = width / 2 - 10;
  const count = Math.min(Math.max(3, needed), Math.floor(room / 30)),
    size = Math.min(56, room / count);
  const { entries = [], committed = 0 } = logs[node] ?? {},
    middle = y + out * DATA;
  const skipped = Math.min(entries.length, Math.max(0, needed - count));
  for (let nth = 0; nth < count; nth++) {
    const index = skipped + nth + 1,
      centre = x + (nth - (count - 1) / 2) * size;
    const box = { x: centre - size / 2 + 2, y: middle - CELL / 2, w: size - 4, h: CELL };
    if (index === entries.length + 1 && takesWrites(film, node, now)) {
      writeButton(sheet, now, node, box);
    } else if (index > entries.length) {
      sheet.rect('bars', box.x, box.y, box.w, box.h, { fill: 'panel' });
      sheet.text('text', centre, middle, `${index}`, { fill: 'edge', anchor: 'middle' });
    } else {
      const [term, text] = entries[index - 1];
      const name = film.lesson.say(`entry ${text}`) ?? text;
      const stored = { text: name, term, isCommitted: index <= committed };
      logEntry(sheet, box, stored, hasTerms(args) ? 'term' : '', 15);
      if (disputed.includes(index)) entry(sheet, box, '', { stroke: 'bad', width: 3 });
    }
  }
}

/** @type {(sheet: Sheet, setting: Setting, now: Now, corner: Corner, name: string) => void} */
function value(sheet, { film }, now, { node, x, y, out }, name) {
  const [text = 'empty'] = linesOf(film, node, now.event, [name]),
    [before = 'empty'] = linesOf(film, node, now.since, [name]);
  const hasButton = takesWrites(film, node, now),
    [left, top] = [x - (hasButton ? 72 : 46), y + out * DATA - CELL / 2];
  const look = text === before ? STATES.plain : STATES.changed;
  entry(sheet, { x: left, y: top, w: 92, h: CELL }, text, look, 15);
  if (hasButton) writeButton(sheet, now, node, { x: left + 97, y: top, w: 47, h: CELL });
}

/** @type {(sheet: Sheet, now: Now, node: number, box: Place) => void} */
function writeButton(sheet, now, node, { x, y, w, h }) {
  const style = /** @type {const} */ ({ fill: 'blue', anchor: 'middle' });
  sheet.rect('bars', x, y, w, h, { fill: 'page', stroke: 'blue', width: 1.5, r: 6 });
  sheet.text('text', x + w / 2, y + 12, '+', { ...style, size: 16, bold: true });
  sheet.text('text', x + w / 2, y + 28, fitted('write', w), style);
  now.places.push({ x, y, w, h, writeTo: node });
}

/**
 * As many of the latest writes as fit. A lost write always stays in view.
 * @type {(sheet: Sheet, width: number, all: ReturnType<typeof writes>) => void}
 */
function receipts(sheet, width, all) {
  const shown = all.map(({ value, fate }) => {
    const text = `${value}: ${fate}`;
    return { text, fate, isLost: fate.endsWith('LOST'), w: textWidth(text, 13, true) + 38 };
  });
  const total = () => shown.reduce((sum, { w }) => sum + w, 0);
  while (total() > width) shown.splice(Math.max(0, shown.findIndex(it => !it.isLost)), 1);
  let x = (width - total()) / 2;
  for (const { text, fate, isLost, w } of shown) {
    const fill = isLost ? 'bad' : (FATES[fate] ?? 'grid');
    const ink = isLost ? 'page' : 'ink';
    person(sheet, x + 12, 12);
    pill(sheet, x + w / 2 + 9, 13, text, { fill, ink, size: 13, bold: true });
    x += w;
  }
}

/** @type {(sheet: Sheet, width: number, y: number) => void} */
function legend(sheet, width, y) {
  const x = width / 2 - 125;
  sheet.rect('bars', x, y - 6, 16, 12, STATES.confirmed);
  sheet.text('text', x + 22, y, 'committed', { fill: 'muted' });
  sheet.rect('bars', x + 112, y - 6, 16, 12, STATES.waiting);
  sheet.text('text', x + 134, y, 'not committed yet', { fill: 'muted' });
}
