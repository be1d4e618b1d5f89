/** Saves the run as one file that opens anywhere, or its picture. */
import { paint } from './canvas.js';
import { h } from './dom.js';
import { downloadMenu } from './downloads.js';
import { poster } from './poster.js';
import { standalone } from './standalone.js';
import { svg } from './svg.js';

/** @typedef {{ name: string, replay: string | null, file: () => Promise<ArrayBuffer> }} Source */

const WIDTH = 1400;

/**
 * @type {(state: State, from: Source, api: string | null, colours: () => Palette) => HTMLElement}
 */
export function saveMenu(state, { name, replay, file }, api, colours) {
  /** @type {import('./downloads.js').Download[]} */
  const [page, ...pictures] = [
    ['The run, as one page', 'html', async () => standalone(name, replay, await file())],
    ['The diagram, as SVG', 'svg', async () =>
      new Blob([svg(poster(state, WIDTH), colours(), name)], { type: 'image/svg+xml' })],
    ['The diagram, as PNG', 'png', () => png(state, colours())],
  ];
  return downloadMenu(name, api, api ? [page, ...pictures] : pictures);
}

/** @type {(state: State, colours: Palette) => Promise<Blob | null>} */
async function png(state, colours) {
  const picture = poster(state, WIDTH), canvas = h('canvas');
  [canvas.width, canvas.height] = [picture.width * 2, Math.ceil(picture.height) * 2];
  const context = canvas.getContext('2d');
  if (!context) return null;
  context.scale(2, 2);
  paint(context, picture, colours);
  return new Promise(done => canvas.toBlob(done));
}
