/** Interprets the recording: which function is running, and what each step means. */

/**
 * The state just before a line runs. Amounts are in ETH.
 * @typedef {object} Step
 * @property {number[]} stack The zero-based line of each active call, outermost first.
 * @property {number} vault
 * @property {number} thief
 * @property {number} owed What the vault's storage says it owes the thief.
 * @property {boolean} reverted
 */

/** @param {string} text */
const declaredFunction = text => /(\w+)\(\) external/.exec(text)?.[1];

/** @param {string[]} lines @param {number} line */
export const functionAt = (lines, line) =>
  lines.slice(0, line + 1).map(declaredFunction).findLast(Boolean);

/** The line numbers of a function. @param {string[]} lines @param {string} name */
export function listing(lines, name) {
  const start = lines.findIndex(text => declaredFunction(text) === name);
  return [...lines.keys()].slice(start, lines.indexOf('  }', start) + 1);
}

/** @type {(lines: string[], run: Step[], index: number) => [string, '' | 'good' | 'bad']} */
export function narrate(lines, run, index) {
  const { stack, vault, thief, reverted } = run[index], deposit = run[0].owed;
  if (stack.length) return [describeLine(lines[stack[stack.length - 1]], run[index]), ''];
  if (reverted) {
    const failure = run.find(step => step.reverted);
    const cause = failure?.owed ? 'The vault ran out of ETH' : 'The vault owed you nothing';
    return [`${cause}, so the nested call failed and the whole transaction was reverted. `
      + 'You would still pay for the gas.', 'good'];
  }
  if (thief === deposit) return ['You got your own deposit back. Now try calling back.', ''];
  const next = vault ? `There is still ${vault} ETH left.` : 'The vault is empty! Now try the fix.';
  return [`You deposited ${deposit} ETH and withdrew ${thief}. ${next}`, 'bad'];
}

/** @param {string} text @param {Step} step */
function describeLine(text, { vault, thief, owed, reverted }) {
  if (reverted) return 'This line fails, so the call reverts and its changes are undone.';
  if (text.includes('uint amount')) {
    return thief && owed
      ? `You have already been paid ${thief} ETH, but the vault's records still say it owes you.`
      : `The vault looks up what it owes you: ${owed} ETH.`;
  }
  if (text.includes('amount > 0')) return 'The vault checks that it owes you something.';
  if (text.includes('.call')) {
    return vault ? 'The vault is about to pay you, which will run your code.'
      : 'The vault tries to pay you, but it has nothing left.';
  }
  if (text.includes('(ok)')) return 'The vault checks that the payment succeeded.';
  if (text.includes('= 0')) return 'The vault is about to record that it owes you nothing.';
  return text.includes('callbacks')
    ? 'You have the money, and the vault is waiting for you. Any callback that is left runs now.'
    : 'Choose how many times your contract calls back when it gets paid, then press “Step”.';
}
