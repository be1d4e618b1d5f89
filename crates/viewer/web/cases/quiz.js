/** The test's page. Its address says whether it shows the start, a round or a review. */
import { fill, h } from '../dom.js';
import { canSave, currentMinute, savedAttempts } from './attempts.js';
import { CaseView } from './case.js';
import { ROUND_LENGTH, newCode, roundOf } from './code.js';
import { fileButtons } from './files.js';
import { masteryList } from './mastery.js';
import { result } from './result.js';
import { dueCases } from './review.js';
import { addMark, latestCode, marksOf } from './rounds.js';

export class Quiz {
  /** @param {HTMLElement} element @param {Case[]} cases */
  constructor(element, cases) {
    this.element = element;
    this.cases = cases;
    addEventListener('hashchange', () => this.#route());
    this.#route();
  }

  #route() {
    const address = new URLSearchParams(location.hash.slice(1));
    const code = address.get('round');
    const due = dueCases(this.cases, savedAttempts(), currentMinute());
    if (code === 'new') {
      location.replace(`#round=${newCode(this.cases, savedAttempts(), Math.random)}`);
    } else if (code !== null) {
      const problem = this.#problemWith(code);
      if (problem) this.#showStart(code, problem);
      else this.#resume(roundOf(code, this.cases));
    } else if (address.has('review') && due.length) this.#play(due, []);
    else this.#showStart();
  }

  /** @param {string} code */
  #problemWith(code) {
    try {
      roundOf(code, this.cases);
      return '';
    } catch (error) {
      return error instanceof Error ? error.message : String(error);
    }
  }

  /**
   * A reload, or a visit to a lesson, keeps the answers.
   * @param {{ code: string, cases: Case[] }} round
   */
  #resume({ code, cases }) {
    this.#play(cases, marksOf(code).slice(0, cases.length), code);
  }

  /** @param {Case[]} cases @param {boolean[]} marks @param {string} [code] */
  #play(cases, marks, code) {
    const position = marks.length;
    if (position === cases.length) {
      const answers = cases.map((item, index) => ({ item, isSolved: marks[index] }));
      const links = [
        linkButton('#round=new', 'Start a new round'),
        h('a', { href: '#' }, 'Your progress'),
      ];
      this.#show(result(answers, code), h('p', { className: 'buttons' }, links));
      return;
    }
    const dots = cases.map((_, index) => h('i', { 'data-solved': marks[index] }));
    /** @param {boolean} isSolved */
    const onAnswer = isSolved => {
      marks.push(isSolved);
      dots[position].dataset.solved = String(isSolved);
      if (code) addMark(code, position, isSolved);
    };
    const advance = () => (code ? this.#resume({ code, cases }) : this.#play(cases, marks));
    const label = position + 1 < cases.length ? 'Next case' : 'See your result';
    const next = h('button', { type: 'button', className: 'primary', onclick: advance }, label);
    const header = h(
      'div',
      { className: 'position' },
      h('h2', { tabIndex: -1 }, `${code ? 'Case' : 'Review'} ${position + 1} of ${cases.length}`),
      h('span', { ariaHidden: 'true' }, dots),
      h('a', { href: '#' }, 'Pause'),
    );
    this.#show(header, new CaseView(cases[position], { onAnswer, next }).element);
  }

  /** @param {HTMLElement[]} parts */
  #show(...parts) {
    document.body.classList.add('in-round');
    fill(this.element, parts);
    scrollTo(0, 0);
    this.element.querySelector('h2')?.focus({ preventScroll: true });
  }

  #showStart(typed = '', problem = '') {
    document.body.classList.remove('in-round');
    const overview = h('div');
    const refresh = () => {
      const attempts = savedAttempts();
      fill(
        overview,
        h('p', { className: 'buttons' }, this.#startButtons(attempts)),
        masteryList(this.cases, attempts),
      );
    };
    refresh();
    const warning =
      !canSave() &&
      h(
        'p',
        null,
        h('b', null, 'This browser blocks storage,'),
        ' so export your progress before you leave.',
      );
    fill(this.element, warning, overview, this.#codeForm(typed, problem), fileButtons(refresh));
  }

  /** @param {Attempt[]} attempts */
  #startButtons(attempts) {
    const due = dueCases(this.cases, attempts, currentMinute()).length;
    const code = latestCode() ?? '';
    const isKnown = !this.#problemWith(code);
    const isPaused = isKnown && marksOf(code).length < ROUND_LENGTH;
    return [
      isPaused && linkButton(`#round=${code}`, 'Continue your round'),
      due > 0 && linkButton('#review', `Review ${due} ${due === 1 ? 'idea' : 'ideas'}`),
      isPaused
        ? h('a', { href: '#round=new' }, 'Start another round')
        : linkButton('#round=new', 'Start a round'),
      isKnown && !isPaused && h('a', { href: `#round=${code}` }, 'Your last result'),
    ];
  }

  /** @param {string} typed @param {string} problem */
  #codeForm(typed, problem) {
    const input = h('input', {
      value: typed.slice(0, 200),
      maxLength: 200,
      size: 12,
      autocomplete: 'off',
      spellcheck: false,
    });
    const status = h('p', { role: 'alert' }, problem);
    /** @param {Event} event */
    const onsubmit = event => {
      event.preventDefault();
      fill(status, this.#problemWith(input.value));
      if (!status.textContent) location.hash = `round=${roundOf(input.value, this.cases).code}`;
    };
    return h(
      'form',
      { className: 'buttons', onsubmit },
      h('label', null, "A colleague's code ", input),
      h('button', null, 'Play their round'),
      status,
    );
  }
}

/** @type {(href: string, label: string) => HTMLElement} */
const linkButton = (href, label) => h('a', { href, className: 'primary' }, label);
