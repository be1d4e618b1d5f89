/** An incident's dashboard: its alerts, charts, traces and logs. */

import { api, get, refusal } from '../api.js';
import { fill, h } from '../dom.js';
import { seconds } from '../requests/format.js';
import { visible } from '../words.js';
import { experimentForm } from './experiment.js';
import { KINDS, select } from './filter.js';
import { traceList } from './traces.js';

/** @typedef {import('./types.js').Dashboard} Dashboard */
/** @typedef {import('./types.js').Filter} Filter */
/** @typedef {(change: Partial<Filter>) => void} Update */

const ROWS_MAX = 500;

/** @param {Dashboard} dashboard */
function show(dashboard) {
  /** @type {Filter} */
  const filter = { search: '', kind: 'Requests', range: null };
  const search = h('input', {
    type: 'search', placeholder: 'Search traces and logs', 'aria-label': 'Search traces and logs',
    oninput: () => update({ search: search.value, kind: 'All traces' }),
  });
  const kind = h('select', { 'aria-label': 'Traces', onchange: () => update({ kind: kind.value }) },
    Object.keys(KINDS).map(it => h('option', null, it)));
  const clear = h('button', { onclick: () => update({ range: null }) });
  const [charts, results] = [h('div', { className: 'metrics' }), h('div', { className: 'halves' })];

  /** @type {Update} */
  function update(change) {
    const { range } = Object.assign(filter, change);
    [search.value, kind.value, clear.hidden] = [filter.search, filter.kind, !range];
    fill(clear, `Clear time range (${range?.map(seconds).join(' to ')})`);
    fill(charts, dashboard.charts.map(it => chart(it, dashboard.bar_us, range, update)));
    const { traces, logs } = select(dashboard, filter);
    fill(results, traceList(traces), logList(logs));
  }

  document.title = `${dashboard.title} – splitbrain`;
  fill(document.body, header(dashboard), h('main', null,
    h('div', { className: 'halves' }, alerts(dashboard, update), experimentForm(dashboard)),
    charts,
    h('div', { className: 'group filters' }, search, kind, clear,
      h('span', { className: 'quiet' }, 'Click a bar to filter by time, and Shift-click to extend.')),
    results));
  update({});
}

/** @param {Dashboard} dashboard */
function header({ title, scenario, description, without, is_original }) {
  const run = description ? `Drill: ${scenario}` : 'The incident';
  const changes = without.length > 0 ? ` without ${without.join(', ')}` : '';
  return h('header', null,
    h('a', { href: '/' }, 'All runs'),
    h('h1', null, title),
    h('span', null, `${run}${changes} · ${is_original ? 'original code' : 'your code'}`),
    h('div', { className: 'group' },
      h('a', { href: `${location.pathname}/requests` }, 'Reveal the injected faults')));
}

/** @type {(dashboard: Dashboard, update: Update) => HTMLElement} */
function alerts({ alerts, description, exercise }, update) {
  /** @param {string} subject */
  const link = subject => {
    const search = subject.replace(/product /i, '/products/');
    const onclick = () => update({ search, kind: 'All traces', range: null });
    return h('button', { className: 'link', title: 'Search for this', onclick }, subject);
  };
  /** @param {string} message */
  const linked = message => visible(message, 500).split(/((?:\w+-|product |\/products\/)\d+)/i)
    .map((part, index) => index % 2 ? link(part) : part);
  return h('section', { className: 'alerts' },
    h('h2', null, `Alerts and complaints (${alerts.length})`),
    h('p', { className: 'quiet' }, description),
    alerts.length === 0 && h('p', null, 'Nobody complained in this run. To test a fix, run ',
      h('code', null, `splitbrain check ${exercise}`), '.'),
    h('ol', null, alerts.map(it => h('li', null,
      h('span', { className: 'time' }, seconds(it.at_us)), h('span', null, linked(it.message))))));
}

/**
 * @param {import('./types.js').Chart} chart
 * @param {number} step The time that each bar covers.
 * @param {Filter['range']} range
 * @param {Update} update
 */
function chart({ title, unit, values, scale }, step, range, update) {
  const peak = Math.max(0, ...values);
  const bars = values.map((value, index) => {
    const [start, end, bar] = [index * step, (index + 1) * step, h('i')];
    bar.style.height = `${Math.ceil(100 * value / scale)}%`;
    /** @param {MouseEvent} event */
    const onclick = event => {
      const [from, to] = event.shiftKey && range || [start, end];
      update({ range: [Math.min(from, start), Math.max(to, end)], kind: 'All traces' });
    };
    const className = range && start >= range[0] && end <= range[1] ? 'selected' : '';
    return h('span', { className, title: `${value}${unit} at ${seconds(start)}`, onclick }, bar);
  });
  const maximum = `max ${peak}${unit || ` per ${step / 1e6} s`}`;
  return h('figure', null,
    h('figcaption', null, h('b', null, title), h('span', { className: 'quiet' }, maximum)),
    h('div', { className: 'bars', role: 'img', 'aria-label': values.join(', ') }, bars),
    h('p', { className: 'quiet' },
      [0, 0.5, 1].map(it => h('span', null, `${+(it * values.length * step / 1e6).toFixed(1)} s`))));
}

/** @param {Dashboard['logs']} items */
function logList(items) {
  return h('section', null,
    h('h2', null, `Logs (${items.length})`),
    h('div', { className: 'results', tabIndex: 0 },
      items.slice(0, ROWS_MAX).map(it => h('p', { className: 'log-line' },
        h('span', { className: 'time' }, seconds(it.at_us)),
        h('code', null, h('b', null, it.host), ' ', visible(it.text, 500)))),
      items.length === 0 && h('p', { className: 'quiet' }, 'Nothing matches the current filters.'),
      items.length > ROWS_MAX && h('p', null, `Showing the first ${ROWS_MAX}. Filter to see others.`)));
}

try {
  show(await (await get(`${api()}/dashboard`)).json());
} catch (why) {
  fill(document.body, h('main', null, h('p', { className: 'warning' }, refusal(why))));
}
