/** Shows the real function around a rule's blank. */
import { h } from '../dom.js';

/** How many lines stay in view on each side of the blank. */
const CONTEXT = 4;
/** Folding fewer lines than this would save no space. */
const FOLD_MIN = 2;
/** Stands for the blank while the code is split into lines. */
const BLANK = '\0';
/** Such a comment refers to the top of the node's file, which the reader doesn't see. */
const RULE_NUMBER = / *\/\/ .*\brules? \d.*/g;

/** A parameter list with one parameter on each line, which would fill a phone's screen. */
const TALL_PARAMETERS = /(fn \w+\()\n\s*([^]*?),\n\s*\)/;

/** Comments, strings, keywords and numbers, in the order of `CLASSES`. */
const SYNTAX =
  /(\/\/.*|\/\*.*?\*\/)|("[^"]*")|\b(as|else|fn|for|if|in|let|match|mut|pub|return|while)\b|\b(\d[\d_]*|true|false)\b/g;
const CLASSES = ['hljs-comment', 'hljs-string', 'hljs-keyword', 'hljs-number'];

/** @type {(rule: RuleSpec, editor: HTMLElement) => HTMLElement} */
export function listing(rule, editor) {
  const lines = linesOf(rule);
  const blank = lines.findIndex(line => line.includes(BLANK));
  const bodyStart = 1 + lines.findIndex(line => line.endsWith('{'));
  const isShort = blank - CONTEXT - bodyStart < FOLD_MIN;
  const shownStart = isShort ? bodyStart : blockStart(lines, blank - CONTEXT, blank);
  const shownEnd = Math.min(lines.length - 1, blank + 1 + CONTEXT);

  /** @type {(start: number, end: number) => HTMLElement[]} */
  const rows = (start, end) => lines.slice(start, end).map(row);
  const [head] = lines[blank].split(BLANK);
  const ownRow = row(head);
  ownRow.classList.add('own');
  ownRow.append(editor);

  return h(
    'div',
    { className: 'listing' },
    h('p', { className: 'file' }, rule.file),
    rows(0, bodyStart),
    folded(rows(bodyStart, shownStart)),
    rows(shownStart, blank),
    ownRow,
    rows(blank + 1, shownEnd),
    folded(rows(shownEnd, lines.length - 1)),
    rows(lines.length - 1, lines.length),
  );
}

/**
 * Moves a start forward until the lines before the blank close no block that they didn't open.
 * @type {(lines: string[], start: number, blank: number) => number}
 */
function blockStart(lines, start, blank) {
  let depth = 0;
  for (let index = start; index < blank; index++) {
    if (lines[index].trim().startsWith('}') && depth-- === 0) return blockStart(lines, index + 1, blank);
    if (lines[index].endsWith('{')) depth++;
  }
  return start;
}

/** The function may have another rule's blank too, whose answer stays hidden. @param {RuleSpec} rule */
function linesOf({ code, name }) {
  /** @param {CodePart} part */
  const textOf = part => {
    if (typeof part === 'string') return part;
    return part.rule === name ? BLANK : '/* another rule */';
  };
  const lines = code
    .map(textOf)
    .join('')
    .replace(RULE_NUMBER, '')
    .replace(TALL_PARAMETERS, (_, start, list) => `${start}${list.replace(/\n\s*/g, ' ')})`)
    .trimEnd()
    .split('\n');

  const indentation = lines[0].search(/\S/);
  return lines.map(line => line.slice(indentation));
}

/** A long line wraps below its own indentation. @param {string} line */
function row(line) {
  const element = h('div', { className: 'line' }, highlighted(line.trim()));
  element.style.setProperty('--depth', `${Math.max(0, line.search(/\S/))}`);
  return element;
}

/** @param {HTMLElement[]} rows */
function folded(rows) {
  if (rows.length < FOLD_MIN) return rows;

  const unfold = () => {
    button.replaceWith(...rows);
    rows[0].tabIndex = -1;
    rows[0].focus({ preventScroll: true });
  };
  const label = `Show ${rows.length} more lines`;
  const button = h('button', { type: 'button', className: 'fold', onclick: unfold }, label);
  return button;
}

/** @param {string} code */
function highlighted(code) {
  /** @type {(string | HTMLElement)[]} */
  const parts = [];
  let position = 0;

  for (const { 0: text, index, ...groups } of code.matchAll(SYNTAX)) {
    const className = CLASSES.find((_, group) => groups[group + 1] !== undefined);
    parts.push(code.slice(position, index), h('span', { className }, text));
    position = index + text.length;
  }
  return [...parts, code.slice(position)];
}
