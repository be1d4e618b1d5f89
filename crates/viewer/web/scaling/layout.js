/** Places tiers and machines. Requests flow from top to bottom, and regions sit side by side. */
import { TIERS, controlsOf } from './tiers.js';

/**
 * @typedef {{ x: number, y: number }} Point
 * @typedef {Point & { w: number, h: number }} Box
 * @typedef {Box & { lane: number }} Cell A machine, and the height of the queue above it.
 * @typedef {Box & { tier: Scaling.Tier, region: number, machines: number[] }} Card
 * One tier in one region. Without machines, it is a slot where the reader can add the tier.
 * @typedef {{ width: number, height: number, cards: Card[], cells: Cell[] }} Layout
 * @typedef {Partial<Record<Scaling.Tier, number[]>>} Plan
 * Each tier's left, top, width and height, as percentages of its region.
 */

/** These tiers hold several machines. In the others, the card is the machine. */
export const GROUPS = ['app', 'database', 'cache', 'worker'];
/** A region narrower than this puts its database in a row of its own. */
const NARROW = 300;
const PADDING = 4;
const SERVICE_WIDTH_MAX = 170;

/** @type {(box: Box) => Point} */
export const centre = ({ x, y, w, h }) => ({ x: x + w / 2, y: y + h / 2 });

/** A group's caption has a second line if there is room. @type {(card: Box) => number} */
export const captionHeight = ({ w, h }) => (w < 330 && h > 62 ? 31 : 18);

/**
 * @type {(board: Scaling.Board, controls: Scaling.Control[], width: number, height: number) =>
 * Layout}
 */
export function layOut(board, controls, width, height) {
  const tiers = /** @type {Scaling.Tier[]} */ (Object.keys(TIERS)).filter(
    tier => controlsOf(controls, tier).length || board.machines.some(it => it.tier === tier),
  );
  const span = width / board.regions.length,
    plan = span < NARROW ? narrowPlan() : widePlan(tiers);
  /** @type {Layout} */
  const layout = { width, height, cards: [], cells: [] };
  for (const region of board.regions.keys()) {
    /** @type {(area: number[]) => Box} */
    const place = ([left, top, w, h]) => ({
      // The second region is a mirror image, so that the two databases are neighbours.
      x: region * span + PADDING + ((region ? 100 - left - w : left) * (span - 2 * PADDING)) / 100,
      y: (top * height) / 100,
      w: (w * (span - 2 * PADDING)) / 100,
      h: (h * height) / 100,
    });
    for (const tier of tiers) {
      const machines = board.machines.flatMap((it, index) =>
        it.tier === tier && it.region === region ? [index] : []);
      const card = { ...place(plan[tier] ?? []), tier, region, machines };
      if (!GROUPS.includes(tier) && card.w > SERVICE_WIDTH_MAX) {
        Object.assign(card, { x: centre(card).x - SERVICE_WIDTH_MAX / 2, w: SERVICE_WIDTH_MAX });
      }
      if (machines.length) placeMachines(layout.cells, card, board);
      if (machines.length || (!region && tier !== 'worker')) layout.cards.push(card);
      else if (tier === 'app' && controls.some(({ id }) => id === 'region')) {
        layout.cards.push({ ...card, tier: 'users' });
      }
    }
  }
  return layout;
}

/** @type {(tiers: Scaling.Tier[]) => Plan} */
function widePlan(tiers) {
  const front = {
    users: [30, 1, 40, 10],
    cdn: [0, 21, 27, 10],
    balancer: [33, 21, 34, 10],
    storage: [73, 21, 27, 10],
    app: [0, 38, 100, 25],
  };
  if (tiers.includes('queue')) {
    const jobs = { queue: [0, 68, 24, 9], worker: [0, 80, 24, 19] };
    return { ...front, ...jobs, cache: [27, 68, 26, 31], database: [56, 68, 44, 31] };
  }
  if (tiers.includes('cache')) {
    return { ...front, cache: [0, 70, 38, 29], database: [42, 70, 58, 29] };
  }
  return { ...front, app: [4, 38, 92, 31], database: [20, 75, 60, 24] };
}

/** @type {() => Plan} */
const narrowPlan = () => ({
  users: [10, 1, 80, 10],
  cdn: [0, 16, 26, 9],
  balancer: [29, 16, 42, 9],
  storage: [74, 16, 26, 9],
  app: [0, 28, 100, 20],
  queue: [0, 51, 45, 8],
  worker: [0, 60, 45, 12],
  cache: [55, 51, 45, 21],
  database: [0, 75, 100, 24],
});

/** @type {(cells: Cell[], card: Card, board: Scaling.Board) => void} */
function placeMachines(cells, card, board) {
  if (!GROUPS.includes(card.tier)) {
    for (const index of card.machines) cells[index] = { ...card, lane: card.h / 2 };
    return;
  }
  const shardOf = (/** @type {number} */ index) => board.machines[index].shard,
    machines = card.machines.toSorted((a, b) => shardOf(a) - shardOf(b)),
    shards = card.tier === 'database' ? new Set(machines.map(shardOf)).size : 1,
    room = { w: card.w - 2 * PADDING, h: card.h - captionHeight(card) - PADDING };
  const grids = machines.map((_, nth) => {
    const columns = nth + 1,
      rows = Math.ceil(machines.length / columns);
    return { columns, rows, w: Math.min(room.w / columns, 124), h: room.h / rows };
  });
  const size = (/** @type {typeof room} */ { w, h }) => Math.min(w, h * 1.2);
  // Each shard gets a column, with its primary at the top.
  const { columns, rows, w, h } =
    shards > 1 ? grids[shards - 1] : grids.reduce((a, b) => (size(b) > size(a) ? b : a));
  const gap = Math.max(3, w * 0.12),
    lane = h * (h < 24 ? 0.25 : 0.36);
  machines.forEach((index, nth) => {
    const column = shards > 1 ? Math.floor(nth / rows) : nth % columns,
      row = shards > 1 ? nth % rows : Math.floor(nth / columns);
    const x = centre(card).x + (column - columns / 2) * w + gap / 2;
    cells[index] = { x, y: card.y + 2 + row * h + lane, w: w - gap, h: h - lane, lane };
  });
}
