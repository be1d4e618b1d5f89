/** Runs one of the tour's files out of sight, to get at the storage that only it can read. */
import { h } from '../dom.js';

/** The message that the file sends when it is ready. store.html has a copy. */
export const READY = 'splitbrain-ready';
/** A page gets no error for a frame whose file is missing. */
const LOAD_MAX_MS = 10_000;

/**
 * Returns nothing if the file never gets ready.
 * @type {(url: string) => Promise<HTMLIFrameElement | undefined>}
 */
export async function openFrame(url) {
  const frame = h('iframe', { src: url, hidden: true });
  // The playground replaces everything in the body.
  document.head.append(frame);

  const listening = new AbortController();
  const isReady = await new Promise(resolve => {
    addEventListener('message', ({ source, data }) => {
      if (source === frame.contentWindow && data === READY) resolve(true);
    }, { signal: listening.signal });
    setTimeout(() => resolve(false), LOAD_MAX_MS);
  });
  listening.abort();

  if (isReady) return frame;
  frame.remove();
  return undefined;
}
