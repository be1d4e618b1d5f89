/**
 * The calculation that completes the third star of a level whose bad days only call for more
 * capacity. Pressing + until the site holds survives those, and shows no understanding.
 */
import { fill, h } from '../dom.js';
import { parseEstimate } from './arithmetic.js';
import { facts } from './estimate.js';
import { PRIMARY, actions } from './widgets.js';

/** @import { Game } from './game.js' */

const CAPACITY_DAYS = ['peak', 'lost-zone'];
const BUSY_PERCENT = 70;
const TOLERANCE = 0.05;

/** Each miss moves on to the next of these, so that guesses can't close in on one number. */
const GROWTH_FACTORS = [3, 5, 8, 4, 7];

const HINT = 'Not quite. Work out how many cores next year’s peak keeps busy. Those are only '
  + `${BUSY_PERCENT}% of the cores that you need.`;

/** @type {(level: Scaling.Level) => boolean} */
export const asksForPlan = ({ badDays }) => badDays.every(({ id }) => CAPACITY_DAYS.includes(id));

/** @type {(level: Scaling.Level, growth: number, cores: number) => boolean} */
export function isGoodPlan({ estimates }, growth, cores) {
  const busyToday = estimates.find(({ tier, unit }) => tier === 'app' && unit === 'cores');
  if (!busyToday) throw new Error('this level has no estimate of its app server cores');

  const needed = (busyToday.answer * growth * 100) / BUSY_PERCENT;
  return Math.abs(cores - needed) <= needed * TOLERANCE || cores === Math.ceil(needed);
}

/** @param {Game} game */
export function planForm(game) {
  const { level } = game;
  const growth = () => GROWTH_FACTORS[game.missedPlans % GROWTH_FACTORS.length];
  const question = () => `Next year you’ll have ${growth()} times the users. How many app server `
    + `cores do you need to be ${BUSY_PERCENT}% busy at the peak?`;

  const asked = h('span', null, question());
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
    if (cores && isGoodPlan(level, growth(), cores)) return game.acceptPlan();

    input.ariaInvalid = 'true';
    advice.className = 'error';
    if (!cores) return fill(advice, 'Type a number above zero, or a formula without units.');

    game.missedPlans += 1;
    fill(asked, question());
    fill(advice, `${HINT} Now try it for ${growth()} times today’s ${level.audience}.`);
  };

  return h('form', { onsubmit, className: 'estimate plan' },
    h('p', { id: 'scaling-plan' }, h('b', null, 'For another star, plan ahead. '), asked),
    h('label', { className: 'guess' }, input, 'cores'),
    advice,
    actions(h('button', PRIMARY, 'Check')),
    facts(level, true));
}
