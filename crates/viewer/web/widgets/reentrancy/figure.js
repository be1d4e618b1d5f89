/** Steps through a reentrancy attack that was recorded from a real compiler and EVM. */
import { fill, h } from '../../dom.js';
import { Status, button, card, redraw, row, toggle } from '../frame.js';
import { Goal } from '../goal.js';
import { functionAt, listing, narrate } from './model.js';
import { BROKEN, COMPILER, FIXED } from './recording.js';

/** @import { Step } from './model.js' */

export function mount() {
  const state = { program: BROKEN, callbacks: 0, position: 0 };
  const goal = new Goal('reentrancy',
    'Your goal: Alice has deposited 2 ETH, and your contract has deposited 1. Take all 3.');
  const status = new Status(), choices = row(), controls = row();
  const machine = h('div', { className: 'machine' });

  /** @param {Partial<typeof state>} change */
  function show(change) {
    const { program: { lines, runs }, callbacks, position } = Object.assign(state, change);
    const run = runs[callbacks], index = Math.min(position, run.length - 1);
    const disabled = index === run.length - 1;
    status.show(...narrate(lines, run, index));
    const isEmptied = index === run.length - 1 && run[index].vault === 0;
    goal.check(isEmptied);
    if (isEmptied || state.program === FIXED) fix.hidden = false;

    redraw(choices, 'Call back:', runs.map((_, count) =>
      button(`${count}×`, () => show({ callbacks: count, position: 0 }),
        { 'aria-pressed': String(count === callbacks) })));
    redraw(controls,
      button('Step', () => show({ position: index + 1 }), { className: 'primary', disabled }),
      button('Back', () => show({ position: index - 1 }), { disabled: index === 0 }),
      button('Finish', () => show({ position: Infinity }), { disabled }),
      button('Rewind', () => show({ position: 0 })));
    fill(machine, drawSource(lines, run[index]), drawState(lines, run, index));
  }

  const fix = toggle('Fix: update before paying', false,
    isOn => show({ program: isOn ? FIXED : BROKEN, position: 0 }));
  // The fix waits for the theft that needs it.
  fix.hidden = true;
  show({});

  return card('reentrancy', 'Empty the vault',
    goal,
    row(choices, fix), controls, status.element, machine,
    h('p', { className: 'muted' }, `Recorded from Solidity ${COMPILER} and the EthereumJS EVM.`));
}

/** @param {string[]} lines @param {Step} step */
function drawSource(lines, { stack }) {
  const drawLine = (/** @type {number} */ line) => h('code', {
    className: stack.includes(line) ? 'waiting' : '',
    'aria-current': String(line === stack.at(-1)),
  }, ` ${line + 1}${lines[line].slice(1)}`);
  return h('div', { className: 'source' },
    h('b', null, 'Vault'), listing(lines, 'withdraw').map(drawLine),
    h('b', null, 'Thief (your contract)'),
    [...listing(lines, 'attack'), ...listing(lines, 'receive')].map(drawLine));
}

/** @param {string[]} lines @param {Step[]} run @param {number} index */
function drawState(lines, run, index) {
  const { vault, thief, owed, reverted } = run[index], isOver = index === run.length - 1;
  const deepest = run.reduce((best, it) => it.stack.length >= best.stack.length ? it : best);
  const { stack } = isOver ? deepest : run[index];
  /** @type {(name: string, amount: number) => HTMLElement} */
  const balance = (name, amount) => h('p', { className: 'balance' }, h('b', null, `${name} `),
    Array.from({ length: amount }, () => h('span', { className: 'ether' })), `${amount} ETH`);
  return h('div', { className: 'state' },
    balance('Vault', vault), balance('Thief', thief),
    h('code', null, `owed[thief] = ${owed} ETH`),
    h('ol', { className: reverted ? 'calls reverting' : 'calls', 'aria-label': 'Call stack' },
      stack.map(line =>
        h('li', null, `${functionAt(lines, line)}()`, h('span', null, `line ${line + 1}`)))),
    h('p', { className: 'muted' },
      isOver ? 'The call stack at its deepest' : `Call stack, depth ${stack.length}`));
}
