/**
 * The calculation that completes the third star of a level whose bad days only call for more
 * capacity. Pressing + until the site holds survives those, and shows no understanding.
 */
import { fill, h } from '../dom.js';
import { parseEstimate } from './arithmetic.js';
import { facts } from './estimate.js';
import { isSpotOn } from './numbers.js';
import { PRIMARY, actions } from './widgets.js';

/** @import { Game } from './game.js' */

const CAPACITY_DAYS = ['peak', 'lost-zone'];
const GROWTH = 3;
const BUSY_PERCENT = 70;

const QUESTION = `Next year you’ll have ${GROWTH} times the users. How many app server cores `
  + `do you need to be ${BUSY_PERCENT}% busy at the peak?`;
const HINT = 'Not quite. Work out how many cores next year’s peak keeps busy. Those are only '
  + `${BUSY_PERCENT}% of the cores that you need.`;

/** @type {(level: Scaling.Level) => boolean} */
export const asksForPlan = ({ badDays }) => badDays.every(({ id }) => CAPACITY_DAYS.includes(id));

/** @type {(level: Scaling.Level, cores: number) => boolean} */
export function isGoodPlan({ estimates }, cores) {
  const busyToday = estimates.find(({ tier, unit }) => tier === 'app' && unit === 'cores');
  if (!busyToday) throw new Error('this level has no estimate of its app server cores');

  const needed = (busyToday.answer * GROWTH * 100) / BUSY_PERCENT;
  return isSpotOn(cores, needed);
}

/** @param {Game} game */
export function planForm(game) {
  const { level } = game;
  const advice = h('p', { className: 'help', role: 'status' },
    `Today you have ${level.audience}. Type a number, or a formula with * and /.`);
  const input = h('input', {
    autocomplete: 'off',
    maxLength: 200,
    'aria-describedby': 'scaling-plan',
    'data-key': 'plan',
  });

  /** @param {Event} event */
  const onsubmit = event => {
    event.preventDefault();
    const cores = parseEstimate(input.value, 'cores');
    if (cores && isGoodPlan(level, cores)) return game.acceptPlan();

    input.ariaInvalid = 'true';
    advice.className = 'error';
    fill(advice, cores ? HINT : 'Type a number above zero, or a formula without units.');
  };

  return h('form', { onsubmit, className: 'estimate plan' },
    h('p', { id: 'scaling-plan' }, h('b', null, 'For the last star, plan ahead. '), QUESTION),
    h('label', { className: 'guess' }, input, 'cores'),
    advice,
    actions(h('button', PRIMARY, 'Check')),
    facts(level, true));
}
