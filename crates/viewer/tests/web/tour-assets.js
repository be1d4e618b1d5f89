/** Reads the committed tour in Node.js. */
import { readFileSync } from 'node:fs';
import { gunzipSync } from 'node:zlib';

export const TOUR = new URL('../../../../tour/', import.meta.url);

export const readPage = name => readFileSync(new URL(name, TOUR), 'utf8');

/** The value in one of the scripts that xtask/src/tour/assets.rs writes. */
export function readAsset(name, file = new URL(`assets/${name}.js`, TOUR)) {
  const script = readFileSync(file, 'utf8');
  return JSON.parse(script.slice(script.indexOf(' = ') + 3, -2));
}

export function readModule(name, file) {
  return new WebAssembly.Module(gunzipSync(Buffer.from(readAsset(name, file), 'base64')));
}

const summary = readFileSync(new URL('../guide/src/SUMMARY.md', TOUR), 'utf8');
/** The file of every page of the guide, in reading order. */
export const PAGES = [...summary.matchAll(/\]\(([\w-]+)\.md\)/g)]
  .map(([, name]) => `${name === 'preface' ? 'index' : name}.html`);

const OTHER_PAGES = [
  'index.html', 'how-to-use.html', 'map.html', 'what-broke.html', 'cheat-sheet.html', 'glossary.html',
];
/** The lessons, which all open with a figure. */
export const LESSONS = PAGES.filter(name => !OTHER_PAGES.includes(name));

/** The names of a page's figures, in order. */
export const figuresOf = page =>
  [...readPage(page).matchAll(/<div data-figure="([^"]+)"/g)].map(([, name]) => name);
