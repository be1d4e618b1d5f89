/**
 * The store for pages on disk in Firefox.
 *
 * Firefox gives each file its own local storage, and deletes the cookies of files when it starts.
 * So every page embeds the same file, store.html, and uses that file's storage through messages.
 * The page keeps a copy of all entries, which lets it read them without waiting.
 */
import { announceStoreChange } from '../stage/storage.js';
import { openFrame } from './frames.js';

/**
 * @import { Store } from '../stage/storage.js'
 * @typedef {{ serial: number, entries?: [string, string][] }} Report
 */

/** @implements {Store} */
export class FrameStore {
  isSaving = true;
  /** @type {Map<string, string>} */
  #entries = new Map();
  /** The number of our latest message. Each report names the last one that it includes. */
  #serial = 0;
  /** @type {(() => void)[]} */
  #waiting = [];
  #frame;

  /** Returns nothing if the file can't be loaded. @param {string} url */
  static async open(url) {
    const frame = await openFrame(url);
    if (!frame) return undefined;

    const opened = new FrameStore(frame);
    await opened.sync();
    return opened;
  }

  /** @param {HTMLIFrameElement} frame */
  constructor(frame) {
    this.#frame = frame;
    addEventListener('message', ({ source, data }) => {
      if (source === frame.contentWindow) this.#receive(data);
    });
    addEventListener('pageshow', () => this.#send([]));
  }

  /** @param {string} key */
  get(key) {
    return this.#entries.get(key) ?? '';
  }

  /** @param {string} key @param {string} value */
  set(key, value) {
    if (value === this.get(key)) return;

    if (value) this.#entries.set(key, value);
    else this.#entries.delete(key);
    this.#send([[key, value]]);
  }

  /** @param {string} prefix */
  keys(prefix) {
    return [...this.#entries.keys()].filter(key => key.startsWith(prefix));
  }

  /** Waits until the frame has our changes, and we have its entries. @returns {Promise<void>} */
  sync() {
    this.#send([]);
    return new Promise(resolve => this.#waiting.push(resolve));
  }

  /** @param {[string, string][]} changes */
  #send(changes) {
    this.#serial += 1;
    this.#frame.contentWindow?.postMessage({ serial: this.#serial, changes }, '*');
  }

  /** @param {Report} report */
  #receive({ serial, entries }) {
    // From now on, only our copy is complete.
    if (!entries) this.isSaving = false;
    // An older report would undo the changes that are still on their way.
    if (serial !== this.#serial) return;

    if (entries && this.isSaving) this.#adopt(entries);
    for (const resolve of this.#waiting.splice(0)) resolve();
  }

  /** @param {[string, string][]} entries */
  #adopt(entries) {
    const hasSameSize = entries.length === this.#entries.size;
    if (hasSameSize && entries.every(([key, value]) => value === this.get(key))) return;

    this.#entries = new Map(entries);
    announceStoreChange();
  }
}
