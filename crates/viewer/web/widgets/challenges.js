/**
 * A widget's goals, one at a time. After the last one, the reader explores with every control.
 * A goal that was met once stays marked as done.
 */
import { fill, h } from '../dom.js';
import { DoneTasks } from '../stage/done-tasks.js';
import { button } from './frame.js';

/** The stage after the last challenge. */
export const EXPLORING = 'exploring';

export class Challenges {
  element = h('p', { className: 'goal', 'aria-live': 'polite' });
  /** The card shows this above its title. */
  mark = h('b', { className: 'done-mark' });
  next = button('', () => this.open(this.#index + 1), { className: 'onward' });
  #index = 0;
  #goals;
  /** The goals met on this visit, even by an instruction. @type {Set<string>} */
  #seen = new Set();
  #onOpen;

  /**
   * @param {string} widget
   * @param {Record<string, string>} goals Each goal's text, by its key.
   * @param {() => void} onOpen Sets the widget up for the `current` challenge.
   */
  constructor(widget, goals, onOpen) {
    this.#goals = Object.entries(goals);
    this.progress = new DoneTasks(`widgets/${widget}`, this.#goals.length);
    this.#onOpen = onOpen;
  }

  /** The key of the goal on screen, or `EXPLORING`. */
  get current() {
    return this.#goals[this.#index]?.[0] ?? EXPLORING;
  }

  /** Whether the reader has seen this goal met, and is ready for its remedy. */
  get isMet() {
    return this.#seen.has(this.current) || this.#isDone;
  }

  /** A button that starts the challenge again, if only an instruction has met its goal. */
  get again() {
    return this.isMet && !this.#isDone && button('Try it yourself', () => this.open(this.#index));
  }

  get #isDone() {
    return this.current !== EXPLORING && this.progress.has(this.#index);
  }

  /** @param {number} index */
  open(index) {
    this.#index = index % (this.#goals.length + 1);
    this.lose(...this.#seen);
    this.#onOpen();
  }

  /** Performs an instruction's step, if it is one like "Challenge 2". @param {string} step */
  perform(step) {
    const [, number] = /^Challenge (\d+)$/.exec(step) ?? [];
    if (number) this.open(Number(number) - 1);

    return Boolean(number);
  }

  /** Nothing changes until `show`, so that it can wait for an animation. @param {string} key */
  meet(key) {
    this.#seen.add(key);
    this.#check(key, true);
  }

  /**
   * The setup for these goals is gone, so they count again even if an instruction has met them.
   * @param {string[]} keys
   */
  lose(...keys) {
    for (const key of keys) this.#check(key, false);
  }

  /** @param {string} key @param {boolean} isMet */
  #check(key, isMet) {
    this.progress.check(this.#goals.findIndex(([it]) => it === key), isMet);
  }

  show() {
    const { length } = this.#goals;
    const lead = `${this.#isDone ? '✓ ' : ''}Challenge ${this.#index + 1} of ${length}. `;
    const [, text] = this.#goals[this.#index] ?? [];

    fill(this.mark, this.progress.summary);
    fill(this.element, text ? [h('b', null, lead), text] : 'Combine the settings as you like.');
    fill(this.next, this.#nextLabel);
  }

  get #nextLabel() {
    if (this.current === EXPLORING) return 'First challenge';
    return this.#index + 1 < this.#goals.length ? 'Next challenge' : 'All controls';
  }
}
