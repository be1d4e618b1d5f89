/** Explains each phase of a round, and how the round ended. */

/** @import { Plan, Round } from './model.js' */

export const PROMPT = 'Who gets the ticket? Choose what to say, then send.';

export const INTRODUCTION = 'Alice and Bob both want the last ticket. You lead three servers, and '
  + 'honestly tell the other two that Alice came first. They vote twice before they sell it.';

export const CAPTIONS = [
  'Propose: each backup hears only what you chose to tell it.',
  'Prepare: the backups tell each other what they heard. Your proposal counts as your vote.',
  'Commit: each backup with enough matching votes says so. You repeat what you told it.',
  'Reply: each backup with enough commits sells the ticket and tells Alice.',
];

/** @type {(plan: Plan, round: Round) => [headline: string, detail: string]} */
export function verdict({ proposals, reply, trustsFirst }, { outcome, client, commit }) {
  if (outcome === 'split') {
    return ['You sold the ticket twice!', 'Each backup needed two votes, and had its own and '
      + 'yours. Now add a fourth server to replay the same lies.'];
  }
  if (outcome === 'deceived') {
    const winner = reply === 'Alice' ? 'she' : reply;
    return ['You fooled Alice!', `She believes that ${winner} won, but no honest server says so. `
      + 'Now stop her trusting the first reply.'];
  }
  if (outcome === 'stalled') {
    const cause = commit.some(it => it.result)
      ? 'Alice has no two replies that match, so she keeps asking.'
      : 'No backup got enough matching votes to sell the ticket.';
    return ['You only caused a delay.', `${cause} In PBFT, a primary that stalls gets replaced.`];
  }
  const winner = client.result, loser = winner === 'Alice' ? 'Bob' : 'Alice';
  if (reply === loser) {
    return ['Alice ignored your lie.', `No other server backed you up, and ${client.matching} `
      + `told her that ${winner} won.`];
  }
  if (proposals.includes(loser)) {
    return [`Only ${winner} got the ticket.`, `S${proposals.indexOf(loser) + 2} has two votes for `
      + `${loser}, but needs three. To sell twice, you'd need an honest backup to vote both ways.`];
  }
  const hint = trustsFirst ? 'Try lying to Alice.' : 'Try telling S2 and S3 different things.';
  return ['Nobody was fooled.', `${winner} got the ticket. ${hint}`];
}
