/** A shared design or a solution isn't the reader's. It earns nothing, and stays in its tab. */
import { button, help } from './widgets.js';

/** @import { Game } from './game.js' */

const tabKey = () => `splitbrain-borrowed/${location.pathname}`;

/** @param {Game} game */
export function borrowedNote(game) {
  if (game.earnsStars) return null;
  if (!game.isBorrowed) {
    return help('This is the solution that you saw, or one change from it, so it earns no stars.');
  }

  const goBack = () => game.openLevel(game.index);
  return help(
    'This design isn’t yours. You can change it, but it earns no stars. ',
    button('Back to your design', goBack, { className: 'link', 'data-key': 'own-design' }),
  );
}

/** Completes "Won" or "Survived". @type {(game: Game, stars: number) => string} */
export const withStars = ({ earnsStars }, stars) =>
  (earnsStars ? `with ${stars} of 3 stars` : 'with a borrowed design, which earns no stars');

/** The address alone isn't enough, because a link to a section replaces it. @param {Game} game */
export function keepForTab({ isBorrowed, board }) {
  try {
    if (isBorrowed) sessionStorage.setItem(tabKey(), board.code);
    else sessionStorage.removeItem(tabKey());
  } catch {
    // If storage is blocked, the address will have to do.
  }
}

/** The code of the borrowed design that this tab has shown last, or ''. */
export function keptForTab() {
  try {
    return sessionStorage.getItem(tabKey()) ?? '';
  } catch {
    return '';
  }
}
