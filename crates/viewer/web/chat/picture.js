/**
 * Lays out the chat. Each server is a column: its timeline, then the messages still in flight to
 * it, then its chat window. Messages are returned separately, so the page can make them buttons.
 */
import { Sheet } from '../sheet.js';
import {
  WINDOW_HEADER,
  WINDOW_ROW,
  coloursOf,
  drawArrival,
  drawColumn,
  drawPost,
  drawTrail,
  route,
  windowWidth,
} from '../stage/views/chat-marks.js';
import { textWidth } from '../text.js';
import { MAX_POSTS, SERVERS, SKEW } from './model.js';
import { observe } from './observations.js';

/**
 * @import { Chat, ChatEvent, Order, Post } from './model.js'
 * @typedef {{ post: Post, server: number, state: 'flying' | 'shown' | 'held' | 'wrong',
 * stamp: string, x: number, y: number, w: number, h: number, origin?: number[] }} Bubble
 * A flying bubble's `origin` is its position when it is centred on the event that posted it.
 */

const FIRST_EVENT = 38,
  LAST_EVENT = 186,
  WINDOW_TOP = 296,
  HEIGHT = WINDOW_TOP + WINDOW_HEADER + MAX_POSTS * WINDOW_ROW + 4;

/** @type {Record<Order, (clock: Pick<Post, 'minute' | 'lamport' | 'vector'>) => string>} */
const STAMPS = {
  arrival: () => '',
  wall: ({ minute }) => `12:${String(minute).padStart(2, '0')}`,
  lamport: ({ lamport }) => `${lamport}`,
  vector: ({ vector }) => `[${vector}]`,
};

/** How an event changed its server's Lamport clock. @type {(event: ChatEvent) => string} */
export const arithmetic = ({ isArrival, previous, post, lamport }) =>
  `${isArrival ? `max(${previous}, ${post.lamport})` : previous} + 1 = ${lamport}`;

/**
 * @type {(chat: Chat, order: Order, width: number, showsArithmetic?: boolean) =>
 * { picture: Picture, bubbles: Bubble[] }}
 */
export function layOut(chat, order, width, showsArithmetic = true) {
  const sheet = new Sheet(),
    column = width / SERVERS.length,
    w = windowWidth(column);
  const bubbles = SERVERS.flatMap((city, server) => {
    const x = (server + 0.5) * column,
      left = x - w / 2,
      now = STAMPS[order]({ ...chat.clocks[server], minute: chat.posts.length + SKEW[server] });
    sheet.text('text', x, 10, city, { size: 14, bold: true, anchor: 'middle' });
    drawColumn(sheet, city, now, { x, w, start: 22, top: WINDOW_TOP, bottom: HEIGHT });
    return bubblesOf(chat, order, server, left + 3, w - 6);
  });
  drawTimelines(sheet, chat, order, width, bubbles, showsArithmetic);
  return { picture: { shapes: sheet.shapes(), width, height: HEIGHT }, bubbles };
}

/** @type {(chat: Chat, order: Order, server: number, x: number, w: number) => Bubble[]} */
function bubblesOf(chat, order, server, x, w) {
  const { shown, held } = chat.window(server, order),
    wrong = observe(chat, order).flatMap(it => (it.server === server ? [it.post] : [])),
    flying = chat.inFlight(server),
    perRow = flying.length > (w > 160 ? 1 : 2) ? 2 : 1,
    each = (w + 2) / perRow;
  /** @type {Bubble[]} */
  const above = flying.map((post, nth) => ({
    post,
    server,
    state: 'flying',
    stamp: each > 90 ? STAMPS[order](post) : '',
    x: x + (nth % perRow) * each,
    y: WINDOW_TOP - 40 - 36 * Math.floor(nth / perRow),
    w: each - 2,
    h: 34,
  }));
  /** @type {Bubble[]} */
  const inside = [...shown, ...held].map((post, nth) => ({
    post,
    server,
    state: held.includes(post) ? 'held' : wrong.includes(post) ? 'wrong' : 'shown',
    stamp: held.includes(post) ? 'held' : STAMPS[order](post),
    x,
    y: WINDOW_TOP + WINDOW_HEADER + nth * WINDOW_ROW,
    w,
    h: WINDOW_ROW - 3,
  }));
  return [...above, ...inside];
}

/** Consecutive events share a row unless one depends on another. @param {ChatEvent[]} events */
function rowsOf(events) {
  let [row, start] = [0, 0];
  return events.map(({ server, post }, nth) => {
    const neighbours = events.slice(start, nth);
    if (neighbours.some(it => it.server === server || (it.post === post && !it.isArrival))) {
      [row, start] = [row + 1, nth];
    }
    return row;
  });
}

/**
 * @type {(sheet: Sheet, chat: Chat, order: Order, width: number, bubbles: Bubble[],
 * showsArithmetic: boolean) => void}
 */
function drawTimelines(sheet, { events }, order, width, bubbles, showsArithmetic) {
  const rows = rowsOf(events),
    step = Math.min(46, (LAST_EVENT - FIRST_EVENT) / Math.max(1, ...rows)),
    r = Math.min(12, step / 2);
  const places = events.map(({ server }, nth) => [
    ((server + 0.5) * width) / SERVERS.length,
    FIRST_EVENT + rows[nth] * step,
  ]);
  /** @type {(post: Post) => number[]} */
  const origin = post => places[events.findIndex(it => it.post === post)];
  for (const bubble of bubbles.filter(it => it.state === 'flying')) {
    const { post, x, y, w, h } = bubble;
    const [postX, postY] = origin(post);
    bubble.origin = [postX - w / 2, postY - h / 2];
    drawTrail(sheet, route(origin(post), [x + w / 2, y], places), coloursOf(post.id));
  }
  events.forEach(({ post, isArrival, lamport }, nth) => {
    const [x, y] = places[nth],
      colours = coloursOf(post.id),
      number = order === 'lamport' ? `${lamport}` : '';
    if (isArrival) drawArrival(sheet, route(origin(post), [x, y], places), number, colours, r);
    else drawPost(sheet, [x, y], `${post.text} ${STAMPS[order](post)}`.trim(), colours, r);

    const hasCallout = showsArithmetic && number && nth === events.length - 1;
    if (hasCallout) callout(sheet, arithmetic(events[nth]), x, y, width);
  });
}

/** @type {(sheet: Sheet, text: string, x: number, y: number, width: number) => void} */
function callout(sheet, text, x, y, width) {
  const half = textWidth(text, 14, true) / 2 + 6,
    middle = Math.max(half, Math.min(x, width - half));
  sheet.rect('gutter', middle - half, y + 13, half * 2, 21, { fill: 'ink', r: 6 });
  sheet.text('gutter', middle, y + 23, text, { fill: 'page', size: 14, bold: true, anchor: 'middle' });
}
