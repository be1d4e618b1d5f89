/**
 * Draws one frame of a recording: the clients on top, and the servers with their state below them.
 * The layout is computed once for all frames, so that nothing jumps when the reader makes a move.
 */
import { Sheet, moved } from '../sheet.js';
import { fitted, wrapped } from '../text.js';
import { IDENTITIES, STATES, stateNamed } from '../vocabulary.js';
import { abbreviated, callers, frameAt, origin, paths, shortestWin } from './recorded-graph.js';
import { describePanel, drawPanel } from './recorded-panels.js';
import { arrow, cross, person } from './views/marks.js';

/**
 * @typedef {import('./recorded-graph.js').Recording} Recording
 * @typedef {import('./recorded-graph.js').Move} Move
 * @typedef {import('./recorded-graph.js').Row} Row
 * @typedef {import('./recorded-graph.js').LaneState} LaneState
 * @typedef {{ x: number, y: number, w: number, h: number, panelHeights: number[] }} Card
 */

/** The width on a phone. Larger screens scale the picture up. */
const WIDTH = 364;
const [COLUMN_GAP, ROW_GAP, HEADER, CLIENT_HEIGHT, PADDING] = [22, 26, 28, 66, 7];
/** A primary's card has text on it, so its blue is pale. */
const PRIMARY = { tone: STATES.leader.stroke, band: 'band-0' };

export class Diagram {
  /** @type {Record<string, Card>} */
  cards = {};
  /** @type {(Place & { name: string, lanes: string[] })[]} */
  regions = [];

  /** @param {Recording} recording */
  constructor(recording) {
    this.recording = recording;
    this.callers = callers(recording);
    const { lanes, frames, regions = {} } = recording,
      grouped = Object.values(regions).flat();
    /** @type {(name: string) => number} */
    const tierOf = name => (frames[0].state[name].panels ? 1 : this.callers.includes(name) ? 0 : 2);
    let y = 1;
    for (const tier of [0, 1, 2]) {
      const names = lanes
        .map(it => it.name)
        .filter(it => tierOf(it) === tier && !grouped.includes(it));
      if (!names.length) continue;
      const pitch = (WIDTH - 2 + COLUMN_GAP) / names.length,
        w = Math.min(pitch - COLUMN_GAP, tier === 1 ? WIDTH : 230),
        heights = names.map(it => this.#panelHeights(it, w - 2 * PADDING));
      const totals = heights.map(it => it.reduce((a, b) => a + b, HEADER + 2)),
        h = tier ? Math.max(...totals) : CLIENT_HEIGHT;
      names.forEach((name, nth) => {
        const x = 1 + nth * pitch + (pitch - COLUMN_GAP - w) / 2;
        this.cards[name] = { x, y, w, h, panelHeights: heights[nth] };
      });
      y += h + ROW_GAP;
    }
    this.height = (grouped.length ? this.#placeRegions(regions, y) : y - ROW_GAP) + 1;
  }

  /**
   * Puts the regions side by side, each with its servers in a column. Returns their lower edge.
   * @type {(regions: Record<string, string[]>, top: number) => number}
   */
  #placeRegions(regions, top) {
    const [gap, inset] = [14, 4],
      pitch = (WIDTH - 2 + gap) / Object.keys(regions).length;
    this.regions = Object.entries(regions).map(([name, lanes], nth) => {
      const x = 1 + nth * pitch,
        w = pitch - gap - 2 * inset;
      let y = top + inset;
      for (const lane of lanes) {
        const panelHeights = this.#panelHeights(lane, w - 2 * PADDING),
          h = panelHeights.reduce((a, b) => a + b, HEADER + 2);
        this.cards[lane] = { x: x + inset, y, w, h, panelHeights };
        y += h + ROW_GAP;
      }
      return { name, lanes, x, y: top, w: pitch - gap, h: y - top };
    });
    return top + Math.max(...this.regions.map(it => it.h));
  }

  /** @type {(lane: string) => { tone: string, band: string }} */
  colour = lane => {
    const { stroke, fill } = IDENTITIES[this.callers.indexOf(lane)] ?? STATES.plain;
    return { tone: stroke, band: fill };
  };

  /** The picture after these moves. @type {(path: Move[]) => Picture} */
  draw(path) {
    const sheet = new Sheet(),
      { state } = frameAt(this.recording, path),
      rows = path.flatMap(it => it.rows);
    for (const { name, lanes, x, y, w, h } of this.regions) {
      const isDown = lanes.every(it => state[it].status === 'down'),
        style = isDown ? STATES.down : { fill: 'page', stroke: 'rule', width: 1.5 };
      sheet.rect('back', x, y, w, h, { ...style, r: 13 });
      const label = isDown ? `${name} is down` : name;
      sheet.text('text', x + w / 2, y + h - 13, label, { bold: true, anchor: 'middle' });
    }
    for (const { name, product } of this.recording.lanes) {
      const lane = state[name],
        card = this.cards[name];
      const isPromoted = !lane.follows && rows.some(it => it.text === `${name} is promoted`);
      const isPrimary = isPromoted || (!lane.follows && this.#startsAsPrimary(name));
      this.#card(sheet, name, isPromoted ? 'promoted' : product, lane, isPrimary);
      if (!lane.panels && this.callers.includes(name)) bubble(sheet, card, news(name, lane, rows));
      if (lane.follows) link(sheet, this.cards[lane.follows], card, Boolean(lane.isCut));
      const calls = path[path.length - 1].rows.filter(it => it.kind === 'call' && it.from === name);
      for (const callee of new Set([...calls.flatMap(it => it.to ?? []), ...(lane.awaits ?? [])])) {
        const dash = lane.awaits?.includes(callee) ? [3, 3] : [];
        arrow(sheet, route(card, this.cards[callee]), { stroke: this.colour(name).tone, dash });
      }
    }
    return { shapes: sheet.shapes(), width: WIDTH, height: this.height };
  }

  /** The way of each call and response in the last move. @param {Move[]} path */
  trips(path) {
    return path[path.length - 1].rows.flatMap(row => {
      const [from, to] = [this.cards[row.from], this.cards[row.to ?? '']];
      if (!from || !to) return [];
      const caller = row.kind === 'call' ? row.from : (row.to ?? '');
      const tone = isBad(row) ? 'bad' : this.colour(caller).tone;
      // `route` leads downwards, which is the direction of a call.
      if (from.y <= to.y) return [{ points: route(from, to), tone }];
      const [startX, startY, endX, endY] = route(to, from);
      return [{ points: [endX, endY, startX, startY], tone }];
    });
  }

  /** The picture in words. @type {(path: Move[]) => string} */
  describe(path) {
    return Object.entries(frameAt(this.recording, path).state)
      .flatMap(([name, it]) => [`${name} is ${it.status}`, ...(it.panels ?? []).map(describePanel)])
      .join('. ');
  }

  /** @type {(name: string, w: number) => number[]} */
  #panelHeights(name, w) {
    const area = { x: 0, y: 0, w, colour: this.colour };
    return this.recording.frames
      .map(({ state }) => state[name].panels ?? [])
      .map(panels => panels.map(it => drawPanel(new Sheet(), it, area) + 4))
      .reduce((most, heights) => most.map((it, nth) => Math.max(it, heights[nth])));
  }

  /** @type {(name: string) => boolean} */
  #startsAsPrimary(name) {
    // Its replica may be promoted before the first frame, and then only its name tells.
    if (stateNamed(name) === STATES.leader) return true;

    return Object.values(this.recording.frames[0].state).some(({ follows }) => follows === name);
  }

