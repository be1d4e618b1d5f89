/** Plausible slips in a rule's right answers: one operator, number or name is another. */

const SWAPS = [
  ['==', '!=', '<', '<=', '>', '>='],
  ['&&', '||'],
  ['+', '-', '*', '/', '%', '^'],
  ['.max(', '.min('],
  ['.all(', '.any('],
  ['.is_none_or(', '.is_some_and('],
  ['.is_none()', '.is_some()'],
  ['.0', '.1'],
  ['true', 'false'],
  ['0', '1', '2', '3'],
];

const escaped = token => token.replace(/[^\w ]/g, '\\$&');

/** A token that isn't part of a longer name, number or operator. */
function patternOf(token) {
  if (/^\w/.test(token)) return new RegExp(`(?<![\\w.])${escaped(token)}(?![\\w(])`, 'g');
  if (token.startsWith('.')) return new RegExp(escaped(token), 'g');
  return new RegExp(`(?<= )${escaped(token)}(?= )`, 'g');
}

function* swapsIn(text, group) {
  for (const token of group) {
    for (const { index } of text.matchAll(patternOf(token))) {
      for (const other of group.filter(it => it !== token)) {
        yield text.slice(0, index) + other + text.slice(index + token.length);
      }
    }
  }
}

/** Some of these don't compile, and some are right too. */
export function mutantsOf({ right, inputs, gives }) {
  const names = inputs.map(([text]) => text);
  const isInteger = type => /^[iu](\d+|size)$/.test(type);
  const offByOne = inputs
    .filter(([, type]) => isInteger(type))
    .map(([name]) => [name, `(${name} + 1)`, `${name}.saturating_sub(1)`]);

  const swapped = right.flatMap(text =>
    [...SWAPS, names, ...offByOne].flatMap(group => [...swapsIn(text, group)]),
  );
  const halves = right.flatMap(text => text.split(/ && | \|\| /));
  const constants = isInteger(gives) ? ['0', '1', '2', '3', '1000', `${gives}::MAX`] : ['None'];

  const all = new Set([...swapped, ...halves, ...names, ...constants, 'true', 'false']);
  return [...all].filter(text => !right.includes(text));
}
