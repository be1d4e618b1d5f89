/**
 * A row for each node, with its log, its timer and its votes: what a leader and its followers have,
 * one below the other. Messages travel on the left. The argument `ballot` is for a single decision:
 * it names the voters, leaves out the terms, and gives the spare room to the messages.
 */
import { fitted, textWidth } from '../../text.js';
import { STATES } from '../../vocabulary.js';
import { firstWord, flying, linesOf, progress, timers } from '../film.js';
import { captioned } from './captions.js';
import { NARROW, apart, centred, message, pill, scissors, server, sides, tear } from './marks.js';
import { logEntry } from './things.js';

/** @typedef {Extract<NodeShape, { kind: 'log' }>} Log */
/**
 * The columns of the logs.
 * @typedef {{ left: number, first: number, count: number, size: number }} Grid
 */
/**
 * The curve between two nodes, up to a fraction of its length.
 * @typedef {(from: number, to: number, part: number) => number[]} Wire
 */

const ROW = 62,
  HEAD = 18,
  WIRES = 34,
  NAME = 66;

/** @type {(setting: Setting) => Drawing} */
export const rows = setting => captioned(setting, centred(setting, 700, table));

/** @type {(setting: Setting) => Drawing} */
function table(setting) {
  const { film, width, args } = setting,
    order = sides(setting),
    { shape } = film.states;
  /** @type {(kind: string) => string | undefined} */
  const named = kind =>
    args.find(name => shape.get(name)?.some(it => it.values.some(value => value?.kind === kind)));
  const [log, votes] = [named('log'), named('votes')];
  const timer = args.find(it => it.startsWith('timer '))?.slice(6);
  const canCut = args.includes('links') && !film.lesson.isReadOnly;
  const isBallot = args.includes('ballot');
  const wires = width < NARROW && !isBallot ? WIRES - 10 : 2 * WIRES,
    left = wires + NAME + 8;
  const epoch = args.find(it => ['term', 'view'].includes(it)) ?? 'term';
  const others = args.filter(it => it !== epoch),
    side = width < NARROW ? 0 : 64;
  const hasValues = others.some(name => ![log, votes].includes(name) && shape.has(name));
  const pitch = ROW + (log && hasValues ? 16 : 0),
    begin = left + side;
  const grid = columns(setting, log, begin);
  /** @type {(node: number) => number} */
  const y = node => HEAD + order.indexOf(node) * pitch + 20;
  /** @type {Wire} */
  const wire = (from, to, part) => {
    const drop = y(to) - y(from),
      bulge = (wires - 14) * Math.sqrt(Math.abs(drop) / (pitch * order.length));
    /** @type {(at: number) => number[]} */
    const point = at => [wires - 7 - bulge * Math.sin(at * Math.PI), y(from) + drop * at - 3];
    return Array.from({ length: 12 }, (_, step) =>
      [step, step + 1].flatMap(it => point((part * it) / 12)),
    ).flat();
  };
  return {
    height: HEAD + order.length * pitch + (log ? 20 : 0),
    draw(sheet, now) {
      const isApart = apart(film, now.event);
      const logs = order.map(
        node => /** @type {Log | null} */ (shape.get(log ?? '')?.[node].at(now.event)),
      );
      const end = Math.max(0, ...logs.map(it => (it ? it.first + it.entries.length - 1 : 0)));
      const shown = { ...grid, first: Math.max(1, end - grid.count + 1) };
      order.forEach((node, nth) => {
        const [count = ''] = linesOf(film, node, now.event, [epoch]),
          top = y(node);
        const look = server(sheet, film, node, now, { x: wires, y: top - 16, w: NAME, h: 26 });
        const number = count.replace(':', ''),
          word = side || look.isStill || !number ? look.word : number;
        sheet.text('text', wires + NAME / 2, top + 20, fitted(word, NAME + (side ? 26 : 14)), {
          anchor: 'middle',
          fill: look.wordInk,
        });
        if (side) sheet.text('text', left, top - 3, fitted(number, side, 13), { size: 13 });
        const own = logs[nth];
        if (own) entries(sheet, film, own, shown, top, isBallot ? '' : epoch);
        if (own && !hasValues)
          replaced(sheet, film, [shape.get(log ?? '')?.[node].at(now.since), own], shown, top);
        if (timer && !look.isStill)
          countdown(sheet, film, node, now, timer, [begin, top - 9, width - begin - 2]);
        const support = (isBallot ? voters : tally)(film, node, now, votes);
        const said = [...linesOf(film, node, now.event, others), support];
        const text = fitted(said.filter(Boolean).join(' · '), width - begin);
        sheet.text('text', begin, top + (log ? 30 : timer ? 12 : 0), text, {
          fill: look.isStill ? 'muted' : 'ink',
        });
        if (nth && isApart(node, order[nth - 1])) tear(sheet, [0, top - 26, width, top - 26]);
        else if (nth && canCut) cutLine(sheet, width, top - 26);
        /** @type {Sides} */
        const link = [order.slice(0, nth), order.slice(nth)];
        if (nth) now.places.push({ x: begin, y: top - 38, w: width - begin, h: 20, link });
      });
      if (args.includes('links')) links(sheet, order, wire, isApart);
      if (log)
        scale(
          sheet,
          {
            ...shown,
            count: Math.min(shown.count, Math.max(end, setting.memory.first('entries', 1))),
          },
          width,
          HEAD + order.length * pitch + 8,
          epoch,
        );
      else if (timer)
        sheet.text('text', begin, 8, fitted(`${timer.toLowerCase()} timer`, width - begin), {
          fill: 'muted',
        });
      for (const flight of flying(film, now.time).slice(-40)) {
        const trail = wire(flight.from, flight.to, progress(film, flight, now.time));
        sheet.lines('lines', trail, { stroke: setting.memory.sign(flight).tone });
        message(sheet, setting, now, flight, trail.slice(-2));
      }
    },
  };
}

