/**
 * Reads a film of the chat workload as a conversation: who posted what, when each server learned
 * of it, and what its window shows. A learner's node can have any message types, so this relies on
 * the clients' operations and on the node's state.
 */
import { CRASH, DELIVER, START } from '../../trace.js';
import { origins } from '../calls.js';
import { abbreviator, clockReader, inventories, wallClockReader } from './chat-state.js';

/**
 * @import { Inventory } from './chat-state.js'
 * @typedef {{ nth: number, number: string, text: string, call: Call, node: number, event: number,
 * stamp: string, seen: Post[] }} Post
 * `seen` has the posts that its server knew when it was written.
 * @typedef {{ call: Call, node: number, event: number, posts: Post[], relation?: string }} Query
 * A read with the posts that it returned, or a comparison of two posts.
 * @typedef {{ kind: 'post' | 'arrival' | 'read' | 'compare' | 'crash' | 'restart', id: number,
 * node: number, clock: string, post?: Post, query?: Query, flight?: Flight }} ChatEvent
 * @typedef {{ post: Post, stamp: string, isPlaced: boolean }} Entry
 * A post in a window. Unless it `isPlaced`, the node hasn't revealed where it sorts.
 */

const QUESTIONS = ['Lunch?', 'Tea?', 'Movie?', 'Chess?', 'Walk?', 'Pizza?', 'Swim?', 'Cake?'];
const REPLIES = ['Sure!', 'Yes!', 'Great!', 'OK!', 'Deal!', 'Fine!', 'Cool!', 'Nice!'];

/** The picture of a long run stops after this many posts. */
const POSTS_MAX = 40;

export class Conversation {
  /** In the order in which they were written. @type {Post[]} */
  posts = [];

  /** @param {Film} film @param {string[]} args The view's arguments, which may name a clock. */
  constructor(film, args) {
    this.film = film;
    this.ownClock = clockReader(film, args);

    const handlers = handlerEvents(film);
    const requests = film.calls
      .filter(call => call.asked.startsWith('post ') && handlers.has(call.id))
      .map(call => ({
        call,
        number: call.asked.slice('post '.length),
        node: call.node,
        event: handlers.get(call.id) ?? 0,
      }));

    this.inventories = inventories(film, requests);
    requests.sort((a, b) => a.event - b.event);
    for (const request of requests.slice(0, POSTS_MAX)) this.#add(request);

    /** The last event that the picture shows. */
    this.end = (requests[POSTS_MAX]?.event ?? Infinity) - 1;
    this.wallClock = wallClockReader(film, this.posts);

    this.queries = film.calls.flatMap(call => this.#query(call, handlers.get(call.id)) ?? []);
    this.events = this.#events();

    const stamps = [...this.posts.map(it => it.stamp), ...this.events.map(it => it.clock)];
    this.abbreviate = abbreviator(stamps);
    for (const post of this.posts) post.stamp = this.abbreviate(post.stamp);
    for (const event of this.events) event.clock = this.abbreviate(event.clock);
  }

  /**
   * The clock in a server's window. A wall clock has none, because it never stands still.
   * @type {(node: number, event: number) => string}
   */
  clock(node, event) {
    return this.abbreviate(this.ownClock(node, event));
  }

  /**
   * What a server shows after an event. Its reads have the last word on the order, because a node
   * may sort a response differently from the state that it displays. If a server reveals no order
   * at all, another server's read is the best guess.
   * @type {(node: number, event: number) => Entry[]}
   */
  window(node, event) {
    const { stamps, isSorted } = this.#inventory(node, event);
    const reads = this.queries.filter(it => it.node === node && !it.relation);
    const read = reads.find(it => it.event >= event) ?? reads.at(-1);
    const guide = read ?? (isSorted ? undefined : this.queries.findLast(it => !it.relation));

    const known = this.#find([...stamps.keys()]);
    const listed = [...new Set(guide?.posts)].filter(post => known.includes(post));
    const remaining = [...listed];

    return known
      .map(post => (listed.includes(post) && remaining.shift()) || post)
      .map(post => ({
        post,
        stamp: this.abbreviate(stamps.get(post.number) || post.stamp),
        isPlaced: isSorted || (guide === read && listed.includes(post)),
      }));
  }

  /** @type {(node: number, event: number) => Inventory} */
  #inventory(node, event) {
    const nothing = { event: -1, stamps: new Map(), isSorted: true };
    return this.inventories[node].findLast(it => it.event <= event) ?? nothing;
  }

