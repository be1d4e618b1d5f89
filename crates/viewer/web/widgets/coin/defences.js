/** The five defences, with a challenge for each, and which of them would have stopped a theft. */
import { Game } from './game.js';

/** @import { Defence } from './validator.js' */

/** @type {({ id: Defence, name: string, purpose: string } & typeof RACE)[]} */
export const DEFENCES = [
  {
    id: 'signatures',
    name: 'Signatures',
    section: 'defence-1-signatures',
    purpose: 'make owners sign their payments',
    challenge: "Nobody checks who wrote a payment. Click Alice's coin to pay it to yourself.",
    hint: "Click Alice's coin A, then press “Wait” to get the payment into a block.",
    theft: "You spent someone else's coin, and nobody asked for proof that you owned it.",
  },
  {
    id: 'spent',
    name: 'Spent-coin checks',
    section: 'defence-2-spent-coin-checks',
    purpose: 'allow only one payment per coin',
    challenge: 'Now you can only spend your own coins. But how many times?',
    hint: 'Click your coin C to buy a bike, then click it again. If the shop waits, wait too.',
    theft: 'You spent the same coin twice, and both payments had your signature.',
  },
  {
    id: 'links',
    name: 'Hash links',
    section: 'defence-3-hash-links',
    purpose: 'make each block include the previous block’s fingerprint, or hash',
    challenge: 'The ledger remembers that you spent coin B. Click that payment to change history.',
    hint: 'Click the payment in block 1, and mine that block if work is on. ' +
      'Add a block to make your copy longer, then publish it.',
    theft: 'You swapped out an old block and reused the ones after it, and nobody noticed.',
  },
  {
    id: 'work',
    name: 'Work',
    section: 'defence-4-work',
    purpose: 'require a hash that starts with 00, which takes many guesses to find',
    challenge: 'Editing block 1 now breaks the link from block 2. Can you cover your tracks?',
    hint: 'Click the payment in block 1, re-hash blocks 2 and 3, add a block and publish.',
    theft: 'Blocks cost nothing to make, so you built the longest chain in an instant.',
  },
  {
    id: 'confirmations',
    name: 'Confirmations',
    section: 'defence-5-confirmations',
    purpose: 'make it wait for three blocks',
    challenge: 'Guessing hashes is called mining, and you have 30% of the mining power. ' +
      'But the shop ships as soon as it sees a payment, and you feel lucky.',
    hint: 'Spend coin C, and click the pending payment without waiting. Mine block 4 and ' +
      'publish. If another miner gets there first, try “New luck”.',
    theft: 'The shop shipped right away, so a little luck was enough to undo your payment.',
  },
];

export const RACE = {
  section: 'mining-in-secret',
  challenge: 'All five defences are on, so you have to outrun the other miners. ' +
    'Choose your share of the work, buy a bike and take the payment back.',
  hint: 'Try 60%. Spend coin C, click the pending payment and keep mining. Publish when ' +
    "the bike has shipped and you're ahead. If you're far ahead, wait for the shop.",
  theft: 'Your chain was valid and longer, so every honest node switched to it. ' +
    'That’s called a reorg, and it erased your payment.',
};

/** In the order of play. Each comes with the defences before it. */
export const CHALLENGES = [...DEFENCES, RACE];

/** Replays a theft against each missing defence, to find one that stops it. @param {Game} game */
export async function findRemedy({ settings, rules, moves }) {
  for (const defence of DEFENCES.filter(it => !rules[it.id])) {
    const replay = await Game.play({ ...settings, rules: { ...rules, [defence.id]: true } }, moves);
    if (!replay.isWon) return defence;
  }
  return undefined;
}
