/**
 * Shares a win in the Raft game. On a website, that means copying a link. A local address would be
 * useless to anyone else, so there the win is saved into a self-contained copy of the page.
 */
import { refusal } from '../api.js';
import { h, set } from '../dom.js';
import { engine, playgroundUrl } from './engine.js';

const FILE_NAME = 'i-broke-raft.html';

export const isLocal = () =>
  !location.protocol.startsWith('http') ||
  /^((.+\.)?localhost|127(\.\d+){3}|0\.0\.0\.0|\[::1?\])$/.test(location.hostname);

/** A link to the replay. A click shares it. @type {(player: Player) => HTMLElement} */
export function shareLink(player) {
  const link = h('a', { className: 'share', 'aria-live': 'polite' }),
    label = isLocal() ? 'Share this win' : 'Copy a link to this win';
  /** @type {(text: string) => void} */
  const say = text => set(link, 'textContent', text);
  link.addEventListener('click', event => {
    // Without a clipboard, the link opens, and the reader can copy the address.
    if (event.ctrlKey || event.metaKey || (!isLocal() && !navigator.clipboard)) return;
    event.preventDefault();
    if (isLocal()) {
      downloadPage(link.hash, FILE_NAME).then(
        () => say('Saved. Send the file!'),
        error => say(refusal(error)),
      );
    } else {
      navigator.clipboard.writeText(link.href).then(
        () => say('Link copied'),
        () => location.assign(link.href),
      );
    }
  });
  player.listeners.push(() => {
    if (!player.finding) return;
    const href = playgroundUrl(player.link(player.film.header.end));
    if (href !== link.href) Object.assign(link, { href, textContent: label });
  });
  return link;
}

/**
 * Saves a self-contained page that opens as if its address ended in `fragment`.
 * @type {(fragment: string, fileName: string) => Promise<void>}
 */
export async function downloadPage(fragment, fileName) {
  const page = await engine().shareablePage();
  const tag = h('meta', { name: 'win', content: fragment }).outerHTML;
  download(page.replace(/<meta name="win".*?>/, () => tag), fileName);
}

/** The fragment with which this page was saved, if any. */
export const embeddedFragment = () =>
  document.querySelector('meta[name=win]')?.getAttribute('content') ?? '';

/** @param {string} text @param {string} fileName */
export function download(text, fileName, type = 'text/html') {
  const href = URL.createObjectURL(new Blob([text], { type }));
  h('a', { href, download: fileName }).click();
}