/** @type {(sheet: Sheet, nodes: number[], wire: Wire, isCut: ReturnType<typeof apart>) => void} */
function links(sheet, nodes, wire, isCut) {
  for (const from of nodes) {
    for (const to of nodes.filter(it => it > from && !isCut(from, it)))
      sheet.lines('back', wire(from, to, 1), { stroke: 'rule', width: 1.5 });
  }
}

/** Shows where the network can be split. @type {(sheet: Sheet, w: number, y: number) => void} */
function cutLine(sheet, width, y) {
  sheet.lines('back', [0, y, width - 13, y], { stroke: 'rule', dash: [2, 5] });
  scissors(sheet, width - 13, y - 3);
}

/**
 * As wide as the words of the entries need, if all fit.
 * @type {(setting: Setting, log: string | undefined, left: number) => Grid}
 */
function columns({ film, width, memory }, log, left) {
  const logs = /** @type {Log[]} */ (
    (film.states.shape.get(log ?? '') ?? []).flatMap(it => it.values).filter(Boolean)
  );
  const most = memory.first(
    'entries',
    Math.max(1, ...logs.map(it => it.first + it.entries.length - 1)),
  );
  const words = new Set(logs.flatMap(it => it.entries.map(entry => wordsOf(film, entry))));
  const wanted = Math.max(60, ...[...words].map(it => textWidth(it, 12, true) + 14)),
    room = width - left - 2;
  const size = Math.max(26, Math.min(Math.max(wanted, width < NARROW ? 0 : 96), room / most));
  return { left, first: 1, count: Math.floor(room / size + 0.01), size };
}

/** @type {(film: Film, entry: [number, string]) => string} */
const wordsOf = ({ lesson }, entry) =>
  lesson.say(`entry ${entry?.[1]}`) ?? lesson.words(String(entry?.[1]));

/** @type {(sheet: Sheet, film: Film, log: Log, grid: Grid, y: number, epoch: string) => void} */
function entries(sheet, film, log, { left, first, count, size }, y, epoch) {
  const last = log.first + log.entries.length - 1;
  // A log that ends before the visible columns must not look empty.
  if (log.entries.length && last < first) {
    const text = `← ends at index ${last}, ${epoch} ${log.entries.at(-1)?.[0]}`;
    sheet.text('text', left, y - 3, fitted(text, count * size), { fill: 'muted' });
  }
  for (let nth = 0; nth < count; nth++) {
    const index = first + nth,
      entry = log.entries[index - log.first],
      x = left + nth * size;
    // A snapshot has replaced the entries before the first.
    if (index < log.first) sheet.rect('bars', x, y - 17, size, 36, { fill: 'grid' });
    if (index === log.first - 1) {
      pill(sheet, (left + x + size) / 2, y, 'snapshot', { fill: 'grid', room: x + size - left });
    }
    if (!entry) continue;
    const stored = {
      text: wordsOf(film, entry),
      term: Number(entry[0]),
      isCommitted: index <= log.committed,
    };
    logEntry(sheet, { x, y: y - 19, w: size - 4, h: 38 }, stored, epoch, 12);
  }
}

