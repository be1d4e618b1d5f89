/** A game in which the reader stalls Ethereum's finality, and then breaks it. */
import { fill, h } from '../../dom.js';
import { Status, button, card, redraw, row, toggle } from '../frame.js';
import { Goal } from '../goal.js';
import { drawSide } from './drawing.js';
import { EPOCH_SECONDS, NAMES, WEEK, hasConflict, play } from './model.js';
import { narrate } from './narration.js';

/** @import { Move, Network, Role } from './model.js' */

/** @type {[Role, string][]} */
const ROLES = [['first', 'Side 1'], ['second', 'Side 2'], ['both', 'Both'], ['offline', 'Offline']];
/** The sections of proof-of-stake.md that bring a second side, and the leak. */
const WITH_SIDES = { 'data-from': 'naming-the-liars' };
const WITH_LEAK = { 'data-from': 'the-inactivity-leak' };
const GOAL_PARTS = { conflict: 0, withoutSlashing: 1 };

export function mount() {
  /** @type {Move[]} */
  let moves = [];
  const goal = new Goal('stake',
    'Your goal: split the network and finalise a different history on each side.',
    'Then do it without getting anyone slashed.');
  const rules = { leak: true }, status = new Status(), sides = h('div', null);
  const controls = h('div', { className: 'controls' }), clock = h('span', { className: 'muted' });
  const add = (/** @type {Move} */ move) => show([...moves, move]);

  /** @param {Move[]} next */
  function show(next) {
    moves = next;
    const network = play(moves, rules), disabled = network.irreconcilable;
    status.show(...narrate(network, moves.at(-1)));
    checkGoal(goal, network);
    fill(clock, `Epoch ${network.epoch} · ${elapsed(network.epoch)}`);
    fill(sides, network.chains.map((_, side) => drawSide(network, side)));
    redraw(controls,
      h('div', { className: 'validators' }, NAMES.map((_, it) => rolePicker(network, it, add))),
      row(
        button('Next epoch', () => add({ epochs: 1 }), { className: 'primary', disabled }),
        button('Wait a week', () => add({ epochs: WEEK }), { ...WITH_LEAK, disabled }),
        button('Reconnect', () => add({ reconnect: true }),
          { ...WITH_SIDES, disabled: disabled || network.chains.length === 1 }),
        button('Undo', () => show(moves.slice(0, -1)), { disabled: !moves.length }),
        button('Start over', () => show([]))));
  }

  show([]);
  const leak = toggle('Inactivity leak', rules.leak, isOn => {
    rules.leak = isOn;
    show(moves);
  });
  goal.element.dataset.from = WITH_SIDES['data-from'];
  return card('stake', 'Break finality',
    goal,
    row(h('span', WITH_LEAK, leak), clock), controls, status.element, sides,
    h('p', { className: 'muted' }, 'Arrows are votes. Boxes are checkpoints: green if final, ',
      'and amber if justified.'));
}

/** @param {Goal} goal @param {Network} network */
function checkGoal(goal, network) {
  const isSplit = hasConflict(network);
  const hasCheated = network.validators.some(validator => validator.votedTwice);

  goal.check(isSplit, { part: GOAL_PARTS.conflict });
  goal.check(isSplit && !hasCheated, { part: GOAL_PARTS.withoutSlashing });
}

/** @param {Network} network @param {number} validator @param {(move: Move) => void} add */
function rolePicker({ validators, chains, irreconcilable }, validator, add) {
  const name = NAMES[validator];
  const buttons = ROLES.map(([role, label]) => button(label, () => add({ validator, role }), {
    ...(role === 'second' || role === 'both' ? WITH_SIDES : {}),
    'aria-label': `${name}: ${label}`,
    'aria-pressed': String(validators[validator].role === role),
    disabled: irreconcilable,
  }));
  return h('div', null,
    h('b', null, name), chains[0].accounts[validator].slashed ? 'Slashed and ejected' : buttons);
}

/** @param {number} epochs */
function elapsed(epochs) {
  const minutes = Math.round(epochs * EPOCH_SECONDS / 60);
  return epochs < WEEK ? `${minutes} minutes` : `${Math.round(minutes / 60 / 24)} days`;
}
