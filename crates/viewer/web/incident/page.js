/** The dashboard of an incident or a shift: its alerts, charts, traces and logs. */

import { refusal } from '../api.js';
import { fill, h } from '../dom.js';
import { seconds } from '../requests/format.js';
import { visible } from '../words.js';
import { experimentForm } from './experiment.js';
import { KINDS, select } from './filter.js';
import { actionList, clock, follow, load, machineList } from './live.js';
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
  const [top, summary] = [h('header'), h('div')];
  const offline = h('p', { className: 'warning', role: 'status', hidden: true },
    'This page has stopped updating. Resume the shift and open its dashboard again.');

  /** @type {Update} */
  function update(change) {
    const { range } = Object.assign(filter, change);
    [search.value, kind.value, clear.hidden] = [filter.search, filter.kind, !range];
    fill(clear, `Clear time range (${range?.map(seconds).join(' to ')})`);
    fill(charts, dashboard.charts.map(it => chart(it, dashboard, range, update)));
    const { traces, logs } = select(dashboard, filter);
    const isLive = Boolean(dashboard.live);
    fill(results, traceList(traces), logList(logs, isLive));
    if (!isLive) return;
    for (const it of results.querySelectorAll('.list, .results')) it.scrollTop = it.scrollHeight;
  }

  /** @param {Dashboard} latest */
  function draw(latest) {
    dashboard = latest;
    fill(top, header(latest));
    fill(summary, latest.live && machineList(latest.live), h('div', { className: 'halves' },
      alerts(latest, update), latest.live ? actionList(latest) : experimentForm(latest)));
    update({});
  }

  document.title = `${dashboard.title} – splitbrain`;
  fill(document.body, top, h('main', null, offline, summary, charts,
    h('div', { className: 'group filters' }, search, kind, clear,
      h('span', { className: 'quiet' }, 'Click a bar to filter by time, and Shift-click to extend.')),
    results));
  draw(dashboard);
  follow(dashboard, draw, offline);
}

/** @param {Dashboard} dashboard */
function header({ title, scenario, description, without, is_original, live }) {
  if (live) return [h('h1', null, title), h('span', null, clock(live))];
  const run = description ? `Drill: ${scenario}` : 'The incident';
  const changes = without.length > 0 ? ` without ${without.join(', ')}` : '';
  return [
    h('a', { href: '/' }, 'All runs'),
    h('h1', null, title),
    h('span', null, `${run}${changes} · ${is_original ? 'original code' : 'your code'}`),
    h('div', { className: 'group' },
      h('a', { href: `${location.pathname}/requests` }, 'Reveal the injected faults')),
  ];
}

/** @type {(dashboard: Dashboard, update: Update) => HTMLElement} */
function alerts({ alerts, description, exercise, live }, update) {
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
    alerts.length === 0 && !live && h('p', null, 'Nobody complained in this run. To test a fix, run ',
      h('code', null, `splitbrain check ${exercise}`), '.'),
    h('ol', null, (live ? [...alerts].reverse() : alerts).map(it => h('li', null,
      h('span', { className: 'time' }, seconds(it.at_us)), h('span', null, linked(it.message))))));
}

/**
 * @param {import('./types.js').Chart} chart
 * @param {Dashboard} dashboard
 * @param {Filter['range']} range
 * @param {Update} update
 */
function chart({ title, unit, values, scale }, { bar_us: step, actions = [] }, range, update) {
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
    const taken = actions.filter(it => it.at_us >= start && it.at_us < end);
    const tips = [`${withUnit(value, unit)} at ${seconds(start)}`,
      ...taken.map(it => visible(it.text, 80))];
    const column = h('span', { className, title: tips.join('\n'), onclick }, bar);
    column.classList.toggle('has-action', taken.length > 0);
    return column;
  });
  const maximum = `max ${unit ? withUnit(peak, unit) : `${peak} per ${step / 1e6} s`}`;
  return h('figure', null,
    h('figcaption', null, h('b', null, title), h('span', { className: 'quiet' }, maximum)),
    h('div', { className: 'bars', role: 'img', 'aria-label': values.join(', ') }, bars),
    h('p', { className: 'quiet' },
      [0, 0.5, 1].map(it => h('span', null, `${+(it * values.length * step / 1e6).toFixed(1)} s`))));
}

/** @type {(items: Dashboard['logs'], isLive: boolean) => HTMLElement} */
function logList(items, isLive) {
  const rows = isLive ? items.slice(-ROWS_MAX) : items.slice(0, ROWS_MAX);
  return h('section', null,
    h('h2', null, `Logs (${items.length})`),
    h('div', { className: 'results', tabIndex: 0 },
      rows.map(it => h('p', { className: 'log-line' },
        h('span', { className: 'time' }, seconds(it.at_us)),
        h('code', null, h('b', null, it.host), ' ', visible(it.text, 500)))),
      items.length === 0 && h('p', { className: 'quiet' }, 'Nothing matches the current filters.'),
      items.length > ROWS_MAX && h('p', null,
        `Showing the ${isLive ? 'last' : 'first'} ${ROWS_MAX}. Filter to see others.`)));
}

try {
  show(await load());
} catch (why) {
  fill(document.body, h('main', null, h('p', { className: 'warning' }, refusal(why))));
}

/**
 * @param {number} value
 * @param {string} unit A space followed by `ms` or a plural noun, or an empty string.
 */
function withUnit(value, unit) {
  return `${value}${value === 1 && unit !== ' ms' ? unit.replace(/s$/, '') : unit}`;
}
