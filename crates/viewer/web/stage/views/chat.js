/**
 * A film of the chat workload, in the picture of the lesson on time. Each server is a column: its
 * events run downwards, each with the node's own clock, and end in its chat window. An argument is
 * the name of the clock to show, `numbers` to explain the numbers and words in it, or `tall`.
 */
import { fitted, textWidth, wrapped } from '../../text.js';
import { eventAt, flying, isGone, nameOf, progress } from '../film.js';
import { Conversation } from './chat-conversation.js';
import { claimOf, harmAt } from './chat-harm.js';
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
} from './chat-marks.js';
import { centred, cross, pill, server } from './marks.js';

/**
 * @import { ChatEvent, Post } from './chat-conversation.js'
 * @import { Harm } from './chat-harm.js'
 * @typedef {ChatEvent & { row: number }} Dot
 * @typedef {{ chat: Conversation, dots: Dot[], width: number, column: number, step: number,
 * rows: number, top: number, bottom: number, slots: number }} Layout
 * `rows` of events are visible at once. Each window is from `top` to `bottom`, with `slots` posts.
 */

const COLUMN_MAX = 240;
const NAME_HEIGHT = 26;
const FIRST_EVENT = 50;
const RADIUS = 12;
const CAPTION_LINE = 18;
/** Beyond these, the events scroll and a window leaves posts out. */
const ROWS_MAX = 12;
const TALL_ROWS_MAX = 30;
const SLOTS_MAX = 6;

/** @type {(setting: Setting) => Drawing} */
export const chat = setting =>
  centred(setting, setting.film.states.nodes * COLUMN_MAX + 120, columns);

/** @type {(setting: Setting) => Drawing} */
function columns({ film, width, args, isWhole }) {
  const chat = new Conversation(film, args);
  const end = eventAt(film, film.header.end);
  const dots = inRows(shownEvents(chat).filter(event => event.id <= end));

  const allRows = Math.max(3, ...dots.map(dot => dot.row + 1));
  const rows = isWhole
    ? allRows
    : Math.min(allRows, args.includes('tall') ? TALL_ROWS_MAX : ROWS_MAX);
  const step = Math.max(28, Math.min(46, 240 / rows));
  const slots = Math.max(2, Math.min(SLOTS_MAX, chat.posts.length));

  const top = FIRST_EVENT + (rows - 1) * step + 26;
  const bottom = top + WINDOW_HEADER + slots * WINDOW_ROW + 4;
  const layout = {
    chat,
    dots,
    width,
    column: width / film.states.nodes,
    step,
    rows,
    top,
    bottom,
    slots,
  };

  /** @type {(harm?: Harm) => string[]} */
  const caption = harm => (harm ? wrapped(`✗ ${harm.text}`, width - 8, 13) : []);
  const lines = Math.max(0, ...chat.events.map(({ id }) => caption(harmAt(chat, id)).length));

  const notes = args.includes('numbers') ? legendOf(chat) : [];
  const legend = notes.flatMap(note => wrapped(note, width - 8, 13));

  return {
    height: bottom + (lines + legend.length) * CAPTION_LINE + 8,
    draw(sheet, moment) {
      const now = { ...moment, event: Math.min(moment.event, chat.end) };
      const harm = harmAt(chat, now.event);

      for (let node = 0; node < film.states.nodes; node++) {
        drawServer(sheet, layout, node, now, harm);
      }
      drawEvents(sheet, layout, now, harm);

      drawLines(sheet, caption(harm), [width / 2, bottom + 16], 'bad');
      drawLines(sheet, legend, [width / 2, bottom + 16 + lines * CAPTION_LINE], 'muted');
    },
  };
}

/**
 * Connects the picture with the learner's code and with the terminal.
 * @type {(chat: Conversation) => string[]}
 */
function legendOf({ posts, wallClock }) {
  const clock = wallClock ? 'wall clock, in milliseconds' : 'clock';
  const readings = `The numbers on posts and in bubbles are readings of your node's ${clock}.`;
  const messages = posts.map(post => `“${post.text}” is message ${post.number}.`).join(' ');

  return [posts.some(post => post.stamp) ? readings : '', messages].filter(Boolean);
}

