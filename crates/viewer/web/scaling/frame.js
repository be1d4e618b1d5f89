/** The parts around the picture: the level picker, brief, goals, step panel and Run button. */
import { fill, h, set } from '../dom.js';
import { marked } from '../stage/questions.js';
import { store } from '../stage/storage.js';
import { withStars } from './borrowed.js';
import { designPanel } from './design.js';
import { dollars } from './numbers.js';
import { predictPanel } from './predict.js';
import { resultPanel } from './result.js';
import { importDialog } from './sharing.js';
import { button, heading, refill, stars } from './widgets.js';

/**
 * @import { Child } from '../dom.js'
 * @import { Game, Step } from './game.js'
 * @import { Playback } from './playback.js'
 */

const UNSAVED = 'Your browser isn’t storing your progress, so it will be lost when you leave.';

/** An element that follows the game. @type {(g: Game, c: string, r: () => Child) => HTMLElement} */
function live(game, className, render) {
  const element = h('div', { className });
  game.listeners.push(() => refill(element, render()));
  return element;
}

/** @param {Game} game */
export const levelPicker = game =>
  live(game, 'levels', () => game.catalog.levels.map(({ id, title, open }, index) => {
    const earned = game.progress.stars.of(index),
      earlier = earned ? 0 : game.progress.earlierStars.of(index),
      name = open ? id : [index + 1, h('span', { className: 'name' }, ` ${id}`)],
      label = `${open ? 'Open problem' : `Level ${index + 1}`}: ${title}`;
    const score = stars(earned || earlier);
    if (earlier) {
      score.classList.add('earlier');
      score.ariaLabel += ' in an earlier version';
    }
    return button([h('span', null, name), score], () => game.openLevel(index), {
      title: label,
      'aria-current': index === game.index,
      'data-key': id,
    });
  }));

/** @param {Game} game */
export function brief(game) {
  const open = button('Open a design', () => importDialog(game), { 'data-key': 'import' });
  return live(game, 'brief', () => [
    h('div', { className: 'split' },
      h('h2', null, game.level.title, ' ', h('small', null, game.level.audience)), open),
    h('p', null, marked(game.level.brief)),
  ]);
}

/** @param {Game} game */
export const goals = game =>
  live(game, 'goals', () => [
    heading('Your goals'),
    h('ul', null, game.level.goals.map(({ text }) => h('li', null, marked(text)))),
  ]);

/** Shows problems, and reads the verdict to screen readers. @param {Game} game */
export function messages(game) {
  const notice = h('p', { className: 'notice', role: 'alert' }),
    verdict = h('p', { className: 'spoken', role: 'status' });
  game.listeners.push(() => {
    const { report, day } = game;
    const success = `${day ? 'Survived' : 'Won'} ${withStars(game, game.stars)}`;
    const question = game.step === 'predict' ? 'Which part will fail first?' : null;
    const result = report ? (report.failure?.headline ?? success) : question;
    set(notice, 'textContent', game.notice || (store.isSaving ? '' : UNSAVED));
    set(verdict, 'textContent', result ?? '');
  });
  return [notice, verdict];
}

/** @param {Game} game */
export function stepPicker(game) {
  /** @type {(step: Step, label: string, open: () => unknown) => HTMLElement} */
  const tab = (step, label, open) =>
    button(label, open, { 'aria-current': game.step === step, 'data-key': step });
  const goOn = () => {
    if (game.report || game.isRunning) game.update({ step: 'result' });
    else if (game.day) game.update({ step: 'predict' });
    else if (game.step !== 'predict') void game.run();
  };
  return live(game, 'steps', () => [
    tab('design', '1. Design', () => game.update({ step: 'design' })),
    tab('predict', '2. Predict', goOn),
    tab('result', '3. Result', goOn),
  ]);
}

/** @type {(game: Game, playback: Playback) => HTMLElement} */
export function stepPanel(game, playback) {
  const panels = { design: designPanel, predict: predictPanel, result: resultPanel },
    element = h('div', { className: 'panel', role: 'group', tabIndex: 0 });
  let shown = '';
  game.listeners.push(() => {
    const page = [game.index, game.step, game.tier, game.day?.id, game.answered].join(),
      { scrollTop } = element;
    refill(element, panels[game.step](game, playback));
    Object.assign(element, { ariaLabel: game.step, scrollTop: page === shown ? scrollTop : 0 });
    // A level's new controls may be at the end of a long list.
    const fresh = element.querySelector('.new')?.closest('fieldset');
    if (fresh && page !== shown && !element.querySelector('.estimate, .callout[role]')) {
      const overflow = fresh.offsetTop + fresh.offsetHeight - element.clientHeight;
      element.scrollTop = Math.min(fresh.offsetTop, overflow);
    }
    shown = page;
  });
  return element;
}

/** @param {Game} game */
export function runBar(game) {
  const text = h('p', { role: 'status' }),
    bar = h('i'),
    cost = h('div', { className: 'cost' }, text, h('div', null, bar)),
    run = button('', () => game.step === 'predict' || game.run(), { className: 'run' });
  game.listeners.push(() => {
    const { board, level, isRunning } = game,
      isOver = board.cost > level.budget,
      rest = isOver ? ` is over ${dollars(level.budget)}` : ` of ${dollars(level.budget)} a month`;
    if (text.textContent !== dollars(board.cost) + rest) {
      fill(text, h('b', null, dollars(board.cost)), rest);
    }
    cost.classList.toggle('over', isOver);
    bar.style.width = `${Math.min(100, (board.cost / level.budget) * 100)}%`;
    run.textContent = isRunning ? 'Running' : 'Run';
    run.ariaDisabled = `${isRunning || game.step === 'predict'}`;
  });
  return h('div', { className: 'run-bar' }, cost, run);
}
