/**
 * What if: the server repeats the run with one change at an event. The page shows the new run above
 * the original one, and a tree of all runs that were made from one run.
 */
import { api, get, make, refusal } from './api.js';
import { changes } from './changes.js';
import { difference } from './compare.js';
import { h, fill } from './dom.js';
import { linked } from './links.js';
import { findingLink } from './references.js';
import { State } from './state.js';
import { timeline } from './timeline.js';
import { readTrace } from './trace.js';
import { plural, visible } from './words.js';

/**
 * A run of the tree.
 * @typedef {{ name: string, parent: string?, change: string?, verdict: string?,
 * finding: { id: string, sentence: string }? }} Branch
 */
/** @typedef {import('./changes.js').Change} Change */

/** ✓ or ✗, with the finding. @type {(run: Branch) => HTMLElement} */
const mark = ({ finding, verdict }) => h('b', { className: finding ? 'invalid' : '' },
  finding ? ['✗ ', findingLink(finding.id, visible(finding.id, 60))]
    : verdict === 'valid' ? '✓ passes' : '? no verdict');

/** @type {(run: Branch) => HTMLElement} */
const link = ({ name, change, parent }) =>
  h('a', { href: `/runs/${name}${parent ? '' : '/diagram'}` }, visible(parent && change ? change : name, 200));

/**
 * The runs that came from `parent`.
 * @type {(all: Branch[], parent: string?, here: string) => any}
 */
const branches = (all, parent, here) => {
  const own = all.filter((run, at) => parent === null ? at === 0 : at > 0 && run.parent === parent);
  return own.length > 0 && h('ul', null, own.map(run => h('li', null,
    h('div', { ariaCurrent: run.name === here ? 'page' : null }, link(run), ' ', mark(run)),
    branches(all, run.name, here))));
};

/** Repeats the run with a change, and opens the new run. */
export class Changer {
  status = h('p', { role: 'status', className: 'quiet' });

  /** @type {(change: Change, query?: string) => Promise<void>} */
  change = async (change, query = '') => {
    this.status.textContent = 'Replaying the run …';
    try {
      location.href = `/runs/${await make(`${api()}/branches`, change)}${query}`;
    } catch (why) {
      this.status.textContent = refusal(why);
    }
  };
}

/** The changes at the chosen event. @type {(state: State) => HTMLElement} */
function panel(state) {
  const list = h('ul'), { change, status } = new Changer();
  let shown = -2;
  state.listeners.push(() => {
    const { cursor, run } = state;
    if (shown === cursor) return;
    shown = cursor;
    status.textContent = '';
    const all = changes(run, cursor);
    fill(list, all.map(([text, wanted]) => h('li', null,
      h('button', { type: 'button', onclick: () => change(wanted) }, text))),
    !all.length && h('li', null, "Select a node's event or a message."));
  });
  return h('section', { className: 'what-if' }, h('h3', null, 'What if …'), list, status);
}

/**
 * The run before the change, with the same part in view.
 * @type {(state: State, colours: () => Palette, parent: Branch) => Promise<HTMLElement>}
 */
async function before(state, colours, parent) {
  const file = await (await get(`/api/v1/runs/${parent.name}/trace`)).arrayBuffer();
  const other = new State(linked(readTrace(file))), both = [state, other];
  const first = difference(state.run.trace, other.run.trace);
  const picture = timeline(other, colours, 'run before the change');
  const times = both.map(({ run: { trace: { events } } }) => events.at[first] ?? Infinity);
  for (const one of both) one.mark = { event: first, at_ns: Math.min(...times) };
  state.listeners.push(() => {
    const { kind } = state.axis;
    if (other.axis.kind !== kind) other.use(kind);
    if (other.axis.kind !== kind || kind === 'story') return;
    const end = Math.max(state.axis.end, other.axis.end);
    for (const { axis } of both) axis.end = end;
    if (other.from !== state.from || other.to !== state.to) other.look(state.from, state.to);
  });
  state.use('time');
  return h('section', { 'aria-label': 'Before the change', className: 'before' },
    h('h2', null, 'Before the change: ', link(parent), ' ', mark(parent)),
    parent.finding && h('p', null, visible(parent.finding.sentence, 500)),
    Math.min(...times) === Infinity && h('p', null, 'The change makes no difference.'), picture);
}

/** A new run can be kept. @type {() => HTMLElement} */
function keeper() {
  const place = h('p', { role: 'status' });
  const keep = async () => {
    const name = await make(`${api()}/keep`, {}).catch(why => why);
    if (typeof name !== 'string') fill(place, refusal(name));
    else {
      fill(place, 'Saved as ', h('a', { href: `/runs/${name}` }, name), '. In the terminal: ',
        h('code', null, `splitbrain replay ${Number.parseInt(name, 10)}`));
    }
  };
  fill(place, h('button', { type: 'button', onclick: keep }, 'Keep this run'),
    ' It is not in the list of runs yet.');
  return place;
}

/** The run as a Rust test, to be copied. @type {(menu: HTMLElement) => void} */
function addTest(menu) {
  const text = h('pre', { tabIndex: 0, 'aria-label': 'Test' });
  const copy = h('button', { type: 'button', onclick: async () => {
    await navigator.clipboard.writeText(text.textContent ?? '');
    copy.textContent = 'Copied';
  } }, 'Copy');
  const dialog = h('dialog', { 'aria-labelledby': 'test' }, h('h2', { id: 'test' }, 'Rust test'),
    h('p', null, 'Paste it below your node, or into a test file.'), text,
    h('form', { method: 'dialog' }, copy, ' ', h('button', null, 'Close')));
  const show = async () => {
    text.textContent = await (await get(`${api()}/test`)).text();
    dialog.showModal();
  };
  menu.querySelector('ul')?.append(h('li', null,
    h('button', { type: 'button', onclick: show }, 'Rust test')));
  document.body.append(dialog);
}

/**
 * Adds everything to the page of a run.
 * @type {(state: State, colours: () => Palette) => Promise<void>}
 */
export async function addWhatIf(state, colours) {
  /** @type {{ runs: Branch[] }} */
  const { runs } = await (await get(`${api()}/branches`)).json();
  const name = location.pathname.split('/')[2], here = runs.find(run => run.name === name);
  /** @type {(selector: string) => HTMLElement} */
  const part = selector => /** @type {HTMLElement} */ (document.querySelector(selector));
  const parent = runs.find(run => run.name === here?.parent);
  state.actions = panel(state);
  addTest(part('.menu'));
  if (runs.length > 1 || name.startsWith('branch-')) {
    part('.verdict').before(h('nav', { className: 'branches', 'aria-label': 'Changed runs' },
      h('details', { open: true }, h('summary', null, plural(runs.length, 'run'), ' from one run'),
        branches(runs, null, name)), name.startsWith('branch-') && keeper()));
  }
  if (parent) part('.picture').after(await before(state, colours, parent));
  state.changed();
}
