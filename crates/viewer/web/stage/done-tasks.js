/**
 * Which of a figure's tasks the reader has ever completed. Their results are not kept, and what an
 * instruction in the text demonstrates doesn't count.
 */
import { h } from '../dom.js';
import { store } from './storage.js';

export const DONE = 'done';

const WIDGET_CONTROLS = 'button, input, select, textarea, .scene';

/**
 * The lead of a task that was done in another run. After a bare "Done", its text would read as a
 * description of the run on screen.
 */
export const doneEarlier = (summary = '✓ Done') => `${summary} earlier. To do it again: `;

export class DoneTasks {
  #keys;
  #isDemonstrating = false;
  /** Describes the moves that the figure shows. @type {(() => unknown) | undefined} */
  #moves;
  /** The moves that the instruction has left to the reader. @type {string | undefined} */
  #movesLeft;
  /** The tasks whose goals have held ever since an instruction met them. @type {Set<number>} */
  #demonstrated = new Set();

  /**
   * @param {string} figure Its name, such as `figure/duplicate` or `chat/lamport`.
   * @param {number} count How many tasks it has.
   */
  constructor(figure, count = 1) {
    this.#keys = Array.from({ length: count }, (_, index) => `task/${figure}/${index + 1}`);
  }

  has(index = 0) {
    return store.get(this.#keys[index]) === DONE;
  }

  add(index = 0) {
    if (!this.isDemonstrating && !this.has(index)) store.set(this.#keys[index], DONE);
  }

  /**
   * Adds a task if the reader has met its goal, and returns whether they have. A goal that an
   * instruction has met must be lost before it can count.
   * @param {number} index @param {boolean} isMet
   */
  check(index, isMet) {
    if (!isMet) this.#demonstrated.delete(index);
    else if (this.isDemonstrating) this.#demonstrated.add(index);

    const isSolved = isMet && !this.#demonstrated.has(index);
    if (isSolved) this.add(index);
    return isSolved;
  }

  /**
   * Lasts from an instruction's step until the reader's next move, because a figure may check its
   * goal after an animation, or whenever it redraws.
   */
  get isDemonstrating() {
    const hasMoved = this.#movesLeft && this.#movesLeft !== JSON.stringify(this.#moves?.());
    if (hasMoved) this.#isDemonstrating = false;
    return this.#isDemonstrating;
  }

  /**
   * Tells the reader's moves from those of an instruction: see tour/steps.js.
   * @param {HTMLElement} figure
   * @param {() => unknown} [moves] Describes the moves so far, to which a button such as Play adds
   *   nothing. Without it, every use of a control is a move.
   */
  follow(figure, moves) {
    this.#moves = moves;
    figure.addEventListener('instruction', () => {
      this.#isDemonstrating = true;
      this.#movesLeft = undefined;
    });

    const handOver = (/** @type {Event} */ { isTrusted, target }) => {
      if (!isTrusted || !this.isDemonstrating) return;

      const isControl = target instanceof Element && target.closest(WIDGET_CONTROLS);
      if (moves) this.#movesLeft ??= JSON.stringify(moves());
      else if (isControl) this.#isDemonstrating = false;
    };
    // A drag or a key can make a move without a click.
    const inputs = ['click', 'input', ...(moves ? ['pointerdown', 'keydown'] : [])];
    for (const type of inputs) figure.addEventListener(type, handOver, { capture: true });
  }

  /** Such as "✓ 1 of 2 done". It is empty until a task is done. */
  get summary() {
    const total = this.#keys.length;
    const done = this.#keys.filter((_, index) => this.has(index)).length;

    if (done === 0) return '';
    return done === total ? '✓ Done' : `✓ ${done} of ${total} done`;
  }
}

/**
 * "Your turn", or "✓ Done" once the figure's only task is. It always has room for both, so the text
 * after it keeps its line breaks, and the controls stay under the reader's finger.
 * @type {(done: DoneTasks, player: Pick<Player, 'listeners'>, punctuation: string) => HTMLElement}
 */
export function turnLabel(done, { listeners }, punctuation) {
  const open = h('span', null, `Your turn${punctuation}`);
  const closed = h('span', null, `✓ Done${punctuation}`);

  listeners.push(() => {
    open.classList.toggle('other', done.has());
    closed.classList.toggle('other', !done.has());
  });
  return h('b', { className: 'turn-label' }, open, closed);
}
