/**
 * Loads the tour's data. A page on disk can't fetch files, so each asset is a classic script that
 * adds one value to a global object. xtask/src/tour/assets.rs writes them.
 */
import { h } from '../dom.js';

/**
 * @typedef {'cases' | 'findings' | 'flashcards' | 'nodes' | 'pieces' | 'rules' | 'scaling'
 * | 'search' | 'styles'} AssetName
 */

const ADVICE = 'For the whole guide, clone the splitbrain repository and open tour/index.html.';

/** @type {Map<AssetName, Promise<any>>} */
const requested = new Map();
/** @type {{ createScriptURL: (name: string) => string } | undefined} */
let urlPolicy;

/** Whether this is one of the tour's pages, and not one that `splitbrain view` renders. */
export const isTour = () => 'tour' in document.documentElement.dataset;

/** The path from this page to the tour's directory. */
export const tourRoot = () => document.documentElement.dataset.root ?? '';

/** The assets that have arrived, and the function that is the page's script. */
export function loadedAssets() {
  const global = /** @type {{ splitbrainAssets?: Record<string, any> }} */ (globalThis);
  return (global.splitbrainAssets ??= {});
}

/** @param {AssetName} name */
export function asset(name) {
  const value = requested.get(name) ?? load(name);
  requested.set(name, value);
  value.catch(() => requested.delete(name));
  return value;
}

/** @param {AssetName} name */
async function load(name) {
  const assets = loadedAssets();
  if (!(name in assets)) {
    const script = document.head.appendChild(h('script', { src: scriptUrl(name) }));
    await new Promise(resolve => Object.assign(script, { onload: resolve, onerror: resolve }));
  }
  if (!(name in assets)) {
    throw new Error(`this copy of the guide lacks assets/${name}.js. ${ADVICE}`);
  }
  return assets[name];
}

/** `splitbrain view` only lets a script load from a trusted URL. @param {AssetName} name */
function scriptUrl(name) {
  /** @type {(file: string) => string} */
  const createScriptURL = file => `${tourRoot()}assets/${file}.js`;
  const rules = { createScriptURL };
  urlPolicy ??= /** @type {any} */ (globalThis).trustedTypes?.createPolicy('asset', rules) ?? rules;
  return urlPolicy?.createScriptURL(name);
}

/** @param {string} base64 */
export function decodeBase64(base64) {
  // For several megabytes, a loop is much faster than `Uint8Array.from`.
  const text = atob(base64);
  const bytes = new Uint8Array(text.length);
  for (let index = 0; index < text.length; index++) bytes[index] = text.charCodeAt(index);
  return bytes;
}
