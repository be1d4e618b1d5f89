/** The runs that test a rule: how they are written down, and how they become figure scripts. */
import { listed } from '../stage/lesson.js';

/** A step such as `ask n1: read x` has a space before its colon. */
const HEADER = /^([a-z]+): (.*)$/;
/** The headers of a run that replace a key of the rule's file. */
const OVERRIDES = ['scene', 'setup'];
/** The headers that only change how a run is drawn. */
const DRAWING = ['view', 'names', 'say'];

/** @param {string} step */
export const isWait = step => step.startsWith('wait ');

/** @param {string} header */
const nameOf = header => HEADER.exec(header)?.[1] ?? '';

/** Reads lines of headers, and of steps that are separated by `;`. @param {string} text */
export function parseRun(text) {
  const lines = listed(text, '\n');
  const headers = lines.filter(line => HEADER.test(line));
  const steps = lines.filter(line => !HEADER.test(line)).flatMap(line => listed(line, ';'));

  return { headers, steps };
}

/** The text that `parseRun` reads. @param {RuleRun} run */
export const formatRun = ({ headers, steps }) =>
  [...headers, ...turnsOf(steps).map(turn => turn.join('; '))].join('\n');

/** Groups the moves of each instant with the waits that follow them. @param {string[]} steps */
export function turnsOf(steps) {
  /** @type {string[][]} */
  const turns = [];

  steps.forEach((step, index) => {
    const startsTurn = index === 0 || (isWait(steps[index - 1]) && !isWait(step));
    if (startsTurn) turns.push([]);
    turns[turns.length - 1].push(step);
  });
  return turns;
}

/** The run's own scene or setup, or else the rule's. */
export function settingOf(
  /** @type {RuleSpec} */ rule,
  /** @type {RuleRun} */ run,
  /** @type {'scene' | 'setup'} */ name,
) {
  const header = run.headers.findLast(line => nameOf(line) === name);
  return header?.slice(`${name}: `.length) ?? rule[name];
}

/**
 * The part of an order that puts an answer into the node. It takes over once the setup has ended,
 * so that the scene is true whatever the answer does.
 * @type {(rule: RuleSpec, run: RuleRun, text: string) => object}
 */
export function answerOrder(rule, run, text) {
  // In a script, a move takes one nanosecond.
  /** @param {string} step */
  const duration = step => (isWait(step) ? parseInt(step.slice('wait '.length)) * 1e6 : 1);
  const setup = listed(settingOf(rule, run, 'setup'), ';');
  const end = setup.reduce((time, step) => time + duration(step), 0);

  return { name: rule.name, text, start: end > 0 ? end + 1 : 0 };
}

/** A script that is only judged. @type {(rule: RuleSpec, run: RuleRun) => string} */
export function trialScript(rule, run) {
  const headers = headersOf(rule, run).filter(header => !DRAWING.includes(nameOf(header)));
  const steps = [settingOf(rule, run, 'setup'), ...run.steps];

  return `${rule.title}\n\n${headers.join('\n')}\n\n  ${steps.join(';')}`;
}

/**
 * A script that is drawn. After the scene, each turn has a paragraph whose text is its moves.
 * @type {(rule: RuleSpec, run: RuleRun) => string}
 */
export function storyScript(rule, run) {
  const blocks = [rule.title, headersOf(rule, run).join('\n')];
  blocks.push(`  ${settingOf(rule, run, 'setup')}`, settingOf(rule, run, 'scene'));

  for (const turn of turnsOf(run.steps)) {
    const moves = turn.filter(step => !isWait(step));
    if (moves.length > 0) blocks.push(moves.join(';'));
    blocks.push(`  ${turn.join(';')}`);
  }
  return blocks.join('\n\n');
}

/** @type {(rule: RuleSpec, run: RuleRun) => string[]} */
function headersOf(rule, run) {
  const own = run.headers.filter(header => !OVERRIDES.includes(nameOf(header)));
  const hasOwnView = own.some(header => nameOf(header) === 'view');
  const shared = rule.headers.split('\n');

  return [...shared.filter(header => !hasOwnView || nameOf(header) !== 'view'), ...own];
}
