/** The script of each page of the guide and the manual: the search, and the table of contents. */
import { get, refusal } from './api.js';
import { fill, h } from './dom.js';
import { plural } from './words.js';

/**
 * A section that fits the query. The beginning of a page has no heading.
 * @typedef {{ address: string, book: string, page: string, heading: string | null,
 * excerpt: string }} Hit
 */

/** Follows the link that the server includes for a page or section that has moved. */
function followMove() {
  const links = [...document.querySelectorAll('a')];
  const section = links.find(link => link.dataset.moved === location.hash);
  const page = links.find(link => link.dataset.moved === '');
  if (section) location.replace(section.href);
  else if (page) location.replace(page.pathname + location.hash);
}
followMove();

const box = /** @type {HTMLElement} */ (document.querySelector('search'));
const input = /** @type {HTMLInputElement} */ (box.querySelector('input'));
const status = h('p', { role: 'status', className: 'quiet' }), list = h('ol');
const panel = h('div', { className: 'hits', hidden: true, tabIndex: -1 }, status, list);

/** The newest request to the server. */
let asked = Promise.resolve();

/** The text, with marks where a word begins with one of the query's. @type {(text: string) => any[]} */
function marked(text) {
  const words = input.value.trim().split(/\s+/).map(it => it.replace(/[$()*+.?[\\\]^{|}]/g, '\\$&'));
  const parts = text.split(new RegExp(`(?<![\\p{L}\\p{N}])(${words.join('|')})`, 'iu'));
  return parts.map((part, at) => (at % 2 ? h('mark', null, part) : part));
}

/** @type {(hit: Hit) => HTMLElement} */
const row = ({ address, book, page, heading, excerpt }) =>
  h('li', null, h('a', { href: address, onclick: close },
    h('b', null, marked(heading ?? page)), ' ',
    h('small', null, heading ? `${book} › ${page}` : book), ' ',
    h('span', null, marked(excerpt))));

async function search() {
  const query = input.value;
  /** @type {(said: string, hits: Hit[]) => void} */
  const show = (said, hits) => {
    // Answers may arrive in another order than their questions.
    if (query !== input.value) return;
    fill(list, hits.map(row));
    status.textContent = said;
    panel.hidden = !said || !box.contains(document.activeElement);
    panel.scrollTop = 0;
    box.ariaBusy = 'false';
  };
  if (!query.trim()) return show('', []);
  box.ariaBusy = 'true';
  try {
    const { hits } = await (await get(`/api/v1/search?${new URLSearchParams({ q: query })}`)).json();
    show(hits.length ? `${plural(hits.length, 'section')}, best match first`
      : `Nothing found for “${query.trim()}”`, hits);
  } catch (why) {
    show(refusal(why), []);
  }
}

function close() {
  panel.hidden = true;
}

/** The keys inside the search. @type {(event: KeyboardEvent) => void} */
function steer(event) {
  const stops = [input, ...list.querySelectorAll('a')];
  const at = stops.findIndex(stop => stop === event.target);
  if (event.isComposing) return;
  if (event.key === 'Escape') {
    input.focus();
    if (panel.hidden) input.blur();
    close();
  } else if (event.key === 'ArrowDown' || event.key === 'ArrowUp') {
    panel.hidden = !status.textContent;
    stops[at + (event.key === 'ArrowDown' ? 1 : -1)]?.focus();
  } else if (event.key === 'Enter' && at === 0) {
    asked.then(() => list.querySelector('a')?.click());
  } else return;
  event.preventDefault();
}

box.append(panel);
box.addEventListener('keydown', steer);
input.addEventListener('input', () => { asked = search(); });
input.addEventListener('focus', () => { panel.hidden = !status.textContent; });
for (const type of ['focusin', 'pointerdown']) {
  document.addEventListener(type, ({ target }) => {
    if (!box.contains(/** @type {Node} */ (target))) close();
  });
}
document.addEventListener('keydown', event => {
  const isTyping = /** @type {Element} */ (event.target).matches('input, textarea, select');
  if (event.key !== '/' || isTyping || event.ctrlKey || event.metaKey) return;
  event.preventDefault();
  input.focus();
  input.select();
});
// The reader may have typed before this script was loaded.
if (input.value) asked = search();

// Beside the text, the table of contents scrolls by itself. It begins at the entry of this page.
const contents = /** @type {HTMLElement} */ (document.querySelector('nav'));
const here = /** @type {HTMLElement?} */ (contents.querySelector('[aria-current]'));
if (here) contents.scrollTop = here.offsetTop - contents.clientHeight / 2;

// Listings and tables may scroll sideways, and a keyboard must be able to do that, too.
for (const wide of document.querySelectorAll('main > pre, main > table')) {
  if (wide.scrollWidth > wide.clientWidth) wide.setAttribute('tabindex', '0');
}

// In a chapter, the script of the figures runs last, and says that the page is ready.
if (!document.querySelector('meta[name=key]')) document.documentElement.dataset.ready = 'true';
