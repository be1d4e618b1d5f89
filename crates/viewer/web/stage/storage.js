/**
 * The one store for everything that a reader earns. Keys and values are strings.
 * progress/records.js lists the keys, and progress/open.js decides where they are kept.
 */

/** Other pages on disk may share our local storage. */
const PREFIX = 'splitbrain-';
const CHANGE = 'progresschange';

/**
 * @typedef {object} Store
 * @property {(key: string) => string} get Returns '' if there is no such key.
 * @property {(key: string, value: string) => void} set An empty value removes the key.
 * @property {(prefix: string) => string[]} keys
 * @property {boolean} isSaving Whether the values will outlast this page.
 */

/** @implements {Store} */
class LocalStore {
  /** What a blocked or full storage has rejected. @type {Map<string, string>} */
  #unsaved = new Map();

  get isSaving() {
    return this.#unsaved.size === 0;
  }

  /** @param {string} key */
  get(key) {
    try {
      return this.#unsaved.get(key) ?? localStorage.getItem(PREFIX + key) ?? '';
    } catch {
      return '';
    }
  }

  /** @param {string} key @param {string} value */
  set(key, value) {
    try {
      if (value) localStorage.setItem(PREFIX + key, value);
      else localStorage.removeItem(PREFIX + key);
      this.#unsaved.delete(key);
    } catch {
      this.#unsaved.set(key, value);
    }
  }

  /** @param {string} prefix */
  keys(prefix) {
    const keys = new Set([...savedKeys(), ...this.#unsaved.keys()]);
    return [...keys].filter(key => key.startsWith(prefix) && this.get(key));
  }
}

/** This page's local storage. */
export const localStore = new LocalStore();

/** @type {Store} */
export let store = localStore;

/** @param {Store} other */
export function replaceStore(other) {
  store = other;
}

/** Calls the listener after an import, or a change on another page. @param {() => void} listener */
export const onStoreChange = listener => addEventListener(CHANGE, listener);

export const announceStoreChange = () => dispatchEvent(new Event(CHANGE));

function savedKeys() {
  try {
    const ours = Object.keys(localStorage).filter(key => key.startsWith(PREFIX));
    return ours.map(key => key.slice(PREFIX.length));
  } catch {
    return [];
  }
}
