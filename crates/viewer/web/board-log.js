/**
 * Logs on the board, one below the other. Where they do not fit, entries lose their words; then
 * neighbours that look the same on every node become one cell; then the oldest cells are left out.
 */
import { NAME, name, rows } from './board-cells.js';
import { fitted, textWidth } from './text.js';
import { STATES, identity } from './vocabulary.js';
import { visible } from './words.js';

const ROW = 26,
  HEAD = 36;

/** @typedef {Extract<NodeShape, { kind: 'log' }> | null} Log */
/** Entries from `first` to `last` in one cell. @typedef {{ first: number, last: number }} Cell */

/** @type {(log: Log, index: number) => [number, string] | undefined} */
const entry = (log, index) => log?.entries[index - log.first];

/** @type {(column: Column, width: number, epoch: string) => Block} */
export function log(column, width, epoch) {
  const { count, at } = rows([column]),
    parts = /** @type {{ at: (event: number) => Log }[]} */ (column.parts);
  const all = /** @type {Log[]} */ (column.parts.flatMap(({ values }) => values));
  const words = new Set(all.flatMap(it => it?.entries.map(entry => String(entry?.[1])) ?? []));
  const most = Math.min(60, Math.max(0, ...[...words].map(it => textWidth(visible(it)))));
  return {
    height: HEAD + count * ROW,
    draw(sheet, x, y, moment) {
      const nodes = at(moment.event),
        logs = nodes.map(node => parts[node].at(moment.event));
      const { cells, size, hasWords } = fit(logs, width - NAME - 2, most);
      const title = `${visible(column.name, 20)} · bold: ${epoch} · solid: committed`;
      sheet.text('text', x, y + 8, fitted(title, width), { fill: 'muted' });
      cells.forEach(({ first, last }, nth) =>
        sheet.text(
          'text',
          x + NAME + (nth + 0.5) * size - 1,
          y + 26,
          fitted(last > first ? `${first}–${last}` : `${first}`, size),
          { fill: 'muted', anchor: 'middle' },
        ),
      );
      nodes.forEach((node, row) => {
        const top = y + HEAD + row * ROW,
          old = parts[node].at(moment.since);
        name(sheet, x, top + 11, node, moment);
        cells.forEach((cell, nth) =>
          draw(sheet, { x: x + NAME + nth * size, y: top, size, hasWords }, cell, logs[row], old),
        );
      });
    },
  };
}

/**
 * @type {(logs: Log[], room: number, words: number) =>
 * { cells: Cell[], size: number, hasWords: boolean }}
 */
function fit(logs, room, words) {
  const known = logs.flatMap(it => (it ? [it] : []));
  const end = Math.max(0, ...known.map(it => it.first + it.entries.length - 1));
  const begin = Math.max(1, end - 999, Math.min(...known.map(it => it.first)));
  const each = Array.from({ length: Math.max(0, end - begin + 1) }, (_, at) => ({
    first: begin + at,
    last: begin + at,
  }));
  const term = Math.max(1, ...known.flatMap(it => it.entries.map(entry => Number(entry?.[0]))));
  const plain = Math.max(textWidth(`${term}`, 12, true) + 14, textWidth(`${end}`) + 8);
  const wide = plain + words + 2;
  if (words && each.length * wide <= room) return { cells: each, size: wide, hasWords: true };
  // If all entries have the same term, only their words tell something.
  const isOneTerm = known.every(it => it.entries.every(entry => Number(entry?.[0]) === term));
  if (words && isOneTerm && each.length * wide <= room * 2) {
    return { cells: each.slice(-Math.floor(room / wide)), size: wide, hasWords: true };
  }
  if (each.length * plain <= room) return { cells: each, size: plain, hasWords: false };
  /** @type {(index: number) => string} */
  const look = index =>
    logs.map(it => `${entry(it, index)?.[0]} ${index <= (it?.committed ?? 0)}`).join();
  /** @type {Cell[]} */
  const folded = [];
  for (const cell of each) {
    const last = folded.at(-1);
    if (last && look(last.first) === look(cell.first)) last.last = cell.last;
    else folded.push(cell);
  }
  const size = Math.max(plain + 28, textWidth(`${end}–${end}`) + 8);
  return { cells: folded.slice(-Math.floor(room / size)), size, hasWords: false };
}

/**
 * @type {(sheet: Sheet, place: { x: number, y: number, size: number, hasWords: boolean },
 * cell: Cell, log: Log, old: Log) => void}
 */
function draw(sheet, { x, y, size, hasWords }, { first, last }, log, old) {
  const it = entry(log, last),
    w = size - 3;
  if (!log || !it) {
    // A snapshot has replaced the entries before the first.
    if (log && last < log.first) sheet.rect('bars', x, y + 8, size, 6, { fill: 'rule' });
    return;
  }
  const isCommitted = last <= log.committed,
    term = Number(it[0]);
  const was = entry(old, last)?.[0] === it[0] && last <= (old?.committed ?? 0) === isCommitted;
  if (!was) sheet.rect('front', x + 3, y + 18, w - 6, 3, { fill: 'ink' });
  sheet.rect('bars', x, y, w, 22, {
    ...(isCommitted ? STATES.confirmed : STATES.waiting),
    fill: identity(term - 1).fill,
  });
  const more = last > first ? `×${last - first + 1}` : hasWords ? visible(String(it[1])) : '';
  const left = textWidth(`${term}`, 12, true) + 3,
    rest = fitted(more, w - left - 5);
  const begin = x + (w - left + 3 - (rest ? textWidth(rest) + 3 : 0)) / 2;
  sheet.text('text', begin, y + 11, `${term}`, { bold: true });
  if (rest) sheet.text('text', begin + left, y + 11, rest);
}
