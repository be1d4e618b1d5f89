/** The result of a run: why the design lost, or what its win has earned and what comes next. */
import { h } from '../dom.js';
import { tourRoot } from '../site/assets.js';
import { isStandalone } from '../site/save.js';
import { marked } from '../stage/questions.js';
import { borrowedNote } from './borrowed.js';
import { planForm } from './capacity-plan.js';
import { hints } from './hints.js';
import { duration } from './numbers.js';
import { predictionResult } from './predict.js';
import { scorecard } from './scorecard.js';
import { portfolioDialog, shareDialog } from './sharing.js';
import { controlsOf } from './tiers.js';
import { waterfall } from './waterfall.js';
import { PRIMARY, actions, button, check, heading, help, pairs, stars } from './widgets.js';

/**
 * @import { Game } from './game.js'
 * @import { Playback } from './playback.js'
 */

const ABOUT_THE_END = 'By the end, crashes or a backlog may have moved the load away from the part '
  + 'that failed first. A load is the work that arrives, so 1,000% is ten times what a part can do.';

const ENDINGS = {
  ok: 'It finished in',
  slow: 'It took',
  failed: 'It failed after',
  wrong: 'It returned the wrong result in',
};

/** @param {Game} game @param {Playback} playback */
export function resultPanel(game, playback) {
  const { report, day } = game;
  if (game.isRunning) {
    return h('p', { className: 'callout' }, day ? `${day.title}…` : 'Sending traffic to your site…');
  }
  if (!report) return h('p', { className: 'callout' }, 'Press Run to test this design.');
  const hasRecoveryTime = !day && report.events.some(({ machines }) => machines.length > 0);
  return [
    predictionResult(game),
    borrowedNote(game),
    report.failure ? loss(game, report.failure, playback) : win(game),
    heading(day ? `Goals: ${day.title}` : 'Goals'),
    day && help(marked(day.brief)),
    h('ul', { className: 'checks' },
      report.goals.map(({ text, met, measured }) => check(met, marked(text), measured))),
    hasRecoveryTime && help('Slow and failed requests don’t count while the chart is shaded.'),
    heading('Measurements'),
    pairs(report.measurements),
    report.failure && help(ABOUT_THE_END),
    actions(
      button('Share', () => shareDialog(game)),
      button('Save to portfolio', () => portfolioDialog(game)),
    ),
  ];
}

/** @param {Game} game @param {Scaling.Failure} failure @param {Playback} playback */
function loss(game, failure, playback) {
  const { headline, explanation, period, machine, request, remedy } = failure;
  return [
    h('div', { className: 'callout lost' },
      game.day && h('p', null, `A bad day: ${game.day.title}`),
      heading(headline),
      h('p', null, marked(explanation)),
      period && help(`Unless it says otherwise, this is the average ${period}. `,
        'The picture shows one second at a time.'),
      game.day && !remedy && h('p', null, 'We tried the usual fixes, and none of them was enough.'),
      reading(failure),
      remedy?.isAffordable === false &&
        h('p', null, 'Our fix went over budget, so you may have to save money elsewhere.')),
    actions(
      button('Change the design', () => game.select(tierToChange(game, failure)), PRIMARY),
      machine !== null && button('Replay failure', () => playback.cue()),
      game.win && nextLevel(game, {}),
    ),
    hints(game),
    game.win && scorecard(game),
    request && [
      heading(request.title),
      help(`${ENDINGS[request.outcome]} ${duration(request.end - request.start)}. `,
        'The red line shows its path.'),
      waterfall(request, game.board),
    ],
  ];
}

/**
 * The tier at fault, unless the fix is somewhere else.
 * @type {(game: Game, failure: Scaling.Failure) => Scaling.Tier | null}
 */
function tierToChange({ board, controls }, { machine, remedy }) {
  if (machine === null) return null;
  const { tier } = board.machines[machine];
  const ids = controlsOf(controls, tier).map(({ id }) => id);
  const canHelp = ids.some(id => !remedy || remedy.controls.includes(id));
  return canHelp ? tier : null;
}

/** @param {Scaling.Failure} failure */
function reading({ lessons, remedy }) {
  const links = lessons.map((lesson, position) => [position > 0 && ' and ', lessonLink(lesson)]);

  // If the remedy is over budget, the first link is about the cause.
  const lead = remedy?.isAffordable ? 'Read what would have saved this day: ' : 'Read: ';
  return h('p', null, lead, links);
}

/** A page that was saved on its own has no other lessons. @param {Scaling.Lesson} lesson */
function lessonLink({ title, page, section }) {
  const file = `${page}.html`;
  if (!isStandalone()) {
    const href = `${tourRoot()}${file}#${section}`;
    return h('a', { href, target: '_blank', className: 'lesson' }, title);
  }

  if (file !== document.documentElement.dataset.tour) return `“${title}” in the full guide`;
  return h('a', { href: `#${section}`, className: 'lesson' }, title);
}

/** @param {Game} game */
function win(game) {
  const { day, level, remainingDays } = game;
  const hasMoreDays = remainingDays.length > 0;
  const awaitsPlan = game.hasSurvived && game.lacksPlan;
  const label = game.days.size > 0 ? 'Next bad day' : 'Face a bad day';
  return [
    h('div', { className: 'callout good won' },
      h('div', { className: 'split' },
        heading(day ? `You survived: ${day.title}` : 'Your site held up!'),
        game.earnsStars && stars(game.stars)),
      hasMoreDays && !day && h('p', null, 'That was the peak that you planned for. Not every day is.')),
    awaitsPlan && planForm(game),
    actions(
      hasMoreDays && button(label, () => game.faceBadDays(), { ...PRIMARY, 'data-key': 'bad-day' }),
      nextLevel(game, hasMoreDays || awaitsPlan ? {} : PRIMARY),
    ),
    scorecard(game),
    h('p', null, marked(level.lesson)),
    heading('In the real world'),
    h('p', null, marked(level.story.text)),
    h('p', null,
      h('a', { href: level.story.url, target: '_blank', rel: 'noreferrer' }, level.story.title)),
  ];
}

/** @param {Game} game @param {object} props */
function nextLevel(game, props) {
  const next = game.catalog.levels[game.index + 1];
  const open = () => game.openLevel(game.index + 1);
  return next && button(next.open ? 'Next problem' : 'Next level', open, props);
}
