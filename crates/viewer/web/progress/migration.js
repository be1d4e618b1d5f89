/** Migrates what releases up to 0.5.0 kept in the browser, and the files that they exported. */
import { MS_PER_MINUTE, formatAttempt, sparesKey } from './records.js';

/** @import { Entries } from './records.js' */

const FORMER_KEY = /^(progress|rounds|cases-probe|coin-\w+|position\/.*|scaling\/.+\/win)$/;
/** It stood for an empty value. */
const BLANK = ' ';
const TIME = /^\d{4}-\d\d-\d\dT[\d:.]+Z$/;

/** @type {(key: string, value: string) => boolean} */
export const isOutdated = (key, value) => FORMER_KEY.test(key) || value === BLANK;

/** The entries that stand for this one today. @type {(key: string, value: string) => string[][]} */
export function migrateEntry(key, value) {
  if (!isOutdated(key, value)) return [[key, value]];
  if (value === BLANK) return [];
  if (key.startsWith('scaling/')) return migrateWin(key, value);
  if (key.startsWith('coin-')) return [[key.replace('coin-', 'stars/coin/'), `${value.length}`]];

  const pairs = [...new URLSearchParams(value)];
  if (key === 'progress') return pairs.map(([file, state]) => [`lesson/${file}`, state]);
  if (key !== 'rounds') return [];

  // These have no times, but the latest comes last.
  return pairs.map(([code, digits], playedAt) => {
    const marks = [...digits].map(digit => digit === '1');
    return [`round/${code}`, JSON.stringify({ playedAt, position: marks.length, marks })];
  });
}

/** The entries of an exported file of any version. @type {(file: any) => Entries} */
export function migrateFile(file) {
  if (file.version === 2 && isObject(file.entries)) return new Map(Object.entries(file.entries));

  const isComplete = file.version === 1 && Array.isArray(file.answers) && isObject(file.lessons);
  if (!isComplete) throw new Error('a part of it is missing');

  const lessons = Object.entries(file.lessons);
  const entries = new Map(lessons.map(([page, state]) => [`lesson/${page}`, state]));
  if (file.answers.length > 0) entries.set('cases', file.answers.map(migrateAnswer).join('.'));
  return entries;
}

/**
 * This was a level's latest win, which has only shown one star for certain. It may well deserve
 * three, so it stays as a spare when a later win takes its place.
 * @type {(key: string, code: string) => string[][]}
 */
function migrateWin(key, code) {
  return [[key.replace(/win$/, 'best'), `1 ${code}`], [sparesKey(key), code]];
}

/** @param {any} value */
function isObject(value) {
  return value?.constructor === Object;
}

/** @type {(answer: any, index: number) => string} */
function migrateAnswer(answer, index) {
  const hasTime = typeof answer?.time === 'string' && TIME.test(answer.time);
  const minute = hasTime ? Math.floor(Date.parse(answer.time) / MS_PER_MINUTE) : 0;
  const hasCase = Number.isSafeInteger(answer?.case) && answer.case > 0;
  const isValid = minute > 0 && hasCase && typeof answer.solved === 'boolean';
  if (!isValid) throw new Error(`answer ${index + 1} is damaged`);

  return formatAttempt({ number: answer.case, minute, isSolved: answer.solved });
}
