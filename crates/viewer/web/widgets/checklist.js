/** A list of goals that the reader can meet in any order. One that was met once stays checked. */
import { fill, h } from '../dom.js';
import { DoneTasks } from '../stage/done-tasks.js';

export class Checklist {
  element = h('div', { className: 'checklist', role: 'list', 'aria-label': 'Your goals' });
  #goals;
  #done;

  /** @param {string} widget @param {Record<string, string>} goals Each goal's text, by its key. */
  constructor(widget, goals) {
    this.#goals = goals;
    this.#done = new DoneTasks(`widgets/${widget}`, Object.keys(goals).length);
  }

  /** The list only changes in `show`, so that it can wait for an animation. @param {string} key */
  meet(key) {
    this.#done.add(Object.keys(this.#goals).indexOf(key));
  }

  show() {
    fill(this.element, Object.values(this.#goals).map((text, index) => {
      const isMet = this.#done.has(index);
      const mark = h('span', { role: 'img', 'aria-label': isMet ? 'Done:' : 'To do:' },
        isMet ? '✓' : '○');
      return h('div', { role: 'listitem', className: isMet ? 'met' : '' }, mark, ' ', text);
    }));
  }
}
