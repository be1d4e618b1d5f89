/** The page of a run. In an exported file, the run is part of the page. */
import { api, get } from './api.js';
import { h, fill } from './dom.js';
import { grid } from './grid.js';
import { inspector } from './inspector.js';
import { help, listen } from './keys.js';
import { isConversation, linked } from './links.js';
import { loadLinks } from './references.js';
import { saveMenu } from './save.js';
import { embedded } from './standalone.js';
import { State } from './state.js';
import { statePanel } from './state-panel.js';
import { strip } from './overview.js';
import { colours } from './theme.js';
import { timeline } from './timeline.js';
import { readTrace, CLIENT, NODE } from './trace.js';
import { verdict } from './verdict.js';
import { clock, plural, visible } from './words.js';

/** From this size on, the bodies of the messages are fetched one by one. */
const MESSAGES = 200000;

/**
 * @typedef {{ name: string, replay: string | null, file: ArrayBuffer, hasBodies: boolean,
 * canChange: boolean, hasChart?: boolean }} Source
 */

/** Whether this page is an exported file. */
const isAlone = () => document.getElementById('run-file') !== null;

/** @type {(name: string) => string} */
const stageOf = name => `/stage.html#piece=run/${name}`;

/** @type {() => Promise<Source>} */
async function source() {
  const own = embedded();
  if (own) return { ...own, hasBodies: true, canChange: false };
  const { name, replay, counts, can_change: canChange, has_chart: hasChart } =
    await (await get(api())).json();
  const now = new URLSearchParams(location.search).get('now');
  if (now) location.replace(`${stageOf(name)}&at=${Number(now)}`);
  await loadLinks(api());
  const hasBodies = !(counts?.messages > MESSAGES);
  const file = await get(`${api()}/trace${hasBodies ? '' : '?bodies=no'}`);
  return { name, replay, file: await file.arrayBuffer(), hasBodies, canChange, hasChart };
}

/** The colours of the theme in use. @type {() => Palette} */
function palette() {
  const css = [...document.styleSheets].map(({ cssRules }) => cssRules[0]?.cssText).join();
  const { colorScheme } = document.documentElement.style;
  const isDark = matchMedia('(prefers-color-scheme: dark)').matches;
  return colours(css, colorScheme ? colorScheme === 'dark' : isDark);
}

/** @type {(state: State) => string} */
function facts({ run: { trace: { about, lanes, events } } }) {
  /** @type {(wanted: number) => number} */
  const of = wanted => lanes.filter(({ kind }) => kind === wanted).length;
  return [
    visible(about.program, 40), visible(about.workload, 40),
    about.seed !== null && `seed ${about.seed}`,
    of(NODE) > 0 && plural(of(NODE), 'node'), of(CLIENT) > 0 && plural(of(CLIENT), 'client'),
    about.time !== 'none' && clock(events.at[events.count - 1] ?? 0),
  ].filter(Boolean).join(' · ');
}

/** The chart of a run under load. @type {(name: string) => HTMLElement} */
const chart = name => h('figure', null,
  h('img', { src: `${api()}/chart`, alt: 'Load, goodput, latency and queues over time' }),
  h('figcaption', { className: 'quiet' },
    h('a', { href: stageOf(name) }, 'Play this run'), '. Its first events are below.'));

/** @type {(from: Source) => Promise<void>} */
async function show({ name, replay, file, hasBodies, canChange, hasChart }) {
  const trace = readTrace(file), state = new State(linked(trace));
  let shown = palette();
  const colours = () => shown;
  const themed = () => {
    shown = palette();
    state.changed();
  };
  const theme = () => {
    const { style } = document.documentElement, all = ['', 'light', 'dark'];
    style.colorScheme = all[(all.indexOf(style.colorScheme) + 1) % all.length];
    themed();
  };
  matchMedia('(prefers-color-scheme: dark)').addEventListener('change', themed);
  /** @type {import('./inspector.js').Bodies} */
  const bodies = async (message, event) => hasBodies ? trace.bodies.get(message)
    : (await (await get(`${api()}/events/${event}`)).json()).message?.body ?? null;
  const whole = async () => hasBodies ? file : (await get(`${api()}/trace`)).arrayBuffer();
  const menu = saveMenu(state, { name, replay, file: whole }, isAlone() ? null : api(), colours);
  const isRecording = !canChange && isConversation(trace);
  const panel = statePanel(state, colours, isAlone() || isRecording ? null : stageOf(name));
  const dialog = help(), find = searchField(state), title = visible(name, 80);
  const page = {
    theme, find: () => find.focus(), help: () => dialog.showModal(),
    save: () => menu.querySelector('summary')?.click(),
  };
  /** @type {(text: string, title: string, act: () => void) => HTMLElement} */
  const tool = (text, title, act) => h('button', { type: 'button', title, onclick: act }, text);
  const cut = `This run's file is damaged or truncated. Here are the first ${
    plural(trace.events.count, 'event')}.`;
  document.title = `${title} – splitbrain`;
  fill(document.body,
    h('header', null, !isAlone() && h('a', { href: '/' }, 'Runs'), h('h1', null, title),
      h('span', { className: 'quiet facts' }, facts(state)),
      h('div', { className: 'group' }, find, menu, tool('Theme', 'Theme: light or dark (t)', theme),
        tool('?', 'Keys and help (?)', page.help))),
    h('main', null, !trace.complete && h('p', { className: 'warning' }, cut),
      verdict(state, replay, hasChart && chart(name)),
      timeline(state, colours), strip(state, colours),
      h('div', { className: 'details' }, grid(state), inspector(state, bodies, panel))),
    dialog, document.getElementById('run-file'));
  listen(state, page);
  state.changed();
  await frames();
  // A saved page has no server that could repeat the run.
  if (canChange) await (await import('./whatif.js')).addWhatIf(state, colours);
  followAddress(state);
}

/** The first frame finds out how much fits into the picture. */
const frames = () =>
  new Promise(done => { requestAnimationFrame(() => requestAnimationFrame(done)); });

/**
 * The address has the chosen event, so that it can be sent to somebody.
 * @type {(state: State) => void}
 */
function followAddress(state) {
  const follow = () => { if (location.hash) state.select(Number(location.hash.slice(1))); };
  follow();
  state.listeners.push(() => {
    const wanted = state.cursor < 0 ? '' : `#${state.cursor}`, { pathname, search } = location;
    if (location.hash !== wanted) history.replaceState(null, '', pathname + search + wanted);
  });
  addEventListener('hashchange', follow);
}

/** @type {(state: State) => HTMLInputElement} */
function searchField(state) {
  const field = h('input', {
    type: 'search', placeholder: 'Find events', 'aria-label': 'Find events',
    oninput: () => state.find(field.value),
    onkeydown: (/** @type {KeyboardEvent} */ { key, shiftKey }) => {
      if (key === 'Enter') state.step(shiftKey ? -1 : 1);
    },
  });
  state.listeners.push(() => { if (document.activeElement !== field) field.value = state.query; });
  return field;
}

source().then(show).catch(why => {
  console.error(why);
  fill(document.body, h('main', null, h('h1', null, 'Failed to load this run'),
    h('p', null, visible(String(why.message ?? why), 1000)),
    h('p', null, h('a', { href: '/' }, 'All runs'))));
}).finally(() => { document.documentElement.dataset.ready = 'true'; });
