/** Saves the reader's answers. They are only ever added to, so copies merge without loss. */
import { remembered, shareOnDisk, sharedOnDisk } from '../stage/storage.js';
import { DAY } from './review.js';

const STORAGE_KEY = 'splitbrain-cases';
/** A cookie holds 4 kB. */
const SHARED_MAX = 300;
const SAVED = /^([0-9a-z]+)([+-])([0-9a-z]+)$/;
const RADIX = 36;

/** They last as long as the page, even in a browser that blocks storage. @type {Attempt[]} */
let known = [];

export const currentMinute = () => Math.floor(Date.now() / 60_000);

/** @param {Attempt} attempt */
const written = ({ number, isSolved, minute }) =>
  `${number.toString(RADIX)}${isSolved ? '+' : '-'}${minute.toString(RADIX)}`;

/** @type {(text: string | null) => Attempt[]} */
function parsed(text) {
  return (text ?? '').split('.').flatMap(entry => {
    const [, number, sign, minute] = SAVED.exec(entry) ?? [];
    if (!sign) return [];
    return {
      number: parseInt(number, RADIX),
      isSolved: sign === '+',
      minute: parseInt(minute, RADIX),
    };
  });
}

/** @param {Attempt[]} attempts */
function merged(attempts) {
  const distinct = new Map(attempts.map(attempt => [written(attempt), attempt]));
  return [...distinct.values()].sort((left, right) => left.minute - right.minute);
}

function allAttempts() {
  return merged([
    ...parsed(remembered(STORAGE_KEY)),
    ...parsed(sharedOnDisk(STORAGE_KEY)),
    ...known,
  ]);
}

/** Oldest first. An answer from a clock that was far ahead would hold up its topic's reviews. */
export const savedAttempts = () =>
  allAttempts().filter(({ minute }) => minute <= currentMinute() + DAY);

export const canSave = () => remembered(`${STORAGE_KEY}-probe`, '1') === '1';

/** @param {Attempt[]} attempts */
export function addAttempts(attempts) {
  known = merged([...allAttempts(), ...attempts]);
  const entries = known.map(written);
  remembered(STORAGE_KEY, entries.join('.'));
  shareOnDisk(STORAGE_KEY, entries.slice(-SHARED_MAX).join('.'));
}
