/** Works out from the reader's answers what they have mastered, and what is due for a review. */
import { TOPICS } from './topics.js';

export const DAY = 24 * 60;
/** The days from a miss to its first review, and from each solved review to the next. */
const GAPS = [2, 7, 30];
/** How many different cases it takes to master a topic that was never missed. */
const SOLVED_MIN = 3;

/** @type {(cases: Case[], attempts: Attempt[]) => Standing[]} */
export function standings(cases, attempts) {
  const topics = new Map(cases.map(item => [item.number, item.topic]));
  return Object.keys(TOPICS).map(topic =>
    standing(
      topic,
      attempts.filter(attempt => topics.get(attempt.number) === topic),
    ),
  );
}

/**
 * The attempts are in the order of their times.
 * @type {(topic: string, attempts: Attempt[]) => Standing}
 */
function standing(topic, attempts) {
  /** @type {Attempt | undefined} The miss, or its latest review. */
  let latest;
  let reviews = 0;
  const due = () =>
    latest && reviews < GAPS.length ? latest.minute + GAPS[reviews] * DAY : undefined;
  for (const attempt of attempts) {
    if (!attempt.isSolved) {
      latest = attempt;
      reviews = 0;
    } else if (attempt.minute >= (due() ?? Infinity) && attempt.number !== latest?.number) {
      latest = attempt;
      reviews += 1;
    }
  }
  const solved = new Set(attempts.filter(attempt => attempt.isSolved).map(it => it.number)).size;
  const isMastered = due() === undefined && solved >= SOLVED_MIN;
  return { topic, solved, isMastered, due: due(), latest: latest?.number };
}

/**
 * For each topic that is due, the case that the reader has not seen for the longest time.
 * @type {(cases: Case[], attempts: Attempt[], now: number) => Case[]}
 */
export function dueCases(cases, attempts, now) {
  const lastSeen = new Map(attempts.map((attempt, index) => [attempt.number, index]));
  /** @param {Case} item */
  const recency = item => lastSeen.get(item.number) ?? -1;
  const due = standings(cases, attempts).filter(({ due = Infinity }) => due <= now);
  return due.map(({ topic, latest }) => {
    const candidates = cases.filter(item => item.topic === topic && item.number !== latest);
    return candidates.reduce((best, next) => (recency(next) < recency(best) ? next : best));
  });
}
