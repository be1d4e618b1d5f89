/** Lets a widget start with one thing, and gain its other parts in a fixed order. */

export class Growth {
  #stages;
  #count = 0;

  /** @param {string[]} stages Each is the anchor of the section that needs it, or another name. */
  constructor(stages) {
    this.#stages = stages;
  }

  /** @param {string} stage */
  has(stage) {
    return this.#stages.slice(0, this.#count).includes(stage);
  }

  /** Reaches a stage and all earlier ones. Nothing is ever taken away. @param {string} stage */
  reach(stage) {
    this.#count = Math.max(this.#count, this.#stages.indexOf(stage) + 1);
  }

  /** Grows as the reader reaches each section. @param {Element} widget @param {() => void} draw */
  follow(widget, draw) {
    widget.addEventListener('section', event => {
      const before = this.#count;
      this.reach(/** @type {CustomEvent<string>} */ (event).detail);
      if (this.#count > before) draw();
    });
  }
}
