/** A real Bitcoin header whose bytes the reader can change. */
import { fill, h } from '../../dom.js';
import { fromHex, toHex } from '../bytes.js';
import { Status, button, card, redraw, row } from '../frame.js';
import { Goal } from '../goal.js';
import { EXAMPLE, FIELDS, checkWork, expectedHashes, tryNonces } from './model.js';

/** @import { Bytes } from '../bytes.js' */

const ORIGINAL = fromHex(EXAMPLE);
const NONCES_PER_CLICK = 500;

export async function mount() {
  let [header, nextNonce, queue] = [ORIGINAL, 0, Promise.resolve()];
  // Nobody can meet this goal, which is the point.
  const goal = new Goal('header',
    'Click any byte to flip one bit, and watch the hash. Can you mine the block again?');
  const status = new Status(),
    bytes = h('div', { className: 'bytes', role: 'toolbar', 'aria-label': 'Header bytes' }),
    [fields, result] = [h('dl', null), h('dl', { className: 'result' })];
  bytes.onkeydown = moveFocus;

  /** @param {() => Bytes | Promise<Bytes>} change */
  const update = (change, note = '') => (queue = queue.then(async () => {
    header = await change();
    const { hash, target, isValid } = await checkWork(header);
    redraw(bytes, drawBytes(header, flip));
    fill(fields, FIELDS.map(({ name, start, end, format }, index) => [
      h('dt', { className: `field-${index}` }, name),
      h('dd', null, h('code', null, format(header.slice(start, end)))),
    ]));
    fill(result,
      drawNumber('Block hash', hash),
      drawNumber('Target', target?.toString(16).padStart(64, '0') ?? 'out of range'));
    status.show([note, explain(target, isValid)], isValid ? 'good' : 'bad');
  }));

  /** @type {(offset: number) => Promise<void>} */
  const flip = offset => update(() => header.map((byte, i) => {
    if (i !== offset) return byte;
    return byte === ORIGINAL[i] ? byte ^ 1 : ORIGINAL[i];
  }));

  function mine() {
    const first = nextNonce;
    nextNonce += NONCES_PER_CLICK;
    update(() => tryNonces(header, first, NONCES_PER_CLICK),
      `This is the best of ${NONCES_PER_CLICK} attempts. `);
  }

  await update(() => ORIGINAL);
  return card('header', 'Bitcoin block 125,552',
    goal,
    bytes, result, status.element,
    row(
      button(`Try ${NONCES_PER_CLICK} nonces`, mine),
      button('Start over', () => update(() => ORIGINAL))),
    fields);
}

/** @type {(target: bigint | null, isValid: boolean) => string} */
function explain(target, isValid) {
  if (target === null) return "Invalid: Bitcoin doesn't allow this target.";
  const hashes = expectedHashes(target).toLocaleString('en', { maximumSignificantDigits: 2 }),
    verdict = isValid ? 'Valid: the hash is below' : 'Invalid: the hash is above';
  return `${verdict} the target. On average, meeting this target takes ${hashes} attempts.`;
}

/** @type {(header: Bytes, flip: (offset: number) => void) => HTMLElement[]} */
function drawBytes(header, flip) {
  return Array.from(header, (byte, offset) => {
    const field = FIELDS.findIndex(it => offset < it.end);
    return button(toHex([byte]), () => flip(offset), {
      className: `field-${field}`,
      tabIndex: offset ? -1 : 0,
      'aria-label': `Byte ${offset}, ${FIELDS[field].name}: ${toHex([byte])}`,
      'aria-pressed': String(byte !== ORIGINAL[offset]),
    });
  });
}

/** Highlights the leading zeros. @type {(name: string, hex: string) => HTMLElement[]} */
function drawNumber(name, hex) {
  const rest = hex.replace(/^0+/, ''),
    zeros = h('b', null, '0'.repeat(hex.length - rest.length));
  return [h('dt', null, name), h('dd', null, h('code', null, zeros, rest))];
}

/** The bytes share one tab stop, and the arrow keys move between them. @param {KeyboardEvent} e */
function moveFocus({ key, target }) {
  const { previousSibling, nextSibling } = /** @type {Element} */ (target),
    next = { ArrowLeft: previousSibling, ArrowRight: nextSibling }[key];
  if (next instanceof HTMLElement) next.focus();
}
