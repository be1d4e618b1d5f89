/** The words for what became of an answer. Whatever the reader typed stays text. */
import { h } from '../dom.js';
import { marked } from '../stage/questions.js';

const LEADS = {
  invalid: 'Not valid Rust:',
  unsupported: 'Not supported in this page:',
  'too large': 'Too large for this page:',
};
/** How much of the answer is quoted on each side of an error, and inside it. */
const QUOTE_MAX = 60;

/** @type {(text: string, error: RuleError) => HTMLElement} */
export function rejection(text, { kind, place: [start, end], message }) {
  const isQuoted = text.trim() !== '' && kind !== 'too large';
  const quote = h(
    'pre',
    null,
    start > QUOTE_MAX && '…',
    text.slice(Math.max(0, start - QUOTE_MAX), start),
    h('mark', null, text.slice(start, end) || ' '),
    text.slice(end, end + QUOTE_MAX),
  );

  const words = h('p', null, h('b', null, LEADS[kind]), ' ', marked(message));
  return h('div', { className: 'note bad' }, words, isQuoted && quote);
}

/**
 * On a phone, the blank is out of sight by now, so this repeats the answer and leads back to it.
 * @type {(harm: string, text: string, blank: HTMLElement) => HTMLElement}
 */
export function defeat(harm, text, blank) {
  const onclick = () => blank.scrollIntoView({ block: 'start' });
  const back = h('button', { type: 'button', onclick }, 'Edit');

  const element = note('bad', '✗ Your rule lost.', harm);
  element.append(h('div', { className: 'reminder' }, h('code', null, text), back));
  return element;
}

/** @type {(rule: RuleSpec, runs: number) => HTMLElement} */
export const survival = (rule, runs) => note('good', `✓ Survived ${runs} runs.`, rule.then);

/** @param {RuleSpec} rule */
export const earlierSurvival = rule => note('good', '✓ Survived earlier.', rule.then);

/** @type {(tone: string, lead: string, text?: string) => HTMLElement} */
export const note = (tone, lead, text = '') =>
  h('div', { className: `note ${tone}` }, h('p', null, h('b', null, lead), ' ', marked(text)));
