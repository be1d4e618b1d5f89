/** Links from a finding's id to its page in the guide, and from a line of code to its file. */
import { get } from './api.js';
import { h } from './dom.js';

/** The pages of the findings, by their ids. A saved page has none. @type {Map<string, string>} */
let pages = new Map();
/** The pages of the run's code, by the names that the run has for its files. @type {typeof pages} */
let files = new Map();

/** Asks the server for the pages. `run` is the address of a run's data.
 * @type {(run?: string) => Promise<void>} */
export async function loadLinks(run) {
  /** @type {(path: string) => Promise<Map<string, string>>} */
  const load = async path => new Map(Object.entries(await (await get(path)).json()));
  [pages, files] = await Promise.all([load('/api/v1/findings'), run ? load(`${run}/code`) : files]);
}

/** @type {(href: string | undefined, title: string, text: string) => HTMLElement} */
const link = (href, title, text) => href ? h('a', { href, title }, text) : h('span', null, text);

/** @type {(id: string, text: string) => HTMLElement} */
export const findingLink = (id, text) => link(pages.get(id), 'What this finding means', text);

/** `source` is `file:line`. @type {(source: string, text: string) => HTMLElement} */
export function codeLink(source, text) {
  const [, file = '', line] = /^(.*):(\d+)$/.exec(source) ?? [], page = files.get(file);
  return link(page && `${page}#L${line}`, 'Show this line of code', text);
}
