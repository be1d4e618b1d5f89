/** Where everything is in the story's drawing, which is 366 units wide and 440 high. */
import { ALICE, BOB, CROWD, LIMA, PARIS, TOKYO } from './cast.js';

export const MIDDLE = 183;
export const RECEIPT_TOP = 364;
const PEOPLE_Y = 322;
const CARD = { w: 118, h: 96 };
/** Messages start and end this far inside a box. */
const INSET = 6;
/** Messages in opposite directions pass each other at twice this distance. */
const LANE = 11;

/** For each number of servers, their size and their centres. */
const SERVERS = [
  { scale: 1.4, centres: { [PARIS]: [MIDDLE, 86] } },
  { scale: 1.12, centres: { [PARIS]: [68, 104], [TOKYO]: [298, 104] } },
  { scale: 1, centres: { [PARIS]: [61, 186], [TOKYO]: [305, 186], [LIMA]: [MIDDLE, 64] } },
];

/** The box of each node. @type {(serverCount: number, hasBob: boolean) => Footprint[]} */
export function layoutOf(serverCount, hasBob) {
  const { scale, centres } = SERVERS[serverCount - 1];
  /** @param {number} x */
  const person = x => ({ x, y: PEOPLE_Y, w: 52, h: 72, scale: 1 });

  const boxes = [];
  boxes[ALICE] = person(hasBob ? 61 : MIDDLE);
  boxes[BOB] = person(305);
  boxes[CROWD] = person(MIDDLE);
  for (const [node, [x, y]] of Object.entries(centres)) {
    boxes[Number(node)] = { x, y, w: CARD.w * scale, h: CARD.h * scale, scale };
  }
  return boxes;
}

/**
 * A point on a message's way.
 * @type {(from: Footprint, to: Footprint, share: number) => Coordinates}
 */
export function along(from, to, share) {
  const [start, end] = [edge(from, to), edge(to, from)];
  const [dx, dy] = [end.x - start.x, end.y - start.y];
  const side = LANE / Math.hypot(dx, dy);

  return { x: start.x + dx * share - dy * side, y: start.y + dy * share + dx * side };
}

/** @type {(one: Coordinates, other: Coordinates) => Coordinates} */
export const midpoint = (one, other) => ({ x: (one.x + other.x) / 2, y: (one.y + other.y) / 2 });

/**
 * Where the line towards a point leaves a box.
 * @type {(box: Footprint, target: Coordinates) => Coordinates}
 */
function edge({ x, y, w, h }, target) {
  const [dx, dy] = [target.x - x, target.y - y];
  const share = Math.min((w / 2 - INSET) / Math.abs(dx), (h / 2 - INSET) / Math.abs(dy));

  return { x: x + dx * share, y: y + dy * share };
}
