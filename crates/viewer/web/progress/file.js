/** Writes and reads the file in which a reader takes all of their progress to another browser. */
import { migrateFile } from './migration.js';
import { formatAttempt, isRecord, parseAttempts, parseRound } from './records.js';

/** @import { Entries } from './records.js' */

export const BYTES_MAX = 1 << 20;
const FORMAT = 'splitbrain-progress';
const VERSION = 2;
const QUOTED_KEY_MAX = 80;

/** @param {Entries} entries */
export function progressFile(entries) {
  const file = { format: FORMAT, version: VERSION, entries: Object.fromEntries(entries) };
  return `${JSON.stringify(file, null, 1)}\n`;
}

/**
 * Leaves out the answers and rounds for which `readProgress` would reject the whole file.
 * @type {(entries: Entries, cases: { number: number }[]) => Entries}
 */
export function withKnownCases(entries, cases) {
  const numbers = new Set(cases.map(item => item.number));
  const known = new Map([...entries].filter(([key, text]) =>
    casesOfRound(key, text).every(number => numbers.has(number))));

  const attempts = parseAttempts(entries.get('cases') ?? '');
  const answers = attempts.filter(({ number }) => numbers.has(number)).map(formatAttempt);
  if (answers.length > 0) known.set('cases', answers.join('.'));
  else known.delete('cases');

  return known;
}

/**
 * Rejects the whole file if any part is damaged. An error completes "…, because".
 * @type {(bytes: Uint8Array, cases: { number: number }[]) => Entries}
 */
export function readProgress(bytes, cases) {
  const file = parseJson(bytes);
  if (file?.format !== FORMAT) throw new Error('it is not a progress file from this guide');
  if (Number.isInteger(file.version) && file.version > VERSION) {
    throw new Error('it comes from a newer version of the guide');
  }

  const entries = migrateFile(file);
  for (const [key, value] of entries) {
    if (typeof value === 'string' && isRecord(key, value)) continue;
    throw new Error(`its entry “${key.slice(0, QUOTED_KEY_MAX)}” is damaged`);
  }

  const unknown = caseNumbers(entries).find(number => !cases.some(item => item.number === number));
  if (unknown !== undefined) {
    throw new Error(`it mentions case ${unknown}, which this version of the guide doesn't have`);
  }

  return entries;
}

/** @param {Entries} entries */
function caseNumbers(entries) {
  const answered = parseAttempts(entries.get('cases') ?? '').map(attempt => attempt.number);
  return [...answered, ...[...entries].flatMap(([key, text]) => casesOfRound(key, text))];
}

/** Other records have none. @type {(key: string, text: string) => number[]} */
function casesOfRound(key, text) {
  if (!key.startsWith('round/')) return [];
  return parseRound(text)?.cases ?? [];
}

/** An editor may have saved the file as UTF-16. @param {Uint8Array} bytes */
function parseJson(bytes) {
  const isLittleEndian = bytes[0] === 0xff || bytes[1] === 0;
  const isBigEndian = bytes[0] === 0xfe || bytes[0] === 0;
  const encoding = isLittleEndian ? 'utf-16le' : isBigEndian ? 'utf-16be' : 'utf-8';

  try {
    return JSON.parse(new TextDecoder(encoding).decode(bytes));
  } catch {
    throw new Error('it is incomplete, or is not JSON');
  }
}
