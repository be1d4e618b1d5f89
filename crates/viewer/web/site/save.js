/**
 * Saves a page as one file that needs nothing else. crates/build/sources/src/tour.rs does the same for
 * the pages that the CLI writes.
 */
import { asset, loadedAssets } from './assets.js';

/** @import { AssetName } from './assets.js' */

let original = '';

/** Call this before any script changes the page. */
export function rememberOriginal() {
  original = document.documentElement.outerHTML;
}

export const isStandalone = () => 'standalone' in document.documentElement.dataset;

/** This page, with its styles, its script and the assets that it uses. */
export async function standalonePage() {
  if (isStandalone()) return `<!doctype html>\n${original}`;
  const { assets: listed = '' } = document.documentElement.dataset;
  const names = /** @type {AssetName[]} */ (listed.split(' '));
  const assets = await Promise.all(names.map(async name => [name, await asset(name)]));
  const json = JSON.stringify(Object.fromEntries(assets)).replaceAll('<', '\\u003c');
  const script = `globalThis.splitbrainAssets = ${json};\n(${loadedAssets().main})();`;
  const { guide: css } = await asset('styles');
  const page = original
    .replace('<html', '<html data-standalone')
    .replace(/<link rel="stylesheet" href="[^"]+">/, () => `<style>${css}</style>`)
    .replace(/<script src="[^"]+">/, () => `<script>${script}`);
  return `<!doctype html>\n${page}`;
}
