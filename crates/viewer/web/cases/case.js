/** One case: the reader picks the step that went wrong, chooses a fix, and watches it run. */
import { fill, h } from '../dom.js';
import { addAttempts, currentMinute } from './attempts.js';
import { timeline, withCode } from './timeline.js';
import { TOPICS } from './topics.js';

/** @typedef {{ onAnswer?: (isSolved: boolean) => void, next?: HTMLElement }} Options */

/** The choice of a reader who thinks that nothing is broken. */
const NOTHING = -1;

export class CaseView {
  #prompt = h('div', { className: 'prompt', tabIndex: -1 });
  #picture = h('div', { className: 'picture' });
  #actions = h('div', { className: 'actions' });
  #step = NOTHING;
  /** @type {CaseFix | undefined} */
  #fix;

  /** `next` is shown once the case is answered. @param {Case} item @param {Options} [options] */
  constructor(item, options = {}) {
    this.item = item;
    this.options = options;
    const story = h(
      'div',
      { className: 'story' },
      h('p', { className: 'complaint' }, `“${item.complaint}”`),
      h('p', { className: 'background' }, withCode(item.background)),
    );
    this.element = h(
      'div',
      { className: 'case', 'data-number': item.number },
      h('div', { className: 'layout' }, story, this.#prompt, this.#picture, this.#actions),
    );
    this.#askForStep();
  }

  get #isBroken() {
    return this.item.mistakes.length > 0;
  }

  get #isStepRight() {
    return this.#isBroken ? this.item.mistakes.includes(this.#step) : this.#step === NOTHING;
  }

  #askForStep() {
    /** @param {number} step */
    const onChoose = step => {
      this.#step = step;
      // The right step is about to be shown, so a reload must not undo the miss.
      if (!this.#isStepRight) this.#record(false);
      if (this.#isBroken) this.#askForFix();
      else this.#finish();
    };
    fill(
      this.#prompt,
      h(
        'p',
        null,
        h('b', null, 'Click the step where the software made the wrong move.'),
        ' Crashes, delays and lost messages just happen.',
      ),
    );
    fill(this.#picture, timeline(this.item.run, { choices: this.item.choices, onChoose }));
    fill(
      this.#actions,
      h('button', { type: 'button', onclick: () => onChoose(NOTHING) }, 'Nothing is broken'),
    );
  }

  #askForFix() {
    const buttons = this.item.fixes.map(fix =>
      h('button', { type: 'button', onclick: () => this.#finish(fix) }, withCode(fix.text)),
    );
    const miss = this.#step === NOTHING ? 'Something is broken.' : 'Not that step.';
    fill(
      this.#prompt,
      this.#isStepRight
        ? verdict(true, "That's it.")
        : verdict(false, `${miss} The mistake is marked.`),
      h('p', null, h('b', null, 'Which change fixes it?')),
      h('div', { className: 'fixes' }, buttons),
    );
    fill(this.#actions);
    this.#showOriginal();
    this.#focus();
  }

  /** @param {CaseFix} [fix] */
  #finish(fix) {
    this.#fix = fix;
    if (this.#isStepRight) this.#record(fix?.isCorrect ?? true);
    this.#show(fix);
  }

  /** @param {boolean} isSolved */
  #record(isSolved) {
    addAttempts([{ number: this.item.number, minute: currentMinute(), isSolved }]);
    this.options.onAnswer?.(isSolved);
  }

  /** Plays the run with a fix, or shows the original one. @param {CaseFix} [shown] */
  #show(shown) {
    const { explanation, fixes, reading, topic } = this.item;
    if (shown) {
      fill(
        this.#picture,
        h('p', { className: 'caption' }, withCode(shown.text)),
        timeline(shown.run, { isPlayed: true, hasState: true }),
      );
    } else this.#showOriginal();
    /** @type {(label: import('../dom.js').Child, fix?: CaseFix) => HTMLElement} */
    const tab = (label, fix) =>
      h(
        'button',
        { type: 'button', ariaPressed: String(fix === shown), onclick: () => this.#show(fix) },
        label,
      );
    const tabs = fixes.map(fix => {
      const own = fix === this.#fix && h('i', null, ' (your pick)');
      return tab([fix.isCorrect ? '✓ ' : '✗ ', withCode(fix.text), own], fix);
    });
    // In a round, coming back from the lesson would skip to the next case.
    const link = h(
      'a',
      { href: reading.href, target: this.options.next ? '_blank' : null },
      reading.title,
    );
    const isHalfRight = shown?.isCorrect && shown === this.#fix && !this.#isStepRight;
    fill(
      this.#prompt,
      this.#outcome(shown),
      isHalfRight && h('p', null, 'The case counts as missed, because you picked another step.'),
    );
    fill(
      this.#actions,
      h('p', null, withCode(explanation)),
      h('p', { className: 'reading' }, `${TOPICS[topic]} · `, link),
      this.options.next,
      h(
        'p',
        { className: 'others' },
        this.#isBroken ? 'Watch each run:' : 'What if we changed it anyway?',
      ),
      h('div', { className: 'fixes' }, tab('The original run'), tabs),
    );
    this.#focus();
  }

  /** @param {CaseFix} [fix] */
  #outcome(fix) {
    if (fix)
      return verdict(fix.isCorrect, fix.isCorrect ? 'This works. ' : 'This fails. ', fix.result);
    if (this.#isBroken) return h('p', null, 'This is the original run, with the mistake marked.');
    return verdict(
      this.#isStepRight,
      `${this.#isStepRight ? 'Right' : 'Actually'}, nothing is broken.`,
    );
  }

  #showOriginal() {
    const marks = new Map([[this.#step, 'wrong']]);
    for (const step of this.item.mistakes) marks.set(step, 'right');
    fill(this.#picture, timeline(this.item.run, { marks, hasState: true }));
  }

  /** The button that had the focus is gone. */
  #focus() {
    this.#prompt.focus({ preventScroll: true });
    this.#prompt.scrollIntoView({ block: 'nearest' });
  }
}

/** @type {(isGood: boolean, lead: string, text?: string) => HTMLElement} */
function verdict(isGood, lead, text = '') {
  return h(
    'p',
    { className: isGood ? 'judged good' : 'judged wrong' },
    h('b', null, `${isGood ? '✓' : '✗'} ${lead}`),
    withCode(text),
  );
}
