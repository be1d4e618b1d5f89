/** Lists the three stars of a winning design, and how it did on each bad day. */
import { h } from '../dom.js';
import { plural } from '../words.js';
import { asksForPlan } from './capacity-plan.js';
import { button, check, heading } from './widgets.js';

/** @import { Game } from './game.js' */

/** @param {Game} game */
export function scorecard(game) {
  const { win, level, board, days } = game;
  if (!win) return null;
  const parts = `You use ${plural(board.parts.length, 'moving part')}`;
  const simplicity = win.isSimple
    ? `${parts}.`
    : `${parts}, and we need ${level.par.parts}. ${differences(win)}`;
  const hasLostDay = [...days.values()].some(({ won }) => !won);
  const survival = (game.hasSurvived && !game.lacksPlan) || (hasLostDay ? false : null);
  const lastStar = `Survive every bad day${asksForPlan(level) ? ', then plan ahead' : ''}`;
  return [
    heading('Stars'),
    h('ul', { className: 'checks scorecard' },
      check(true, resultLink(game, null, 'Handle the usual peak'), ''),
      check(win.isSimple, 'Keep it simple', simplicity),
      check(survival, lastStar,
        h('ul', null, level.badDays.map(day => badDay(game, day))))),
  ];
}

/** How the simplest design that we know differs from this one. @param {Scaling.Report} win */
function differences({ spareParts, missingParts }) {
  const without = `We do without: ${spareParts.join(', ')}.`;
  return missingParts.length > 0 ? `${without} We add: ${missingParts.join(', ')}.` : without;
}

/** @param {Game} game @param {Scaling.BadDay} day */
function badDay(game, day) {
  const report = game.days.get(day.id);
  if (report) {
    return h('li', null, resultLink(game, day, day.title), report.won ? ': survived' : ': lost');
  }
  const isKnown = game.isBorrowed || game.progress.hasSeen(game.level, day);
  return h('li', null, isKnown ? `${day.title}: not run yet` : 'One that you haven’t seen');
}

/** @type {(game: Game, day: Scaling.BadDay | null, label: string) => HTMLElement | string} */
function resultLink(game, day, label) {
  if (day === game.day) return label;
  return button(label, () => game.review(day), { className: 'link', 'data-key': `review-${day?.id}` });
}
