/** A ring of ids on the board, with each node at its place, and the latest look-up on its way. */
import { fitted } from './text.js';
import { visible } from './words.js';

const RADIUS = 84,
  HEAD = 20,
  MARGIN = 34;
/** The smallest angle between two names. */
const APART = 0.3;

/** @typedef {Extract<NodeShape, { kind: 'ring' }> | null} Ring */

/** @type {(place: number) => number} */
const angle = place => (place / 65536) * 2 * Math.PI;

/** Moves angles apart until their names have room. @type {(angles: number[]) => number[]} */
function spread(angles) {
  const all = angles.map((at, node) => ({ at, node })).sort((a, b) => a.at - b.at);
  for (let round = 0; round < 200; round++) {
    all.forEach((one, nth) => {
      const next = all[(nth + 1) % all.length];
      const lack = APART - (next.at - one.at + (nth + 1 === all.length ? 2 * Math.PI : 0));
      if (lack > 0) [one.at, next.at] = [one.at - lack / 2, next.at + lack / 2];
    });
  }
  return all.sort((a, b) => a.node - b.node).map(({ at }) => at);
}

/** @type {(column: Column, width: number) => Block} */
export function ring({ name, parts }, width) {
  const places = parts.map(
    ({ values }) => /** @type {Ring | undefined} */ (values.find(Boolean))?.me ?? 0,
  );
  const names = spread(places.map(angle));
  return {
    height: HEAD + 2 * (RADIUS + MARGIN),
    draw(sheet, x, y, { event, isDown }) {
      /** @type {(at: number, radius?: number) => [number, number]} */
      const point = (at, radius = RADIUS) => [
        x + width / 2 + Math.sin(at) * radius,
        y + HEAD + RADIUS + MARGIN - Math.cos(at) * radius,
      ];
      const rings = parts.map(part => /** @type {Ring} */ (part.at(event)));
      const seeker = rings
        .map((_, node) => node)
        .filter(node => (rings[node]?.target ?? null) !== null)
        .sort((a, b) => parts[b].changed(event) - parts[a].changed(event))[0];
      const title =
        seeker === undefined ? '' : ` · n${seeker + 1} looks up ◆ by asking in this order`;
      sheet.text('text', x, y + 8, fitted(visible(name, 20) + title, width), { fill: 'muted' });
      sheet.disc('back', ...point(0, 0), RADIUS, { stroke: 'rule', width: 2 });
      const { me = 0, known = [], target = null } = rings[seeker] ?? {};
      places.forEach((place, node) => {
        const isAsked = known.includes(place),
          fill = isDown(node) ? 'bad' : isAsked ? 'plum' : 'muted';
        sheet.lines('lines', [...point(angle(place)), ...point(names[node], RADIUS + 9)], {
          stroke: 'rule',
        });
        sheet.disc('front', ...point(angle(place)), 4, { fill: node === seeker ? 'ink' : fill });
        sheet.text('text', ...point(names[node], RADIUS + 22), `n${node + 1}`, {
          fill: node === seeker ? 'ink' : fill,
          bold: isAsked || node === seeker,
          anchor: 'middle',
        });
      });
      if (target === null) return;
      const inner = spread(known.slice(0, 9).map(angle)),
        from = point(angle(me));
      inner.forEach((at, nth) => {
        const isLast = nth + 1 === known.length;
        sheet.lines('lines', [...from, ...point(angle(known[nth]))], {
          stroke: 'plum',
          width: isLast ? 2.5 : 1,
        });
        sheet.number(...point(at, RADIUS - 18), nth + 1);
      });
      const [left, top] = point(angle(target));
      sheet.areas(
        'text',
        [left - 8, top, left, top - 8, left + 8, top, left - 8, top, left, top + 8, left + 8, top],
        'ink',
      );
    },
  };
}
