/** Draws the public chain above the player's secret copy, with equal heights lined up. */
import { h } from '../../dom.js';
import { button } from '../frame.js';
import { YOU, countBlocks, hashBefore, short } from './ledger.js';
import { checkLink, checkWork } from './validator.js';

/**
 * @import { Game, Move } from './game.js'
 * @import { Block, Payment } from './ledger.js'
 * @typedef {(move: Move) => void} Play
 */

/** @param {Game} game @param {Play} play @param {{ canEdit: boolean, canWait: boolean }} moves */
export function drawChains(game, play, { canEdit, canWait }) {
  const { chain, mempool } = game;
  const edit = canEdit ? play : undefined;
  const wait = button('Wait', () => play({ type: 'wait' }), {
    className: mempool.length && !game.secret.length ? 'primary' : '',
  });

  return h('div', { className: canEdit ? 'lanes' : 'lanes without-hashes' },
    heading('Public ledger', chain),
    h('div', { className: 'lane public' },
      chain.map((_, index) => drawBlock(game, chain, index, edit)),
      h('div', { className: 'block next' },
        h('b', null, 'Pending'), mempool.map(it => drawPayment(it, edit)), canWait && wait)),
    canEdit && (game.secret.length ? drawSecret(game, play) : drawAbandoned(game)));
}

/** @type {(game: Game, play: Play) => HTMLElement[]} */
function drawSecret(game, play) {
  const { secret, rules } = game;
  return [
    heading('Your secret copy', secret),
    h('div', { className: 'lane secret' },
      secret.map((_, index) => drawBlock(game, secret, index, play)),
      h('div', { className: 'block next' },
        button('Add block', () => play({ type: rules.work ? 'mine' : 'hash' })),
        button('Publish', () => play({ type: 'publish' }), { className: 'primary' }))),
  ];
}

/** @type {(game: Game) => HTMLElement[]} */
function drawAbandoned(game) {
  const { abandoned } = game;
  if (!abandoned.length) {
    return [h('p', { className: 'empty muted' }, 'Click a payment to edit it in a secret copy.')];
  }
  return [
    heading('Replaced chain', abandoned),
    h('div', { className: 'lane abandoned' },
      abandoned.map((_, index) => drawBlock(game, abandoned, index))),
  ];
}

/** @type {(name: string, chain: Block[]) => HTMLElement} */
function heading(name, chain) {
  return h('p', { className: 'heading' },
    h('span', null, h('b', null, name), `: ${countBlocks(chain.length)}`),
    chain.map(it => h('i', { className: it.miner === YOU ? 'yours' : '' })));
}

/** @type {(game: Game, chain: Block[], index: number, play?: Play) => HTMLElement} */
function drawBlock({ rules }, chain, index, play) {
  const { previous, payments, hash, miner } = chain[index],
    isBroken = !!checkLink(chain, index, rules),
    lacksWork = !!checkWork(chain, index, rules),
    link = previous === hashBefore(chain, index) ? 'linked' : 'broken',
    verb = rules.work ? 'Mine' : 'Re-hash';
  return h('div', { className: `block ${miner === YOU ? 'yours' : ''} ${rules.links ? link : ''}` },
    h('b', null, `Block ${index + 1}`),
    previous === null ? null : drawHash('prev', previous, isBroken),
    h('div', { className: 'payments' },
      payments.map(it => drawPayment(it, play)),
      payments.length ? null : h('span', { className: 'muted' }, 'empty')),
    drawHash('hash', hash, lacksWork),
    play && (isBroken || lacksWork)
      ? button(verb, () => play({ type: rules.work ? 'mine' : 'hash', index }), {
        className: 'repair', 'aria-label': `${verb} block ${index + 1}`,
      })
      : null);
}

/** @type {(label: string, hash: string, isInvalid: boolean) => HTMLElement} */
const drawHash = (label, hash, isInvalid) =>
  h('code', { className: isInvalid ? 'invalid' : '', title: hash }, `${label} ${short(hash)}`);

/** @type {(payment: Payment, play?: Play) => HTMLElement} */
function drawPayment(payment, play) {
  const { letter, input, owner } = payment,
    text = [h('b', null, letter), h('span', null, `${input.owner}→${owner}`)];
  if (!play || owner === YOU) return h('span', { className: 'payment' }, text);
  return button(text, () => play({ type: 'edit', payment }), {
    className: 'payment', title: `Edit payment ${letter}, from ${input.owner} to ${owner}`,
  });
}