/**
 * Labels the slot of an entry that has been overwritten since the start of the paragraph.
 * @type {(sheet: Sheet, film: Film, logs: any[], grid: Grid, y: number) => void}
 */
function replaced(sheet, film, [old, log], { left, first, count, size }, y) {
  const nth = (old?.entries ?? []).findIndex(
    (/** @type {[number, string]} */ entry, /** @type {number} */ at) =>
      (log.entries[old.first + at - log.first]?.[0] ?? entry[0]) !== entry[0],
  );
  const column = nth < 0 ? -1 : old.first + nth - first;
  if (column < 0) return;
  const [term] = old.entries[nth],
    text = `↑ replaced ${wordsOf(film, old.entries[nth]) || `term ${term}`}`;
  sheet.text('text', left + column * size, y + 28, fitted(text, (count - column) * size), {
    fill: 'bad',
  });
}

/**
 * The indexes above the logs, and their legend below.
 * @type {(sheet: Sheet, grid: Grid, width: number, y: number, epoch: string) => void}
 */
function scale(sheet, { left, first, count, size }, width, y, epoch) {
  sheet.text('text', left - 6, 8, first > 1 ? 'log index …' : 'log index', {
    fill: 'muted',
    anchor: 'end',
  });
  for (let nth = 0; nth < count; nth++) {
    sheet.text('text', left + (nth + 0.5) * size - 1.5, 8, `${first + nth}`, {
      fill: 'muted',
      anchor: 'middle',
    });
  }
  const hasNumber = size <= 54 && width >= NARROW,
    x = width / 2 - (hasNumber ? 180 : 112);
  sheet.rect('bars', x - 52, y - 6, 16, 12, STATES.confirmed);
  sheet.text('text', x - 32, y, 'known to be committed', { fill: 'muted' });
  sheet.rect('bars', x + 120, y - 6, 16, 12, STATES.waiting);
  sheet.text('text', x + 140, y, `stored only${hasNumber ? `; the number is the ${epoch}` : ''}`, {
    fill: 'muted',
  });
}

/**
 * @type {(sheet: Sheet, film: Film, node: number, now: Now, timer: string, box: number[]) => void}
 */
function countdown(sheet, film, node, { time, places }, timer, [x, y, w]) {
  const running = timers(film, node, time).find(({ name }) => firstWord(name) === timer);
  if (!running) return;
  places.push({ x, y: y - 10, w, h: 22, timer: { node, kind: timer } });
  const spans = [...film.armed].filter(([key]) => key.includes(timer)).flatMap(([, sets]) => sets);
  const most = Math.max(1, ...spans.map(set => film.run.trace.events.extra[set]));
  sheet.rect('bars', x, y - 4, w, 10, { fill: 'grid', r: 5 });
  sheet.rect('bars', x, y - 4, w * Math.min(1, running.rest / most), 10, { fill: 'amber', r: 5 });
}

/** @type {(film: Film, node: number, now: Now, name: string | undefined) => string} */
function tally({ states }, node, { event }, name) {
  const shape = states.shape.get(name ?? '')?.[node].at(event);
  if (shape?.kind !== 'votes') return '';
  const missing = Math.max(0, states.nodes - shape.voters.length);
  return `${'●'.repeat(shape.voters.length)}${'○'.repeat(missing)} ${name}`;
}

/** @type {typeof tally} */
function voters({ states, lesson }, node, { event }, name) {
  const shape = states.shape.get(name ?? '')?.[node].at(event);
  if (shape?.kind !== 'votes' || shape.voters.length === 0) return '';

  return `votes: ${lesson.words(shape.voters.join(', '))}`;
}
