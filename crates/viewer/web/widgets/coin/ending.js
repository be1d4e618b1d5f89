/** The summary that follows a win against all five defences. */
import { h } from '../../dom.js';
import { row } from '../frame.js';
import { countBlocks } from './ledger.js';

/** @import { Game } from './game.js' */

const COMPARISON = [
  ['Who takes part?', 'Anyone', 'A few listed servers'],
  ['Who appends?', 'Whoever mines a block', 'The elected leader'],
  ['What do you trust?', 'Most of the work is honest', 'No server lies'],
  ['When is it final?', 'Never quite', 'Once it’s committed'],
];

/** @param {Game} game */
export function describeFinalWin({ chain, abandoned, settings }) {
  const dropped = abandoned.filter((block, index) => block !== chain[index]);
  return `Your chain was valid and longer, so every node dropped ${countBlocks(dropped.length)} ` +
    `and your payment. That’s a reorg, and it took ${Math.round(settings.share * 100)}% ` +
    'of the work.';
}

/** @param {number} percent */
export const describeEarlierWin = percent =>
  `You’ve won the final race with ${percent}% of the work. Choose a share to race again.`;

export function drawEnding() {
  return [
    h('p', null, h('b', null, 'You’ve rebuilt Bitcoin. '),
      'Signatures and spent-coin checks stop false payments. Links, work and confirmations make ' +
      'history costly to rewrite, but never impossible. Raft also agrees on one log, and needs ' +
      'no mining, because it knows its members.'),
    h('table', null,
      h('tr', null,
        ['Question', 'Bitcoin', 'Raft'].map(name => h('th', { scope: 'col' }, name))),
      COMPARISON.map(([question, ...answers]) => h('tr', null,
        h('th', { scope: 'row' }, question),
        answers.map(answer => h('td', null, answer))))),
    row(
      h('a', { href: 'byzantine.html', className: 'onward' }, 'Next: Play the liar'),
      h('span', null, 'or see how ', h('a', { href: 'raft.html' }, 'Raft'), ' does it')),
  ];
}
