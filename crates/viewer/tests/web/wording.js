/** Rules for the words that a figure shows: no names of ours, and no result against its verdict. */

/** The simulator's and the checkers' vocabulary, which no lesson introduces. */
const INTERNAL = [
  // Clients, nodes, keys and transactions. A hash may look like one.
  /(?<!#)\b[cnkT]\d+\b/,
  /\b[xyz]\b/,
  // Data as Rust prints it: `milk:3`, `web=9`, `{1 2}`, `[1 2]` and a quoted string.
  /\w:\d/,
  /\w=\w/,
  /[{}"]/,
  /\[\d+ \d/,
  // A message's fields, as in `Ask: id 7, from 1`.
  /^[A-Z]\w+: [a-z_]+ \d+, [a-z_]+ \d/,
  // Money that no story has, but that a node's own random transfers produce.
  /(-\d+|\d{6,}) €/,
  // The IDs of findings and errors, unrendered code, and commands.
  /\b[A-Z]{3,}-[A-Z]{3,}/,
  /key-does-not-exist/,
  /`/,
  /\bsplitbrain \w/,
  // A sentence about a client, with the reader put in its place.
  /\byou (was|is|has|sees)\b/i,
];

/** It looks like `milk:3`, but the lessons' clocks show it. */
const TIME_OF_DAY = /\b[0-2]\d:[0-5]\d\b/g;

/** The texts that contain an internal name, or the ID of one of the piece's planted bugs. */
export function internalNames(texts, { bugs } = { bugs: [] }) {
  const bugIds = bugs.map(([name]) => name.split('/').at(-1)).filter(id => id.includes('-'));
  const isInternal = text =>
    INTERNAL.some(name => name.test(text.replace(TIME_OF_DAY, ''))) ||
    bugIds.some(id => text.includes(id));
  return [...new Set(texts.filter(isInternal))];
}

/** How a finished task's result disagrees with the verdict below it, if it does. */
export function contradiction({ goals, result, verdict }, { source }) {
  const bug = goals.find(goal => goal.startsWith('bug '))?.slice('bug '.length);
  const plantsBug = bug !== undefined && bug !== 'none';
  if (plantsBug && verdict.includes('nothing wrong')) return 'it shows a bug, but nothing is wrong';

  const isScriptHarmful = /^finds: /m.test(source.script) && bug !== 'none';
  const expectsHarm = isScriptHarmful || goals.some(goal => goal.startsWith('found'));
  if (verdict.startsWith('✗') && !expectsHarm) return 'it expects no finding, but there is one';

  const [, served = '100'] = /([\d.]+) % of \S+ users are served/.exec(verdict) ?? [];
  const claimsAll = /(?<!nearly |almost )\bevery(body|one| user) (is|gets) served/i.test(result);
  return claimsAll && Number(served) < 100 ? `only ${served} % are served` : undefined;
}