  /** @type {(numbers: string[]) => Post[]} */
  #find(numbers) {
    return numbers.flatMap(number => this.posts.find(post => post.number === number) ?? []);
  }

  /** @param {{ call: Call, number: string, node: number, event: number }} request */
  #add({ call, number, node, event: asked }) {
    const stored = this.inventories[node].find(it => it.event >= asked && it.stamps.has(number));
    const isIgnored = !stored && call.outcome !== 'ok';
    if (isIgnored || this.#find([number]).length) return;

    const event = stored?.event ?? asked;
    const seen = this.#find([...this.#inventory(node, event - 1).stamps.keys()]);
    const stamp = stored?.stamps.get(number) || this.ownClock(node, event);

    const text = this.film.lesson.names.get(number) ?? this.#unusedWord(seen, number);
    this.posts.push({ nth: this.posts.length, number, text, call, node, event, stamp, seen });
  }

  /**
   * A post reads as a reply only if it could be one.
   * @type {(seen: Post[], number: string) => string}
   */
  #unusedWord(seen, number) {
    const taken = [...this.film.lesson.names.values(), ...this.posts.map(post => post.text)];
    const words = seen.length ? REPLIES : QUESTIONS;
    return words.find(word => !taken.includes(word)) ?? `Post ${number}`;
  }

  /** @type {(call: Call, event?: number) => Query | undefined} */
  #query(call, event) {
    if (event === undefined || call.outcome !== 'ok') return undefined;

    const { node, asked } = call;
    const { events, bodies, operations } = this.film.run.trace;
    const answer = operations.answer.get(call.id);

    if (asked.startsWith('compare ')) {
      const posts = this.#find(asked.match(/\d+/g) ?? []);
      return posts.length === 2 ? { call, node, event, posts, relation: answer } : undefined;
    }
    if (asked !== 'read') return undefined;

    // An operation's text abbreviates a long list, but the response itself has all of it.
    const response = events.cause[call.last];
    const body = events.kind[response] === DELIVER ? bodies.get(events.ref[response]) : '';
    const list = /\[[\d, ]*\]/.exec(body ?? '')?.[0] ?? answer.replace(/\(.*/, '');
    return { call, node, event, posts: this.#find(list.match(/\d+/g) ?? []) };
  }

  /** @returns {ChatEvent[]} */
  #events() {
    /** @type {Omit<ChatEvent, 'clock'>[]} */
    const all = [...this.#arrivals(), ...outages(this.film)];

    for (const post of this.posts)
      all.push({ kind: 'post', id: post.event, node: post.node, post });
    for (const query of this.queries) {
      const kind = query.relation ? 'compare' : 'read';
      all.push({ kind, id: query.event, node: query.node, query });
    }

    return all
      .filter(it => it.id <= this.end)
      .sort((a, b) => a.id - b.id)
      .map(it => ({
        ...it,
        clock: this.ownClock(it.node, it.id) || (this.wallClock?.(it.id) ?? ''),
      }));
  }

  /** @returns {Omit<ChatEvent, 'clock'>[]} */
  #arrivals() {
    return this.inventories.flatMap((changes, node) =>
      changes.flatMap(({ event: id, stamps }, nth) => {
        const added = [...stamps.keys()].filter(number => !changes[nth - 1]?.stamps.has(number));
        const flight = this.film.flights.findLast(it => it.to === node && it.last === id);

        return this.#find(added)
          .filter(post => post.event < id)
          .map(post => ({ kind: /** @type {const} */ ('arrival'), id, node, post, flight }));
      }),
    );
  }
}

/**
 * The event in which each operation reached its node.
 * @type {(film: Film) => Map<number, number>}
 */
function handlerEvents({ run }) {
  const { events, operations } = run.trace;
  const handlers = new Map();

  origins(run).forEach((operation, id) => {
    const isAtNode = operation >= 0 && events.lane[id] === operations.node[operation];
    if (isAtNode && !handlers.has(operation)) handlers.set(operation, id);
  });
  return handlers;
}

/** Every crash and restart. @type {(film: Film) => Omit<ChatEvent, 'clock'>[]} */
function outages({
  run: {
    trace: { events },
  },
}) {
  /** @type {Omit<ChatEvent, 'clock'>[]} */
  const all = [];
  const down = new Set();

  for (let id = 0; id < events.count; id++) {
    const node = events.lane[id];
    if (events.kind[id] === CRASH) {
      down.add(node);
      all.push({ kind: 'crash', id, node });
    } else if (events.kind[id] === START && down.delete(node)) {
      all.push({ kind: 'restart', id, node });
    }
  }
  return all;
}
