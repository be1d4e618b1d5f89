/** The data that the modules for readers' rules share. Times are nanoseconds. */

/** One line of a node, which a reader writes. See docs/internals/rules.md. */
interface RuleSpec {
  name: string;
  title: string;
  task: string;
  hint: string;
  then: string;
  node: string;
  /** The headers of its figure's script. */
  headers: string;
  file: string;
  /** The function with the blank. */
  code: CodePart[];
  /** The whole file, if the reader can download it. */
  download: CodePart[] | null;
  blank: string;
  gives: string;
  inputs: [text: string, type: string, meaning: string][];
  tokens: string[];
  scene: string;
  setup: string;
  progress: ProgressRun[];
  counterexamples: string[];
  runs: number | null;
  search: RunGenerator[];
  right: string[];
  wrong: string[];
}

/** Source code, or the place of a rule's right side. */
type CodePart = string | { rule: string };

interface ProgressRun {
  run: string;
  harm: string;
  percent: number | null;
  traffic: number | null;
}

interface RunGenerator {
  servers: string;
  first: string;
  length: number;
  steps: string[];
  last: string;
}

/** What happens to the nodes in one run. Each step is one move or one wait. */
interface RuleRun {
  headers: string[];
  steps: string[];
}

/** Sends an order to the tour's module. See crates/viewer/engine/lib.rs. */
type SendOrder = (order: object) => Promise<ArrayBuffer>;

/** Why an answer was not accepted. `place` is a range of its text. */
interface RuleError {
  kind: 'invalid' | 'unsupported' | 'too large';
  place: [start: number, end: number];
  message: string;
}

/** One evaluation of an answer, with its values as Rust would print them. */
interface Decision {
  node: number;
  at: number;
  inputs: string[];
  result: string | null;
  panic: string | null;
}

/** The outcome of one run. */
interface Trial {
  error?: RuleError;
  findings: string[];
  successes: number;
  messages: number;
  rule: {
    decisions: number;
    firstDifference: number | null;
    firstPanic: number | null;
    watched: Decision | null;
  };
}

type Harm =
  | { kind: 'panic' }
  | { kind: 'finding'; id: string }
  | { kind: 'no progress'; words: string };

interface RuleLoss {
  kind: 'lost';
  run: RuleRun;
  harm: Harm;
  /** The decision that made the harm unavoidable. */
  decision: Decision | null;
}

type RuleVerdict =
  | { kind: 'rejected'; error: RuleError }
  | { kind: 'survived'; runs: number }
  | RuleLoss;

/** A film with one paragraph for each thing that happens in it. */
interface RuleStory {
  film: Film;
  /** The paragraph that starts with the reader's decision, or -1. */
  decisionStep: number;
  /** What went wrong, or ''. It is also the text of the last paragraph. */
  harm: string;
}
