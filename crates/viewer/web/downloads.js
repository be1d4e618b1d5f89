/** The Save menu of a run's page. */
import { h } from './dom.js';

/** @typedef {[label: string, extension: string, make: () => Promise<Blob | null>]} Download */

/** Other formats, which the server creates. */
const FORMATS = [
  ['jsonl', 'JSON Lines'], ['shiviz', 'ShiViz'], ['perfetto', 'Perfetto'], ['mermaid', 'Mermaid'],
];

/** @type {(name: string, api: string | null, downloads: Download[]) => HTMLElement} */
export function downloadMenu(name, api, downloads) {
  const items = downloads.map(([label, extension, make]) => {
    const onclick = async () => {
      menu.open = false;
      const content = await make();
      if (!content) return;
      const link = h('a', { href: URL.createObjectURL(content), download: `${name}.${extension}` });
      link.click();
      setTimeout(() => URL.revokeObjectURL(link.href), 60000);
    };
    return h('li', null, h('button', { type: 'button', onclick }, label));
  });
  const menu = h('details', { className: 'menu' }, h('summary', null, 'Save'), h('ul', null, items,
    api && FORMATS.map(([format, label]) =>
      h('li', null, h('a', { href: `${api}/export/${format}`, download: '' }, label)))));
  menu.addEventListener('keydown', event => {
    if (event.key !== 'Escape' || !menu.open) return;
    menu.open = false;
    menu.querySelector('summary')?.focus();
    event.stopPropagation();
  });
  return menu;
}
