/** What a widget asks of the reader. A goal that was met once stays marked as done. */
import { fill, h } from '../dom.js';
import { DoneTasks } from '../stage/done-tasks.js';

export class Goal {
  /** The card shows this above its title, where it doesn't move the controls. */
  mark = h('b', { className: 'done-mark' });

  /** @param {string} widget @param {string[]} parts A text for each part that can be met. */
  constructor(widget, ...parts) {
    this.element = h('p', { className: 'goal' }, parts.join(' '));
    this.progress = new DoneTasks(`widgets/${widget}`, parts.length);
    fill(this.mark, this.progress.summary);
  }

  /**
   * Call this after every change. A goal that an instruction has met must be lost before it counts.
   * @param {boolean} isMet
   * @param {{ part?: number, isShown?: boolean }} [options] The reader's win waits until `isShown`,
   *   such as the end of an animation. Playing that again doesn't lose the goal.
   */
  check(isMet, { part = 0, isShown = true } = {}) {
    if (isShown || !isMet || this.progress.isDemonstrating) this.progress.check(part, isMet);
    fill(this.mark, this.progress.summary);
  }
}
