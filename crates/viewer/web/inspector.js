/** One event: its message, what led to it, and what its node had heard from the others. */
import { causes, future, isOfNetwork, past } from './causality.js';
import { fill, h } from './dom.js';
import { ARRIVED, FLYING, isHistory, wrongBy } from './links.js';
import { codeLink } from './references.js';
import { COMPLETE, DUPLICATE, INVOKE } from './trace.js';
import {
  clock, count, laneName, reason, sentence, told, visible, visibleLines, when,
} from './words.js';

/** @typedef {(message: number, event: number) => Promise<string | null>} Bodies */

/** How much of a message is shown, and how many causes. */
const BODY = 20000, CAUSES = 8;

/** @type {(state: State, bodies: Bodies, panel: HTMLElement) => HTMLElement} */
export function inspector(state, bodies, panel) {
  const content = h('div'), status = h('p', { role: 'status', className: 'unseen' });
  let shown = '';
  state.listeners.push(() => {
    const { cursor, cone, run } = state;
    const now = `${cursor} ${cone} ${state.actions !== null}`;
    if (shown === now) return;
    shown = now;
    if (cursor >= 0) {
      status.textContent = `${when(run, cursor)}: ${sentence(run, cursor)}`;
      fill(content, details(state, cursor, bodies, panel));
    } else {
      fill(content, h('h2', null, 'Event'), h('p', { className: 'quiet' },
        'Select an event in the diagram or the list: click it, or use ← and →.'),
      state.actions, panel);
    }
  });
  return h('aside', { className: 'inspector', 'aria-label': 'Event' }, content, status);
}

/** @type {(state: State, id: number, text: string) => HTMLElement} */
const link = ({ run, select }, id, text) =>
  h('button', { type: 'button', className: 'link', onclick: () => select(id) },
    h('span', { className: 'time' }, when(run, id)), ' ', text);

/** @type {(state: State, id: number, bodies: Bodies, panel: HTMLElement) => HTMLElement[]} */
function details(state, id, bodies, panel) {
  const { run } = state, { events, texts } = run.trace, flight = run.flightOf[id];
  const send = run.flights.send[flight] ?? -1, ahead = wrongBy(run, id);
  const role = run.roles[events.lane[id]].findLast(({ begin, end }) => begin <= id && id <= end);
  const source = send >= 0 && events.extra[send] >= 0 && texts.get(events.extra[send]);
  const facts = [
    ['Time', `${when(run, id)}, event ${count(id)}`],
    ['Code', source && codeLink(source, visible(source.split('/').at(-1) ?? ''))],
    ['Took', [INVOKE, COMPLETE].includes(events.kind[id]) && latency(run, events.ref[id])],
    ['Fate', send === id && fate(run, flight)],
    ['Clock', ahead !== 0 && `${clock(Math.abs(ahead))} ${ahead > 0 ? 'ahead' : 'behind'}`],
    ['Role', role && !isOfNetwork(events.kind[id]) && visible(role.text, 60)],
  ].filter(([, value]) => value);
  const chain = causes(run, id, CAUSES);
  return [
    h('h2', null, sentence(run, id)),
    h('dl', null, facts.map(([name, value]) => [h('dt', null, name), h('dd', null, value)])),
    ...events.kind[id] <= DUPLICATE ? [body(events.ref[id], id, bodies)] : [],
    ...state.actions ? [state.actions] : [],
    panel,
    ...chain.length ? [h('h3', null, 'Because'), h('ol', null,
      chain.map(it => h('li', null, link(state, it, sentence(run, it)))))] : [],
    ...isOfNetwork(events.kind[id]) || isHistory(run.trace) ? [] : knowledge(state, id),
  ];
}

/** How long an operation took. @type {(run: Run, operation: number) => string | false} */
const latency = ({ trace: { about, operations: { invoked, completed } } }, at) =>
  about.time !== 'none' && completed[at] >= invoked[at] && clock(completed[at] - invoked[at]);

/** What became of a message. @type {(run: Run, flight: number) => string} */
function fate(run, flight) {
  const { fate, end } = run.flights;
  if (fate[flight] === FLYING) return 'still in flight at the end';
  if (fate[flight] === ARRIVED) return `arrives at ${when(run, end[flight])}`;
  return reason(run, end[flight]);
}

/** @type {(message: number, event: number, bodies: Bodies) => HTMLElement} */
function body(message, event, bodies) {
  const text = h('pre', { tabIndex: 0, 'aria-label': 'Message' }, '…');
  void bodies(message, event).then(body => {
    if (body === null) text.remove();
    else text.textContent = visibleLines(pretty(body), BODY);
  });
  return text;
}

/**
 * A message on several lines. The content of long brackets is indented.
 * @type {(text: string) => string}
 */
export function pretty(text) {
  if (text.length < 50 || text.length > BODY) return text;
  /** @type {number[]} where the open brackets begin */
  const open = [], isLong = new Set();
  for (const { 0: bracket, index } of text.matchAll(/[{}[\]()]/g)) {
    if ('{[('.includes(bracket)) open.push(index);
    else {
      const begin = open.pop() ?? index;
      if (index - begin > 44) isLong.add(begin).add(index);
    }
  }
  /** @type {boolean[]} for each open bracket, whether it is long */
  const inside = [];
  return text.replace(/[{[(,]\s*|\s*[}\])]/g, (found, index) => {
    const sign = found.trim(), indent = () => `\n${'  '.repeat(inside.filter(Boolean).length)}`;
    if ('}])'.includes(sign)) return inside.pop() ? indent() + sign : found;
    if (sign !== ',') inside.push(isLong.has(index));
    return inside.at(-1) ? sign + indent() : found;
  });
}

/**
 * For each other lane, the last event that could have influenced this one.
 * @type {(state: State, id: number) => HTMLElement[]}
 */
function knowledge(state, id) {
  const { run, cone } = state, { lanes, events: { lane, kind, count: all } } = run.trace;
  const before = past(run, id), after = future(run, id), own = lane[id];
  const heard = lanes.flatMap(({ kind }, at) => at === own || (kind && before[at] < 0) ? []
    : [h('tr', null, h('th', { scope: 'row' }, laneName(run, at)), h('td', null,
      before[at] < 0 ? 'nothing yet' : link(state, before[at], told(run, before[at]))))]);
  let causes = 0, effects = 0;
  for (let at = 0; at < all; at++) {
    if (isOfNetwork(kind[at]) || at === id) continue;
    if (at <= before[lane[at]]) causes++;
    if (at >= after[lane[at]]) effects++;
  }
  const shown = { off: 'everything', past: 'what led to it', future: 'what follows' }[cone];
  return [
    h('h3', null, `${laneName(run, own)} last heard from`),
    h('table', null, h('tbody', null, heard)),
    h('p', { className: 'quiet' }, `${count(causes)} events led to it, ${count(effects)} follow. `,
      h('button', { type: 'button', className: 'link', onclick: () => state.turnCone() },
        `Highlighted: ${shown} (c)`)),
  ];
}
