/** Remembers how far the reader got in their latest rounds, so that a reload loses nothing. */
import { remembered } from '../stage/storage.js';

/** Each round is `CODE=101`, with a digit for each answer. The latest comes last. */
const STORAGE_KEY = 'splitbrain-rounds';
const ROUNDS_MAX = 20;

/** For a browser that blocks storage. */
let unsaved = '';

const savedRounds = () => new URLSearchParams(remembered(STORAGE_KEY) ?? unsaved);

export const latestCode = () => [...savedRounds().keys()].at(-1);

/** Whether each case so far was solved. @param {string} code */
export const marksOf = code => [...(savedRounds().get(code) ?? '')].map(digit => digit === '1');

/**
 * Only the first answer counts, even if another tab still shows the case.
 * @type {(code: string, position: number, isSolved: boolean) => void}
 */
export function addMark(code, position, isSolved) {
  const marks = marksOf(code);
  if (marks.length !== position) return;
  const others = [...savedRounds()].filter(([other]) => other !== code).slice(1 - ROUNDS_MAX);
  unsaved = String(
    new URLSearchParams([...others, [code, [...marks, isSolved].map(Number).join('')]]),
  );
  remembered(STORAGE_KEY, unsaved);
}
