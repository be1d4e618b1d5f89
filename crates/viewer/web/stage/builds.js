/** Waits for `splitbrain view` to compile a figure's node, and shows how far it has got. */
import { post } from '../api.js';
import { fill, h } from '../dom.js';

/**
 * See crates/viewer/src/builds.rs.
 * @typedef {{ state: 'building' | 'ready' | 'no-rust' | 'failed', crates?: [number, number] | null,
 * error?: string }} Status
 */

/** The shortest and the longest pause between two polls, in milliseconds. */
const PAUSE_MIN = 50,
  PAUSE_MAX = 1000;

/** Each event has a piece's ID as its type. */
const updates = new EventTarget();

export class NoRust extends Error {
  message =
    'To play this figure, install Rust from https://rustup.rs and restart splitbrain view.';
}

/** Resolves once the node can run. @type {(id: string, bug: string | null) => Promise<void>} */
export async function build(id, bug) {
  /** @type {(detail: Status | null) => void} */
  const announce = detail => void updates.dispatchEvent(new CustomEvent(id, { detail }));
  try {
    for (let pause = PAUSE_MIN; ; pause = Math.min(2 * pause, PAUSE_MAX)) {
      /** @type {Status} */
      const status = await (await post('/api/v1/stage/builds', { piece: id, bug })).json();
      if (status.state === 'ready') return;
      if (status.state === 'no-rust') throw new NoRust();
      if (status.state === 'failed') throw new Error(status.error);
      // A cached node is ready before this, so the progress bar doesn't flash.
      if (pause > PAUSE_MAX / 2) announce(status);
      await new Promise(resolve => setTimeout(resolve, pause));
    }
  } finally {
    announce(null);
  }
}

/** A progress bar that is visible while a piece is compiling. @type {(id: string) => HTMLElement} */
export function buildProgress(id) {
  const bar = h('progress', { 'aria-label': 'Build progress' }),
    text = h('span'),
    line = h('p', { className: 'build', hidden: true }, bar, ' ', text);
  updates.addEventListener(id, event => {
    const status = /** @type {CustomEvent<Status | null>} */ (event).detail,
      [done, total] = status?.crates ?? [];
    line.hidden = !status;
    if (total) Object.assign(bar, { max: total, value: done });
    else bar.removeAttribute('value');
    const count = total ? ` (${done} of ${total} crates)` : '';
    fill(text, `Compiling this figure in the background${count}. This only happens once.`);
  });
  return line;
}
