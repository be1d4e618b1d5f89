/**
 * Consistent hashing: the arcs that each node owns, and the keys on them. The arguments are two
 * ring shapes, in which a node lists its points, and the hashes of the keys that it stores. With
 * `scale`, each quarter of a turn has a label.
 */
import { IDENTITIES } from '../../vocabulary.js';
import { plural } from '../../words.js';
import { eventAt, nameOf } from '../film.js';
import { people } from './captions.js';
import { NARROW, arc, centred, pill, server, stack } from './marks.js';

const TURN = 65536,
  R = 112,
  ROW = 34;
/** Neighbouring arcs have no labels, so a fifth server must not repeat a colour. */
const TONES = [...IDENTITIES.map(({ stroke }) => stroke), 'edge'];
const QUARTERS = [0, 0.25, 0.5, 0.75];
/** The share of a turn on each side of a point that its server's name may cover. */
const LABEL = 0.06;

/** @type {(setting: Setting) => Drawing} */
export const hashRing = setting => stack([people(setting), centred(setting, 660, drawing)], 0);

/**
 * The places in a ring shape, each with its node.
 * @type {(film: Film, name: string, event: number) => number[][]}
 */
const placesOf = ({ states }, name, event) =>
  (states.shape.get(name) ?? [])
    .flatMap((part, node) => {
      const shape = part.at(event);
      return shape?.kind === 'ring' ? shape.known.map(place => [Number(place) / TURN, node]) : [];
    })
    .sort((a, b) => a[0] - b[0]);

/** @type {(setting: Setting) => Drawing} */
function drawing({ film, width, args: [pointName, keyName, option] }) {
  const nodes = (film.states.shape.get(pointName) ?? []).flatMap((part, node) =>
    part.events.length ? [node] : [],
  );
  const isWide = width >= NARROW,
    centre = { x: isWide ? R + 70 : width / 2, y: R + 30, r: R };
  const list = isWide
    ? { x: 2 * R + 150, y: centre.y - (nodes.length * ROW) / 2 }
    : { x: 4, y: 2 * R + 62 };
  /** @type {(node: number) => string} */
  const tone = node => TONES[nodes.indexOf(node) % TONES.length];
  /** @type {(at: number, r: number) => [number, number]} */
  const point = (at, r) => [
    centre.x + Math.sin(at * 2 * Math.PI) * r,
    centre.y - Math.cos(at * 2 * Math.PI) * r,
  ];
  return {
    height: Math.max(2 * R + 60, list.y + nodes.length * ROW),
    draw(sheet, now) {
      const [points, keys] = [pointName, keyName].map(name => placesOf(film, name, now.event));
      const before = new Map(
        placesOf(film, keyName, eventAt(film, now.from)).map(([at, node]) => [at, node]),
      );
      const shares = new Map(nodes.map(node => [node, 0]));
      points.forEach(([at, node], nth) => {
        const from = nth ? points[nth - 1][0] : points[points.length - 1][0] - 1;
        shares.set(node, (shares.get(node) ?? 0) + at - from);
        sheet.lines('bars', arc(centre, from, at), { stroke: tone(node), width: 9 });
        if (points.length > 40) return;
        sheet.lines('front', [...point(at, R - 9), ...point(at, R + 11)], {
          stroke: 'ink',
          width: 2,
        });
        if (points.length === nodes.filter(it => points.some(([, own]) => own === it)).length) {
          pill(sheet, ...point(at, R + 21), nameOf(film, node), {
            stroke: tone(node),
            bold: true,
            within: width,
          });
        }
      });

      const uncovered = QUARTERS.filter(at => points.every(([own]) => Math.abs(own - at) > LABEL));
      for (const at of option === 'scale' ? uncovered : []) {
        const place = point(at, at % 0.5 ? R + 28 : R + 20);
        sheet.text('back', ...place, `${at * 100}%`, { anchor: 'middle', fill: 'muted' });
      }

      let level = 0;
      const moved = keys.filter(([at, node], nth) => {
        level = nth && at - keys[nth - 1][0] < 0.024 ? (level + 1) % 3 : 0;
        const place = point(at, R - 20 - level * 13),
          hasMoved = before.has(at) && before.get(at) !== node;
        const [x, y] = place;
        sheet.rect('front', x - 4, y - 4, 8, 8, { fill: tone(node) });
        if (hasMoved) sheet.rect('front', x - 6.5, y - 6.5, 13, 13, { stroke: 'ink', width: 1.5 });
        return hasMoved;
      });
      const change = moved.length ? `${moved.length} of ${keys.length} moved` : '';
      const lines = ['squares are keys', change];
      lines.forEach((text, nth) =>
        sheet.text('text', centre.x, centre.y - 8 + nth * 18, text, {
          anchor: 'middle',
          bold: nth > 0,
        }),
      );
      nodes.forEach((node, nth) => {
        const y = list.y + nth * ROW,
          share = shares.get(node) ?? 0,
          room = width - list.x - 76;
        const count = keys.filter(([, own]) => own === node).length;
        server(sheet, film, node, now, { x: list.x, y, w: 64, h: 26 });
        sheet.rect('bars', list.x + 72, y + 18, room * share, 7, { fill: tone(node), r: 3 });
        sheet.text(
          'text',
          list.x + 72,
          y + 8,
          share
            ? `${Math.round(share * 100)} % of the ring, ${plural(count, 'key')}`
            : 'not a member',
          { fill: share ? 'ink' : 'muted' },
        );
      });
    },
  };
}
