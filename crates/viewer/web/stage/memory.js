/** What earlier films of a piece have had. So a move changes no colour and no place. */
import { identity } from '../vocabulary.js';
import { firstWord } from './film.js';

const RINGS = ['amber', 'edge', 'cyan', 'plum'];

export class Memory {
  /** The look of each type of message. @type {Map<string, Sign>} */
  signs = new Map();
  /** The colour of each timer. @type {Map<string, string>} */
  rings = new Map();
  /** @type {Set<string>} */
  shapes = new Set();
  /** @type {Map<string, any>} */
  #kept = new Map();

  /** @param {Film} film */
  add({
    flights,
    states,
    isStepped,
    header: {
      script: { hide },
      hidden = [],
    },
  }) {
    const { signs, rings, shapes } = this;
    for (const { label, isHidden } of flights) {
      if (isHidden || signs.has(label)) continue;
      // An answer is hollow, and has the colour of its question.
      const asked = signs.get(label.replace(/(Reply|Ok|Ack|Response)$/, ''));
      const nth = [...signs.values()].filter(({ form }) => form === 0 || form === 2).length;
      signs.set(
        label,
        asked
          ? { ...asked, form: asked.form + 1 }
          : { tone: identity(nth).stroke, form: nth < 4 ? 0 : 2 },
      );
    }
    for (const name of isStepped ? [] : [...states.timer.keys()].map(firstWord)) {
      if (rings.has(name) || [...hide, ...hidden].includes(name) || rings.size === RINGS.length)
        continue;
      rings.set(name, RINGS[rings.size]);
    }
    for (const name of states.shape.keys()) shapes.add(name);
    return this;
  }

  /** The look of a message. A lie has its own. @param {Flight} flight @returns {Sign} */
  sign({ label, isLie }) {
    return (!isLie && this.signs.get(label)) || { tone: 'bad', form: -1 };
  }

  /** The value that the first film had for this key. @type {<T>(key: string, value: T) => T} */
  first(key, value) {
    if (!this.#kept.has(key)) this.#kept.set(key, value);
    return this.#kept.get(key);
  }
}
