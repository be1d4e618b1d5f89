/** A figure in which the reader loses a write between two regions, and compares the remedies. */
import { fill, h } from '../../dom.js';
import { Status, button, card, row, toggle } from '../frame.js';
import { Goal } from '../goal.js';
import { Scene, picker } from '../scene.js';
import { HEIGHT, drawRun } from './drawing.js';
import { simulate } from './model.js';
import { narrate } from './narration.js';

/**
 * @import { Setup } from './model.js'
 * @import { Policy } from './policies.js'
 */

/** @type {[Policy, string][]} */
const POLICIES = [
  ['lastWriter', 'Last writer wins'], ['home', 'Home region'], ['quorum', 'Quorum'],
];
const PLAY_MS = 2400;

export function mount() {
  /** @type {Setup} */
  const setup = { policy: 'lastWriter', bobClicksAt: 60, isEastCutOff: false };
  const scene = new Scene(HEIGHT);
  const goal = new Goal('regions', 'Your goal: get one seat confirmed for both Alice and Bob.');
  const status = new Status();
  const delay = h('span', { className: 'delay' });

  /** @param {Partial<Setup>} change */
  function update(change, durationMs = PLAY_MS) {
    Object.assign(setup, change);
    const run = simulate(setup);
    fill(delay, `Bob clicks ${setup.bobClicksAt} ms later`);
    status.show(...narrate(setup, run));
    goal.check(run.lost.length > 0);
    scene.show('A timeline of who has the seat in each region, and of the messages between them',
      (width, progress) => drawRun(setup, run, width, progress), durationMs);
  }

  const slider = h('input', { type: 'range', min: 0, max: 80, step: 10, value: setup.bobClicksAt });
  slider.addEventListener('input', () => update({ bobClicksAt: slider.valueAsNumber }, 0));

  const policies = picker('Policy', POLICIES, setup.policy, policy => update({ policy }));
  const cut = toggle('Cut off the east', false, isEastCutOff => update({ isEastCutOff }));
  for (const control of [policies, cut]) control.dataset.from = 'two-safer-policies';

  update({}, 0);
  return card('regions', 'One seat, two regions',
    goal,
    policies,
    scene.element,
    row(
      h('label', null, delay, slider),
      cut,
      button('Replay', () => update({}))),
    status.element);
}
