/** Which of a widget's goals the reader has met. What an instruction demonstrates doesn't count. */
import { DoneTasks } from '../stage/done-tasks.js';

const CONTROLS = 'button, input, select, textarea, .scene';

export class Progress extends DoneTasks {
  /**
   * Lasts from an instruction's step until the reader next uses a control, because a widget may
   * check its goal after an animation, or whenever it redraws.
   */
  isDemonstrating = false;

  /** @param {HTMLElement} widget */
  follow(widget) {
    const handOver = (/** @type {Event} */ { isTrusted, target }) => {
      const isControl = target instanceof Element && target.closest(CONTROLS);
      if (isTrusted && isControl) this.isDemonstrating = false;
    };

    widget.addEventListener('instruction', () => (this.isDemonstrating = true));
    widget.addEventListener('click', handOver, { capture: true });
    widget.addEventListener('input', handOver, { capture: true });
  }

  /** @override */
  add(index = 0) {
    if (!this.isDemonstrating) super.add(index);
  }
}
