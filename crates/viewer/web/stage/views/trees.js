/** Two trees: Merkle trees, with the checksums that differ, and the tree of the bits of ids. */
import { fitted } from '../../text.js';
import { STATES } from '../../vocabulary.js';
import { body, flying, linesOf, nameOf } from '../film.js';
import { captioned } from './captions.js';
import { NARROW, centred, lookOf, pill, server, squareAt } from './marks.js';
import { cornerOf } from './things.js';

const LEVEL = 44,
  BITS = 16,
  DEPTH = 7,
  STEP = 30;

/**
 * The first argument is the value at the root, and the second what stands below the tree. Then
 * come the tables of the levels, whose keys are paths such as `2.3`.
 * @type {(setting: Setting) => Drawing}
 */
export const merkleTrees = setting => captioned(setting, centred(setting, 720, trees));

/** @type {(setting: Setting) => Drawing} */
function trees({ film, width, args: [root, below, ...levels] }) {
  const { shape, nodes } = film.states,
    columns = width < NARROW ? 1 : nodes,
    room = width / columns,
    level = width < NARROW ? 30 : LEVEL;
  const treeHeight = 86 + levels.length * level,
    bottom = (treeHeight * nodes) / columns;
  /** The checksum of each path. @type {(node: number, event: number) => Map<string, string>} */
  const sums = (node, event) =>
    new Map(
      [root, ...levels].flatMap(name => {
        const it = shape.get(name)?.[node].at(event);
        return it?.kind === 'value' ? [['', it.text]] : it?.kind === 'table' ? it.rows : [];
      }),
    );
  return {
    height: bottom + 22,
    draw(sheet, now) {
      const all = Array.from({ length: nodes }, (_, node) => sums(node, now.event));
      const paths = [...new Set(all.flatMap(it => [...it.keys()]))].sort();
      const leaves = paths.filter(path => !paths.some(it => it !== path && it.startsWith(path)));
      all.forEach((own, node) => {
        const [left, top] = [(node % columns) * room, Math.floor(node / columns) * treeHeight];
        const sent = beingCompared(film, node, now.time);
        /** @type {(path: string) => [number, number]} */
        const at = path => {
          const under = leaves.flatMap((it, nth) => (it.startsWith(path) ? [nth] : []));
          const part = (under[0] + under[under.length - 1] + 1) / 2 / leaves.length;
          return [
            left + 16 + part * (room - 32),
            top + 48 + (path ? path.split('.').length : 0) * level,
          ];
        };
        server(sheet, film, node, now, { x: left + room / 2 - 36, y: top + 4, w: 72, h: 26 });
        for (const path of paths) {
          const differs = all.some(other => other.get(path) !== own.get(path));
          const line = differs ? { stroke: 'bad', width: 2.5 } : { stroke: 'edge' };
          const parent = path.replace(/\.?\d+$/, '');
          if (path)
            sheet.lines('lines', [...at(parent), ...at(path)], {
              ...line,
              dash: own.has(path) ? [] : [3, 3],
            });
          pill(sheet, ...at(path), film.lesson.words(own.get(path) ?? 'none'), {
            fill: differs ? 'bad-band' : 'band-2',
            stroke: line.stroke,
            room: Math.max(30, (room - 32) / leaves.length),
          });
          if (!own.has(path)) continue;
          const [x, y] = at(path),
            value = film.lesson.say(`leaf ${path}`);
          if (value) sheet.text('text', x, y + 22, value, { bold: true, anchor: 'middle' });
          if (path && sent.includes(parent))
            sheet.rect('bars', x - 23, y - 13, 46, 26, { fill: 'ink', r: 8 });
        }
        const values = linesOf(film, node, now.event, [below]).join(', ');
        const text = fitted(values && `all values: ${values}`, room - 6);
        sheet.text('text', left + room / 2, top + treeHeight - 14, text, { anchor: 'middle' });
      });
      sheet.text('text', width / 2, bottom + 10, 'green: equal checksums · red: they differ', {
        anchor: 'middle',
        fill: 'muted',
      });
    },
  };
}

/**
 * The paths whose children's checksums a node is sending. Each parent has four children.
 * @type {(film: Film, node: number, time: number) => string[]}
 */
const beingCompared = (film, node, time) =>
  flying(film, time).flatMap(flight => {
    const found = /^Compare.*depth: (\d), index: (\d+)/.exec(body(film, flight)),
      [, depth, index] = found?.map(Number) ?? [];
    if (flight.from !== node || depth === undefined) return [];
    const upwards = Array.from({ length: depth }, (_, up) => ((index >> (2 * up)) % 4) + 1);
    return upwards.reverse().join('.');
  });

/**
 * The nodes as leaves of a binary tree, by the bits of their ids in a ring shape. A look-up has the
 * path to its key, and numbers for the nodes that it has asked. A third argument names a table of
 * those nodes, which can tell apart IDs that differ only in bits that the ring leaves out.
 * @type {(setting: Setting) => Drawing}
 */
