/** Draws a run as a sequence diagram, in which each step can be a button. */
import { h } from '../dom.js';

/** Text in which backticks mark code. @param {string} text */
export const withCode = text =>
  text.split('`').map((part, index) => (index % 2 ? h('code', null, part) : part));

/**
 * @typedef {object} Options
 * @property {number[]} [choices] The steps that can be clicked.
 * @property {(index: number) => void} [onChoose]
 * @property {Map<number, string>} [marks] A key of `MARKS` for each step that has been judged.
 * @property {boolean} [isPlayed] Whether the steps appear one by one.
 * @property {boolean} [hasState]
 */

const MARKS = { right: 'The mistake', related: 'Same mistake', wrong: 'Your pick' };

/** @type {(run: CaseRun, options: Options) => HTMLElement} */
export function timeline(run, { choices = [], onChoose, marks, isPlayed, hasState }) {
  const items = run.steps.map((step, index) => {
    const mark = /** @type {keyof typeof MARKS | undefined} */ (marks?.get(index));
    const content = [mark && h('b', { className: 'mark' }, MARKS[mark]), ...drawStep(run, step)];
    const row = choices.includes(index)
      ? h('button', { type: 'button', onclick: () => onChoose?.(index) }, content)
      : h('div', null, content);
    return styled(h('li', { 'data-kind': step.kind, 'data-mark': mark }, row), { index });
  });
  const heads = run.lanes.map(lane => h('span', null, h('b', null, lane)));
  const state = hasState && run.state.length > 0 && `In the end: ${run.state.join(' · ')}`;
  const diagram = h(
    'div',
    { className: isPlayed ? 'diagram played' : 'diagram' },
    h('div', { className: 'lanes', 'aria-hidden': 'true' }, heads),
    h('ol', { 'aria-label': 'Timeline' }, items),
    state && styled(h('p', { className: 'state' }, state), { index: items.length }),
  );
  return styled(diagram, { lanes: run.lanes.length });
}

/** @type {(run: CaseRun, step: CaseStep) => (HTMLElement | false)[]} */
function drawStep({ lanes }, { from, to, text, reply, isLost }) {
  const start = lanes.indexOf(from);
  const end = to ? lanes.indexOf(to) : start;
  const middle = start < 0 ? 0.5 : ((start + end) / 2 + 0.5) / lanes.length;
  const route = to ? `${from} to ${to}: ` : from && !text.startsWith(from) ? `${from}: ` : '';
  const label = h(
    'span',
    { className: 'label' },
    h('span', { className: 'spoken' }, route),
    text,
    reply !== undefined && h('span', { className: 'reply' }, ` ⇒ ${reply}`),
    isLost && h('span', { className: 'lost' }, ' (lost)'),
  );
  const arrow = h('span', {
    className: to ? 'arrow' : 'dot',
    'data-way': end < start ? 'left' : 'right',
    'data-lost': isLost,
  });
  return [
    styled(label, { middle }),
    start >= 0 && styled(arrow, { first: Math.min(start, end), span: Math.abs(end - start) }),
  ];
}

/** Sets the custom properties by which cases.css places an element. */
function styled(/** @type {HTMLElement} */ element, /** @type {Record<string, number>} */ values) {
  for (const [name, value] of Object.entries(values))
    element.style.setProperty(`--${name}`, `${value}`);
  return element;
}
