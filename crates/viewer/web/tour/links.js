/**
 * Keeps every link useful. A glossary term opens a short note in place, and so does a link to a
 * page that isn't there, as in a lesson that was saved and sent on its own.
 */
import { fill, h } from '../dom.js';
import { marked } from '../stage/questions.js';
import { host, manualUrl } from '../site/host.js';
import { isStandalone } from '../site/save.js';

/** The space around a note, in pixels. */
const GAP = 8;

export function enableLinks() {
  for (const link of document.querySelectorAll('a')) {
    const url = link.dataset.manual && manualUrl(link.dataset.manual);
    if (url) link.href = url;
  }
  document.documentElement.dataset.host = host();
  const note = document.body.appendChild(h('div', { className: 'link-note', role: 'status' }));
  addEventListener('keydown', ({ key }) => key === 'Escape' && fill(note));
  addEventListener('click', event => {
    const target = /** @type {Element} */ (event.target);
    const link = target.closest('a');
    if (note.contains(target)) return void (link && setTimeout(() => fill(note)));
    const content = link && noteFor(link);
    fill(note, content);
    if (!link || !content) return;
    event.preventDefault();
    // A dialog would cover a note that is outside it.
    (link.closest('dialog') ?? document.body).append(note);
    place(note, link.getBoundingClientRect());
    note.querySelector('a')?.focus({ preventScroll: true });
    note.onkeydown = ({ key }) => (key === 'Escape' || key === 'Tab') && link.focus();
  });
}

/**
 * The note that a link opens, or nothing if the browser should follow it.
 * @param {HTMLAnchorElement} link
 */
function noteFor(link) {
  const { note: definition, manual } = link.dataset;
  if (definition) return marked(definition);
  if (isStandalone() && leavesThisFile(link)) {
    const more = h('a', { href: '#full-guide' }, 'How to get it');
    return [`You'll find this in the full ${manual ? 'manual' : 'guide'}. `, more];
  }
  if (!manual || host()) return undefined;
  const path = (link.getAttribute('href') ?? '').replace('../', '');
  const isOnDisk = location.protocol === 'file:';
  const file = isOnDisk ? h('a', { href: link.href }, path) : h('code', null, path);
  const command = h('code', null, `splitbrain view ${manual.split('#')[0]}`);
  return ['This is in the manual of the splitbrain command. Its source is in ', file,
    ', and ', command, ' shows it as a page.'];
}

/** @param {HTMLAnchorElement} link */
function leavesThisFile(link) {
  const target = link.getAttribute('href') ?? '#';
  const isElsewhere = /^(https?|blob):/.test(target);
  return !isElsewhere && link.href.split('#')[0] !== location.href.split('#')[0];
}

/** @param {HTMLElement} note @param {DOMRect} link */
function place(note, { left, top, bottom }) {
  Object.assign(note.style, { left: '0', top: '0' });
  const { x: originX, y: originY, width, height } = note.getBoundingClientRect();
  const fitsBelow = bottom + height + GAP < innerHeight;
  const x = Math.min(left, document.documentElement.clientWidth - width - GAP);
  const y = fitsBelow ? bottom + GAP : top - height - GAP;
  Object.assign(note.style, { left: `${x - originX}px`, top: `${y - originY}px` });
}
