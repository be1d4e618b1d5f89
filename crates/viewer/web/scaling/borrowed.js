/** Says that a shared design or a solution isn't the reader's, and leads back to their own. */
import { button, help } from './widgets.js';

/** @param {import('./game.js').Game} game */
export function borrowedNote(game) {
  if (!game.isBorrowed) return null;

  const goBack = () => game.openLevel(game.index);
  return help(
    'This design isn’t yours. You can change it, but it earns no stars. ',
    button('Back to your design', goBack, { className: 'link', 'data-key': 'own-design' }),
  );
}