/** @type {(sheet: Sheet, lines: string[], at: number[], fill: string) => void} */
function drawLines(sheet, lines, [x, y], fill) {
  lines.forEach((line, nth) => {
    sheet.text('text', x, y + nth * CAPTION_LINE, line, { size: 13, fill, anchor: 'middle' });
  });
}

/**
 * A tested run ends with many reads, of which only the finding's matter.
 * @type {(chat: Conversation) => ChatEvent[]}
 */
function shownEvents({ events, film: { finding, paragraphs } }) {
  const isTold = paragraphs.length > 0;
  return events.filter(
    ({ query }) => !query || isTold || !finding || finding.operations.includes(query.call.id),
  );
}

/** Puts each event below those that it depends on. @type {(events: ChatEvent[]) => Dot[]} */
function inRows(events) {
  /** @type {Dot[]} */
  const dots = [];

  for (const event of events) {
    const row = dots.at(-1)?.row ?? 0;
    const isTaken = dots.some(dot => {
      const isSender = dot.post === event.post && dot.node === event.flight?.from;
      const isWide = dot.kind === 'compare' || event.kind === 'compare';
      return dot.row === row && (dot.node === event.node || isSender || isWide);
    });
    dots.push({ ...event, row: isTaken ? row + 1 : row });
  }
  return dots;
}

/** @type {(sheet: Sheet, layout: Layout, node: number, now: Now, harm?: Harm) => void} */
function drawServer(sheet, { chat, column, top, bottom, slots }, node, now, harm) {
  const x = (node + 0.5) * column;
  const w = windowWidth(column);
  const nameWidth = Math.min(column - 10, 84);

  server(sheet, chat.film, node, now, { x: x - nameWidth / 2, y: 4, w: nameWidth, h: NAME_HEIGHT });

  const clock = now.isDown(node) ? 'down' : chat.clock(node, now.event);
  drawColumn(sheet, nameOf(chat.film, node), clock, { x, w, start: NAME_HEIGHT + 4, top, bottom });

  const entries = chat.window(node, now.event);
  /** @type {(post: Post) => boolean} */
  const isWrong = post => Boolean(harm?.marks.some(it => it.node === node && it.post === post));

  // A full window scrolls to its harm, or else to its end.
  const wrong = entries.findIndex(it => isWrong(it.post));
  const first = Math.max(0, Math.min(entries.length - slots, wrong < 0 ? Infinity : wrong));

  entries.slice(first, first + slots).forEach(({ post, stamp }, nth) => {
    const box = {
      x: x - w / 2 + 3,
      y: top + WINDOW_HEADER + nth * WINDOW_ROW,
      w: w - 6,
      h: WINDOW_ROW - 3,
    };
    drawBubble(sheet, box, post, stamp, isWrong(post));
  });
}

/** @type {(sheet: Sheet, box: Place, post: Post, stamp: string, isWrong: boolean) => void} */
function drawBubble(sheet, { x, y, w, h }, post, stamp, isWrong) {
  const [, fill] = coloursOf(post.nth);
  sheet.rect('front', x, y, w, h, { fill, r: 8, ...(isWrong && { stroke: 'bad', width: 2 }) });

  const text = isWrong ? `✗ ${post.text}` : post.text;
  const ink = { fill: isWrong ? 'bad' : 'ink', bold: isWrong };
  const fitsOneLine = textWidth(text, 13, isWrong) + textWidth(stamp) + 16 <= w;

  if (fitsOneLine || !stamp) {
    sheet.text('text', x + 6, y + h / 2, fitted(text, w - 8, 13, isWrong), { ...ink, size: 13 });
    sheet.text('text', x + w - 6, y + h / 2, stamp, { anchor: 'end' });
  } else {
    sheet.text('text', x + w / 2, y + 9, fitted(text, w, 12, isWrong), {
      ...ink,
      anchor: 'middle',
    });
    sheet.text('text', x + w / 2, y + 22, fitted(stamp, w), { anchor: 'middle' });
  }
}

