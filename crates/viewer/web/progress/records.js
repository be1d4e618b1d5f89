/** What the store holds: each kind of record, its valid values, and how two values are merged. */
import { DONE } from '../stage/done-tasks.js';
import { store } from '../stage/storage.js';
import { parseCoinGame, parseRaftGame } from './games.js';

/**
 * @typedef {Map<string, string>} Entries
 *
 * @typedef {object} Kind
 * @property {RegExp} key
 * @property {(value: string) => boolean} [isValid] By default, any value is.
 * @property {(own: string, other: string) => string} [merge] By default, the reader's own stays.
 */

/** A lesson only ever moves forward through these states. */
export const LESSON_STATES = /** @type {const} */ (['new', 'started', 'path', 'finished']);

/** A case's number, whether it was solved, and the minute. */
const ATTEMPT = /^([0-9a-z]{1,4})([+-])([0-9a-z]{1,8})$/;
const RADIX = 36;
export const MS_PER_MINUTE = 60_000;
/** In minutes. */
const CLOCK_SKEW_MAX = 24 * 60;

/** @param {string} state */
const stateRank = state => LESSON_STATES.findIndex(known => known === state);
/** @param {string} value */
const leadingNumber = value => parseInt(value) || 0;

/** The first match counts. Other keys are neither exported nor imported. @type {Kind[]} */
const KINDS = [
  {
    key: /^lesson\/[a-z-]+\.html$/,
    isValid: state => stateRank(state) >= 0,
    merge: highest(stateRank),
  },
  { key: /^sections\/[a-z-]+\.html$/, merge: union(' ') },
  { key: /^prediction\/./ },
  { key: /^task\/.+\/\d+$/, isValid: state => state === DONE },
  { key: /^language$/ },
  { key: /^stars\/./, isValid: count => /^[1-3]$/.test(count), merge: highest(leadingNumber) },
  {
    key: /^cases$/,
    isValid: text => text.split('.').every(entry => ATTEMPT.test(entry)),
    merge: union('.'),
  },
  { key: /^case\/\d+$/, isValid: step => /^-?\d+$/.test(step) },
  {
    key: /^round\/[\w-]+$/,
    isValid: text => Boolean(parseRound(text)),
    merge: highest(roundRank),
  },
  { key: /^game\/./, isValid: text => Boolean(parseRaftGame(text)) },
  { key: /^coin\/game$/, isValid: text => Boolean(parseCoinGame(text)) },
  { key: /^coin\/defences$/, merge: highest(names => names.split(' ').length) },
  { key: /^coin\/winning-share$/, isValid: percent => /^\d\d$/.test(percent) },
  { key: /^scaling\/(game\/.*predictions|.+\/best)$/, merge: highest(leadingNumber) },
  { key: /^scaling\/./ },
];

/** @param {string} key */
const kindOf = key => KINDS.find(kind => kind.key.test(key));

/** @type {(key: string, value: string) => boolean} */
export function isRecord(key, value) {
  const kind = kindOf(key);
  if (!kind || !value) return false;
  return kind.isValid?.(value) ?? true;
}

/** @returns {Entries} */
export function allRecords() {
  const keys = store.keys('').filter(key => isRecord(key, store.get(key)));
  return new Map(keys.sort().map(key => [key, store.get(key)]));
}

/**
 * Merges a value into the store, so that nothing the reader has earned is lost.
 * @type {(key: string, value: string) => boolean} Returns whether that changed anything.
 */
export function addRecord(key, value) {
  if (!isRecord(key, value)) return false;

  const own = store.get(key);
  const merged = isRecord(key, own) ? (kindOf(key)?.merge?.(own, value) ?? own) : value;
  if (merged === own) return false;

  store.set(key, merged);
  return true;
}

/** @param {Attempt} attempt */
export const formatAttempt = ({ number, isSolved, minute }) =>
  `${number.toString(RADIX)}${isSolved ? '+' : '-'}${minute.toString(RADIX)}`;

/** @param {Attempt} attempt */
export const isFromTheFuture = ({ minute }) => minute > Date.now() / MS_PER_MINUTE + CLOCK_SKEW_MAX;

/** @type {(text: string) => Attempt[]} */
export function parseAttempts(text) {
  return text.split('.').flatMap(entry => {
    const [, number, sign, minute] = ATTEMPT.exec(entry) ?? [];
    if (!sign) return [];

    return {
      number: parseInt(number, RADIX),
      isSolved: sign === '+',
      minute: parseInt(minute, RADIX),
    };
  });
}

/** Returns nothing if the text is damaged. @type {(text: string) => SavedRound | undefined} */
export function parseRound(text) {
  try {
    const round = JSON.parse(text);
    const { playedAt, position, marks, step = 0, fix = 0, cases = [] } = round;

    const hasNumbers = [playedAt, position, step, fix, ...cases].every(Number.isSafeInteger);
    const hasMarks = marks.every((/** @type {unknown} */ mark) => typeof mark === 'boolean');
    const isInStep = position >= 0 && [position, position + 1].includes(marks.length);
    return hasNumbers && hasMarks && isInStep && Array.isArray(cases) ? round : undefined;
  } catch {
    return undefined;
  }
}

/** @param {string} text */
function roundRank(text) {
  const round = parseRound(text);
  return round ? round.position + round.marks.length : 0;
}

/** @type {(rank: (value: string) => number) => Kind['merge']} */
function highest(rank) {
  return (own, other) => (rank(other) > rank(own) ? other : own);
}

/** @type {(separator: string) => Kind['merge']} */
function union(separator) {
  return (own, other) => [...new Set((own + separator + other).split(separator))].join(separator);
}
