/** Everything that is known about the selected item. */

import { fill, h } from '../dom.js';
import { plural, visible, visibleLines } from '../words.js';
import { brief, duration, sideBadge, table } from './format.js';
import { traceOf } from './items.js';
import { sourcePanel } from './source.js';

/** @import { Call, Item, RowChange, Select, Sources } from './types.js' */
/** @typedef {{ sources: Sources, logs: Item[], replay: string, select: Select }} Context */

const TEXT_MAX = 20_000, CHANGES_MAX = 50, LOGS_MAX = 200;
const VERBS = {
  insert: 'Inserted into', update: 'Updated', delete: 'Deleted from', truncate: 'Truncated',
};

/** @type {(title: string, ...content: any[]) => HTMLElement} */
const section = (title, ...content) => h('section', null, h('h3', null, title), content);

/** @type {(text: string, className?: string) => HTMLElement} */
const block = (text, className) => h('pre', { className }, visibleLines(text, TEXT_MAX));

/** The part that production monitoring would know too. @param {Item} item */
export function basics({ kind, step, side, who, text, result, start, call, children }) {
  const faults = children.filter(it => it.kind === 'fault');
  return [
    h('h2', null, sideBadge(side), step !== null && `Step ${step} · `, visible(who)),
    kind !== 'wait'
      && h('p', { className: 'quiet' }, `At ${duration(start)}`, call && timing(call)),
    faults.map(it => block(it.text, 'fault')),
    ['fault', 'event', 'log'].includes(kind) && block(text, kind),
    kind === 'background' && h('p', null, `Work outside any request: ${result}.`),
    call && [section('Request', block(call.request)), section('Response', response(call))],
  ];
}

/** @type {(item: Item, context: Context) => any[]} */
export function details(item, { sources, logs, replay, select }) {
  const { call, commit, frames } = item, trace = traceOf(item);
  // A request that never arrived has no step, but the fault that stopped it does.
  const step = item.step ?? item.children[0]?.step ?? null;
  const lines = logs.filter(it => it.parent && traceOf(it) === trace);
  // A request's changes are those of all its commits.
  const calls = [commit ?? call, ...item.children.map(it => it.kind === 'call' ? it.call : null)];
  const changes = calls.flatMap(it => it?.changes ?? []);
  const omitted = (/** @type {number} */ count, /** @type {string} */ noun) =>
    count > 0 && h('p', { className: 'quiet' }, `and ${plural(count, `more ${noun}`)}`);
  return [
    h('div', { className: 'sections', tabIndex: 0 },
      basics(item),
      frames.length > 0
        && section('Source', sourcePanel(frames, call?.source ?? frames[0], sources)),
      changes.length > 0 && section(commit ? 'Row changes of its transaction' : 'Row changes',
        changes.slice(0, CHANGES_MAX).map(rowChange), omitted(changes.length - CHANGES_MAX, 'row')),
      item.kind === 'log' && item.parent && section('Probably printed during',
        h('button', { className: 'link', onclick: () => select(trace) }, brief(trace.text))),
      lines.length > 0 && section('Logs of this request',
        block(lines.slice(0, LOGS_MAX).map(it => `${it.who}: ${it.text}`).join('\n')),
        omitted(lines.length - LOGS_MAX, 'line'))),
    step !== null && command(`${replay} --at ${Number(step)}`),
  ];
}

/** @param {Call} call */
function timing({ start_us, end_us, connection }) {
  const length = end_us < start_us
    ? 'the caller had already given up' : `the call took ${duration(end_us - start_us)}`;
  return ` · ${length} · connection ${connection}`;
}

/** @param {Call} call */
function response({ response, succeeded, reply, from, to }) {
  if (reply?.undelivered === undefined) return block(response, succeeded ? '' : 'invalid');
  const note = visible(`${to} sent this, but ${from} never received it.`);
  return [block(reply.undelivered), h('p', { className: 'invalid' }, note)];
}

/** @param {RowChange} change */
function rowChange({ table: name, kind, columns }) {
  /** @type {(tag: 'del' | 'ins', value: string | null) => HTMLElement} */
  const marked = (tag, value) => h(tag, null, visible(value ?? '?', 2000));
  const rows = columns.map(it => {
    const isChanged = kind === 'update' && (!it.is_key || it.old !== null && it.old !== it.new);
    return [it.name, isChanged
      ? h('span', null, marked('del', it.old), ' → ', marked('ins', it.new))
      : it.new ?? it.old ?? '?'];
  });
  const isSame = kind === 'update' && rows.every(it => typeof it[1] === 'string');
  return h('div', { className: 'change' },
    h('p', null, VERBS[kind], ' ', h('b', null, visible(name)), isSame && ', but no value changed'),
    table([], rows));
}

/** @param {string} text */
function command(text) {
  const code = h('code', null, text), button = h('button', { onclick: copy }, 'Copy');
  async function copy() {
    try {
      await navigator.clipboard.writeText(text);
      fill(button, 'Copied');
    } catch {
      getSelection()?.selectAllChildren(code);
    }
  }
  return h('div', { className: 'command' },
    h('p', null, h('span', { className: 'quiet' }, 'Open a shell at this step'), code), button);
}
