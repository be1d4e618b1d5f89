/** Draws the app above its shards, and moves requests and index updates between them. */
import { svg } from '../frame.js';
import { SHARDS, SLOW_MS, rowShard } from './model.js';

/** @import { Child } from '../../dom.js' */
/** @import { Database, Result, Shard, Trip, User } from './model.js' */
/** @typedef {[percent: number, pixels: number]} Point */

const COLUMN_PERCENT = 100 / SHARDS.length;
const APP_BOTTOM = 36;
const SHARD_TOP = 124;
const INDEX_TOP = 196;
const SHARD_BOTTOM = 258;
const UPDATE_Y = 282;
const LINE_HEIGHT = 17;
const TRAVEL_MS = 450;
const STALL_MS = 1600;

/** @param {number} shard */
const center = shard => (shard + 0.5) * COLUMN_PERCENT;

/** Where a shard's link leaves the app. @type {(shard: number) => Point} */
const port = shard => [50 + (center(shard) - 50) / 3, APP_BOTTOM];

/**
 * @param {Database} database
 * @param {string} caption What the app is doing.
 * @param {Result} [result] A finished request, whose responses stay on the links.
 */
export function drawing(database, caption, result) {
  const trips = result?.rounds.flat() ?? [];
  const label = 'An app and four shards, each with rows and index entries';
  return svg('svg', { width: '100%', height: 298, role: 'group', 'aria-label': label },
    SHARDS.map(shard => link(shard, trips.filter(trip => trip.shard === shard))),
    svg('rect', { class: 'app', x: '24%', y: 1, width: '52%', height: APP_BOTTOM, rx: 10 }),
    text([50, 24], caption, 'caption'),
    database.shards.map((shard, number) =>
      shardBox(shard, number, database.slow.has(number), result?.email)),
    updates(database));
}

/** Sends one round of trips. @type {(picture: SVGElement, round: Trip[]) => Promise<unknown>} */
export function animateRound(picture, round) {
  return Promise.all(round.map(async trip => {
    const token = svg('circle', { r: 7, class: 'token' });
    const app = translate(port(trip.shard));
    const shard = translate([center(trip.shard), SHARD_TOP]);
    const stall = trip.ms === SLOW_MS ? STALL_MS : 0;
    picture.append(token);
    await token.animate({ transform: [app, shard] }, { duration: TRAVEL_MS }).finished;
    await token.animate({ transform: [shard, app] },
      { duration: TRAVEL_MS, delay: stall, fill: 'both' }).finished;
    token.remove();
    picture.append(response(trip.shard, [trip]));
  }));
}

/** Moves the waiting index updates to their shard. @param {SVGElement} picture */
export function animateUpdates(picture) {
  return Promise.all([...picture.querySelectorAll('.update')].map(chip => {
    const transform = ['none', translate([Number(chip.getAttribute('data-distance')), -34])];
    return chip.animate({ transform }, { duration: 2 * TRAVEL_MS, fill: 'both' }).finished;
  }));
}

/** @type {(shard: number, trips: Trip[]) => SVGElement} */
function link(shard, trips) {
  const [x, y] = port(shard);
  const ends = { x1: `${x}%`, y1: y, x2: `${center(shard)}%`, y2: SHARD_TOP };
  const isUsed = trips.length > 0;
  return svg('g', null,
    svg('line', { ...ends, class: isUsed ? 'link used' : 'link' }),
    isUsed && response(shard, trips));
}

/**
 * A shard's last response, and the total time of its trips.
 * @type {(shard: number, trips: Trip[]) => SVGElement}
 */
function response(shard, trips) {
  const last = trips[trips.length - 1];
  const ms = trips.reduce((sum, trip) => sum + trip.ms, 0);
  const x = center(shard) + (port(shard)[0] - center(shard)) / 5;
  return svg('g', { class: last.ms === SLOW_MS ? 'response slow' : 'response' },
    svg('svg', { x: `${x}%`, y: 76 }, svg('rect', { x: -34, width: 68, height: 38, rx: 8 })),
    text([x, 92], last.response),
    text([x, 108], `${ms} ms`, 'strong'));
}

/** @type {(shard: Shard, number: number, isSlow: boolean, email?: string) => SVGElement} */
function shardBox({ rows, index }, number, isSlow, email) {
  const x = center(number);
  const box = (/** @type {number} */ top, /** @type {string} */ className) => svg('rect', {
    x: `${x - COLUMN_PERCENT / 2 + 0.8}%`, y: top, width: `${COLUMN_PERCENT - 1.6}%`,
    height: SHARD_BOTTOM - top, class: className,
  });
  /** @type {(top: number, line: number, owner: string, content: string) => SVGElement} */
  const entry = (top, line, owner, content) =>
    text([x, top + line * LINE_HEIGHT], content, owner === email ? 'match' : '');
  const emails = [...new Set(index.map(user => user.email))];
  return svg('g', { class: isSlow ? 'shard slow' : 'shard' },
    box(SHARD_TOP, 'rows'),
    box(INDEX_TOP, 'index'),
    box(SHARD_TOP, 'outline'),
    text([x, SHARD_TOP + 22], `Shard ${number + 1}`, 'strong'),
    rows.map((user, line) => entry(SHARD_TOP + 43, line, user.email, `${user.id}: ${user.email}`)),
    text([x, INDEX_TOP + 17], 'index', 'label'),
    emails.map((owner, line) => entry(INDEX_TOP + 35, line, owner,
      indexLine(index.filter(user => user.email === owner)))));
}

/** The way from a row's shard to its index entry. @type {(from: number, to: number) => Child} */
const route = (from, to) => [
  svg('line', { x1: `${from}%`, x2: `${to}%`, y1: UPDATE_Y, y2: UPDATE_Y, class: 'route' }),
  svg('svg', { x: `${to}%`, y: UPDATE_Y },
    svg('path', { d: 'M0 0V-20m-5 6l5-6l5 6', class: 'route' })),
];

/** @type {(user: User, from: number, to: number) => SVGElement} */
const update = (user, from, to) => svg('g', { class: 'update', 'data-distance': to - from },
  svg('svg', { x: `${from}%`, y: UPDATE_Y },
    svg('rect', { x: -38, y: -12, width: 76, height: 24, rx: 12 })),
  text([from, UPDATE_Y + 4], indexLine([user])));

/** Draws each pending update under its row's shard. @param {Database} database */
function updates(database) {
  const waiting = database.pending.map(user =>
    ({ user, from: center(rowShard(user.id)), to: center(database.indexShard(user)) }));
  return [
    waiting.map(({ from, to }) => route(from, to)),
    waiting.map(({ user, from, to }) => update(user, from, to)),
  ];
}

/** @param {User[]} users The entries for one email. */
const indexLine = users => `${users[0].email}→${users.map(user => user.id).join(',')}`;

/** @param {Point} point */
const translate = ([x, y]) => `translate(${x}%, ${y}px)`;

/** @type {(point: Point, content: string, className?: string) => SVGElement} */
const text = ([x, y], content, className) =>
  svg('text', { x: `${x}%`, y, class: className }, content);