export const prefixTree = setting => captioned(setting, centred(setting, 760, prefixes));

/** @type {(setting: Setting) => Drawing} */
function prefixes({ film, width, args: [name, stored, askedTable] }) {
  const parts = film.states.shape.get(name) ?? [],
    bottom = 30 + DEPTH * STEP;
  /** @type {(place: number) => string} */
  const bits = place => Number(place).toString(2).padStart(BITS, '0');
  const leaves = parts
    .map((part, node) => ({
      node,
      id: bits(/** @type {any} */ (part.values.find(Boolean))?.me ?? 0),
    }))
    .sort((a, b) => a.id.localeCompare(b.id));
  const pitch = (width - 16) / leaves.length,
    isTight = pitch < 34;
  const hasValues = film.states.shape.has(stored);
  return {
    height: bottom + (isTight ? 92 : 72),
    draw(sheet, now) {
      const rings = parts.map(part => /** @type {any} */ (part.at(now.event)));
      const [seeker] = leaves
        .map(it => it.node)
        .filter(node => (rings[node]?.target ?? null) !== null)
        .sort((a, b) => parts[b].changed(now.event) - parts[a].changed(now.event));
      const key = seeker === undefined ? '' : bits(rings[seeker].target);
      const asked = seeker === undefined ? [] : rings[seeker].known.map(bits);
      const table = film.states.shape.get(askedTable)?.[seeker]?.at(now.event);
      const passedOver = film.findings
        .filter(({ at }) => at <= now.time)
        .flatMap(({ sentence }) => film.lesson.say(`passed over in ${sentence}`) ?? []);
      // A search sorts its candidates again, so its order would hide a wrong ranking.
      const hasOrder = passedOver.length === 0;

      /**
       * Draws the tree below a prefix, and returns its top.
       * @type {(prefix: string) => number[]}
       */
      const branch = prefix => {
        const under = leaves.flatMap((it, nth) => (it.id.startsWith(prefix) ? [nth] : []));
        const x = 8 + ((under[0] + under[under.length - 1] + 1) / 2) * pitch,
          y = 30 + prefix.length * STEP;
        const isEnd = under.length < 2 || prefix.length === DEPTH - 1;
        for (const nth of isEnd ? under : [])
          sheet.lines('back', [x, y, 8 + (nth + 0.5) * pitch, bottom], { stroke: 'rule' });
        const children = isEnd
          ? []
          : ['0', '1'].filter(bit => leaves.some(it => it.id.startsWith(prefix + bit)));
        for (const bit of children) {
          const [x1, y1] = branch(prefix + bit),
            isOnWay = key.startsWith(prefix + bit);
          sheet.lines(
            'lines',
            [x, y, x1, y1],
            isOnWay ? { stroke: 'plum', width: 4 } : { stroke: 'edge' },
          );
          if (prefix.length < (width < NARROW ? 2 : 3) || isOnWay)
            pill(sheet, (x + x1) / 2, (y + y1) / 2, bit, { bold: isOnWay });
        }
        return [x, y];
      };
      branch('');
      sheet.text(
        'text',
        width / 2,
        12,
        key
          ? fitted(`${nameOf(film, seeker)} looks up key ${key.slice(0, 6)}…`, width, 13, true)
          : 'ID prefixes',
        { anchor: 'middle', bold: Boolean(key), size: 13 },
      );
      leaves.forEach(({ node, id }, nth) => {
        const x = 8 + (nth + 0.5) * pitch,
          look = lookOf(film, node, now),
          y = bottom + (isTight && nth % 2 ? 42 : 24);
        const has = linesOf(film, node, now.event, [stored]).length > 0;
        const box = squareAt({ x, y: bottom, r: 9 });
        const style = {
          ...look.style,
          ...(has && !look.isStill && { fill: 'green' }),
          ...(passedOver.includes(look.name) && STATES.harm),
        };
        sheet.rect('front', box.x, box.y, box.w, box.h, { ...style, r: cornerOf(box) });

        const turn =
          table?.kind === 'table'
            ? table.rows.findIndex(([peer]) => peer === `n${node + 1}`)
            : asked.indexOf(id);
        if (turn >= 0 && hasOrder) sheet.number(x, bottom - 17, turn + 1);
        pill(sheet, x, y, look.name, {
          fill: look.halo ? 'grid' : 'page',
          bold: node === seeker,
          within: width,
          room: isTight ? 2 * pitch + 6 : pitch + 6,
        });
        now.places.push({ x: x - pitch / 2, y: bottom - 12, w: pitch, h: y - bottom + 22, node });
      });

      const legend = [
        hasValues && 'green: has the value',
        hasOrder ? '❶❷❸: lookup order' : 'red: the better match, which was ranked lower',
      ];
      const text = legend.filter(Boolean).join(' · ');
      sheet.text('text', width / 2, bottom + (isTight ? 72 : 52), text, {
        anchor: 'middle',
        fill: 'muted',
      });
    },
  };
}
