/** The end of a round: a score for each topic, what to read, and a card to share. */
import { fill, h } from '../dom.js';
import { isLocal } from '../stage/share.js';
import { TOPICS } from './topics.js';

/** @typedef {{ item: Case, isSolved: boolean }} Answer */

const CARD = { width: 1200, height: 630, margin: 64, row: 46 };
const COLORS = {
  page: '#12161b',
  ink: '#e6ebf2',
  muted: '#98a4b3',
  good: '#7dc295',
  bad: '#ff6a3d',
};

/** A review has no code. @type {(answers: Answer[], code?: string) => HTMLElement} */
export function result(answers, code) {
  const rows = scores(answers).map(({ title, marks }) =>
    h('tr', null, h('th', { scope: 'row' }, title), h('td', null, marks.map(drawMark))),
  );
  // The later ideas build on the earlier ones.
  const missed = Object.keys(TOPICS).flatMap(topic =>
    answers.filter(({ item, isSolved }) => item.topic === topic && !isSolved),
  );
  const misses = missed.map(({ item }) =>
    h(
      'li',
      null,
      h('a', { href: item.reading.href }, item.reading.title),
      h('small', null, `“${item.complaint}”`),
    ),
  );
  const advice = misses.length
    ? [
        h('ol', null, misses),
        h('p', null, 'Each idea that you missed comes back in two days, as a different case.'),
      ]
    : h('p', null, 'Nothing. You solved them all.');
  return h(
    'div',
    { className: 'result' },
    h(
      'div',
      { className: 'card' },
      h('h2', { tabIndex: -1 }, headline(answers)),
      h('table', null, h('tbody', null, rows)),
      code && h('p', null, 'Code for the same ten: ', h('code', null, code)),
      code && sharing(answers, code),
    ),
    h('div', null, h('h2', null, 'What to read, in this order'), advice),
  );
}

/** @param {Answer[]} answers */
const headline = answers =>
  `${answers.filter(answer => answer.isSolved).length} of ${answers.length} solved`;

/** @param {boolean} isSolved */
function drawMark(isSolved) {
  const props = {
    className: isSolved ? 'good' : 'wrong',
    role: 'img',
    ariaLabel: isSolved ? 'solved' : 'missed',
  };
  return h('span', props, isSolved ? '✓' : '✗');
}

/** @param {Answer[]} answers */
function scores(answers) {
  const all = Object.entries(TOPICS).map(([topic, title]) => {
    const own = answers.filter(({ item }) => item.topic === topic);
    return { title, marks: own.map(answer => answer.isSolved) };
  });
  return all.filter(({ marks }) => marks.length > 0);
}

/** @type {(answers: Answer[], code: string) => HTMLElement} */
function sharing(answers, code) {
  const status = h('div', { role: 'status' });
  // A local address would be useless to anyone else.
  const place = isLocal()
    ? `open “What broke?” in splitbrain's guide, and enter the code: ${code}`
    : `${location.origin}${location.pathname}#round=${code}`;
  const squares = answers.map(answer => (answer.isSolved ? '🟩' : '🟥')).join('');
  const text = `What broke? ${headline(answers)}\n${squares}\nTry the same ten: ${place}`;
  const copy = async () => {
    try {
      await navigator.clipboard.writeText(text);
      fill(status, 'Copied.');
    } catch {
      fill(
        status,
        h('textarea', { readOnly: true, rows: 4, ariaLabel: 'Text to copy', value: text }),
      );
    }
  };
  const save = () =>
    h('a', { href: picture(answers, code), download: `what-broke-${code}.png` }).click();
  return h(
    'div',
    { className: 'buttons' },
    h('button', { type: 'button', onclick: copy }, 'Copy result'),
    h('button', { type: 'button', onclick: save }, 'Save as image'),
    status,
  );
}

/** The card as a PNG's URL. @type {(answers: Answer[], code: string) => string} */
function picture(answers, code) {
  const { width, height, margin, row } = CARD;
  const canvas = h('canvas', { width, height });
  const context = /** @type {CanvasRenderingContext2D} */ (canvas.getContext('2d'));
  /** @type {(text: string, x: number, y: number, size: number, color: string) => void} */
  const write = (text, x, y, size, color) => {
    Object.assign(context, { font: `600 ${size}px system-ui, sans-serif`, fillStyle: color });
    context.fillText(text, x, y);
  };
  context.fillStyle = COLORS.page;
  context.fillRect(0, 0, width, height);
  write(`What broke? ${headline(answers)}`, margin, 110, 60, COLORS.ink);
  scores(answers).forEach(({ title, marks }, line) => {
    const y = 190 + line * row;
    write(title, margin, y, 30, COLORS.ink);
    marks.forEach((isSolved, column) =>
      write(
        isSolved ? '✓' : '✗',
        width / 2 + column * row,
        y,
        34,
        isSolved ? COLORS.good : COLORS.bad,
      ),
    );
  });
  write(
    `splitbrain · Try the same ten with the code ${code}`,
    margin,
    height - 44,
    28,
    COLORS.muted,
  );
  return canvas.toDataURL();
}
