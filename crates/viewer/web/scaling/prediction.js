/** Decides whether the reader has predicted the part that failed. */
import { SECOND } from './numbers.js';
import { isSamePart } from './tiers.js';

/**
 * @typedef {Scaling.Tier | 'nothing'} Part
 * @typedef {{ guess: Part, actual: Part, isRight: boolean }} Prediction
 */

const OVERLOAD_PERCENT = 110;
const OVERLOAD_DURATION = 4 * SECOND;

/**
 * Several parts can fail at once, and then any of them is a right answer.
 * @type {(report: Scaling.Report, guess: Part) => Prediction}
 */
export function judgePrediction({ board, failure, usage, interval }, guess) {
  const machine = failure?.machine ?? null;
  const actual = machine === null ? 'nothing' : board.machines[machine].tier;
  const isOverloaded = board.machines.some(({ tier }, index) => {
    const overloaded = usage[index].load.filter(load => load >= OVERLOAD_PERCENT);
    return isSamePart(tier, guess) && overloaded.length * interval >= OVERLOAD_DURATION;
  });
  const isAlsoAtFault = (failure?.alsoAtFault ?? [])
    .some(other => isSamePart(board.machines[other].tier, guess));
  const hasFailedToo = isAlsoAtFault || (actual !== 'nothing' && isOverloaded);
  const isRight = isSamePart(guess, actual) || hasFailedToo;
  return { guess, actual, isRight };
}
