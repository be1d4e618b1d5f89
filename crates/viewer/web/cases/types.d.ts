/** A step of a timeline, as guide/recorder/cases.py writes it. */
interface CaseStep {
  kind: 'call' | 'answer' | 'error' | 'note' | 'fault' | 'wait' | 'time';
  from: string;
  to?: string;
  text: string;
  reply?: string;
  isLost?: boolean;
}

interface CaseRun {
  lanes: string[];
  steps: CaseStep[];
  /** What the servers hold at the end. */
  state: string[];
}

interface CaseFix {
  text: string;
  result: string;
  isCorrect: boolean;
  run: CaseRun;
}

interface Case {
  name: string;
  number: number;
  topic: string;
  /** The page that ends with this case, or else the one that explains it. */
  lesson: string;
  reading: { href: string; title: string };
  complaint: string;
  background: string;
  explanation: string;
  run: CaseRun;
  /** The steps that can be clicked, and those that are right. None is if nothing is broken. */
  choices: number[];
  mistakes: number[];
  fixes: CaseFix[];
}

/** An answer to a case. The time is in minutes since 1970. */
interface Attempt {
  number: number;
  minute: number;
  isSolved: boolean;
}

/** The indexes of the step and the fix that the reader has chosen so far. */
interface CasePicks {
  step?: number;
  fix?: number;
}

/** A round or a review in the store, with the picks for its current case. */
interface SavedRound extends CasePicks {
  /** The time of the last click, in milliseconds since 1970. */
  playedAt: number;
  /** How many cases the reader has left behind. */
  position: number;
  /** Whether each case was solved. A wrong step already decides the current one. */
  marks: boolean[];
  /** The numbers of a review's cases. */
  cases?: number[];
}

interface Standing {
  topic: string;
  isMastered: boolean;
  /** How many different cases have been solved. */
  solved: number;
  /** The minute at which a missed topic returns. */
  due?: number;
  /** The case that was missed or last reviewed, which cannot be the next review. */
  latest?: number;
}

/** A closing question of a lesson, as HTML. */
interface Flashcard {
  lesson: string;
  question: string;
  answer: string;
}
