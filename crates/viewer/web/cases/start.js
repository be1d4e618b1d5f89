/** The test's start page: what to play next, what is mastered, and every earlier round. */
import { fill, h } from '../dom.js';
import { currentMinute, savedAttempts } from './attempts.js';
import { roundOf } from './code.js';
import { masteryList } from './mastery.js';
import { dueCases } from './review.js';
import { Round } from './rounds.js';

const TYPED_MAX = 200;

/** @type {(href: string, label: string) => HTMLElement} */
export const linkButton = (href, label) => h('a', { href, className: 'primary' }, label);

/** @param {Case[]} cases */
export function overview(cases) {
  const attempts = savedAttempts();
  const rounds = Round.all(cases);
  const dueCount = dueCases(cases, attempts, currentMinute()).length;

  return [
    h('p', { className: 'buttons' }, startButtons(rounds, dueCount)),
    masteryList(cases, attempts),
    rounds.length > 1 && roundList(rounds),
  ];
}

/** Why this text is no code, or '' if it is one. @type {(text: string, cases: Case[]) => string} */
export function problemWith(text, cases) {
  try {
    roundOf(text, cases);
    return '';
  } catch (error) {
    return error instanceof Error ? error.message : String(error);
  }
}

/** @type {(cases: Case[], invalidCode?: string) => HTMLElement} */
export function codeForm(cases, invalidCode) {
  const input = h('input', {
    value: invalidCode?.slice(0, TYPED_MAX),
    maxLength: TYPED_MAX,
    size: 12,
    autocomplete: 'off',
    spellcheck: false,
  });
  const problem = invalidCode !== undefined && problemWith(invalidCode, cases);
  const status = h('p', { role: 'alert' }, problem);

  /** @param {Event} event */
  const onsubmit = event => {
    event.preventDefault();
    fill(status, problemWith(input.value, cases));
    if (!status.textContent) location.hash = Round.ofCode(input.value, cases).href;
  };

  return h('form', { className: 'buttons', onsubmit },
    h('label', null, "A colleague's code ", input),
    h('button', null, 'Play their round'),
    status);
}

/** @type {(rounds: Round[], dueCount: number) => import('../dom.js').Child[]} */
function startButtons(rounds, dueCount) {
  const paused = rounds.filter(round => !round.isFinished);
  const pausedRound = paused.find(round => round.code);
  const pausedReview = paused.find(round => !round.code);
  const finished = rounds.find(round => round.isFinished);
  const ideas = `${dueCount} ${dueCount === 1 ? 'idea' : 'ideas'}`;

  return [
    pausedRound && linkButton(pausedRound.href, 'Continue your round'),
    pausedReview
      ? linkButton(pausedReview.href, 'Continue your review')
      : dueCount > 0 && linkButton('#review', `Review ${ideas}`),
    pausedRound
      ? h('a', { href: '#round=new' }, 'Start another round')
      : linkButton('#round=new', 'Start a round'),
    finished && h('a', { href: finished.href }, 'Your last result'),
  ];
}

/** @param {Round[]} rounds */
function roundList(rounds) {
  const items = rounds.map(round => {
    const { position, marks } = round.saved;
    const state = round.isFinished
      ? `${marks.filter(Boolean).length} of ${round.cases.length} solved`
      : `paused at case ${position + 1} of ${round.cases.length}`;
    const link = h('a', { href: round.href }, round.code ? `Round ${round.code}` : 'Review');
    return h('li', null, link, `: ${state}`);
  });

  return h('details', { className: 'rounds' },
    h('summary', null, 'All your rounds and reviews'),
    h('ul', null, items));
}
