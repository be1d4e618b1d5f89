/** Before a run, the reader says which part will fail first. Afterward, they see if they were right. */
import { h } from '../dom.js';
import { marked } from '../stage/questions.js';
import { TIERS } from './tiers.js';
import { actions, button, heading, help } from './widgets.js';

/**
 * @import { Game } from './game.js'
 * @import { Part } from './prediction.js'
 */

/** @type {(part: Part) => string} */
const nameOf = part => (part === 'nothing' ? 'Nothing' : TIERS[part].name);

/** @param {Game} game */
export function predictPanel(game) {
  const { day, board } = game;
  const tiers = new Set(board.machines.map(({ tier }) => tier));
  tiers.delete('queue');
  /** @type {(part: Part, label: string) => HTMLElement} */
  const choice = (part, label) =>
    button(label, () => game.predict(part), { 'data-key': `predict-${part}` });
  return [
    day && h('div', { className: 'callout bad-day' },
      heading(`A bad day: ${day.title}`),
      h('p', null, marked(day.brief)),
      h('ul', null, day.goals.map(({ text }) => h('li', null, marked(text))))),
    heading('Which part will fail first?'),
    help('Click it in the picture, or choose it here.'),
    actions([...tiers].map(tier => choice(tier, nameOf(tier))), choice('nothing', 'Nothing fails')),
  ];
}

/** @param {Game} game */
export function predictionResult({ prediction, progress }) {
  if (!prediction) return null;
  const { guess, actual, isRight } = prediction;
  const { right, total } = progress.predictions;
  const outcome = actual === 'nothing' ? 'Nothing failed.' : `It was: ${nameOf(actual)}.`;
  return h('p', { className: isRight ? 'prediction right' : 'prediction' },
    h('b', null, isRight ? 'You called it.' : `You picked: ${nameOf(guess)}. ${outcome}`),
    ` ${right} of ${total} right so far.`);
}
