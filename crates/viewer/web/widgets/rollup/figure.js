/** The reader runs a rollup, and tries to withdraw its deposits with a false state root. */
import { h } from '../../dom.js';
import { Status, button, card, redraw, row, toggle } from '../frame.js';
import { Goal } from '../goal.js';
import { DEPOSITS, LOG, TOTAL, claim, play } from './model.js';

/** @import { Balances, Move, Rules } from './model.js' */
/** @typedef {Rules & { victims: string[], moves: Move[] }} State */
/** @typedef {Awaited<ReturnType<typeof play>>} Outcome */
/** @typedef {(change: Partial<State>) => void} Update */

/** @type {[Rules['proofs'], string][]} */
const PROOFS = [['none', 'No proofs'], ['fraud', 'Fraud proofs'], ['validity', 'Validity proofs']];

export async function mount() {
  /** @type {State} */
  let state = { proofs: 'none', isWatched: true, victims: [], moves: [] };
  const goal = new Goal('rollup',
    'Your goal: withdraw more than the 1 ETH that the log gives you.');
  const status = new Status(), rules = row(), layers = h('div', { className: 'layers' });

  /** @param {Partial<State>} change */
  async function update(change) {
    const current = state = { ...state, ...change };
    layers.ariaBusy = 'true';
    const outcome = await play(claim(state.victims), state.moves, state);
    if (current !== state) return;
    layers.ariaBusy = 'false';
    status.show(...narrate(state, outcome));
    const isRobbed = outcome.withdrawn > 0 && outcome.isFalse;
    goal.check(isRobbed);
    if (isRobbed || state.proofs !== 'none') rules.hidden = false;

    redraw(rules,
      PROOFS.map(([proofs, label]) => button(label, () => update({ proofs }),
        { 'aria-pressed': String(proofs === state.proofs) })),
      state.proofs === 'fraud'
        ? toggle('Alice checks', state.isWatched, isWatched => update({ isWatched })) : null);
    redraw(layers, drawSequencer(state, outcome, update), drawContract(state, outcome, update),
      row(button('Start over', () => update({ victims: [], moves: [] }))));
  }

  // Proofs wait for the theft that needs them.
  rules.hidden = true;
  await update({});
  return card('rollup', 'Be the sequencer',
    goal,
    rules, status.element, layers);
}

/** @type {(text: string, isFalse?: boolean) => HTMLElement} */
const entry = (text, isFalse) => h('span', { className: isFalse ? 'entry false' : 'entry' }, text);

/** @param {Balances} balances */
const listBalances = balances => Object.entries(balances).map(it => it.join(' ')).join(', ');

/** @param {string} hash */
const short = hash => `${hash.slice(0, 8)}…`;

/** @param {State} state @param {Outcome} outcome @param {Update} update */
function drawSequencer({ victims, moves }, { root, isFalse }, update) {
  const rob = (/** @type {string} */ name) => toggle(`Rob ${name}`, victims.includes(name), isOn =>
    update({ victims: isOn ? [...victims, name] : victims.filter(it => it !== name), moves: [] }));
  return h('div', { className: 'layer' },
    h('b', null, 'Your server'),
    row('Deposits:', entry(listBalances(DEPOSITS))),
    row('Log:', LOG.map(({ from, to, amount }) => entry(`${from} → ${to}: ${amount}`))),
    row('You claim:', entry(listBalances(claim(victims)), isFalse),
      entry(`root ${short(root)}`, isFalse)),
    row(rob('Alice'), rob('Bob'), button('Post log and root ↓', () => update({ moves: ['post'] }),
      { className: 'primary', disabled: moves.length > 0 })));
}

/** @param {State} state @param {Outcome} outcome @param {Update} update */
function drawContract({ moves }, { root, isFalse, status, withdrawn }, update) {
  /** @type {(label: string, amount: number) => HTMLElement} */
  const coins = (label, amount) => row(`${label} ${amount} ETH`,
    Array.from({ length: amount }, () => h('span', { className: 'ether' })));
  return h('div', { className: 'layer' },
    h('b', null, 'The contract on Ethereum'),
    status === 'missing' ? row('Nothing posted yet') : row(
      entry(`${LOG.length} transfers`), entry(`root ${short(root)}`, isFalse), status),
    coins('Holds', TOTAL - withdrawn), coins('Paid you', withdrawn),
    row(
      button('Wait a week', () => update({ moves: [...moves, 'wait'] }),
        { disabled: status !== 'pending' }),
      button('Withdraw', () => update({ moves: [...moves, 'withdraw'] }),
        { disabled: status !== 'accepted' || withdrawn > 0 })));
}

/** @type {(state: State, outcome: Outcome) => [string, '' | 'good' | 'bad']} */
function narrate({ proofs }, { status, withdrawn, isFalse, trueRoot }) {
  if (withdrawn && isFalse) {
    const cause = proofs === 'none'
      ? 'The contract never runs the log, so it took your word. Now turn on proofs.'
      : 'Fraud proofs only work if somebody checks in time.';
    return [`You got away with ${withdrawn} ETH! ${cause}`, 'bad'];
  }
  if (withdrawn) return [`You withdrew your own ${withdrawn} ETH. Now try a false root.`, 'good'];
  const text = {
    missing: 'Decide which balances to claim, then post their hash to Ethereum along with the log.',
    pending: 'Anyone can challenge your root for a week. Until then, you cannot withdraw.',
    accepted: 'The contract has accepted your root, and will pay out the balances behind it.',
    rejected: `Rejected. The log leads to ${short(trueRoot)}, so you cannot prove any other root.`,
    disproved: `Alice replayed the log, got ${short(trueRoot)} and challenged you. `
      + 'The contract threw out your root.',
  }[status];
  return [text, ['rejected', 'disproved'].includes(status) ? 'good' : ''];
}