/** @type {(sheet: Sheet, layout: Layout, now: Now, harm?: Harm) => void} */
function drawEvents(sheet, layout, now, harm) {
  const { chat, dots, column, step, rows } = layout;
  const begun = dots.filter(dot => dot.id <= now.event);
  const scrolled = Math.max(0, (begun.at(-1)?.row ?? 0) + 1 - rows);

  /**
   * A place above the visible rows is at their edge.
   * @type {(dot: { node: number, row: number }) => number[]}
   */
  const at = ({ node, row }) => [
    (node + 0.5) * column,
    FIRST_EVENT + Math.max(-0.5, Math.min(rows - 0.5, row - scrolled)) * step,
  ];
  const obstacles = dots.map(at);

  /**
   * A post leaves a server from the event in which it got there.
   * @type {(dot: Dot) => number[][]}
   */
  const pathTo = dot => {
    const source = dots.findLast(
      it => it.id < dot.id && it.post === dot.post && it.node === dot.flight?.from,
    );
    return source ? route(at(source), at(dot), obstacles) : [at(dot)];
  };

  for (const dot of begun.filter(it => it.row >= scrolled)) {
    if (dot.kind === 'arrival')
      drawArrival(sheet, pathTo(dot), dot.clock, coloursOf(dot.post?.nth ?? 0), RADIUS);
    else drawLocalEvent(sheet, layout, dot, at(dot), harm);
  }

  for (const flight of flying(chat.film, now.time)) {
    const arrival = dots.find(dot => dot.flight === flight);
    const source = dots.find(
      dot => dot.kind === 'post' && dot.id === chat.film.run.trace.events.cause[flight.first],
    );
    const post = arrival?.post ?? source?.post;
    if (!post) continue;

    const path = arrival
      ? pathTo(arrival)
      : source
        ? route(at(source), at({ node: flight.to, row: source.row + 1 }), obstacles)
        : [];
    drawFlight(sheet, chat.film, { flight, post, path }, now);
  }
}

/** @type {(sheet: Sheet, layout: Layout, dot: Dot, at: number[], harm?: Harm) => void} */
function drawLocalEvent(sheet, { chat, width }, { kind, post, query, clock }, [x, y], harm) {
  if (post) {
    const text = `${post.text} ${post.stamp}`.trim();
    const half = textWidth(text) / 2 + 8;
    drawPost(
      sheet,
      [Math.max(half, Math.min(x, width - half)), y],
      text,
      coloursOf(post.nth),
      RADIUS,
    );
  } else if (query?.relation) {
    const isWrong = harm?.query === query;
    const look = isWrong ? { stroke: 'bad', fill: 'bad-band', ink: 'bad' } : { stroke: 'edge' };
    const text = `${isWrong ? '✗ ' : ''}${nameOf(chat.film, query.node)}: ${claimOf(query)}`;
    pill(sheet, x, y, text, { ...look, within: width });
  } else if (kind === 'crash') {
    pill(sheet, x, y, 'crash', { stroke: 'bad', ink: 'bad', within: width });
  } else {
    const text = kind === 'read' ? 'open chat' : `restart${clock && `: ${clock}`}`;
    pill(sheet, x, y, text, { stroke: 'edge', within: width });
  }
}

/**
 * @type {(sheet: Sheet, film: Film, carried: { flight: Flight, post: Post, path: number[][] }, now:
 * Now) => void}
 */
function drawFlight(sheet, film, { flight, post, path }, now) {
  const travelled = path.slice(
    0,
    1 + Math.round(progress(film, flight, now.time) * (path.length - 1)),
  );
  const [x, y] = travelled[travelled.length - 1];
  const [stroke, fill] = coloursOf(post.nth);

  drawTrail(sheet, travelled, [stroke]);
  if (isGone(film, flight, now.time)) {
    cross(sheet, x, y);
    return;
  }

  const half = textWidth(post.text) / 2 + 6;
  const box = { x: x - half, y: y - RADIUS, w: half * 2, h: RADIUS * 2 };
  sheet.rect('front', box.x, box.y, box.w, box.h, {
    fill,
    stroke,
    width: 1.5,
    dash: [4, 3],
    r: RADIUS,
  });
  sheet.text('front', x, y, post.text, { anchor: 'middle' });
  now.places.push({ ...box, flight });
}
