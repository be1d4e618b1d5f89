/** The search field at the top of the guide and the manual, and its list of results. */
import { get, refusal } from './api.js';
import { fill, h } from './dom.js';
import { SearchIndex } from './text-search/index.js';
import { WORD, stemOf } from './text-search/words.js';
import { plural } from './words.js';

/**
 * @import { Section } from './text-search/entries.js'
 * @import { Hit } from './text-search/index.js'
 */

/** Asks `splitbrain view`. @returns {Promise<Section[]>} */
export async function sectionsOnServer() {
  const response = await get('/api/v1/sections');
  return response.json();
}

export class SearchBox {
  #box = /** @type {HTMLElement} */ (document.querySelector('search'));
  #input = /** @type {HTMLInputElement} */ (this.#box.querySelector('input'));
  #status = h('p', { role: 'status', className: 'quiet' });
  #list = h('ol');
  #panel = h('div', { className: 'hits', hidden: true, tabIndex: -1 }, this.#status, this.#list);
  #latestSearch = Promise.resolve();
  #loadSections;
  /** @type {Promise<SearchIndex> | undefined} */
  #index;

  /** @param {() => Promise<Section[]>} loadSections */
  constructor(loadSections) {
    this.#loadSections = loadSections;
    this.#box.append(this.#panel);
    this.#box.addEventListener('keydown', event => this.#steer(event));
    this.#input.addEventListener('input', () => (this.#latestSearch = this.#update()));
    this.#input.addEventListener('focus', () => this.#open());
    for (const type of ['focusin', 'pointerdown']) {
      document.addEventListener(type, ({ target }) => {
        if (!this.#box.contains(/** @type {Node} */ (target))) this.#close();
      });
    }
    document.addEventListener('keydown', event => this.#focusOnSlash(event));
    // The reader may have typed before this script was loaded.
    if (this.#input.value) this.#latestSearch = this.#update();
  }

  async #update() {
    const query = this.#input.value;
    if (!query.trim()) return this.#show(query, '', []);
    this.#box.ariaBusy = 'true';
    try {
      this.#index ??= this.#loadSections().then(sections => new SearchIndex(sections));
      const hits = (await this.#index).search(query);
      const summary = hits.length
        ? `${plural(hits.length, 'section')}, best match first`
        : `Nothing found for “${query.trim()}”`;
      this.#show(query, summary, hits);
    } catch (error) {
      // The next keystroke tries again.
      this.#index = undefined;
      this.#show(query, refusal(error), []);
    }
  }

  /** @param {string} query @param {string} summary @param {Hit[]} hits */
  #show(query, summary, hits) {
    // The reader may have typed on while the sections were loading.
    if (query !== this.#input.value) return;
    fill(this.#list, hits.map(hit => this.#row(hit)));
    this.#status.textContent = summary;
    this.#panel.hidden = !summary || !this.#box.contains(document.activeElement);
    this.#panel.scrollTop = 0;
    this.#box.ariaBusy = 'false';
  }

  /** @param {Hit} hit */
  #row({ address, book, page, heading, excerpt, stems }) {
    return h('li', null, h('a', { href: address, onclick: () => this.#close() },
      h('b', null, highlighted(heading ?? page, stems)), ' ',
      h('small', null, heading ? `${book} › ${page}` : book), ' ',
      h('span', null, highlighted(excerpt, stems))));
  }

  #open() {
    this.#panel.hidden = !this.#status.textContent;
  }

  #close() {
    this.#panel.hidden = true;
  }

  /** @param {KeyboardEvent} event */
  #steer(event) {
    const stops = [this.#input, ...this.#list.querySelectorAll('a')];
    const current = stops.findIndex(stop => stop === event.target);
    if (event.isComposing) return;
    if (event.key === 'Escape') {
      this.#input.focus();
      if (this.#panel.hidden) this.#input.blur();
      this.#close();
    } else if (event.key === 'ArrowDown' || event.key === 'ArrowUp') {
      this.#open();
      stops[current + (event.key === 'ArrowDown' ? 1 : -1)]?.focus();
    } else if (event.key === 'Enter' && current === 0) {
      void this.#latestSearch.then(() => this.#list.querySelector('a')?.click());
    } else return;
    event.preventDefault();
  }

  /** @param {KeyboardEvent} event */
  #focusOnSlash(event) {
    const isTyping = /** @type {Element} */ (event.target).matches('input, textarea, select');
    if (event.key !== '/' || isTyping || event.ctrlKey || event.metaKey) return;
    event.preventDefault();
    this.#input.focus();
    this.#input.select();
  }
}

/** @param {string} text @param {Set<string>} stems */
function highlighted(text, stems) {
  return text.split(WORD).map(part => (stems.has(stemOf(part)) ? h('mark', null, part) : part));
}
