/** The stars earned for each rule of a game: one for a win, two for par. They survive a reload. */
import { remembered } from './storage.js';

export class Stars {
  /** @param {string} game @param {{ name: string }[]} rules */
  constructor(game, rules) {
    this.keys = rules.map(({ name }) => `splitbrain-stars/${game}/${name}`);
    this.counts = rules.map(() => 0);
  }

  /** Another tab, or a dialog on this page, may have earned more. @param {number} rule */
  of(rule) {
    return Math.max(this.counts[rule], Number(remembered(this.keys[rule])) || 0);
  }

  /** @param {number} rule @param {number} count */
  earn(rule, count) {
    if (count <= this.of(rule)) return;
    this.counts[rule] = count;
    remembered(this.keys[rule], `${count}`);
  }
}
