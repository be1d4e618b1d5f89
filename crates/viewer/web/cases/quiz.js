/**
 * The test's page. Its address says whether it shows the start, a round or a review. For a
 * newcomer, the start is the first case of a round.
 */
import { fill, h } from '../dom.js';
import { progressButtons } from '../progress/buttons.js';
import { onStoreChange } from '../stage/storage.js';
import { exportCards } from './anki.js';
import { addAttempt, currentMinute, savedAttempts } from './attempts.js';
import { CaseView } from './case.js';
import { newCode } from './code.js';
import { masteryList } from './mastery.js';
import { result } from './result.js';
import { dueCases } from './review.js';
import { Round } from './rounds.js';
import { codeForm, linkButton, overview, problemWith } from './start.js';

const FIRST_CASE_STEPS_MAX = 10;
const FIRST_CASE_LANES_MAX = 4;
const FIRST_CASE_TOPICS = ['timeouts', 'request-ids'];

/** A first case is short, has a mistake to find, and needs no lesson. @param {Case} item */
function isGoodStart({ run, mistakes, topic }) {
  const isShort =
    run.steps.length <= FIRST_CASE_STEPS_MAX && run.lanes.length <= FIRST_CASE_LANES_MAX;
  return isShort && mistakes.length > 0 && FIRST_CASE_TOPICS.includes(topic);
}

export class Quiz {
  /** The round that a newcomer's start page begins. @type {Round | undefined} */
  #firstRound;
  /** Whether the newcomer has pressed the first case's only button. */
  #hasStarted = false;
  /** Brings what is shown up to date with the store. @type {() => void} */
  #refresh = () => {};

  /** @param {HTMLElement} element @param {Case[]} cases */
  constructor(element, cases) {
    this.element = element;
    this.cases = cases;
    addEventListener('hashchange', () => this.#route());
    onStoreChange(() => this.#refresh());
    this.#route();
  }

  #route() {
    const { cases } = this;
    const address = new URLSearchParams(location.hash.slice(1));
    const code = address.get('round');

    if (code === 'new') {
      location.replace(`#round=${newCode(cases, savedAttempts(), Math.random)}`);
    } else if (code !== null) {
      if (problemWith(code, cases)) this.#showStart(code);
      else this.#play(Round.ofCode(code, cases));
    } else if (address.has('review')) {
      location.replace(this.#nextReview()?.href ?? '#');
    } else {
      const review = Round.all(cases).find(round => round.href === location.hash);
      if (review) this.#play(review);
      else this.#showStart();
    }
  }

  #nextReview() {
    const paused = Round.all(this.cases).find(round => !round.code && !round.isFinished);
    if (paused) return paused;

    const due = dueCases(this.cases, savedAttempts(), currentMinute());
    return due.length > 0 ? Round.startReview(due) : undefined;
  }

  /** @param {Round} round */
  #play(round) {
    if (round.isFinished) this.#showResult(round);
    else this.#showCase(round);
  }

  /** @param {Round} round */
  #showCase(round) {
    const { header, view, catchUp } = this.#currentCase(round);
    this.#refresh = catchUp;
    this.#show(header, view);
  }

  /** @param {Round} round @param {() => void} [onStart] */
  #currentCase(round, onStart) {
    const { position, marks, step, fix } = round.saved;
    const item = round.cases[position];
    const dots = round.cases.map((_, index) => h('i', { 'data-solved': marks[index] }));

    // A click in a tab that has fallen behind another one only makes it catch up.
    let shown = JSON.stringify(round.saved);
    const catchUp = () => {
      const isBehind = shown !== JSON.stringify(round.saved);
      if (isBehind) this.#play(round);
      return isBehind;
    };

    /** @type {import('./case.js').Options['save']} */
    const save = (picks, isSolved) => {
      if (catchUp()) return false;

      const isFirstAnswer = isSolved !== undefined && marks.length === position;
      if (isFirstAnswer) {
        marks.push(isSolved);
        dots[position].dataset.solved = String(isSolved);
        addAttempt(item, isSolved);
      }
      round.save({ ...picks, marks });
      // A first case begins on the start page, and a reload must return to it.
      history.replaceState(history.state, '', round.href);
      this.#refresh = catchUp;
      shown = JSON.stringify(round.saved);
      return true;
    };

    const advance = () => {
      if (catchUp()) return;
      round.save({ position: position + 1, step: undefined, fix: undefined });
      this.#play(round);
    };

    const { length } = round.cases;
    const label = position + 1 < length ? 'Next case' : 'See your result';
    const next = h('button', { type: 'button', className: 'primary', onclick: advance }, label);
    const header = h('div', { className: 'position' },
      h('h2', { tabIndex: -1 }, `${round.code ? 'Case' : 'Review'} ${position + 1} of ${length}`),
      h('span', { ariaHidden: 'true' }, dots),
      h('a', { href: '#' }, 'Pause'));

    const view = new CaseView(item, { picks: { step, fix }, save, next, onStart }).element;
    return { header, view, catchUp };
  }

  /** @param {Round} round */
  #showResult({ cases, code, saved }) {
    const answers = cases.map((item, index) => ({ item, isSolved: saved.marks[index] }));
    const links = h('p', { className: 'buttons' },
      linkButton('#round=new', 'Start a new round'),
      h('a', { href: '#' }, 'Your progress'));

    this.#refresh = () => {};
    this.#show(result(answers, code), links);
  }

  /** @param {HTMLElement[]} parts */
  #show(...parts) {
    document.body.classList.add('in-round');
    fill(this.element, parts);
    scrollTo(0, 0);
    this.element.querySelector('h2')?.focus({ preventScroll: true });
  }

  #isNewcomer() {
    const isReviewDue = dueCases(this.cases, savedAttempts(), currentMinute()).length > 0;
    return Round.all(this.cases).length === 0 && !isReviewDue;
  }

  #firstCase() {
    const { cases } = this;
    const attempts = savedAttempts();
    this.#firstRound ??= Round.ofCode(newCode(cases, attempts, Math.random, isGoodStart), cases);

    const onStart = this.#hasStarted ? undefined : () => void (this.#hasStarted = true);
    const { view } = this.#currentCase(this.#firstRound, onStart);
    return h('div', { className: 'first-case' },
      view, attempts.length > 0 && masteryList(cases, attempts));
  }

  /** @param {string} [invalidCode] */
  #showStart(invalidCode) {
    const summary = h('div');
    this.#refresh = () =>
      fill(summary, this.#isNewcomer() && !invalidCode ? this.#firstCase() : overview(this.cases));
    this.#refresh();

    const anki = h('button', { type: 'button' }, 'Export for Anki');
    const files = progressButtons(anki);
    anki.addEventListener('click', async () => fill(files.status, await exportCards()));

    document.body.classList.remove('in-round');
    fill(this.element, summary, codeForm(this.cases, invalidCode), files.element);
  }
}
