/** Offers a reader who has lost one hint at a time, and finally a solution. */
import { h } from '../dom.js';
import { marked } from '../stage/questions.js';
import { actions, button } from './widgets.js';

/** How often the reader must lose an open problem before its solution is offered. */
const OPEN_PROBLEM_ATTEMPTS = 3;

/** @param {import('./game.js').Game} game */
export function hints(game) {
  const { level, remedy, hintsShown } = game;
  const available = remedy && !level.open ? remedy.hints : level.hints;
  const props = { 'data-key': 'hint', 'aria-describedby': hintsShown ? `hint-${hintsShown}` : null };
  const reveal = () => {
    game.update({ hintsShown: hintsShown + 1 });
    document.querySelector('.scaling [data-key=hint]')?.scrollIntoView({ block: 'nearest' });
  };
  return game.losses >= (level.open ? OPEN_PROBLEM_ATTEMPTS : 1) && [
    available.slice(0, hintsShown).map((hint, nth) =>
      h('p', { className: 'callout', id: `hint-${nth + 1}` },
        h('b', null, `Hint ${nth + 1}. `), marked(hint))),
    actions(hintsShown < available.length
      ? button(hintsShown ? 'Another hint' : 'Get a hint', reveal, props)
      : button('Show a solution', () => game.showSolution(), props)),
  ];
}
