/** One case: the reader picks the step that went wrong, chooses a fix, and watches it run. */
import { fill, h } from '../dom.js';
import { timeline, withCode } from './timeline.js';
import { TOPICS } from './topics.js';

/**
 * @typedef {object} Options
 * @property {CasePicks} picks What the reader has chosen on an earlier visit.
 * @property {(picks: CasePicks, isSolved?: boolean) => boolean} save Gets each choice, with the
 * result if that choice decides it. Returns whether the choice counts.
 * @property {HTMLElement} [next] Is shown once the case is answered.
 * @property {() => void} [onStart] If it is given, the case opens with a single button, which calls
 * it and turns the steps into choices.
 */

/** The choice of a reader who thinks that nothing is broken. */
const NOTHING = -1;

export class CaseView {
  #prompt = h('div', { className: 'prompt', tabIndex: -1 });
  #picture = h('div', { className: 'picture' });
  #actions = h('div', { className: 'actions' });
  #step = NOTHING;
  /** @type {CaseFix | undefined} */
  #fix;

  /** @param {Case} item @param {Options} options */
  constructor(item, options) {
    this.item = item;
    this.options = options;
    const story = h(
      'div',
      { className: 'account' },
      h('p', { className: 'complaint' }, `“${item.complaint}”`),
      h('p', { className: 'background' }, withCode(item.background)),
    );
    this.element = h(
      'div',
      { className: 'case', 'data-number': item.number },
      h('div', { className: 'layout' }, story, this.#prompt, this.#picture, this.#actions),
    );

    const { step, fix } = options.picks;
    this.#step = step ?? NOTHING;
    this.#fix = fix === undefined ? undefined : item.fixes[fix];
    if (step !== undefined) this.#showNextPart();
    else if (options.onStart) this.#offerStart();
    else this.#askForStep();
  }

  get #isBroken() {
    return this.item.mistakes.length > 0;
  }

  get #isStepRight() {
    return this.#isBroken ? this.item.mistakes.includes(this.#step) : this.#step === NOTHING;
  }

  #offerStart() {
    const onclick = () => {
      this.options.onStart?.();
      this.#askForStep();
      this.#focus();
    };
    const props = { type: 'button', className: 'primary', onclick };

    fill(this.#prompt, h('p', { className: 'buttons' }, h('button', props, 'Find the mistake')));
    fill(this.#picture, timeline(this.item.run, {}));
  }

  #askForStep() {
    /** @param {number} step */
    const onChoose = step => {
      this.#step = step;
      // The right step is about to be shown, so a reload must not undo the miss.
      const isDecided = !this.#isStepRight || !this.#isBroken;
      const isSolved = isDecided ? this.#isStepRight : undefined;
      if (this.options.save({ step }, isSolved)) this.#showNextPart();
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

  #showNextPart() {
    if (this.#isBroken && !this.#fix) this.#askForFix();
    else this.#show(this.#fix);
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

  /** @param {CaseFix} fix */
  #finish(fix) {
    this.#fix = fix;
    const picks = { step: this.#step, fix: this.item.fixes.indexOf(fix) };
    const isSolved = this.#isStepRight ? fix.isCorrect : undefined;
    if (this.options.save(picks, isSolved)) this.#showNextPart();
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
    const link = h('a', { href: reading.href }, reading.title);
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
    const { mistakes } = this.item;
    for (const step of mistakes) marks.set(step, 'related');
    // Any of them is a right answer, but there is only one mistake.
    if (this.#isBroken) marks.set(this.#isStepRight ? this.#step : mistakes[0], 'right');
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
