/** The tokens that a reader can tap instead of typing, and how they join up. */

const COMPARISONS = ['==', '!=', '<', '<=', '>', '>='];
const LOGIC = ['&&', '||', '!'];
const ARITHMETIC = ['+', '-', '*', '/', '0', '1', '2'];
const INTEGER = /\b[iu](8|16|32|64|size)\b/;

/** The tokens that suit the rule's types, and so give nothing away. @param {RuleSpec} rule */
export function tokensOf({ gives, inputs, tokens }) {
  const types = [gives, ...inputs.map(([, type]) => type)];
  /** @type {(pattern: RegExp, offered: string[]) => string[]} */
  const when = (pattern, offered) => (types.some(type => pattern.test(type)) ? offered : []);

  const all = [
    ...(gives === 'bool' ? [...COMPARISONS, ...LOGIC] : ['.max(', '.min(']),
    ...when(INTEGER, ARITHMETIC),
    ...(inputs.some(([, type]) => type.includes('(')) ? ['.0', '.1'] : []),
    ...when(/^Option</, ['Some(', 'None']),
    ...tokens,
    '(',
    ')',
  ];
  return [...new Set(all)];
}

/** Adds a token, with a space where rustfmt would put one. @type {(text: string, token: string) => string} */
export function append(text, token) {
  const opens = /(^|[\s(.![]|\(&)$/.test(text);
  const attaches = /^[.),\]]/.test(token);
  const continuesNumber = /(^|[^\w.])\d+$/.test(text) && /^\d/.test(token);

  return opens || attaches || continuesNumber ? text + token : `${text} ${token}`;
}

/** Removes the longest token that the text ends with. @type {(text: string, all: string[]) => string} */
export function removeLast(text, all) {
  const trimmed = text.trimEnd();
  const known = all.filter(token => trimmed.endsWith(token)).map(token => token.length);
  const word = /(\w+|.)?$/u.exec(trimmed)?.[0] ?? '';

  const length = known.length > 0 ? Math.max(...known) : word.length;
  return trimmed.slice(0, trimmed.length - length).trimEnd();
}
