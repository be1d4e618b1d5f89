/** Works out what a query may mean, given the words and the glossary terms that the pages use. */
import { stemOf, stemsOf, wordsOf } from './words.js';

/**
 * @import { Entry } from './entries.js'
 *
 * @typedef {object} Word One word of a query.
 * @property {string} stem
 * @property {Map<string, number>} matches How well each stem matches it, from 0 to 1.
 * @property {number} share Its part of the query's weight. Rare words weigh more.
 */

const WORDS_MAX = 12;
/** What a longer word counts for, such as "PostgreSQL" for "Postgres". */
const COMPLETION_MATCH = 0.4;
/** A shorter word is only completed while it is being typed. */
const COMPLETED_LENGTH_MIN = 4;

export class Vocabulary {
  #entries;
  /** Every word of the pages. @type {string[]} */
  #words;
  /** Each term, by its names without their spaces. @type {Map<string, string>} */
  #terms = new Map();

  /** @param {Entry[]} entries */
  constructor(entries) {
    this.#entries = entries;

    const sections = entries.map(entry => entry.section);
    const texts = sections.map(({ heading, page, text }) => `${heading ?? page} ${text}`);
    this.#words = [...new Set(texts.flatMap(wordsOf))];

    for (const names of sections.flatMap(section => section.terms)) {
      for (const name of names) this.#terms.set(stemsOf(name).join(''), names[0]);
    }
  }

  /**
   * The query as it was typed, and once more for each other name of a term in it: "2PC timeout"
   * also reads "two-phase commit timeout", and "dead lock" also reads "deadlock".
   * @param {string} query
   * @returns {Word[][]}
   */
  readings(query) {
    const typed = wordsOf(query).slice(0, WORDS_MAX);
    if (typed.length === 0) return [];

    const readings = new Set([typed.join(' ')]);
    for (let start = 0; start < typed.length; start++) {
      for (let end = start + 1; end <= typed.length; end++) {
        const term = this.#terms.get(typed.slice(start, end).map(stemOf).join(''));
        if (term) readings.add(typed.toSpliced(start, end - start, ...wordsOf(term)).join(' '));
      }
    }

    return [...readings].map(reading => this.#weighed(reading.split(' '), typed.at(-1)));
  }

  /** @param {string[]} words @param {string | undefined} lastTyped @returns {Word[]} */
  #weighed(words, lastTyped) {
    const matches = words.map(word => this.#matches(word, word === lastTyped));
    const rarities = matches.map(stems => this.#rarity(stems));
    const total = rarities.reduce((sum, rarity) => sum + rarity);

    return words.map((word, index) => ({
      stem: stemOf(word),
      matches: matches[index],
      share: rarities[index] / total,
    }));
  }

  /** @param {string} word @param {boolean} isBeingTyped */
  #matches(word, isBeingTyped) {
    const isCompleted = isBeingTyped || word.length >= COMPLETED_LENGTH_MIN;
    const completions = isCompleted ? this.#words.filter(known => known.startsWith(word)) : [];
    const matches = new Map(completions.map(known => [stemOf(known), COMPLETION_MATCH]));
    return matches.set(stemOf(word), 1);
  }

  /** The inverse document frequency. @param {Map<string, number>} matches */
  #rarity(matches) {
    const users = this.#entries.filter(({ text }) => text.some(stem => matches.has(stem)));
    return Math.log(1 + this.#entries.length / (1 + users.length));
  }
}
