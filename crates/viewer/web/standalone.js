/** Packs a page with its scripts, its styles and a run into one file that works offline. */
import { escaped } from './svg.js';

const IMPORT = /((?:^|\n)(?:import|export)\b[^;]*?from )'(\.[\w./-]+\.js)'/g;

/** The run in this page, if the page is such a file. */
export function embedded() {
  const element = document.getElementById('run-file');
  if (!element) return null;
  const { name = '', replay = null } = element.dataset, text = atob(element.textContent);
  const bytes = new Uint8Array(text.length).map((_, at) => text.charCodeAt(at));
  return { name, replay, file: bytes.buffer };
}

/**
 * Packs the current page. An import map leads each module to its text.
 * @type {(name: string, replay: string | null, file: ArrayBuffer) => Promise<Blob>}
 */
export async function standalone(name, replay, file) {
  /** @type {(url: string) => Promise<string>} */
  const text = async url => (await fetch(url)).text();
  /** @type {(url: string) => string} */
  const key = url => new URL(url).pathname.slice(1);
  /** @type {Record<string, string>} */
  const imports = {};
  const entry = /** @type {HTMLScriptElement} */ (document.querySelector('script[src^="/"]')).src;
  const modules = new Set([entry]);
  for (const module of modules) {
    const code = (await text(module)).replace(IMPORT, (_, start, path) => {
      const { href } = new URL(path, module);
      modules.add(href);
      return `${start}'${key(href)}'`;
    });
    imports[key(module)] = `data:text/javascript;base64,${base64(new TextEncoder().encode(code))}`;
  }
  const sheets = [...document.styleSheets].flatMap(it => it.href ?? []);
  const styles = await Promise.all(sheets.filter(it => it.startsWith(origin)).map(text));
  return new Blob([
    '<!doctype html>\n<html lang="en">\n<meta charset="utf-8">\n',
    '<meta name="viewport" content="width=device-width">\n',
    '<meta http-equiv="Content-Security-Policy" content="default-src \'none\'; img-src blob:; ',
    'style-src \'unsafe-inline\'; script-src \'unsafe-inline\' data:">\n',
    `<title>${escaped(name)}</title>\n<style>\n${styles.join('\n')}</style>\n`,
    `<script type="importmap">${JSON.stringify({ imports })}</script>\n`,
    `<script type="module">import "${key(entry)}";</script>\n<body>\n`,
    `<script type="text/plain" id="run-file" data-name="${escaped(name)}"`,
    replay ? ` data-replay="${escaped(replay)}"` : '',
    `>${base64(new Uint8Array(file))}</script>\n`,
  ], { type: 'text/html' });
}

/** @type {(bytes: Uint8Array) => string} */
function base64(bytes) {
  let text = '';
  for (let at = 0; at < bytes.length; at += 8192) {
    text += String.fromCharCode(...bytes.subarray(at, at + 8192));
  }
  return btoa(text);
}
