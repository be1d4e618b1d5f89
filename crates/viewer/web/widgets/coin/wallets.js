/** Draws who owns which coins and bikes. */
import { h } from '../../dom.js';
import { button, svg } from '../frame.js';
import { CONFIRMATIONS } from './game.js';
import { SHOP, YOU } from './ledger.js';

/** @import { Game, Move } from './game.js' */
/** @import { Coin } from './ledger.js' */

/**
 * Until the player `canSpend`, the only move is to take Alice's coin.
 * @type {(game: Game, play: (move: Move) => void, canSpend: boolean) => HTMLElement}
 */
export function drawWallets(game, play, canSpend) {
  const { coins } = game;
  // A spent coin stays on show, so that the player can try it again, until they get it back.
  const held = coins.filter(it => it.coin.owner === YOU && !it.isSpent).map(it => it.coin.letter);
  const coinsOf = (/** @type {string} */ owner) => coins
    .filter(it => it.coin.owner === owner)
    .filter(it => !it.isSpent || (owner === YOU && !held.includes(it.coin.letter)))
    .filter(it => canSpend || !it.isSpent)
    .map(({ coin, isSpent }) =>
      canSpend || owner === 'Alice' ? coinButton(coin, isSpent, play) : stillCoin(coin));
  const [seen] = game.orders,
    sign = seen === undefined ? '1 bike for 1 coin' : `${seen} of ${CONFIRMATIONS} confirmations`;
  return h('div', { className: 'wallets' },
    h('div', null, h('b', null, 'Alice'), coinsOf('Alice')),
    h('div', { className: 'yours' }, h('b', null, YOU), coinsOf(YOU), [...game.shipped].map(bike)),
    h('div', null, h('b', null, SHOP), coinsOf(SHOP), h('span', { className: 'muted' }, sign)));
}

/** @param {Coin} coin */
const stillCoin = coin => h('span', { className: 'token' }, h('b', null, coin.letter));

/** @type {(coin: Coin, isSpent: boolean, play: (move: Move) => void) => HTMLElement} */
function coinButton(coin, isSpent, play) {
  const { id, letter, owner } = coin;
  const verb = owner === YOU ? 'pay' : 'take';
  const title = owner === YOU
    ? `Spend coin ${letter}${isSpent ? ' again' : ''}`
    : `Take coin ${letter} from ${owner}`;

  const label = [h('b', null, letter), isSpent ? 'spent' : verb];
  const className = isSpent ? 'token spent' : 'token';
  return button(label, () => play({ type: 'spend', coin }), { className, title, 'data-key': id });
}

function bike() {
  return svg('svg', { class: 'bike', viewBox: '0 0 48 30', role: 'img', 'aria-label': 'A bike' },
    [10, 38].map(cx => svg('circle', { cx, cy: 20, r: 8 })),
    svg('path', { d: 'M10 20 18 9H34L23 20ZM23 20 16 4M13 4H20M38 20 32 3H37' }));
}
