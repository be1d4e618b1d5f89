/** Explains the last move, and suggests the next. */
import { binary } from './dht.js';

/** @import { Network } from './model.js' */
/** @typedef {[text: string, tone?: 'good' | 'bad']} Message */

export const INVITATION = 'Change one letter of the file, and watch its whole hash change.';

/** @param {Network} network @param {boolean} showsPeers @returns {Message} */
export function narrate(network, showsPeers) {
  switch (network.lastMove) {
    case undefined:
      return ['Only Alice has this file. To offer it to others, press Publish.'];
    case 'publish':
      if (!showsPeers) return ['Alice offers the file under its name. Now let Bob fetch a copy.'];
      return [`The CID maps to key ${binary(network.file.key)}, so Alice left a record on the two `
        + 'closest peers. The file stayed on her laptop. Now let someone fetch it.'];
    case 'leave':
      return ['Alice closed her laptop, but the records still point to her. Can Carol get the '
        + 'file now? What about in two days?'];
    case 'tamper':
      return ['Bob changed his copy, and still offers it under the old CID. Let Carol fetch it.'];
    case 'wait':
      return ['Two days passed. Cached copies were cleaned up, and records expired unless their '
        + 'provider renewed them. Let Carol fetch the file.'];
    default:
      if (network.attempts.length === 0) return describeMiss(network);
      return describeDownload(network, showsPeers);
  }
}

/** @param {Network} network @returns {Message} */
function describeMiss({ published, rules, bobHasFetched }) {
  if (!published) return ['Nobody offers this CID. Alice has to publish it first.'];
  const advice = bobHasFetched && !rules.pin
    ? 'Turn on “Bob pins” to replay your moves with Bob keeping his copy.'
    : 'Bob can only pin it if he fetches it before Alice leaves.';
  return [`The file is lost! Its CID is still valid, but nobody online has it. ${advice}`, 'bad'];
}

/** @param {Network} network @param {boolean} showsPeers @returns {Message} */
function describeDownload({ attempts, hops, file, rules, lastMove, copies }, showsPeers) {
  const reader = lastMove === 'bob-fetches' ? 'Bob' : 'Carol';
  const accepted = attempts.find(attempt => attempt.result === 'accepted');
  if (accepted && accepted.cid !== file.cid) {
    return [`${reader} accepted a forgery! Anyone can claim to have a file. Turn on `
      + '“Check hashes” to replay your moves.', 'bad'];
  }
  const steps = attempts.map(({ provider, result, cid }) => ({
    unavailable: `${provider} is offline.`,
    rejected: `${provider}’s copy has the CID ${cid?.slice(0, 12)}…, so it was rejected.`,
    accepted: `${provider} sent the file${rules.verify ? ', and its hash matches' : ''}.`,
  })[result]);
  const peers = hops.length === 1 ? 'one peer' : `${hops.length} peers`;
  const search = showsPeers ? `asked ${peers} and found a record` : 'asked for the CID';
  const text = `${reader} ${search}. ${steps.join(' ')}`;
  if (!accepted) return [`${text} The file is unavailable, since a record isn’t a copy.`, 'bad'];
  if (reader === 'Bob') return [`${text} Now Bob offers a copy too. What if he tampers with it?`];
  if (copies.has('Alice') && !copies.has('Bob')) return [`${text} Now let Bob fetch it.`, 'good'];
  if (copies.has('Alice')) return [text, 'good'];
  const outlook = rules.pin ? 'His pin keeps the file alive.' : 'But his copy is only cached.';
  return [`${text} ${outlook}`, 'good'];
}
