/** Turns each Rust listing that is followed by a JavaScript one into a pair of tabs. */
import { h } from '../dom.js';
import { store } from '../stage/storage.js';

const LANGUAGES = ['Rust', 'JavaScript'],
  STORAGE_KEY = 'language';

/** Adds the tabs. The reader's choice applies to every listing, and is remembered. */
export function addLanguageTabs() {
  const tabs = /** @type {{ name: string, button: HTMLElement, listing: Element }[]} */ ([]);
  /** @param {string} chosen */
  const show = chosen => {
    for (const { name, button, listing } of tabs) {
      button.ariaPressed = `${name === chosen}`;
      listing.toggleAttribute('hidden', name !== chosen);
    }
  };
  const pairs = 'main pre:has(.language-rust) + pre:has(.language-javascript)';
  for (const second of document.querySelectorAll(pairs)) {
    const first = /** @type {Element} */ (second.previousElementSibling);
    const buttons = LANGUAGES.map((name, nth) => {
      const button = h('button', { type: 'button' }, name);
      button.onclick = () => {
        // Listings further up change height too, which would move this one.
        const { top } = button.getBoundingClientRect();
        show(name);
        scrollBy(0, button.getBoundingClientRect().top - top);
        store.set(STORAGE_KEY, name);
      };
      tabs.push({ name, button, listing: nth ? second : first });
      return button;
    });
    const props = { className: 'languages', role: 'group', 'aria-label': 'Language' };
    first.before(h('div', props, buttons));
  }
  show(LANGUAGES.find(it => it === store.get(STORAGE_KEY)) ?? LANGUAGES[0]);
}
