/** What the servers of a Paxos node have promised and accepted. */

/**
 * A ballot has a `name` such as `2.S1`. A higher `rank` overrules a lower one.
 * @typedef {{ name: string, rank: number, proposer: number }} Ballot
 * @typedef {{ node: number, event: number, ballot: Ballot, candidate: string }} Vote
 */

/** More than any cluster has. */
const NODES_MAX = 100;

/** @type {(film: Film) => number} */
export const majority = film => Math.floor(film.states.nodes / 2) + 1;

/** @type {(film: Film, text: string) => Ballot | undefined} */
export function ballotIn({ lesson }, text) {
  const [, round, node] = /(\d+)(?:\.|, proposer: )n(\d+)/.exec(text) ?? [];
  if (!round) return undefined;

  const proposer = Number(node) - 1;
  const name = `${round}.${lesson.words(`n${node}`)}`;
  return { name, rank: Number(round) * NODES_MAX + proposer, proposer };
}

/**
 * Each value that a node's shape has had. A node that is down has none.
 * @type {(film: Film, name: string, node: number) => { event: number, text: string }[]}
 */
function history({ states }, name, node) {
  const { events = [], values = [] } = states.shape.get(name)?.[node] ?? {};

  return values.flatMap((shape, nth) =>
    shape?.kind === 'value' ? { event: events[nth], text: shape.text } : []);
}

/**
 * A promise is on disk, so it still holds while its node is down.
 * @type {(film: Film, node: number, event: number) => Ballot | undefined}
 */
export function promiseOf(film, node, event) {
  const latest = history(film, 'promised', node).findLast(it => it.event <= event);
  return ballotIn(film, latest?.text ?? '');
}

/**
 * All the votes of a run, in order. A node that learns the result stores it as accepted too, but
 * that is no vote.
 * @type {(film: Film) => Vote[]}
 */
export function votesOf(film) {
  /** @type {Vote[]} */
  const all = [];

  for (let node = 0; node < film.states.nodes; node++) {
    const learned = history(film, 'chosen', node)[0]?.event ?? Infinity;
    let previous = '';

    for (const { event, text } of history(film, 'accepted', node)) {
      const [ballot, value] = [ballotIn(film, text), /=(\d+)/.exec(text)?.[1] ?? ''];
      const candidate = film.lesson.names.get(value) ?? value;
      const isVote = text !== previous && event < learned;
      if (ballot && isVote) all.push({ node, event, ballot, candidate });
      previous = text;
    }
  }

  return all.sort((a, b) => a.event - b.event);
}

/** The same candidate's votes in the same ballot. @type {(all: Vote[], it: Vote) => Vote[]} */
export const alike = (all, { ballot, candidate }) =>
  all.filter(other => other.ballot.rank === ballot.rank && other.candidate === candidate);

/** A vote that a majority shares. @type {(film: Film, votes: Vote[]) => Vote | undefined} */
export const chosenAmong = (film, votes) =>
  votes.find(vote => alike(votes, vote).length >= majority(film));
