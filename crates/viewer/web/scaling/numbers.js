/** Formats the game's numbers, and grades the reader's estimates. */
import { count } from '../words.js';

export const SECOND = 1e6;

const COMPACT = new Intl.NumberFormat('en', { notation: 'compact', maximumSignificantDigits: 2 });

/** @type {(amount: number) => string} */
export const dollars = amount => `$${count(amount)}`;

/** For example, "3.2k". @type {(number: number) => string} */
export const compact = number => COMPACT.format(number).replace('K', 'k');

/** @type {(micros: number) => string} */
export function duration(micros) {
  if (micros >= SECOND) return `${+(micros / SECOND).toFixed(1)} s`;
  return `${+(micros / 1000).toFixed(micros < 100 ? 2 : micros < 10_000 ? 1 : 0)} ms`;
}

/** @type {(guess: number, answer: number) => boolean} */
export const isSpotOn = (guess, answer) => Math.max(guess / answer, answer / guess) <= 1.2;

/** @type {(guess: number, answer: number) => { isClose: boolean, text: string }} */
export function grade(guess, answer) {
  const factor = Math.max(guess / answer, answer / guess);
  if (isSpotOn(guess, answer)) return { isClose: true, text: 'Spot on.' };
  if (factor <= 2) return { isClose: true, text: 'Close: within a factor of two.' };
  const times = count(+factor.toPrecision(2));
  return { isClose: false, text: `About ${times} times too ${guess > answer ? 'high' : 'low'}.` };
}
