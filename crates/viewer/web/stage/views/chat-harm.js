/** What a user of the chat would see go wrong at one moment, and why. */
import { nameOf } from '../film.js';

/**
 * @import { Conversation, Entry, Post, Query } from './chat-conversation.js'
 * @typedef {{ text: string, marks: { node: number, post: Post }[], query?: Query }} Harm
 * `marks` are the posts that are out of place, and `query` is the response that is wrong.
 */

/**
 * A film with a finding shows only the harm that the finding is about.
 * @type {(chat: Conversation, event: number) => Harm | undefined}
 */
export function harmAt(chat, event) {
  const { finding, states } = chat.film;
  const blamed = chat.posts.filter(post => finding?.operations.includes(post.call.id));
  const queries = chat.queries.filter(it => finding?.operations.includes(it.call.id));

  if (finding?.id === 'CHAT-FALSE-RELATION') {
    const claim = queries.findLast(it => it.relation);
    return claim && claim.event <= event ? falseClaim(chat, claim) : undefined;
  }

  /** @type {(post: Post) => boolean} */
  const isRelevant = post =>
    blamed.length < 2 || blamed.includes(post) || finding?.id !== 'CHAT-EFFECT-FIRST';
  const windows = Array.from({ length: states.nodes }, (_, node) => ({
    node,
    entries: chat.window(node, event).filter(it => it.isPlaced && isRelevant(it.post)),
  }));

  // The windows that the checker's clients looked at come first.
  const readers = queries.map(it => it.node);
  windows.sort((a, b) => readers.lastIndexOf(b.node) - readers.lastIndexOf(a.node));

  if (finding?.id === 'CHAT-ORDER-DIFFERS') return disagreement(chat, windows);
  return reversal(chat, windows) ?? disagreement(chat, windows);
}

/** @typedef {{ node: number, entries: Entry[] }} ChatWindow */

/**
 * Every two entries of a window, the upper one first.
 * @type {(windows: ChatWindow[]) => { node: number, upper: Entry, lower: Entry }[]}
 */
const pairsIn = windows =>
  windows.flatMap(({ node, entries }) =>
    entries.flatMap((upper, nth) => entries.slice(nth + 1).map(lower => ({ node, upper, lower }))),
  );

/** @type {(post: Post) => string} */
const quoted = post => `“${post.text}”`;

/** @type {(chat: Conversation, windows: ChatWindow[]) => Harm | undefined} */
function reversal({ film }, windows) {
  const reversed = pairsIn(windows).filter(it => it.upper.post.seen.includes(it.lower.post));
  if (!reversed.length) return undefined;

  const [{ node, upper, lower }] = reversed;
  const order = `${nameOf(film, node)} shows ${quoted(upper.post)} above ${quoted(lower.post)}`;
  const cause = sighting(film, upper.post, 'had', lower.post);

  return {
    text: `${order}, although ${cause}. ${stampsOf(upper, lower)}`.trim(),
    marks: reversed
      .filter(it => it.upper.post === upper.post)
      .map(it => ({ node: it.node, post: upper.post })),
  };
}

/** @type {(one: { post: Post, stamp: string }, other: { post: Post, stamp: string }) => string} */
function stampsOf(one, other) {
  if (!one.stamp || !other.stamp) return '';
  if (one.stamp === other.stamp) return `Both are stamped ${one.stamp}.`;
  return `${stamped(one)}, and ${stamped(other)}.`;
}

/** @type {(entry: { post: Post, stamp: string }) => string} */
const stamped = ({ post, stamp }) => `${quoted(post)} is stamped ${stamp}`;

/** @type {(chat: Conversation, windows: ChatWindow[]) => Harm | undefined} */
function disagreement({ film }, windows) {
  const pairs = pairsIn(windows);
  const byOrder = new Map(
    pairs.toReversed().map(it => [`${it.upper.post.nth} ${it.lower.post.nth}`, it]),
  );

  for (const one of pairs) {
    const other = byOrder.get(`${one.lower.post.nth} ${one.upper.post.nth}`);
    if (!other) continue;

    const [here, there] = [nameOf(film, one.node), nameOf(film, other.node)];
    const restamped = [
      [one.upper, other.lower],
      [one.lower, other.upper],
    ].find(([a, b]) => a.stamp !== b.stamp);
    const stamps = restamped
      ? `${stamped(restamped[0])} in ${here}, but ${restamped[1].stamp} in ${there}.`
      : stampsOf(one.upper, one.lower);

    const order = `${quoted(one.upper.post)} above ${quoted(one.lower.post)}`;
    return {
      text: `${here} shows ${order}, but ${there} shows them the other way round. ${stamps}`.trim(),
      marks: [one, other].map(({ node, upper }) => ({ node, post: upper.post })),
    };
  }
  return undefined;
}

/** @type {(chat: Conversation, query: Query) => Harm} */
function falseClaim({ film }, query) {
  const [first, second] = query.posts.map(post => ({ post, stamp: post.stamp }));
  const claim = `${nameOf(film, query.node)} says that ${claimOf(query)}`;

  const text = `${claim}, but ${truthAbout(film, query)}. ${stampsOf(first, second)}`;
  return { text: text.trim(), marks: [], query };
}

/** What contradicts a wrong comparison. @type {(film: Film, query: Query) => string} */
function truthAbout(film, { posts, relation }) {
  const [earlier, later] = posts.toSorted((a, b) => a.event - b.event);
  if (later.seen.includes(earlier)) return sighting(film, later, 'had', earlier);

  const claimsCause = relation?.startsWith('happened');
  if (!claimsCause || happenedBefore(earlier, later)) {
    return `a chain of messages leads from ${quoted(earlier)} to ${quoted(later)}`;
  }

  const [cause, effect] = relation === 'happened after' ? posts.toReversed() : posts;
  return sighting(film, effect, "hadn't", cause);
}

/** @type {(cause: Post, effect: Post) => boolean} */
function happenedBefore(cause, effect) {
  const past = new Set(effect.seen);
  for (const post of past) post.seen.forEach(it => past.add(it));
  return past.has(cause);
}

/** @type {(film: Film, post: Post, had: 'had' | "hadn't", other: Post) => string} */
const sighting = (film, post, had, other) =>
  `${nameOf(film, post.node)} ${had} seen ${quoted(other)} when it posted ${quoted(post)}`;

/** A comparison's response, in words. @type {(query: Query) => string} */
export const claimOf = ({ posts: [first, second], relation }) =>
  `${quoted(first)} ${relation} ${quoted(second)}`;
