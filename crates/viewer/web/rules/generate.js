/** Generates runs from a rule's lists of possible steps. The same number gives the same run. */
import { listed } from '../stage/lesson.js';
import { parseRun, settingOf, turnsOf } from './runs.js';

/** Alternatives, as in `wait [5ms / 40ms]`. */
const CHOICE = /\[([^[\]]* \/ [^[\]]*)\]/g;
/** A number in a range, as in `seed: {1..99}`. */
const RANGE = /\{(\d+)\.\.(\d+)\}/g;
/** One run in this many is a saved counterexample with a few changes. */
const VARIATION_ODDS = 3;
const CHANGES_MAX = 3;

/** A small seeded generator (Mulberry32). */
export class Random {
  /** @param {number} seed */
  constructor(seed) {
    this.state = seed;
  }

  /** @param {number} bound */
  below(bound) {
    this.state = (this.state + 0x6d2b79f5) | 0;

    let bits = Math.imul(this.state ^ (this.state >>> 15), this.state | 1);
    bits ^= bits + Math.imul(bits ^ (bits >>> 7), bits | 61);
    return ((bits ^ (bits >>> 14)) >>> 0) % bound;
  }

  /** @template T @param {T[]} items */
  pick(items) {
    return items[this.below(items.length)];
  }
}

/** The rule's searches take turns. @type {(rule: RuleSpec, number: number) => RuleRun} */
export function generateRun(rule, number) {
  const random = new Random(number);
  const search = rule.search[number % rule.search.length];
  /** @param {string} template */
  const expand = template => parseRun(fillIn(template, listed(search.servers, ' '), random));

  const { headers, steps: first } = expand(search.first);
  const nextTurn = () => expand(random.pick(search.steps)).steps;

  // A deep bug needs too many exact steps to be found by chance, but its relatives are close by.
  const saved = rule.counterexamples.map(parseRun);
  const relatives = saved.filter(run => run.headers.join() === headers.join());
  const canVary = relatives.length > 0 && search.steps.length > 0;
  if (canVary && random.below(VARIATION_ODDS) === 0) {
    const steps = vary(random.pick(relatives).steps, nextTurn, random);
    return withNewValues(rule, { headers, steps });
  }

  const middle = Array.from({ length: search.length }, nextTurn).flat();
  return withNewValues(rule, { headers, steps: [...first, ...middle, ...expand(search.last).steps] });
}

/**
 * Inserts or replaces a few turns. The last one stays, because it often holds the final check.
 * @type {(steps: string[], nextTurn: () => string[], random: Random) => string[]}
 */
function vary(steps, nextTurn, random) {
  const turns = turnsOf(steps);

  for (let changes = 1 + random.below(CHANGES_MAX); changes > 0; changes--) {
    const index = random.below(turns.length);
    const isReplaced = index + 1 < turns.length && random.below(3) === 0;
    turns.splice(index, Number(isReplaced), nextTurn());
  }
  return turns.flat();
}

/** @type {(template: string, servers: string[], random: Random) => string} */
function fillIn(template, servers, random) {
  const node = random.pick(servers);
  const rest = servers.filter(server => server !== node);
  const other = random.pick(rest);

  return template
    .replace(CHOICE, (_, choices) => random.pick(choices.split(' / ')))
    .replace(RANGE, (_, low, high) => `${Number(low) + random.below(high - low + 1)}`)
    .replaceAll('{node}', node)
    .replaceAll('{other}', other)
    .replaceAll('{rest}', rest.join(' '))
    .replaceAll('{outside}', rest.filter(server => server !== other).join(' '));
}

/**
 * Replaces each `{new}` with a number that no request has used, because checkers and readers tell
 * writes apart by their values.
 * @type {(rule: RuleSpec, run: RuleRun) => RuleRun}
 */
function withNewValues(rule, run) {
  const known = [...listed(settingOf(rule, run, 'setup'), ';'), ...run.steps];
  const requests = known.filter(step => /\basks? /.test(step));
  const used = new Set(requests.join(' ').match(/\b\d+\b/g));

  let value = 0;
  const newValue = () => {
    do value++;
    while (used.has(`${value}`));
    return `${value}`;
  };
  return { ...run, steps: run.steps.map(step => step.replaceAll('{new}', newValue)) };
}
