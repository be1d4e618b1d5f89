/**
 * Attacks a reader's answer: first with saved runs, and then with generated ones. A run that beats
 * it is shrunk, and an experiment finds the decision that is to blame.
 *
 * Only behavior counts. An answer loses a run only if the node's own line does better in it.
 */
import { generateRun } from './generate.js';
import { answerOrder, isWait, parseRun, trialScript, turnsOf } from './runs.js';

const RUNS_USUAL = 300;
/** Generating gives up after this many tries for each wanted run. */
const TRIES_PER_RUN = 2;
/** The page gets a chance to respond after this many milliseconds of work. */
const SLICE = 40;

/** @typedef {{ run: RuleRun, goal?: ProgressRun }} Attempt */

export class Attack {
  #resumedAt = performance.now();

  /**
   * @param {SendOrder} send @param {RuleSpec} rule @param {string} text
   * @param {AbortSignal} [signal]
   */
  constructor(send, rule, text, signal) {
    this.send = send;
    this.rule = rule;
    this.text = text;
    this.signal = signal;
  }

  /** Why the page doesn't accept the answer as Rust, if it doesn't. */
  async error() {
    return (await this.trial({ headers: [], steps: [] }, { until: 0 })).error;
  }

  /**
   * The answer must also survive the run that beat the reader's previous one.
   * @type {(options?: { runsWanted?: number, previous?: RuleRun }) => Promise<RuleVerdict>}
   */
  async verdict({ runsWanted = this.rule.runs ?? RUNS_USUAL, previous } = {}) {
    const error = await this.error();
    if (error) return { kind: 'rejected', error };

    let runs = 0;
    for (const attempt of attempts(this.rule, runsWanted * TRIES_PER_RUN)) {
      const trial = await this.trial(attempt.run);
      const harm = await this.#harm(attempt, trial);
      if (harm) return this.#explain(attempt, harm);

      // A run is no evidence if it never reached the rule, or if the node fails it in any case.
      if (trial.rule.decisions > 0 && trial.findings.length === 0) runs++;
      if (runs >= runsWanted) break;
    }

    const harm = previous && (await this.#harm({ run: previous }, await this.trial(previous)));
    if (harm) return this.#explain({ run: previous }, harm);

    if (runs === 0) throw new Error('no run reached your line');
    return { kind: 'survived', runs };
  }

  /**
   * Runs the node with the answer. From the decision `until` on, it uses its own line again.
   * @type {(run: RuleRun, options?: { until?: number, watched?: number }) => Promise<Trial>}
   */
  async trial(run, options) {
    if (performance.now() - this.#resumedAt > SLICE) {
      await new Promise(resolve => setTimeout(resolve));
      this.#resumedAt = performance.now();
    }
    this.signal?.throwIfAborted();

    const { rule, text } = this;
    const order = {
      node: rule.node,
      trial: trialScript(rule, run),
      rule: { ...answerOrder(rule, run, text), ...options },
    };
    return JSON.parse(new TextDecoder().decode(await this.send(order)));
  }

  /** @type {(attempt: Attempt, trial: Trial) => Promise<Harm | undefined>} */
  async #harm({ run, goal }, trial) {
    if (trial.rule.firstPanic !== null) return { kind: 'panic' };

    const [id] = trial.findings;
    const isLikeUsual = trial.rule.firstDifference === null;
    if (isLikeUsual || (!id && !goal)) return undefined;

    const usual = await this.trial(run, { until: 0 });
    if (usual.findings.length > 0) return undefined;
    if (goal && fallsShort(trial, usual, goal) && (!id || id.startsWith('LIVE-'))) {
      return { kind: 'no progress', words: goal.harm };
    }
    return id ? { kind: 'finding', id } : undefined;
  }

  /** @type {(attempt: Attempt, harm: Harm) => Promise<RuleLoss>} */
  async #explain(attempt, harm) {
    const decision = await this.#culprit(attempt, harm);
    /** @type {RuleLoss} */
    const loss = { kind: 'lost', run: attempt.run, harm, decision };

