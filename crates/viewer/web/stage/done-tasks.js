/** Which of a figure's tasks the reader has ever completed. Their results are not kept. */
import { h } from '../dom.js';
import { store } from './storage.js';

export const DONE = 'done';

/**
 * The lead of a task that was done in another run. After a bare "Done", its text would read as a
 * description of the run on screen.
 */
export const doneEarlier = (summary = '✓ Done') => `${summary} earlier. To do it again: `;

export class DoneTasks {
  #keys;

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
    if (!this.has(index)) store.set(this.#keys[index], DONE);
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
