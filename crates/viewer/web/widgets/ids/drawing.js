/** Draws the bits of the latest ID, each server's recent IDs, and the inserts on each shard. */
import { svg } from '../frame.js';
import { SHARD_COUNT, hasHotShard } from './model.js';
import { format, hasClock, width } from './schemes.js';

/** @import { Order, Shop } from './model.js' */
/** @import { Field, Scheme } from './schemes.js' */
/** @typedef {{ hasBits: boolean, hasShards: boolean }} Parts What to draw besides the servers. */
/** @typedef {[percent: number, pixels: number]} Point */

const BITS_HEIGHT = 16;
const SERVER_TOP = 44;
const SERVER_HEIGHT = 160;
const LINES = 8;
const LINE_HEIGHT = 15.5;
const SHARD_TOP = 256;
const SHARD_HEIGHT = 62;
const SHARD_PERCENT = 100 / SHARD_COUNT;
const TRAVEL_MS = 700;
const GAP_MS = 90;

/** @param {number} server */
const serverCenter = server => 25 + 50 * server;

/** @param {number} shard */
const shardCenter = shard => (shard + 0.5) * SHARD_PERCENT;

/** @type {(shop: Shop, parts: Parts) => SVGElement} */
export function drawing(shop, { hasBits, hasShards }) {
  const top = hasBits ? 0 : SERVER_TOP - 2;
  const bottom = hasShards ? SHARD_TOP + SHARD_HEIGHT + 18 : SERVER_TOP + SERVER_HEIGHT + 2;
  const label = hasShards ? 'Two servers above four shards' : 'Two servers and their order IDs';

  return svg('svg', { width: '100%', height: bottom - top, role: 'group', 'aria-label': label },
    hasBits && layout(shop.scheme, shop.orders.at(-1)?.id ?? shop.oldIds.at(-1)),
    svg('g', { transform: `translate(0 ${-top})` },
      shop.servers.map((_, server) => serverBox(shop, server))),
    hasShards && [
      paths(shop.orders.slice(-LINES)),
      shop.inserts.map((_, shard) => shardBox(shop, shard)),
      axis(shop.settings.isHashed ? 'hashes' : 'IDs'),
    ]);
}

/** Sends each order to its shard. @type {(picture: SVGElement, orders: Order[]) => void} */
export function animate(picture, orders) {
  for (const [position, order] of orders.entries()) {
    const token = svg('circle', { r: 6, class: order.isDuplicate ? 'token duplicate' : 'token' });
    const transform = [
      `translate(${serverCenter(order.server)}%, ${SERVER_TOP + SERVER_HEIGHT}px)`,
      `translate(${shardCenter(order.shard)}%, ${SHARD_TOP}px)`,
    ];
    picture.append(token);
    token.animate({ transform, opacity: [1, 1] },
      { duration: TRAVEL_MS, delay: position * GAP_MS, easing: 'ease-in-out' });
  }
}

/**
 * One band per field, with a mark for each bit that is 1.
 * @type {(scheme: Scheme, id?: bigint) => SVGElement}
 */
function layout(scheme, id) {
  const total = width(scheme);
  const percent = (/** @type {number} */ bits) => 100 * bits / total;
  let offset = 0;
  const bands = scheme.fields.map(field => {
    offset += field.bits;
    return band(field, percent(offset - field.bits), percent(field.bits));
  });
  const digits = [...(id ?? 0n).toString(2).padStart(total, '0')];
  const marks = digits.map((digit, position) => digit === '1' && svg('rect', {
    x: `${percent(position + 0.2)}%`, y: 4, width: `${percent(0.6)}%`, height: BITS_HEIGHT - 8,
  }));
  return svg('g', { class: 'layout' }, bands, svg('g', { class: 'bits' }, marks));
}

