/** Draws the shop: its servers with their ledgers and queues, and the links between them. */
import { CROWD, LIMA, NAMES, PARIS, REMEDY } from './cast.js';
import { MIDDLE, endsOf, lineBetween } from './layout.js';
import { part } from './parts.js';
import { timeOfDay } from './snapshot.js';

/** For each number of servers, how many entries fit into one of them. */
const ROWS_MAX = [4, 4, 3, 1, 1];
/** @type {Record<string, string>} */
const UNSOLD = { taken: 'sold out', owned: 'has it' };

/** @type {(state: Snapshot, boxes: Footprint[], look: ShopLook) => DrawnPart[]} */
export function serverParts(state, boxes, look) {
  const links = linksOf(state.servers.length).map(pair => link(state, boxes, pair));
  const cards = state.servers.map(server => card(state, server, boxes[server.node], look));
  const leaders = state.servers.filter(server => look.hasCrowd && server.role === 'leader');
  const queues = leaders.map(server => queue(state, server, boxes[server.node]));

  return [...majorities(state, look), ...links, ...cards, ...queues];
}

/**
 * The two majorities that share Tokyo, for as long as Lima lacks the sale.
 * @type {(state: Snapshot, look: ShopLook) => DrawnPart[]}
 */
function majorities({ servers }, { showsOverlap }) {
  if (!showsOverlap || servers[LIMA - PARIS].entries.length > 0) return [];

  return [
    part(['majority', 'holders'], { key: 1, x: MIDDLE, y: 204, w: 372, h: 132 }, 'have the sale'),
    part(['majority', 'voters'], { key: 2, x: 246, y: 124, w: 249, h: 252 }, 'will vote'),
  ];
}

/** Every pair of servers. @type {(count: number) => [number, number][]} */
export function linksOf(count) {
  const nodes = Array.from({ length: count }, (_, index) => PARIS + index);
  return nodes.flatMap(one =>
    nodes.filter(other => one < other).map(other => /** @type {[number, number]} */ ([one, other])),
  );
}

/** @type {(state: Snapshot, pair: [number, number]) => boolean} */
export const isCut = ({ cuts }, [one, other]) =>
  cuts.has(`${one} ${other}`) || cuts.has(`${other} ${one}`);

/** @type {(state: Snapshot, boxes: Footprint[], pair: [number, number]) => DrawnPart} */
function link(state, boxes, pair) {
  const place = lineBetween(...endsOf(boxes, ...pair));

  return part(['wire', isCut(state, pair) && 'cut'], { key: pair, ...place });
}

/** @type {(state: Snapshot, server: Server, box: Footprint, look: ShopLook) => DrawnPart} */
function card(shop, server, box, look) {
  const { remedies, servers } = shop;
  const { node, isDown, role, entries, timer } = server;
  const name = servers.length === 1 ? 'Shop' : NAMES[node];
  const state = isDown ? 'down' : role === 'follower' ? '' : role;
  const clock = isDown ? '' : clockOf(server, remedies, look);

  const rowsMax = ROWS_MAX[servers.length - 1];
  const rows = entries.map((entry, index) => {
    const repeats = entries.slice(0, index).filter(({ id }) => id === entry.id).length;
    return row(shop, entry, repeats, look);
  });
  return part(
    ['server', state, NAMES[node].toLowerCase(), `of-${servers.length}`],
    { key: node, ...box },
    part('head', null, part('name', null, name), part('state', null, state)),
    part('ledger', null, ...rows.slice(-rowsMax)),
    clock !== '' &&
      part(['clock', server.isSkewed && 'skewed', remedies >= REMEDY.term && 'term'], null, clock),
    timer !== undefined && part('timer', { left: timer }),
  );
}

/**
 * The number by which a server orders things.
 * @type {(server: Server, remedies: number, look: ShopLook) => string}
 */
function clockOf({ wallMs, counter, term }, remedies, { hidesClocks }) {
  if (remedies === REMEDY.copy && !hidesClocks) return timeOfDay(wallMs);
  if (remedies === REMEDY.lamportClock) return `counter ${counter}`;

  return remedies >= REMEDY.term ? `term ${term}` : '';
}

/** @type {(state: Snapshot, entry: LedgerEntry, repeats: number, look: ShopLook) => DrawnPart} */
function row({ remedies, servers }, entry, repeats, look) {
  const { id, node, outcome, seat, isConfirmed } = entry;
  // If ledgers differ, one server can sell a seat that another knows to be taken.
  const copies = servers.flatMap(({ entries }) => entries.filter(other => other.id === id));
  const isSold =
    outcome === 'paid' || copies.some(copy => copy.isConfirmed && copy.outcome === 'paid');
  const isHarm = outcome === 'denied' || (isSold && (repeats > 0 || outcome === 'taken'));

  const what = isSold ? `seat ${seat}` : (UNSOLD[outcome] ?? 'refund');
  const words = outcome ? `${NAMES[node]}: ${what}` : '(blank)';
  const number = numberOf(entry, remedies, look);

  return part(
    ['entry', !isConfirmed && 'waiting', isHarm && 'harm', outcome !== 'paid' && 'idle'],
    { key: `${id} ${repeats}` },
    number !== '' && part(['number', remedies >= REMEDY.log && 'index'], null, number),
    part('what', null, words),
  );
}

/** @type {(entry: LedgerEntry, remedies: number, look: ShopLook) => string} */
function numberOf({ id, stamp, index }, remedies, { hidesClocks }) {
  if (remedies === REMEDY.requestId) return `#${id}`;
  if (remedies === REMEDY.copy) return hidesClocks ? `#${id}` : timeOfDay(stamp);
  if (remedies === REMEDY.lamportClock) return String(stamp);

  return remedies >= REMEDY.log ? index : '';
}

/**
 * Whoever has stopped waiting leaves a hollow dot.
 * @type {(state: Snapshot, server: Server, box: Footprint) => DrawnPart}
 */
function queue({ remedies, crowd, customers }, server, { x, y, w, h }) {
  /** @type {(order: Server['queue'][number]) => boolean} */
  const isWanted = ({ id, node }) =>
    node === CROWD ? crowd.waiting.includes(id) : customers[node].pending.some(it => it.id === id);
  const dots = server.queue.map((order, index) =>
    part(['dot', NAMES[order.node].toLowerCase(), !isWanted(order) && 'gone'], { key: index }),
  );

  const isOnRight = x > MIDDLE;
  return part(
    ['queue', remedies >= REMEDY.boundedQueue && 'bounded', isOnRight && 'mirrored'],
    { key: server.node, x: isOnRight ? x + w / 2 : x - w / 2, y: y + h / 2 + 5 },
    ...dots,
  );
}
