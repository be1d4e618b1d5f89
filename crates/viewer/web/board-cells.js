/** Values, tallies and tables on the board: a row for each node, a column for each name or key. */
import { fitted, textWidth } from './text.js';
import { STATES } from './vocabulary.js';
import { visible } from './words.js';

/** The height of a row, and the width of its node's name. */
export const ROW = 22,
  NAME = 34;
/** In a larger cluster, only the nodes with the latest changes have a row. */
const NODES_MAX = 7,
  LATEST = 4;
const CELL_MAX = 150,
  PAD = 14,
  DOT = 13;

/**
 * The number of rows, their nodes at an event, and how many nodes have no row.
 * @type {(columns: Column[]) =>
 * { count: number, at: (event: number) => number[], more: (event: number) => number }}
 */
export function rows(columns) {
  const nodes = columns[0].parts.map((_, node) => node);
  if (nodes.length <= NODES_MAX) return { count: nodes.length, at: () => nodes, more: () => 0 };
  /** @type {(node: number, event: number) => number} */
  const changed = (node, event) =>
    Math.max(
      ...columns.map(({ parts }) => (parts[node].at(event) ? parts[node].changed(event) : -1)),
    );
  /** @type {(event: number) => number[]} */
  const having = event => nodes.filter(node => changed(node, event) >= 0);
  const ever = nodes.filter(node => columns.some(({ parts }) => parts[node].events.length));
  return {
    count: Math.min(ever.length, LATEST),
    at: event =>
      having(event)
        .sort((a, b) => changed(b, event) - changed(a, event))
        .slice(0, LATEST)
        .sort((a, b) => a - b),
    more: event => Math.max(0, having(event).length - LATEST),
  };
}

/** @type {(sheet: Sheet, x: number, y: number, node: number, moment: Moment) => void} */
export function name(sheet, x, y, node, { isDown, words }) {
  const own = `n${node + 1}`,
    said = words?.(own) ?? own,
    text = textWidth(said, 12, true) < NAME ? said : own;
  sheet.text('text', x, y, text, { bold: true, fill: isDown(node) ? 'bad' : 'ink' });
}

/** Marks what has just changed. @type {(sheet: Sheet, x: number, y: number, w: number) => void} */
const fresh = (sheet, x, y, w) =>
  sheet.rect('back', x - 4, y - 9, w + 8, 18, { ...STATES.changed, r: 3 });

/** @type {(shape: any, nodes: number) => number} */
const widthOf = (shape, nodes) =>
  !shape
    ? 0
    : shape.kind === 'votes'
      ? nodes * DOT + 72
      : Math.min(textWidth(visible(shape.text)), CELL_MAX);

/** As many blocks as the columns need. @type {(columns: Column[], width: number) => Block[]} */
export function cells(columns, width) {
  /** @type {(Column & { left: number, room: number })[][]} */
  const lines = [];
  let left = Infinity;
  for (const column of columns) {
    const { parts } = column,
      title = Math.min(textWidth(visible(column.name)), CELL_MAX);
    const room = parts
      .flatMap(({ values }) => values)
      .reduce((most, it) => Math.max(most, widthOf(it, parts.length)), Math.max(title, 30));
    if (left + room > width) [left] = [NAME, lines.push([])];
    lines[lines.length - 1].push({ ...column, left, room });
    left += room + PAD;
  }
  return lines.map(line => {
    const { count, at } = rows(line);
    return {
      height: (count + 1) * ROW,
      draw(sheet, x, y, moment) {
        for (const it of line) {
          sheet.text('text', x + it.left, y + 10, fitted(visible(it.name), it.room), {
            fill: 'muted',
          });
        }
        at(moment.event).forEach((node, row) => {
          const middle = y + (row + 1) * ROW + 10;
          name(sheet, x, middle, node, moment);
          for (const it of line) cell(sheet, x + it.left, middle, it, node, moment);
        });
      },
    };
  });
}

/**
 * @type {(sheet: Sheet, x: number, y: number, column: Column & { room: number }, node: number,
 * moment: Moment) => void}
 */
function cell(sheet, x, y, { parts, room }, node, { event, since, isDown }) {
  const shape = parts[node].at(event),
    fill = isDown(node) ? 'muted' : 'ink';
  if (!shape) return;
  if (parts[node].changed(event) > since)
    fresh(sheet, x, y, Math.min(room, widthOf(shape, parts.length)));
  if (shape.kind === 'value') sheet.text('text', x, y, fitted(visible(shape.text), room), { fill });
  if (shape.kind !== 'votes') return;
  const isEnough = shape.voters.length >= shape.needed,
    tone = isEnough ? 'green' : fill;
  parts.forEach((_, voter) =>
    sheet.disc(
      'front',
      x + voter * DOT + 5,
      y,
      4.5,
      shape.voters.includes(`n${voter + 1}`) ? { fill: tone, stroke: tone } : { stroke: 'edge' },
    ),
  );
  sheet.text(
    'text',
    x + parts.length * DOT + 4,
    y,
    `${shape.voters.length}, needs ${shape.needed}`,
    { fill },
  );
}

/** @type {(column: Column, width: number) => Block} */
export function table(column, width) {
  const { count, at, more } = rows([column]),
    isLarge = column.parts.length > NODES_MAX;
  /** @type {(node: number, event: number) => Map<string, string>} */
  const read = (node, event) =>
    new Map(
      /** @type {any} */ (column.parts[node].at(event))?.rows.map((/** @type {unknown[]} */ row) =>
        [0, 1].map(it => visible(String(row?.[it]))),
      ),
    );
  const title = fitted(visible(column.name), 110);
  const first = Math.max(NAME, textWidth(title) + PAD, isLarge ? 100 : 0);
  return {
    height: (count + 1) * ROW,
    draw(sheet, x, y, moment) {
      const { event, since, isDown } = moment,
        nodes = at(event);
      const now = nodes.map(node => read(node, event)),
        old = nodes.map(node => read(node, since));
      const keys = [...new Set(now.flatMap(it => [...it.keys()]))];
      if (!isLarge) keys.sort((a, b) => a.localeCompare(b, 'en', { numeric: true }));
      sheet.text('text', x, y + 10, title, { fill: 'muted' });
      nodes.forEach((node, row) => name(sheet, x, y + (row + 1) * ROW + 10, node, moment));
      if (more(event)) {
        sheet.text('text', x + NAME, y + count * ROW + 10, `+${more(event)} more`, {
          fill: 'muted',
        });
      }
      let left = first;
      for (const [nth, key] of keys.entries()) {
        const texts = [key, ...now.map(it => it.get(key) ?? '')];
        const room = Math.min(
          CELL_MAX,
          Math.max(...texts.map(it => textWidth(it, 12, it === key))),
        );
        if (left + room > width - (nth + 1 < keys.length ? 30 : 0)) {
          sheet.text('text', x + width, y + 10, `+${keys.length - nth}`, {
            fill: 'muted',
            anchor: 'end',
          });
          break;
        }
        sheet.text('text', x + left, y + 10, fitted(key, room, 12, true), {
          fill: 'muted',
          bold: true,
        });
        nodes.forEach((node, row) => {
          const middle = y + (row + 1) * ROW + 10,
            text = now[row].get(key);
          if (text !== old[row].get(key)) fresh(sheet, x + left, middle, room);
          sheet.text('text', x + left, middle, text === undefined ? '·' : fitted(text, room), {
            fill: isDown(node) || text === undefined ? 'muted' : 'ink',
          });
        });
        left += room + PAD;
      }
    },
  };
}
