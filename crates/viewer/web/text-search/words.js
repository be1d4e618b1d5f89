/** Splits text into words, and reduces each word to a stem that its other forms share. */

/** Punctuation only separates words, so "split-brain" and "split brain" are the same. */
export const WORD = /([\p{L}\p{N}]+(?:['’]\p{L}+)?)/gu;

/** Spellings that are replaced before the endings are removed. @type {[RegExp, string][]} */
const SPELLINGS = [
  [/['’]s$/, ''],
  [/['’]/, ''],
  [/dices$/, 'dex'],
  [/(?<=..)ie[sd]$/, 'y'],
  [/(?<=..)s$/, ''],
  [/(?<=...)is(?=e|ing|ation|ab)/, 'iz'],
  [/(?<=...)our/, 'or'],
  [/ability$/, 'able'],
];

/** An inflection leaves at least three letters, and any other suffix at least four. */
const ENDING = /(?<=.{3})(?:ing|ed|[esy])$|(?<=.{4})(?:abl|at|ion|enc|ent|er|a)$/;
const DOUBLED_LETTER = /(?<=..(\p{L}))\1$/u;

/** @type {Map<string, string>} */
const knownStems = new Map();

/** @param {string} text @returns {string[]} */
export const wordsOf = text => text.toLowerCase().match(WORD) ?? [];

/** @param {string} text */
export const stemsOf = text => wordsOf(text).map(stemOf);

/** A stem need not be a word: "retries" and "retrying" both become "retr". @param {string} word */
export function stemOf(word) {
  let stem = knownStems.get(word);
  if (stem !== undefined) return stem;

  stem = word.toLowerCase();
  for (const [spelling, replacement] of SPELLINGS) stem = stem.replace(spelling, replacement);
  stem = withoutEndings(stem);

  knownStems.set(word, stem);
  return stem;
}

/** @param {string} word @returns {string} */
function withoutEndings(word) {
  const shorter = word.replace(ENDING, '').replace(DOUBLED_LETTER, '');
  return shorter === word ? word : withoutEndings(shorter);
}
