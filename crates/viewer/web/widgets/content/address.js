/** Draws a file's hash, and the CID that names it. */
import { h } from '../../dom.js';
import { toHex } from '../bytes.js';
import { svg } from '../frame.js';
import { HEADER } from './cid.js';

/** @import { Network } from './model.js' */

/** The hash's 256 bits make a square with this many on each side. */
const SIDE = 16;

/** @param {Network['file']} file */
export function drawHash({ digest }) {
  const bits = [...digest].flatMap(byte => [...byte.toString(2).padStart(8, '0')]);
  const squares = bits.map((bit, index) =>
    bit === '1' ? `M${index % SIDE} ${Math.floor(index / SIDE)}h1v1h-1z` : '');

  const label = 'The 256 bits of the hash, as a pattern';
  return svg('svg', { viewBox: `0 0 ${SIDE} ${SIDE}`, role: 'img', 'aria-label': label },
    svg('path', { d: squares.join('') }));
}

/** @param {Network['file']} file */
export function drawParts({ cid, digest }) {
  const byte = (/** @type {number} */ value) => `0x${toHex([value])}`;
  const parts = [
    [cid[0], 'base32'],
    [byte(HEADER.version), 'version'],
    [byte(HEADER.codec), 'raw file'],
    [byte(HEADER.hash), 'SHA-256'],
    [byte(HEADER.length), `${HEADER.length} bytes`],
    [toHex(digest), 'the hash of the text'],
  ];
  return parts.map(([bytes, meaning]) =>
    h('p', null, h('code', null, bytes), h('span', { className: 'muted' }, meaning)));
}
