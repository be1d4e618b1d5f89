/** Saves the reader's answers. They are only ever added to, so copies merge without loss. */
import { addRecord, formatAttempt, isFromTheFuture, parseAttempts } from '../progress/records.js';
import { store } from '../stage/storage.js';

const KEY = 'cases';

export const currentMinute = () => Math.floor(Date.now() / 60_000);

/** Oldest first. An answer from a clock that was far ahead would hold up its topic's reviews. */
export function savedAttempts() {
  const attempts = parseAttempts(store.get(KEY)).filter(attempt => !isFromTheFuture(attempt));
  return attempts.sort((left, right) => left.minute - right.minute);
}

/** @type {(item: Case, isSolved: boolean) => void} */
export function addAttempt({ number }, isSolved) {
  addRecord(KEY, formatAttempt({ number, isSolved, minute: currentMinute() }));
}
