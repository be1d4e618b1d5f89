/** Adds a file's records to the store, and says what became of them. */
import { addRecord, isFromTheFuture, parseAttempts, subjectsOf } from './records.js';

/** @import { Entries, Outcome } from './records.js' */

const NOTHING_NEW = 'This file adds nothing to your progress.';
const BOTH_DESIGNS = 'Where two designs differ, that level’s overview offers both.';
const WRONG_CLOCK =
  "Some answers are from the future, and don't count yet. Check this computer's clock.";

/** Returns what to tell the reader. @param {Entries} entries */
export function importRecords(entries) {
  const results = [...entries].map(([key, value]) => ({ key, outcome: addRecord(key, value) }));

  /** @param {Outcome[]} outcomes */
  const subjects = (...outcomes) => {
    const keys = results.filter(({ outcome }) => outcomes.includes(outcome)).map(({ key }) => key);
    return new Intl.ListFormat('en-GB').format(subjectsOf(keys));
  };
  const added = subjects('added', 'kept both');
  const conflicts = subjects('kept own');

  const sentences = [
    added && `Imported your ${added}.`,
    subjects('kept both') && BOTH_DESIGNS,
    conflicts && `Where the file differs, this browser kept its own ${conflicts}.`,
    !added && !conflicts && NOTHING_NEW,
    parseAttempts(entries.get('cases') ?? '').some(isFromTheFuture) && WRONG_CLOCK,
  ];
  return sentences.filter(Boolean).join(' ');
}
