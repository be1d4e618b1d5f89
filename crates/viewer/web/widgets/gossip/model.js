/**
 * Push gossip, as in Pittel (1987): in each round, every server that has the news tells one other
 * server at random. Nobody acknowledges or resends anything.
 */
import { Random } from '../../rules/generate.js';

export const SERVERS = 1000;
/** A server near the middle whose runs take a typical number of rounds. The lesson quotes them. */
export const FIRST_ORIGIN = 575;

/**
 * @typedef {{ from: number, to: number, isLost: boolean }} Message
 * @typedef {object} Spread
 * @property {number} origin The server that has the news first.
 * @property {number[]} heardIn For each server, the round in which it got the news.
 * @property {Message[][]} messages The messages of each round. Round 0 has none.
 * @property {number[]} informed How many servers have the news after each round.
 */

/**
 * Runs until every server has the news. The origin is also the seed.
 * @param {number} origin
 * @param {number} lossPercent Less than 100.
 * @returns {Spread}
 */
export function spread(origin, lossPercent) {
  const random = new Random(origin);
  const heardIn = Array(SERVERS).fill(Infinity);
  heardIn[origin] = 0;

  const knowers = [origin];
  /** @type {Message[][]} */
  const messages = [[]];
  const informed = [1];

  for (let round = 1; knowers.length < SERVERS; round++) {
    const sent = knowers.map(from => ({
      from,
      to: (from + 1 + random.below(SERVERS - 1)) % SERVERS,
      isLost: random.below(100) < lossPercent,
    }));

    for (const { to, isLost } of sent) {
      if (isLost || heardIn[to] <= round) continue;
      heardIn[to] = round;
      knowers.push(to);
    }

    messages.push(sent);
    informed.push(knowers.length);
  }

  return { origin, heardIn, messages, informed };
}

/** The round in which the last server gets the news. @type {(run: Spread) => number} */
export const lastRound = run => run.informed.length - 1;
