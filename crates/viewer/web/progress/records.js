/** What the store holds: each kind of record, its valid values, and how two values are merged. */
import { DONE } from '../stage/done-tasks.js';
import { store } from '../stage/storage.js';
import { parseCoinGame, parseRaftGame } from './games.js';

/**
 * @typedef {Map<string, string>} Entries
 *
 * @typedef {object} Kind
 * @property {RegExp} key
 * @property {string} subject What an import calls these records, after "your".
 * @property {(value: string) => boolean} [isValid] By default, any value is.
 * @property {(value: string) => string} [repair] Drops the damaged parts of a stored value.
 * @property {(own: string, other: string) => string} [merge] Without it, two values conflict.
 * @property {(value: string) => string} [design] The code of the design that a value holds.
 *
 * @typedef {'unchanged' | 'added' | 'kept both' | 'kept own'} Outcome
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
/** @param {string} own */
const keepOwn = own => own;

/** The first match counts. Other keys are neither exported nor imported. @type {Kind[]} */
const KINDS = [
  {
    key: /^lesson\/[a-z-]+\.html$/,
    subject: 'lessons',
    isValid: state => stateRank(state) >= 0,
    merge: highest(stateRank),
  },
  { key: /^sections\/[a-z-]+\.html$/, subject: 'lessons', merge: union(' ') },
  { key: /^prediction\/./, subject: 'predictions' },
  { key: /^task\/.+\/\d+$/, subject: 'tasks', isValid: state => state === DONE },
  { key: /^rule\/[a-z0-9-]+\/answer$/, subject: 'rules' },
  { key: /^rule\/[a-z0-9-]+\/draft$/, subject: 'rules', merge: keepOwn },
  {
    key: /^cases$/,
    subject: 'answers',
    isValid: text => text.split('.').every(entry => ATTEMPT.test(entry)),
    repair: text => text.split('.').filter(entry => ATTEMPT.test(entry)).join('.'),
    merge: union('.'),
  },
  { key: /^case\/\d+$/, subject: 'place in a case', isValid: step => /^-?\d+$/.test(step) },
  {
    key: /^round\/[\w-]+$/,
    subject: 'rounds',
    isValid: text => Boolean(parseRound(text)),
    merge: highest(roundRank),
  },
  {
    key: /^stars\/./,
    subject: 'stars',
    isValid: count => /^[1-3]$/.test(count),
    merge: highest(leadingNumber),
  },
  { key: /^game\/./, subject: 'Raft game', isValid: text => Boolean(parseRaftGame(text)) },
  { key: /^coin\/game$/, subject: 'coin game', isValid: text => Boolean(parseCoinGame(text)) },
  {
    key: /^coin\/defences$/,
    subject: 'coin game rules',
    merge: highest(names => names.split(' ').length),
  },
  {
    key: /^coin\/winning-share$/,
    subject: 'coin game result',
    isValid: percent => /^\d\d$/.test(percent),
  },
  {
    key: /^scaling\/.+\/best$/,
    subject: 'designs',
    isValid: text => /^[1-3] \S+$/.test(text),
    merge: highest(leadingNumber),
    design: text => text.split(' ')[1],
  },
  {
    key: /^scaling\/.+\/(draft|replaced)$/,
    subject: 'designs',
    merge: keepOwn,
    design: code => code,
  },
  { key: /^scaling\/.+\/spares$/, subject: 'designs', merge: union(' ') },
  { key: /^scaling\/.+\/reasoning$/, subject: 'reasoning', merge: joinTexts },
  { key: /^scaling\/.+\/estimate-\d+$/, subject: 'estimates' },
  { key: /^scaling\/game\/.*predictions$/, subject: 'predictions', merge: highest(leadingNumber) },
  { key: /^scaling\/./, subject: 'place in the scaling game', merge: keepOwn },
  { key: /^language$/, subject: 'choice of language' },
];

/** @param {string} key */
const kindOf = key => KINDS.find(kind => kind.key.test(key));

/** @type {(key: string, value: string) => boolean} */
export function isRecord(key, value) {
  const kind = kindOf(key);
  if (!kind || !value) return false;
  return kind.isValid?.(value) ?? true;
}

/** What these records are called, in the order of `KINDS`. @param {string[]} keys */
export function subjectsOf(keys) {
  const kinds = new Set(keys.map(kindOf));
  return [...new Set(KINDS.filter(kind => kinds.has(kind)).map(kind => kind.subject))];
}

/** @returns {Entries} */
export function allRecords() {
  const keys = store.keys('').sort();
  const entries = new Map(keys.map(key => [key, validPart(key, store.get(key))]));
  return new Map([...entries].filter(([, value]) => value));
}

/**
 * Merges a value into the store, so that nothing the reader has earned is lost.
 * @type {(key: string, value: string) => Outcome}
 */
export function addRecord(key, value) {
  const kind = kindOf(key);
  const own = validPart(key, store.get(key));
  const other = validPart(key, value);
  if (!kind || !other || other === own) return 'unchanged';

  const merged = own ? kind.merge?.(own, other) : other;
  if (merged === undefined) return 'kept own';
  if (merged !== own) store.set(key, merged);

  const loser = merged === own ? other : own;
  const hasLostDesign = loser && kind.design?.(loser) !== kind.design?.(merged);
  if (hasLostDesign && addSpare(key, kind.design?.(loser) ?? '')) return 'kept both';

  return merged === own ? 'unchanged' : 'added';
}

/** The key of the spare designs of the level that this key belongs to. @param {string} key */
export const sparesKey = key => key.replace(/[^/]+$/, 'spares');

/** The codes of the designs in a record. @type {(key: string, value: string) => string[]} */
export function designsIn(key, value) {
  const kind = kindOf(key);
  if (kind?.design) return [kind.design(value)];
  return kind && key === sparesKey(key) ? value.split(' ') : [];
}

/** Returns whether the design is a new one. @type {(key: string, code: string) => boolean} */
function addSpare(key, code) {
  return addRecord(sparesKey(key), code) === 'added';
}

/** Returns '' if nothing is valid. @type {(key: string, value: string) => string} */
function validPart(key, value) {
  const repaired = kindOf(key)?.repair?.(value) ?? value;
  return isRecord(key, repaired) ? repaired : '';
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

/** Importing the same text twice adds it once. @type {(own: string, other: string) => string} */
function joinTexts(own, other) {
  if (own.includes(other)) return own;
  return other.includes(own) ? other : `${own}\n\n${other}`;
}
