/** Asks the reader to estimate a tier's load when they come to size it. */
import { fill, h } from '../dom.js';
import { marked } from '../stage/questions.js';
import { count } from '../words.js';
import { parseEstimate } from './arithmetic.js';
import { grade } from './numbers.js';
import { isSamePart } from './tiers.js';
import { PRIMARY, actions, button, heading, pairs } from './widgets.js';

/** @import { Game } from './game.js' */

/** The question and its answer pass the focus on to each other. */
const FOCUS = { 'data-key': 'estimate' };
const SKIPPED = 'skipped';

/** @type {(game: Game, question: number) => string} */
const guessOf = (game, question) => game.progress.get(game.level, `estimate-${question}`);

/** The latest answer for this tier, and its next question. @param {Game} game @param {Scaling.Tier} tier */
export function estimate(game, tier) {
  const { level, answered } = game;
  const next = level.estimates.findIndex((question, position) =>
    isSamePart(question.tier, tier) && !guessOf(game, position));
  return [answered !== null && answer(game, answered), next >= 0 && form(game, next)];
}

/** Keeps the answers that the reader has seen at hand. @param {Game} game */
export function knownEstimates(game) {
  const rows = game.level.estimates
    .filter((_, position) => !['', SKIPPED].includes(guessOf(game, position)))
    .map(({ question, answer: value, unit }) => [question, `${count(value)} ${unit}`]);
  return rows.length > 0 && [heading('From your estimates'), pairs(rows)];
}

/** @type {(level: Scaling.Level, open: boolean) => HTMLElement} */
export const facts = (level, open) =>
  h('details', { open }, h('summary', null, 'What you know'), pairs(level.facts));

/** @param {Game} game @param {number} position */
function form(game, position) {
  const { level } = game;
  const { question, unit } = level.estimates[position];
  const advice = h('p', { className: 'help', role: 'status' },
    `You have ${level.audience}. Guess, or type a formula with * and /.`);
  const input = h('input', { autocomplete: 'off', 'aria-describedby': 'scaling-question', ...FOCUS });
  input.maxLength = 200;
  /** @param {string} guess */
  const save = guess => {
    game.progress.set(level, `estimate-${position}`, guess);
    game.update({ answered: guess === SKIPPED ? null : position });
  };
  /** @param {Event} event */
  const onsubmit = event => {
    event.preventDefault();
    const guess = parseEstimate(input.value, unit);
    if (guess) return save(`${guess}`);
    input.ariaInvalid = 'true';
    advice.className = 'error';
    fill(advice, 'Type a number above zero, such as 3,000 or 3k, or a formula without units.');
  };
  return h('form', { onsubmit, className: 'estimate' },
    h('p', { id: 'scaling-question' }, h('b', null, marked(question))),
    h('label', { className: 'guess' }, input, unit),
    advice,
    actions(
      h('button', PRIMARY, 'Check'),
      button('Show me', () => save('shown')),
      button('Skip', () => save(SKIPPED)),
    ),
    facts(level, false));
}

/** @param {Game} game @param {number} position */
function answer(game, position) {
  const { answer: value, unit, working } = game.level.estimates[position];
  // This is NaN if the reader asked for the answer.
  const guess = Number(guessOf(game, position));
  const result = guess > 0 ? grade(guess, value) : null;
  return h('div', { className: `callout ${result?.isClose ? 'good' : ''}`, role: 'status' },
    result && h('p', null, h('b', null, result.text), ` You said ${count(+guess.toPrecision(4))}.`),
    h('p', null, 'It’s about ', h('b', null, `${count(value)} ${unit}`), '.'),
    h('p', null, marked(working)));
}
