/** Where everything is in the story's drawing, which is 366 units wide and 440 high. */
import { ALICE, BOB, CROWD, DELHI, LIMA, PARIS, QUITO, TOKYO } from './cast.js';

export const MIDDLE = 183;
export const RECEIPT_TOP = 364;
/** Messages start and end this far inside a box. */
const INSET = 6;
/** Messages in opposite directions pass each other at twice this distance. */
const LANE = 11;

/** For each number of servers: their size, the size of their text, and their centres. */
const SERVERS = [
  { w: 190, h: 116, scale: 1.4, centres: { [PARIS]: [MIDDLE, 96] } },
  { w: 134, h: 104, scale: 1.1, centres: { [PARIS]: [69, 126], [TOKYO]: [297, 126] } },
  {
    w: 118,
    h: 80,
    scale: 1,
    centres: { [PARIS]: [61, 200], [TOKYO]: [305, 200], [LIMA]: [MIDDLE, 60] },
  },
  {
    w: 118,
    h: 52,
    scale: 1,
    centres: { [PARIS]: [61, 220], [TOKYO]: [305, 220], [LIMA]: [305, 84], [QUITO]: [61, 84] },
  },
  {
    w: 118,
    h: 52,
    scale: 1,
    centres: {
      [PARIS]: [72, 226],
      [TOKYO]: [294, 226],
      [LIMA]: [MIDDLE, 30],
      [QUITO]: [61, 112],
      [DELHI]: [305, 112],
    },
  },
];

/** The box of each node. @type {(serverCount: number, hasBob: boolean) => Footprint[]} */
export function layoutOf(serverCount, hasBob) {
  const { centres, ...size } = SERVERS[serverCount - 1];
  const scale = hasBob ? 1 : 1.3;
  /** @param {number} x */
  const person = x => ({ x, y: RECEIPT_TOP - 40 * scale, w: 54 * scale, h: 70 * scale, scale });

  const boxes = [];
  boxes[ALICE] = person(hasBob ? 61 : MIDDLE);
  boxes[BOB] = person(305);
  boxes[CROWD] = person(MIDDLE);
  for (const [node, [x, y]] of Object.entries(centres)) boxes[Number(node)] = { x, y, ...size };
  return boxes;
}

/**
 * Where the way between two nodes starts and ends.
 * @type {(boxes: Footprint[], from: number, to: number) => [Coordinates, Coordinates]}
 */
export function endsOf(boxes, from, to) {
  const [lower, upper] = [Math.min(from, to), Math.max(from, to)];
  const isTriangle = boxes.length === LIMA + 1;
  if (!isTriangle || upper !== LIMA || lower < PARIS) {
    return [edge(boxes[from], boxes[to]), edge(boxes[to], boxes[from])];
  }

  // Between the nearest corners, there would be no room for a message.
  const inward = Math.sign(MIDDLE - boxes[lower].x);
  const top = { x: boxes[lower].x + inward * 12, y: boxes[lower].y - boxes[lower].h / 2 + INSET };
  const side = { x: MIDDLE - inward * (boxes[LIMA].w / 2 - INSET), y: boxes[LIMA].y };
  return from === lower ? [top, side] : [side, top];
}

/** A point on a message's way. @type {(boxes: Footprint[], letter: Letter) => Coordinates} */
export function along(boxes, { from, to, share }) {
  const [start, end] = endsOf(boxes, from, to);
  const [dx, dy] = [end.x - start.x, end.y - start.y];
  const side = LANE / Math.hypot(dx, dy);

  return { x: start.x + dx * share - dy * side, y: start.y + dy * share + dx * side };
}

/**
 * The centre, the length and the angle of a line.
 * @type {(start: Coordinates, end: Coordinates) => Coordinates & { length: number, angle: number }}
 */
export function lineBetween(start, end) {
  const [dx, dy] = [end.x - start.x, end.y - start.y];
  const centre = { x: start.x + dx / 2, y: start.y + dy / 2 };

  return { ...centre, length: Math.hypot(dx, dy), angle: Math.atan2(dy, dx) };
}

/**
 * Where the line towards a point leaves a box.
 * @type {(box: Footprint, target: Coordinates) => Coordinates}
 */
export function edge({ x, y, w, h }, target) {
  const [dx, dy] = [target.x - x, target.y - y];
  const share = Math.min((w / 2 - INSET) / Math.abs(dx), (h / 2 - INSET) / Math.abs(dy));

  return { x: x + dx * share, y: y + dy * share };
}
