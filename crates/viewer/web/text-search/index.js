/** Searches the guide and the manual: from disk, on the static site and in `splitbrain view`. */
import { entriesOf, isDefinition } from './entries.js';
import { Vocabulary } from './query.js';
import { phrasePositions, score } from './score.js';
import { WORD } from './words.js';

/**
 * @import { Entry, Section } from './entries.js'
 * @import { Word } from './query.js'
 *
 * @typedef {Section & { excerpt: string, stems: Set<string> }} Hit A section that matches, and the
 * stems to highlight in it.
 */

const HITS_MAX = 20;
/** Without this limit, one long page would hide all others. */
const HITS_PER_PAGE_MAX = 3;
const EXCERPT_LENGTH = 170;
/** How much of an excerpt comes before the word that was found. */
const LEAD_IN_LENGTH = 50;
/** A command-line option must occur as it was typed, because `--seed` isn't about any seed. */
const OPTION = /(?<![\w-])--\w[\w-]*/g;

export class SearchIndex {
  #entries;
  #vocabulary;

  /** @param {Section[]} sections */
  constructor(sections) {
    this.#entries = entriesOf(sections);
    this.#vocabulary = new Vocabulary(this.#entries);
  }

  /** The best sections first. @param {string} query @returns {Hit[]} */
  search(query) {
    const options = query.match(OPTION) ?? [];
    const entries = this.#entries.filter(({ section }) =>
      options.every(option => `${section.heading} ${section.text}`.includes(option)),
    );

    const ranked = this.#vocabulary
      .readings(query)
      .flatMap(words => entries.map(entry => ({ entry, words, points: score(entry, words) })))
      .filter(({ points }) => points > 0)
      .sort((left, right) => right.points - left.points);

    /** @type {Hit[]} */
    const hits = [];
    for (const { entry, words } of ranked) {
      if (hasRoomFor(entry.section, hits)) hits.push(hitOf(entry, words));
    }
    return hits;
  }
}

/** @param {Section} section @param {Hit[]} hits */
function hasRoomFor({ address, book, page }, hits) {
  const samePage = hits.filter(hit => hit.book === book && hit.page === page);
  const isListed = samePage.some(hit => hit.address === address);
  return !isListed && hits.length < HITS_MAX && samePage.length < HITS_PER_PAGE_MAX;
}

/** @param {Entry} entry @param {Word[]} words @returns {Hit} */
function hitOf(entry, words) {
  const { section } = entry;
  const position = isDefinition(section) ? 0 : bestPosition(entry, words);
  const stems = new Set(words.flatMap(({ matches }) => [...matches.keys()]));
  return { ...section, excerpt: excerpt(section.text, position), stems };
}

/**
 * Where the text has the whole query, or else its rarest word.
 * @param {Entry} entry @param {Word[]} words
 */
function bestPosition({ section, text }, words) {
  const rarestFirst = words.toSorted((left, right) => right.share - left.share);
  const phrases = [words, ...rarestFirst.map(word => [word])];
  const [wordIndex] = phrases.flatMap(phrase => phrasePositions(text, phrase));
  return [...section.text.matchAll(WORD)][wordIndex]?.index ?? 0;
}

/** The whole words around a position. @param {string} text @param {number} position */
function excerpt(text, position) {
  const start = text.lastIndexOf(' ', position - LEAD_IN_LENGTH) + 1;
  const end = text.indexOf(' ', Math.max(position, start + EXCERPT_LENGTH));
  const before = start > 0 ? '… ' : '';
  return end < 0 ? before + text.slice(start) : `${before}${text.slice(start, end)} …`;
}
