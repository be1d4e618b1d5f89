/** Draws the DHT's peers as the leaves of a binary tree, with their records and the last lookup. */
import { svg } from '../frame.js';
import { binary, ID_BITS, sharedBits } from './dht.js';

/** @import { Hop, Peer } from './dht.js' */
/** @import { Network } from './model.js' */

const ROW = 19;
const LEVEL = 12;
/** The left edge of each column. */
const X = { id: 56, distance: 104, hop: 166, note: 180, end: 340 };

/** @type {(id: number) => number} */
const rowY = id => 30 + id * ROW;

/** @param {Network} network */
export function drawTree({ dht: { peers }, hops, file: { key } }) {
  const list = (/** @type {number[]} */ ids) => ids.map(binary).join(', ') || 'none';
  const holders = peers.filter(peer => peer.records.length > 0).map(peer => peer.id);
  const label = `Peers asked: ${list(hops.map(hop => hop.peer))}. With records: ${list(holders)}.`;
  const viewBox = `0 0 ${X.end} ${rowY(peers.length - 0.5) + 1}`;
  return svg('svg', { viewBox, role: 'img', 'aria-label': label },
    svg('g', { class: 'heading' },
      svg('text', { x: X.id, y: 9 }, 'peer'),
      svg('text', { x: X.distance, y: 9 }, `XOR distance from key ${binary(key)}`)),
    branches(0, 0, key),
    peers.map(peer => drawPeer(peer, key)),
    hops.map((hop, index) => drawHop(hop, index, peers[hop.peer], key)));
}

/** @type {(firstId: number, depth: number, key: number) => SVGElement[]} */
function branches(firstId, depth, key) {
  if (depth === ID_BITS) return [];
  const half = 2 ** (ID_BITS - depth - 1);
  return [firstId, firstId + half].flatMap(child => {
    const [from, to] = [rowY(firstId + half - 0.5), rowY(child + half / 2 - 0.5)];
    const kind = sharedBits(child, key) > depth ? 'branch towards-key' : 'branch';
    const line = svg('path', { class: kind, d: `M${3 + depth * LEVEL} ${from}V${to}h${LEVEL}` });
    return [line, ...branches(child, depth + 1, key)];
  });
}

/** @param {Peer} peer @param {number} key */
function drawPeer({ id, records }, key) {
  const [y, bits, shared] = [rowY(id), binary(id), sharedBits(id, key)];
  const providers = records.map(record => record.provider).join(' or ');
  return svg('g', null,
    svg('text', { class: 'id', x: X.id, y },
      svg('tspan', null, bits.slice(0, shared)), bits.slice(shared)),
    svg('text', { class: 'distance', x: X.distance + 16, y }, String(id ^ key)),
    providers && svg('g', { class: 'record' },
      svg('rect', { x: X.note, y: y - 8.5, width: X.end - X.note - 1, height: 17 }),
      svg('text', { x: X.note + 5, y }, `record: ask ${providers}`)));
}

/** @param {Hop} hop @param {number} index @param {Peer} peer @param {number} key */
function drawHop({ referrer, suggested }, index, { id, records }, key) {
  const [x, y] = [X.hop - 9, rowY(id)];
  const closer = suggested.filter(other => (other ^ key) < (id ^ key)).map(binary);
  const response = closer.length > 0 ? `“Try ${closer.join(' or ')}”` : '“Nobody is closer”';
  const from = rowY(referrer ?? id);
  const bend = x - Math.min(42, 18 + Math.abs(y - from) / 5);
  const arrow = `M${x} ${from}C${bend} ${from} ${bend} ${y} ${x} ${y}m-5 -4l5 4l-5 4`;
  return svg('g', { class: `hop hop-${index}` },
    referrer !== null && svg('path', { d: arrow }),
    svg('circle', { cx: X.hop, cy: y, r: 8.5 }),
    svg('text', { class: 'number', x: X.hop, y }, String(index + 1)),
    records.length === 0 && svg('text', { x: X.note, y }, response));
}
