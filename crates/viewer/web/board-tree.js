/**
 * The blocks of all nodes as one tree, which grows to the right. Below a block stand the nodes that
 * build on it. A block keeps its row for the whole run.
 */
import { fitted, textWidth } from './text.js';
import { visible } from './words.js';

const ROW = 46, HEAD = 22, ROWS = 3, GAP = 14;

/** @typedef {Extract<NodeShape, { kind: 'tree' }> | null} Tree */
/** @typedef {{ parent: string, text: string, height: number, row: number }} Placed */

/** Gives each block its height and its row, in the order of their appearance. */
function placed(/** @type {Column} */ { parts }) {
  const changes = parts.flatMap(({ events, values }) =>
    events.map((event, at) => ({ event, tree: /** @type {Tree} */ (values[at]) })));
  /** @type {Map<string, Placed>} */
  const blocks = new Map();
  /** The greatest height in each row. */
  const tops = Array(ROWS).fill(-1);
  for (const { tree } of changes.sort((a, b) => a.event - b.event)) {
    const come = new Map(tree?.blocks.filter(it => it && !blocks.has(it[0])).map(it => [it[0], it]));
    /** @type {(id: string) => Placed | undefined} */
    const place = id => {
      const [, parent, text] = come.get(id) ?? [];
      if (parent === undefined) return blocks.get(id);
      come.delete(id);
      const { height: below, row: own } = place(parent) ?? { height: -1, row: 0 }, height = below + 1;
      // A fork begins in a row that is free from its parent on, if there is one.
      const free = [tops.findIndex(top => top < below), tops.findIndex(top => top < height)];
      const row = tops[own] < height ? own : free.find(it => it >= 0) ?? tops.indexOf(Math.min(...tops));
      tops[row] = Math.max(tops[row], height);
      return blocks.set(id, { parent, text: visible(String(text)), height, row }).get(id);
    };
    for (const id of [...come.keys()]) place(id);
  }
  return blocks;
}

/** @type {(column: Column, width: number) => Block} */
export function tree(column, width) {
  const blocks = placed(column);
  const w = Math.min(84, Math.max(44, ...[...blocks.values()].map(it => textWidth(it.text) + 10)));
  /** A block and all before it. @type {(id?: string | null) => string[]} */
  const chain = id => {
    const all = new Set();
    for (; id && blocks.has(id) && !all.has(id); id = blocks.get(id)?.parent) all.add(id);
    return [...all];
  };
  /** @type {(event: number) => Tree[]} */
  const trees = event => column.parts.map(part => /** @type {Tree} */ (part.at(event)));
  /** @type {(all: Tree[]) => Set<string>} */
  const ids = all => new Set(all.flatMap(it => it?.blocks.map(block => block?.[0]) ?? []));
  return {
    height: HEAD + ROWS * ROW,
    draw(sheet, x, y, { event, since }) {
      const now = trees(event), old = ids(trees(since));
      const [chosen, settled] = /** @type {const} */ (['head', 'settled'])
        .map(end => new Set(now.flatMap(it => chain(it?.[end]))));
      const shown = [...ids(now)].flatMap(id => blocks.has(id) ? [{ id, .../** @type {Placed} */ (blocks.get(id)) }] : []);
      const first = Math.max(0, Math.max(...shown.map(it => it.height)) + 1 - Math.floor(width / (w + GAP)));
      /** @type {(block: Placed) => number[]} */
      const at = ({ height, row }) => [x + 8 + (height - first) * (w + GAP), y + HEAD + row * ROW];
      const title = `${visible(column.name, 20)} · dashed: abandoned${settled.size ? ' · green: final' : ''}`;
      sheet.text('text', x, y + 8, fitted(title, width), { fill: 'muted' });
      const taken = new Set();
      for (const block of shown.sort((a, b) => Number(chosen.has(b.id)) - Number(chosen.has(a.id)))) {
        const [left, top] = at(block), parent = blocks.get(block.parent), isChosen = chosen.has(block.id);
        if (block.height < first || taken.has(`${left} ${top}`)) continue;
        taken.add(`${left} ${top}`);
        const line = isChosen ? { stroke: 'ink', width: 1.5 } : { stroke: 'edge', dash: [3, 2] };
        if (parent) sheet.lines('lines', [Math.max(x, left - GAP), at(parent)[1] + 11, left, top + 11], line);
        if (!old.has(block.id)) sheet.rect('back', left - 2, top - 2, w + 4, 26, { fill: 'amber', r: 5 });
        const fill = settled.has(block.id) ? 'band-2' : isChosen ? 'band-0' : 'page';
        sheet.rect('bars', left, top, w, 22, { fill, r: 3, ...line });
        sheet.text('text', left + w / 2, top + 11, fitted(block.text, w - 4), { anchor: 'middle' });
        const heads = now.flatMap((it, node) => it?.head === block.id ? [`n${node + 1}`] : []);
        const text = [heads.join(' '), heads.length === now.length ? 'all' : `n${heads.join('').slice(1).replaceAll('n', ',')}`]
          .find(it => textWidth(it, 12, true) <= w + GAP - 4) ?? `${heads.length}×`;
        if (text) sheet.text('text', left + w / 2, top + 33, text, { bold: true, fill: 'blue', anchor: 'middle' });
      }
    },
  };
}
