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

  meet(part = 0) {
    this.progress.add(part);
    fill(this.mark, this.progress.summary);
  }
}