/** @type {(field: Field, left: number, percent: number) => SVGElement} */
function band({ source, bits }, left, percent) {
  const middle = left + percent / 2;
  const hasLabel = source !== 'fixed';
  return svg('g', { class: `field ${source}` },
    svg('rect', { x: `${left}%`, width: `${percent}%`, height: BITS_HEIGHT }),
    hasLabel && svg('text', { x: `${middle}%`, y: BITS_HEIGHT + 15 },
      source, svg('tspan', { class: percent < 25 ? 'optional' : null }, `: ${bits} bits`)));
}

/** @param {Order[]} orders */
const paths = orders => orders.map(({ server, shard }) => svg('line', {
  x1: `${serverCenter(server)}%`, y1: SERVER_TOP + SERVER_HEIGHT,
  x2: `${shardCenter(shard)}%`, y2: SHARD_TOP, class: 'path',
}));

/** @type {(shop: Shop, server: number) => SVGElement} */
function serverBox({ scheme, servers, orders, oldIds }, server) {
  const x = serverCenter(server);
  const { clockMs } = servers[server];
  const repeated = new Set(orders.filter(order => order.isDuplicate).map(order => order.id));
  const old = oldIds.filter((_, nth) => nth % servers.length === server).slice(-LINES / 2);
  const added = orders.filter(order => order.server === server).map(order => order.id);
  const recent = [...old, ...added].slice(-LINES);
  const clock = svg('tspan', { class: clockMs < servers[0].clockMs ? 'clock behind' : 'clock' },
    ` · ${new Date(clockMs).toISOString().slice(11, -1)}`);
  return svg('g', { class: 'server' },
    svg('rect', { x: `${x - 24.4}%`, y: SERVER_TOP, width: '48.8%',
      height: SERVER_HEIGHT, rx: 14 }),
    svg('text', { x: `${x}%`, y: SERVER_TOP + 19, class: 'name' },
      `Server ${'AB'[server]}`, hasClock(scheme) && clock),
    recent.map((id, line) => idLine([x, SERVER_TOP + 40 + line * LINE_HEIGHT],
      format(scheme, id), repeated.has(id), old.includes(id))));
}

/**
 * A phone has no room for a whole UUID, so the stylesheet hides its end there.
 * @type {(point: Point, id: string, isRepeated: boolean, isOld: boolean) => SVGElement}
 */
function idLine([x, y], id, isRepeated, isOld) {
  const isLong = id.length > 20;
  const content = isLong
    ? [id.slice(0, 18), svg('tspan', { class: 'optional' }, id.slice(18)),
      svg('tspan', { class: 'ellipsis' }, '…')]
    : id;
  const classes = ['id', isRepeated && 'duplicate', isOld && 'old'].filter(Boolean).join(' ');
  return svg('text', { x: `${x}%`, y, class: classes }, content, isRepeated && ' ✗');
}

/** A shard fills up with its share of the inserts. @param {Shop} shop @param {number} shard */
function shardBox(shop, shard) {
  const x = shardCenter(shard);
  const count = shop.inserts[shard];
  const level = count && SHARD_HEIGHT * count / shop.orders.length;
  const box = (/** @type {number} */ height, /** @type {string} */ className) => svg('rect', {
    x: `${x - SHARD_PERCENT / 2 + 0.6}%`, y: SHARD_TOP + SHARD_HEIGHT - height,
    width: `${SHARD_PERCENT - 1.2}%`, height, class: className,
  });
  return svg('g', { class: count && hasHotShard(shop) ? 'shard hot' : 'shard' },
    box(level, 'level'),
    box(SHARD_HEIGHT, 'outline'),
    text([x, SHARD_TOP + 22], `Shard ${shard + 1}`, 'name'),
    text([x, SHARD_TOP + 40], count === 1 ? '1 insert' : `${count} inserts`));
}

/** @param {string} keys */
const axis = keys => [
  text([0.6, SHARD_TOP + SHARD_HEIGHT + 15], `← lowest ${keys}`, 'label start'),
  text([99.4, SHARD_TOP + SHARD_HEIGHT + 15], `highest ${keys} →`, 'label end'),
];

/** @type {(point: Point, content: string, className?: string) => SVGElement} */
const text = ([x, y], content, className) =>
  svg('text', { x: `${x}%`, y, class: className }, content);