  /**
   * @type {(sheet: Sheet, name: string, product: string, lane: LaneState, isPrimary: boolean) =>
   * void}
   */
  #card(sheet, name, product, { status, panels }, isPrimary) {
    const { x, y, w, h, panelHeights } = this.cards[name],
      { tone, band } = isPrimary ? PRIMARY : this.colour(panels ? '' : name),
      fault = status === 'down' ? 'crashed' : status === 'paused' ? 'frozen' : '';
    const stopped = status === 'down' ? STATES.down : STATES.paused;
    const style = fault ? stopped : { fill: band };
    sheet.rect('back', x, y, w, h, { stroke: tone, ...style, r: 10 });
    if (status === 'down') cross(sheet, x + 16, y + 15, 5);
    else if (/^[A-Z]/.test(name)) person(sheet, x + 16, y + 15, tone);
    else {
      for (const dy of [8, 13, 18]) sheet.rect('front', x + 9, y + dy, 14, 4, { fill: tone, r: 2 });
    }
    sheet.text('text', x + 29, y + 15, name, { size: 13, bold: true });
    if (panels || !this.callers.includes(name)) {
      const ink = { size: 11, fill: status === 'down' ? 'bad' : 'muted', bold: Boolean(fault) };
      sheet.text('text', x + w - PADDING, y + 15, fault || product, { ...ink, anchor: 'end' });
    }
    const area = { x: x + PADDING, y: y + HEADER, w: w - 2 * PADDING, colour: this.colour };
    panels?.forEach((panel, nth) => {
      drawPanel(sheet, panel, area);
      area.y += panelHeights[nth];
    });
  }
}

/**
 * The latest thing that a client has learned, or the reason why it is stuck.
 * @type {(name: string, lane: LaneState, rows: Row[]) => { text: string, fill: string }}
 */
