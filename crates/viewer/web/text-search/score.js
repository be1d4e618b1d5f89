/**
 * Scores how well a section answers a query. The section that introduces a term counts most, then
 * one that is named after it, and then one that keeps mentioning it.
 */

/**
 * @import { Entry } from './entries.js'
 * @import { Word } from './query.js'
 */

/** The points for each word of the query, by where it occurs. */
const WORD_POINTS = { term: 1.5, title: 1, text: 1, page: 0.4 };
/** The points for all its words in a row. */
const PHRASE_POINTS = { text: 1, title: 0.5 };
/** The points for a name that makes up the whole query. */
const NAME_POINTS = { term: 4, page: 3.5, heading: 2 };

/** A section may lack some words if it introduces this much of the query: "outbox pattern". */
const TERM_SHARE_MIN = 1 / 3;
/** In a text of the usual length, in words, one mention earns half of the points. */
const USUAL_LENGTH = 150;

/** Returns 0 if the section doesn't match. @param {Entry} entry @param {Word[]} words */
export function score(entry, words) {
  const points = words.map(word => wordPoints(entry, word));
  const found = words.filter((_, index) => points[index] > 0);
  const termShare = largestShare(entry.terms, words);
  if (found.length < words.length && termShare < TERM_SHARE_MIN) return 0;

  const forWords = sum(words.map((word, index) => word.share * points[index]));

  // Squaring keeps "message queue" from leading to the definition of a message.
  const titlePoints = entry.section.heading ? NAME_POINTS.heading : NAME_POINTS.page;
  const forName = Math.max(
    NAME_POINTS.term * termShare ** 2,
    titlePoints * largestShare(entry.titles, words) ** 2,
  );

  return entry.weight * shareOf(found) * (forWords + phrasePoints(entry, words) + forName);
}

/** Where the words occur in a row. @param {string[]} stems @param {Word[]} words */
export function phrasePositions(stems, words) {
  const positions = [];
  for (let start = 0; start < stems.length; start++) {
    const isPhrase = words.every(({ matches }, offset) => matches.has(stems[start + offset]));
    if (isPhrase) positions.push(start);
  }
  return positions;
}

/** @param {Entry} entry @param {Word} word */
function wordPoints({ text, titles, terms, page }, { matches }) {
  /** @type {(stems: string[]) => number} */
  const mentions = stems => stems.reduce((count, stem) => count + (matches.get(stem) ?? 0), 0);
  /** @type {(stems: string[]) => number} */
  const bestMatch = stems => Math.max(0, ...stems.map(stem => matches.get(stem) ?? 0));

  return (
    WORD_POINTS.text * prominence(mentions(text), text) +
    WORD_POINTS.title * bestMatch(titles.flat()) +
    WORD_POINTS.term * bestMatch(terms.flat()) +
    WORD_POINTS.page * bestMatch(page)
  );
}

/** @param {Entry} entry @param {Word[]} words */
function phrasePoints({ text, titles }, words) {
  if (words.length === 1) return 0;

  const inText = PHRASE_POINTS.text * prominence(phrasePositions(text, words).length, text);
  const isInTitle = titles.some(title => phrasePositions(title, words).length > 0);
  return isInTitle ? inText + PHRASE_POINTS.title : inText;
}

/**
 * From 0 to 1. As in BM25, each further mention adds less, and a long text needs more of them.
 * @param {number} mentions @param {string[]} text
 */
function prominence(mentions, text) {
  return mentions / (mentions + (1 + text.length / USUAL_LENGTH) / 2);
}

/** How much of the query the best name makes up. @param {string[][]} names @param {Word[]} words */
function largestShare(names, words) {
  const shares = names.map(name => {
    const isInQuery = name.every(stem => words.some(word => word.stem === stem));
    return isInQuery ? shareOf(words.filter(word => name.includes(word.stem))) : 0;
  });
  return Math.max(0, ...shares);
}

/** @param {Word[]} words */
function shareOf(words) {
  return sum(words.map(word => word.share));
}

/** @param {number[]} numbers */
function sum(numbers) {
  return numbers.reduce((total, number) => total + number, 0);
}
