/**
 * Steps through a run as if it were happening now. The rest of the run is already known, but not
 * shown. After a change, the server simulates another rest. A step back hides the last events.
 */
import { api, get } from './api.js';
import { orderAxis } from './axis.js';
import { until } from './compare.js';
import { fill, h } from './dom.js';
import { FLYING, linked } from './links.js';
import { NODE } from './trace.js';
import { Changer } from './whatif.js';
import { clock, label, laneName, plural, visible } from './words.js';

/** How long a step is shown while the run goes on by itself, in milliseconds. */
const PACE = 250;
/** How many messages on their way are listed. */
const MESSAGES = 12;

/** @type {(text: string, onclick: () => void) => HTMLElement} */
const button = (text, onclick) => h('button', { type: 'button', onclick }, text);
/** @type {(...parts: any[]) => HTMLElement} */
const group = (...parts) => h('span', { className: 'group' }, parts);

class Stepper {
  /** The last event that is shown. */
  now = 0;
  timer = 0;
  time = h('b', { role: 'status' });
  actions = h('div', { className: 'actions' });
  changer = new Changer();

  /** @param {State} state @param {[number, string][]} requests */
  constructor(state, requests) {
    this.state = state;
    this.requests = requests;
    this.whole = state.run.trace;
    this.steps = orderAxis(state.run);
    this.play = button('Run', () => this.timer ? this.pause() : this.start());
  }

  /** Shows everything up to the end of the step with this event. @param {number} event */
  show(event) {
    const { state, whole, steps, time, actions } = this, { at, count } = whole.events;
    const step = steps.place(Math.min(Math.max(event, 0), count - 1));
    const now = this.now = Math.min(count, steps.event(step + 1)) - 1, isEnd = now + 1 >= count;
    state.show(linked(until(whole, now + 1)), now);
    time.textContent = clock(at[now]) + (isEnd ? ': the end' : '');
    fill(actions, this.nodes(), this.faults(), this.ask(), this.messages());
    history.replaceState(null, '', `?now=${at[now]}#${now}`);
    if (isEnd) this.pause();
  }

  /** @param {1 | -1} way */
  go(way) {
    const { now, steps } = this;
    this.show(way > 0 ? now + 1 : steps.event(steps.place(now)) - 1);
  }

  start() {
    this.play.textContent = 'Pause';
    this.timer = setInterval(() => this.go(1), PACE);
  }

  pause() {
    clearInterval(this.timer);
    this.timer = 0;
    this.play.textContent = 'Run';
  }

  /** Changes something now, or at an earlier event. @param {any} change @param {number} event */
  act(change, event = this.now) {
    void this.changer.change({ event, change }, `?now=${this.whole.events.at[this.now] + 1}`);
  }

  /** @param {(lane: number, name: string) => HTMLElement} make */
  each(make) {
    return this.whole.lanes.flatMap(({ kind }, lane) =>
      kind === NODE ? [make(lane, laneName(this.state.run, lane))] : []);
  }

  nodes() {
    return this.each((node, name) => group(h('b', null, name),
      button('Crash', () => this.act({ do: 'crash', node })),
      button('Cut off', () => this.act({ do: 'cut_off', node }))));
  }

  faults() {
    const { about, events: { count } } = this.state.run.trace;
    return about.faults.filter(({ end }) => end === count).map(({ text, injection: fault }) =>
      button(`End: ${visible(text, 60)}`, () => this.act({ do: 'end', fault })));
  }

  ask() {
    const request = h('select', { 'aria-label': 'Request' }, this.requests.map(([id, text]) =>
      h('option', { value: id }, visible(text, 60))));
    const node = h('select', { 'aria-label': 'Node' }, this.each((lane, name) =>
      h('option', { value: lane }, name)));
    const ask = () =>
      this.act({ do: 'ask', node: Number(node.value), request: Number(request.value) });
    return this.requests.length > 0 && group(request, node, button('Ask', ask));
  }

  /** The messages between nodes that have not arrived yet. */
  messages() {
    const { run } = this.state, { flights, trace: { lanes, events } } = run, all = [];
    for (let flight = flights.count - 1; flight >= 0 && all.length < MESSAGES; flight--) {
      const send = flights.send[flight], from = events.lane[send], to = events.peer[send];
      if (flights.fate[flight] !== FLYING || lanes[from].kind || lanes[to]?.kind) continue;
      const name = `${label(run, events.ref[send])} from ${laneName(run, from)} to ${
        laneName(run, to)} `;
      const now = { do: 'arrive', at_ns: events.at[this.now] + 1 };
      all.push(h('li', null, name, button('Deliver now', () => this.act(now, send)), ' ',
        button('Lose', () => this.act({ do: 'lose' }, send))));
    }
    return h('details', { open: true },
      h('summary', null, `${plural(all.length, 'message')} on the way`), h('ul', null, all));
  }

  element() {
    return h('section', { className: 'stepper', 'aria-label': 'Steps' },
      group(button('Start', () => this.show(0)), button('Back', () => this.go(-1)),
        button('Step', () => this.go(1)), this.play,
        button('End', () => this.show(Infinity)), this.time,
        h('a', { href: location.pathname }, 'The whole run')),
      this.actions, this.changer.status);
  }
}

/** Shows the run as it was at this time. @type {(state: State, time: number) => Promise<void>} */
export async function addStepper(state, time) {
  const stepper = new Stepper(state, await (await get(`${api()}/requests`)).json());
  const { at, count } = stepper.whole.events;
  document.querySelector('.verdict')?.replaceWith(stepper.element());
  state.go = way => stepper.go(way);
  let first = 0;
  while (first + 1 < count && at[first + 1] <= time) first++;
  stepper.show(first);
}
