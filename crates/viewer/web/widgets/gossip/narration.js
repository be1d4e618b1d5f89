/** Says what a round of gossip has done. */
import { SERVERS, lastRound } from './model.js';

/** @import { Spread } from './model.js' */

/** @type {(run: Spread, round: number, lossPercent: number) => string} */
export function narrate(run, round, lossPercent) {
  if (round === 0) return 'In each round, every server that knows tells one other at random.';

  if (round === lastRound(run)) {
    const despite = lossPercent > 0 ? `, although ${lossPercent}% of the messages were lost` : '';
    return `All ${SERVERS.toLocaleString('en')} servers know after ${round} rounds${despite}.`;
  }

  const sent = run.messages[round].length;
  const lost = run.messages[round].filter(message => message.isLost).length;
  const useful = run.informed[round] - run.informed[round - 1];

  const senders = sent === 1 ? '1 server' : `${sent} servers each`;
  const losses = lost > 0 ? ` Messages lost: ${lost}.` : '';

  return `${senders} told one other.${losses} It was news to ${useful}.`;
}
