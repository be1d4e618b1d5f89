/** Adds a file's records to the store, and says what became of them. */
import { Model } from '../scaling/model.js';
import { compile } from '../stage/engine.js';
import { plural } from '../words.js';
import { addRecord, designsIn, isFromTheFuture, parseAttempts, subjectsOf } from './records.js';

/** @import { Entries, Outcome } from './records.js' */

const NOTHING_NEW = 'This file adds nothing to your progress.';
const BOTH_DESIGNS = 'Where two designs differ, that level’s overview offers both.';
const WRONG_CLOCK =
  "Some answers are from the future, and don't count yet. Check this computer's clock.";

/** The designs that the game can't open. @param {Entries} entries @returns {Promise<string[]>} */
export async function damagedDesigns(entries) {
  const codes = new Set([...entries].flatMap(([key, value]) => designsIn(key, value)));
  if (codes.size === 0) return [];

  // A page that was saved as one file may not have the game.
  const module = await compile('scaling').catch(() => undefined);
  if (!module) return [];

  const model = new Model(module);
  /** @type {string[]} */
  const damaged = [];
  for (const code of codes) await model.open(code).catch(() => damaged.push(code));
  return damaged;
}

/** Returns what to tell the reader. @param {Entries} entries @param {string[]} [damaged] */
export function importRecords(entries, damaged = []) {
  const results = [...entries].map(([key, value]) =>
    ({ key, outcome: addRecord(key, without(damaged, key, value)) }));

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
    damaged.length > 0 && `Left out ${plural(damaged.length, 'design')} that the game can’t read.`,
    parseAttempts(entries.get('cases') ?? '').some(isFromTheFuture) && WRONG_CLOCK,
  ];
  return sentences.filter(Boolean).join(' ');
}

/** What remains of a record. @type {(codes: string[], key: string, value: string) => string} */
function without(codes, key, value) {
  const designs = designsIn(key, value);
  const kept = designs.filter(code => !codes.includes(code));
  return kept.length === designs.length ? value : kept.join(' ');
}