function news(name, { status, awaits }, rows) {
  if (status === 'down') return { text: 'crashed', fill: 'page' };
  if (status === 'paused') return { text: 'frozen', fill: 'page' };
  const last = rows.findLast(
    it => it.kind !== 'call' && !it.isLost && it.text !== 'BEGIN' && (it.to ?? it.from) === name,
  );
  if (awaits) {
    const text = last?.kind === 'wait' ? last.text : `waiting for ${awaits.join(', ')}`;
    return { text, fill: 'band-1' };
  }
  if (!last) return { text: 'ready', fill: 'page' };
  const call = rows.findLast(it => it.kind === 'call' && it.from === name);
  return { text: plain(last.text, call?.text ?? ''), fill: isBad(last) ? 'bad-band' : 'page' };
}

/**
 * Rewords a response so that it makes sense by itself. The call log keeps the exact text.
 * @type {(response: string, call: string) => string}
 */
const plain = (response, call) =>
  response
    .replace(/[{}"]/g, '')
    .replace(/^(ERROR \w+|WARNING):.*/, '$1')
    .replace(/^20\d /, '')
    .replace(/^COMMIT$/, 'committed')
    .replace(/^(INSERT|UPDAT|DELET)(?:E| 0) (\d+)$/m, (_, stem, count) =>
      `${stem.toLowerCase()}ed ${count} ${count === '1' ? 'row' : 'rows'}`)
    .replace(/^(\d+|OK|\(nil\)|‹.*›)$/, it => `${abbreviated(call).split(':')[0]} → ${it}`)
    .replaceAll('\n', '; ');

/** @type {(row: Row) => boolean} */
export const isBad = ({ kind, isWrong }) => isWrong || kind === 'error' || kind === 'fault';

/** @type {(sheet: Sheet, card: Card, news: { text: string, fill: string }) => void} */
function bubble(sheet, { x, y, w }, { text, fill }) {
  const [first, ...rest] = wrapped(text, w - 12, 12),
    lines = rest.length ? [first, rest.join(' ')] : [first],
    stroke = fill === 'bad-band' ? 'bad' : undefined;
  sheet.rect('bars', x + 4, y + HEADER, w - 8, 34, { fill, stroke, r: 7 });
  lines.forEach((line, nth) => {
    const middle = y + HEADER + 24 + 14 * nth - 7 * lines.length;
    sheet.text('text', x + w / 2, middle, fitted(line, w - 12), { anchor: 'middle' });
  });
}

/** The ends of an arrow between two cards. @type {(from: Card, to: Card) => number[]} */
function route(from, to) {
  if (from.y === to.y) {
    const y = from.y + Math.min(from.h / 2, HEADER + 31);
    return from.x < to.x ? [from.x + from.w, y, to.x, y] : [from.x, y, to.x + to.w, y];
  }
  /** @type {(x: number, card: Card) => number} */
  const within = (x, card) => Math.max(card.x + 30, Math.min(x, card.x + card.w - 30));
  const tip = within(from.x + from.w / 2, to);
  return [within(tip, from), from.y + from.h, tip, to.y];
}

/** The replication link. @type {(sheet: Sheet, from: Card, to: Card, isCut: boolean) => void} */
function link(sheet, from, to, isCut) {
  const points = route(from, to);
  if (isCut) cross(sheet, (points[0] + points[2]) / 2, points[1], 6);
  else arrow(sheet, points, { stroke: 'muted', width: 3 });
}

/**
 * A comic strip for readers without JavaScript: every frame of a walkthrough, or the start and one
 * ending of each version of a challenge.
 * @type {(recording: Recording) => Picture}
 */
export function recordedStill(recording) {
  const diagram = new Diagram(recording),
    sheet = new Sheet(),
    shapes = /** @type {Shape[]} */ ([]),
    margin = 24;
  const shown = recording.starts.flatMap(start => {
    const all = paths(recording, start);
    return recording.task ? [all[0], shortestWin(recording, start) ?? all[all.length - 1]] : all;
  });
  let y = margin;
  for (let first = 0; first < shown.length; first += 2) {
    const captions = shown.slice(first, first + 2).map((path, nth) => {
      const text = frameAt(recording, path).text.replaceAll('`', '');
      return wrapped(`${first + nth + 1}. ${text}`, WIDTH, 13);
    });
    const top = y + 18 * Math.max(...captions.map(it => it.length));
    captions.forEach((lines, nth) => {
      const x = margin + nth * (WIDTH + margin);
      lines.forEach((it, line) => sheet.text('text', x, y + 18 * line, it, { size: 13 }));
      shapes.push(...diagram.draw(shown[first + nth]).shapes.map(it => moved(it, x, top)));
    });
    y = top + diagram.height + margin;
  }
  const width = 2 * WIDTH + 3 * margin;
  sheet.text('text', width - margin, y, origin(recording), { fill: 'muted', anchor: 'end' });
  return { shapes: [...shapes, ...sheet.shapes()], width, height: y + margin };
}