    // The words for a lack of progress describe the whole run, so that must stay as it is.
    return harm.kind === 'no progress' ? loss : this.#shrink(loss);
  }

  /** Removes steps until every remaining move is needed. @param {RuleLoss} found */
  async #shrink(found) {
    let loss = found;
    /** @param {string[]} steps */
    const tryOnly = async steps => {
      const run = { ...loss.run, steps };
      const harm = await this.#harm({ run }, await this.trial(run));
      if (JSON.stringify(harm) !== JSON.stringify(loss.harm)) return;

      // Otherwise, the blame could move to a server that only reveals the damage later.
      const decision = await this.#culprit({ run }, loss.harm);
      if (!movesOn(loss.decision, decision)) loss = { ...loss, run, decision };
    };

    for (let before = Infinity; loss.run.steps.length < before;) {
      before = loss.run.steps.length;

      for (let index = turnsOf(loss.run.steps).length - 1; index >= 0; index--) {
        await tryOnly(turnsOf(loss.run.steps).filter((_, other) => other !== index).flat());
      }
      // A move may be needless although the wait after it isn't.
      for (let index = loss.run.steps.length - 1; index >= 0; index--) {
        const { steps } = loss.run;
        if (!isWait(steps[index])) await tryOnly(steps.filter((_, other) => other !== index));
      }
    }
    return loss;
  }

  /** @type {(attempt: Attempt, harm: Harm) => Promise<Decision | null>} */
  async #culprit(attempt, harm) {
    /** @param {number | null} watched */
    const decisionAt = async watched =>
      watched === null ? null : (await this.trial(attempt.run, { watched })).rule.watched;

    const blamed = await decisionAt(await this.#blame(attempt, harm));
    if (harm.kind !== 'no progress') return blamed;

    // A cluster that is stuck repeats its mistake, and the first time makes the better story.
    const first = await decisionAt((await this.trial(attempt.run)).rule.firstDifference);
    return first?.inputs.join() === blamed?.inputs.join() ? first : blamed;
  }

  /**
   * The number of the decision after which even the node's own line can't prevent the harm.
   * @type {(attempt: Attempt, harm: Harm) => Promise<number | null>}
   */
  async #blame({ run, goal }, harm) {
    const { decisions, firstDifference, firstPanic } = (await this.trial(run)).rule;
    if (harm.kind === 'panic') return firstPanic;
    if (firstDifference === null) return null;

    /** @param {Trial} trial */
    let isHarmed = trial => trial.findings.length > 0;
    if (goal && harm.kind === 'no progress') {
      // No single decision is to blame for missing a rate.
      if (goal.percent !== null || goal.traffic !== null) return firstDifference;

      const usual = await this.trial(run, { until: 0 });
      isHarmed = trial => fallsShort(trial, usual, goal);
    }

    let harmless = firstDifference;
    let harmful = decisions;
    while (harmful - harmless > 1) {
      const until = Math.floor((harmless + harmful) / 2);

      if (isHarmed(await this.trial(run, { until }))) harmful = until;
      else harmless = until;
    }
    return harmless;
  }
}

/**
 * The saved runs, followed by generated ones. No generated run comes twice.
 * @type {(rule: RuleSpec, tries: number) => Generator<Attempt>}
 */
export function* attempts(rule, tries) {
  const progress = rule.progress.map(goal => ({ run: parseRun(goal.run), goal }));
  const saved = rule.counterexamples.map(text => ({ run: parseRun(text) }));

  // If an answer works at all, lost data makes a better story than a cluster that is stuck.
  yield* [...progress.slice(0, 1), ...saved, ...progress.slice(1)];

  const seen = new Set([...progress, ...saved].map(({ run }) => JSON.stringify(run)));
  for (let number = 0; number < tries; number++) {
    const run = generateRun(rule, number);
    const key = JSON.stringify(run);

    if (!seen.has(key)) yield { run };
    seen.add(key);
  }
}

/** @type {(trial: Trial, usual: Trial, goal: ProgressRun) => boolean} */
function fallsShort(trial, usual, { percent, traffic }) {
  const servesTooFew = trial.successes * 100 < usual.successes * (percent ?? 100);
  const sendsTooMany = traffic !== null && trial.messages > usual.messages * traffic;

  return servesTooFew || sendsTooMany;
}

/** @type {(before: Decision | null, after: Decision | null) => boolean} */
function movesOn(before, after) {
  if (!before || !after) return false;
  return after.node !== before.node && after.at > before.at;
}
