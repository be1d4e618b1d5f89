/** The prediction that a figure asks for before it plays. */
import { h, set } from '../dom.js';
import { store } from './storage.js';

/**
 * What a prediction needs of a player.
 * @typedef {Pick<Player, 'guess' | 'listeners' | 'isAtEnd'> &
 * { paragraph: unknown, stepsSeen?: number, hasSkipped?: boolean,
 *   film: { lesson: Pick<Lesson, 'predict'> } }} Guesser
 */

/** A text in which backticks mark code. @type {(text: string) => (string | HTMLElement)[]} */
export const marked = text =>
  text.split('`').map((part, nth) => (nth % 2 ? h('code', null, part) : part));

/**
 * Choosing an answer plays the figure. The choice is remembered for the next visit.
 * @type {(player: Guesser, play: () => void) => HTMLElement | null}
 */
export function prediction(player, play) {
  const { predict } = player.film.lesson;
  if (!predict) return null;
  const storageKey = `prediction/${predict.question}`;
  player.guess = predict.choices.indexOf(store.get(storageKey));
  const buttons = predict.choices.map((text, nth) =>
    h(
      'button',
      {
        type: 'button',
        onclick() {
          player.guess = nth;
          store.set(storageKey, text);
          play();
        },
      },
      text,
    ),
  );
  player.listeners.push(() =>
    buttons.forEach((it, nth) => set(it, 'ariaPressed', `${nth === player.guess}`)),
  );
  return h(
    'div',
    { className: 'predict' },
    h('p', null, h('b', null, 'Predict.'), ' ', marked(predict.question)),
    h('div', { role: 'group', 'aria-label': 'Your prediction' }, buttons),
  );
}

/** Whether the reader has played far enough to see the answer. @param {Guesser} player */
function isRevealed({ film, isAtEnd, stepsSeen = 0 }) {
  return isAtEnd || stepsSeen >= (film.lesson.predict?.reveal ?? Infinity);
}

/** Whether there is a prediction that the reader can still make. @param {Guesser} player */
export function awaitsGuess(player) {
  const isOpen = player.guess < 0 && !player.hasSkipped && !isRevealed(player);
  return Boolean(player.film.lesson.predict) && isOpen;
}

/**
 * An instruction in the text may show the answer, or a run that the question doesn't describe.
 * @param {HTMLElement} figure @param {Guesser} player
 */
export function skipOnInstruction(figure, player) {
  figure.addEventListener('instruction', () => {
    figure.querySelector('.predict')?.remove();
    player.hasSkipped = true;
  });
}

/**
 * What became of the prediction, once the script has shown it.
 * @type {(player: Guesser) => string}
 */
export function outcome(player) {
  const { guess, paragraph } = player;
  const { predict } = player.film.lesson;
  if (!predict || !paragraph || guess < 0 || !isRevealed(player)) return '';
  const { choices, reasons, right } = predict;
  const sentences =
    guess === right
      ? [`You got it: “${choices[right]}”.`, reasons[right]]
      : [`You predicted “${choices[guess]}”.`, reasons[guess], `The answer is “${choices[right]}”.`];
  return sentences.filter(Boolean).join(' ').replaceAll('`', '');
}
