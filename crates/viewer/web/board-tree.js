/**
 * The blocks of all nodes as one tree, which grows to the right. Below a block stand the nodes that
 * build on it. A block keeps its row for the whole run.
 */
import { fitted, textWidth } from './text.js';
import { visible } from './words.js';

const ROW = 46,
  HEAD = 22,
  ROWS = 3,
  GAP = 14;
const ENDS = /** @type {const} */ (['head', 'settled']);

/** @typedef {Extract<NodeShape, { kind: 'tree' }> | null} Tree */
/** @typedef {{ id: string, parent: string, text: string, height: number, row: number }} Shown */

/** Gives each block its height and its row, in the order of their appearance. */
function placed(/** @type {Column} */ { parts }) {
  const changes = parts.flatMap(({ events, values }) =>
    events.map((event, at) => ({ event, tree: /** @type {Tree} */ (values[at]) })),
  );
  /** @type {Map<string, Shown>} */
  const blocks = new Map();
  /** The greatest height in each row. */
  const tops = Array(ROWS).fill(-1);
  for (const { tree } of changes.sort((a, b) => a.event - b.event)) {
    const come = new Map(
      tree?.blocks.filter(it => it && !blocks.has(it[0])).map(it => [it[0], it]),
    );
    /** @type {(id: string) => Shown | undefined} */
    const place = id => {
      const [, parent, text] = come.get(id) ?? [];
      if (parent === undefined) return blocks.get(id);
      come.delete(id);
      const { height: below, row: own } = place(parent) ?? { height: -1, row: 0 },
        height = below + 1;
      // A fork begins in a row that is free from its parent on, if there is one.
      const free = [tops.findIndex(top => top < below), tops.findIndex(top => top < height)];
      const row =
        tops[own] < height ? own : (free.find(it => it >= 0) ?? tops.indexOf(Math.min(...tops)));
      tops[row] = Math.max(tops[row], height);
      return blocks.set(id, { id, parent, text: visible(String(text)), height, row }).get(id);
    };
    for (const id of [...come.keys()]) place(id);
  }
  return blocks;
}

/**
 * The heights that get a column. If not all fit, those with a head come first, then the ends of
 * what is final, then the two sides of each fork, and then the newest.
 * @type {(shown: Shown[], now: Tree[], count: number) => number[]}
 */
function heights(shown, now, count) {
  const newest = [...shown].sort((a, b) => b.height - a.height);
  const forks = newest.filter(it =>
    shown.some(other => other !== it && other.parent === it.parent),
  );
  const ends = ENDS.flatMap(end => newest.filter(({ id }) => now.some(tree => tree?.[end] === id)));
  const all = [
    ...ends.map(it => it.height),
    ...forks.flatMap(it => [it.height, Math.max(0, it.height - 1)]),
    ...newest.map(it => it.height),
  ];
  return [...new Set(all)].slice(0, count).sort((a, b) => a - b);
}

/** @type {(column: Column, width: number) => Block} */
export function tree(column, width) {
  const blocks = placed(column);
  const w = Math.min(84, Math.max(44, ...[...blocks.values()].map(it => textWidth(it.text) + 10)));
  /** A block and all before it. @type {(id?: string | null) => Shown[]} */
  const chain = id => {
    const all = [];
    for (let it = blocks.get(id ?? ''); it && all.length < blocks.size; it = blocks.get(it.parent))
      all.push(it);
    return all;
  };
  /** @type {(event: number) => Tree[]} */
  const trees = event => column.parts.map(part => /** @type {Tree} */ (part.at(event)));
  /** @type {(all: Tree[]) => Set<Shown>} */
  const known = all =>
    new Set(all.flatMap(it => it?.blocks.flatMap(block => blocks.get(block?.[0]) ?? []) ?? []));
  return {
    height: HEAD + ROWS * ROW,
    draw(sheet, x, y, { event, since, words = text => text }) {
      const now = trees(event),
        old = known(trees(since)),
        shown = [...known(now)];
      const [chosen, settled] = ENDS.map(end => new Set(now.flatMap(it => chain(it?.[end]))));
      const columns = heights(shown, now, Math.floor(width / (w + GAP))),
        taken = new Set();
      /** @type {(block: Shown) => number[]} */
      const at = ({ height, row }) => [
        x + 8 + columns.indexOf(height) * (w + GAP),
        y + HEAD + row * ROW,
      ];
      const title = `${visible(column.name, 20)} · dashed: abandoned${settled.size ? ' · green: final' : ''}`;
      sheet.text('text', x, y + 8, fitted(title, width), { fill: 'muted' });
      for (const block of shown.sort((a, b) => Number(chosen.has(b)) - Number(chosen.has(a)))) {
        const [left, top] = at(block),
          [, ...before] = chain(block.id);
        if (!columns.includes(block.height) || taken.has(`${left} ${top}`)) continue;
        taken.add(`${left} ${top}`);
        const line = chosen.has(block)
          ? { stroke: 'ink', width: 1.5 }
          : { stroke: 'edge', dash: [3, 2] };
        const parent = before.find(({ height }) => columns.includes(height));
        // Dots stand for blocks that are left out.
        const edge = parent === before[0] ? line : { stroke: line.stroke, width: 3, dash: [2, 2] };
        if (before.length)
          sheet.lines(
            'lines',
            [Math.max(x, left - GAP), at(parent ?? block)[1] + 11, left, top + 11],
            edge,
          );
        if (!old.has(block)) sheet.rect('front', left + 3, top + 18, w - 6, 3, { fill: 'ink' });
        const fill = settled.has(block) ? 'band-2' : chosen.has(block) ? 'band-1' : 'page';
        sheet.rect('bars', left, top, w, 22, { fill, ...line });
        sheet.text('text', left + w / 2, top + 11, fitted(words(block.text), w - 4), { anchor: 'middle' });
        const text = builders(
          now.flatMap((it, node) => (it?.head === block.id ? [node + 1] : [])),
          now.length,
          w + GAP - 4,
        );
        if (text)
          sheet.text('text', left + w / 2, top + 33, words(text), {
            bold: true,
            anchor: 'middle',
          });
      }
    },
  };
}

/**
 * The names of some nodes, as short as necessary.
 * @type {(numbers: number[], of: number, room: number) => string}
 */
const builders = (numbers, of, room) =>
  [numbers.map(it => `n${it}`).join(' '), numbers.length === of ? 'all' : `n${numbers}`].find(
    it => textWidth(it, 12, true) <= room,
  ) ?? `${numbers.length} of ${of}`;
