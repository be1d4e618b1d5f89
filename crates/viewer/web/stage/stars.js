/** The stars earned for each rule of a game. They are never taken away. */
import { store } from './storage.js';

export class Stars {
  /** @param {string} game @param {{ name: string }[]} rules */
  constructor(game, rules) {
    this.keys = rules.map(({ name }) => `stars/${game}/${name}`);
  }

  /** @param {number} rule */
  of(rule) {
    return Number(store.get(this.keys[rule])) || 0;
  }

  /** @param {number} rule @param {number} count */
  earn(rule, count) {
    if (count > this.of(rule)) store.set(this.keys[rule], `${count}`);
  }
}
