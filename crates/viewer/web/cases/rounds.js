/** The reader's rounds and reviews. Every click is saved, so any of them can be resumed. */
import { parseRound } from '../progress/records.js';
import { store } from '../stage/storage.js';
import { roundOf } from './code.js';

const PREFIX = 'round/';
const REVIEW = 'review-';

export class Round {
  /** Throws if the code is invalid. @type {(text: string, cases: Case[]) => Round} */
  static ofCode(text, cases) {
    const round = roundOf(text, cases);
    return new Round(round.code, round.cases);
  }

  /** @param {Case[]} due */
  static startReview(due) {
    const review = new Round(`${REVIEW}${Date.now()}`, due);
    review.save({ cases: due.map(item => item.number) });
    return review;
  }

  /** The latest comes first. @param {Case[]} cases */
  static all(cases) {
    const rounds = store.keys(PREFIX).flatMap(key => restore(key, cases) ?? []);
    return rounds.sort((left, right) => right.saved.playedAt - left.saved.playedAt);
  }

  /** @param {string} id @param {Case[]} cases */
  constructor(id, cases) {
    this.id = id;
    this.cases = cases;
    /** A review has none. */
    this.code = id.startsWith(REVIEW) ? undefined : id;
    this.href = this.code ? `#round=${id}` : `#${id}`;
  }

  /** Another tab may change this at any time. @returns {SavedRound} */
  get saved() {
    return parseRound(store.get(PREFIX + this.id)) ?? { playedAt: 0, position: 0, marks: [] };
  }

  get isFinished() {
    return this.saved.position >= this.cases.length;
  }

  /** @param {Partial<SavedRound>} changes */
  save(changes) {
    const round = { ...this.saved, ...changes, playedAt: Date.now() };
    store.set(PREFIX + this.id, JSON.stringify(round));
  }
}

/** Returns nothing if this version lacks a case. @param {string} key @param {Case[]} cases */
function restore(key, cases) {
  const id = key.slice(PREFIX.length);
  if (id.startsWith(REVIEW)) {
    const numbers = parseRound(store.get(key))?.cases ?? [];
    const due = numbers.flatMap(number => cases.find(item => item.number === number) ?? []);
    return due.length > 0 && due.length === numbers.length ? new Round(id, due) : undefined;
  }

  try {
    return Round.ofCode(id, cases);
  } catch {
    return undefined;
  }
}
