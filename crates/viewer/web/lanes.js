/** Draws the lanes: roles, crashes and pauses of nodes, and the operations of clients. */
import { spansOf } from './axis.js';
import { addNote, clipped, isLabelled } from './labels.js';
import { bisect, lowerBound } from './links.js';
import { LOOKS } from './looks.js';
import { Places } from './places.js';
import { fitted, textWidth } from './text.js';
import { CLIENT, NOTE, SYNCED, TIMER_FIRE } from './trace.js';
import { exchange, laneName, plural, visible } from './words.js';

/** The maximum number of events with marks, and of operations with texts beside them. */
const MARKS = 1500, TEXTS = 100;
/** Up to this number, each operation of a client has a bar of its own, however short it is. */
const FEW = 12;
/** A narrower bar has no room for a name. */
const SHORT = 48;

/**
 * Roles that mean the same have the same colour in every run.
 * @type {(run: Run, name: string) => string}
 */
function roleColour({ roleNames }, name) {
  const { roles, otherRoles } = LOOKS, [word] = name.toLowerCase().split(/\W/);
  return Object.hasOwn(roles, word) ? roles[word]
    : otherRoles[roleNames.indexOf(name) % otherRoles.length];
}

/** @type {Draw} */
export function addLanes(scene) {
  const { run, sheet, layout: { rows, rowOf }, left, right, first, last } = scene;
  // Names beside many short bars would hide the messages. The name of a bar that cannot be seen
  // would seem to belong to the next one.
  const least = !scene.axis.columns && last - first > MARKS ? SHORT : 1;
  for (const row of rows) {
    const { lane, y, half } = row;
    if (run.trace.lanes[lane].kind === CLIENT) {
      sheet.lines('back', [left, y, right, y], { stroke: 'rule' });
      rowOf.forEach((at, lane) => { if (rows[at] === row) addOperations(scene, row, lane); });
    } else {
      sheet.rect('bars', left, y - half, right - left, half * 2, { fill: 'panel', stroke: 'rule' });
      eachSpan(scene, run.roles[lane], ({ name }, x, width) => {
        const fill = roleColour(run, name);
        sheet.rect('bars', x, y - half, width, half * 2, { fill, stroke: 'rule' });
      });
      eachSpan(scene, run.gaps[lane], (gap, x, width) =>
        addGap(scene, row, gap, x, Math.max(3, width)));
      eachSpan(scene, run.roles[lane], ({ text }, x, width) => {
        if (width >= least) addName(scene, row, visible(text, 60), x, width);
      });
    }
  }
  addExchanges(scene);
}

/**
 * Visits the visible spans of a sorted list. Of several spans in one pixel, it visits the first.
 * @type {<S extends Span>(scene: Scene, spans: S[],
 * visit: (span: S, x: number, width: number) => void) => void}
 */
function eachSpan(scene, spans, visit) {
  let last = -1;
  const first = bisect(spans.length, at => spans[at].begin < scene.first) - 1;
  for (let at = Math.max(0, first); at < spans.length && spans[at].begin <= scene.last; at++) {
    const span = clipped(scene, spans[at].begin, spans[at].end);
    if (!span || (span[1] - span[0] < 1 && Math.floor(span[0]) === last)) continue;
    last = Math.floor(span[0]);
    visit(spans[at], span[0], span[1] - span[0]);
  }
}

/**
 * Writes the name of a bar, or of a part of it: inside if there is room, otherwise above or below.
 * In a story, a name is shortened only if it has no room there either.
 * @type {(scene: Scene, row: Row, text: string, x: number, width: number, fill?: string) => void}
 */
function addName(scene, { y, half }, text, x, width, fill = 'ink') {
  const above = y - half - 10, below = y + half + 10, style = { fill, bold: true };
  if (addInside(scene, text, x, y, width, { ...style, isWhole: scene.axis.columns !== null })) return;
  if (isLabelled(scene, [[x, above, 1], [x, below, 1]], text, style)) return;
  addInside(scene, text, x, y, width, style);
}

/**
 * A crash or a pause.
 * @type {(scene: Scene, row: Row, gap: Gap, x: number, width: number) => void}
 */
function addGap(scene, row, { isPause, lost }, x, width) {
  const { sheet, places } = scene, { y, half } = row, top = y - half, away = half + 10;
  sheet.rect('bars', x, top, width, half * 2, { fill: 'page' });
  if (width > 8) hatch(sheet, x, top, width, half * 2, isPause ? 'rule' : 'bad-band');
  sheet.rect('bars', x, top, width, half * 2, {
    stroke: isPause ? 'edge' : 'bad', dash: isPause ? [] : [4, 3],
  });
  addName(scene, row, isPause ? 'paused' : 'down', x, width, isPause ? 'ink' : 'bad');
  places.take(x, top, width, half * 2);
  const text = `${plural(lost, 'write')} lost`;
  if (lost) isLabelled(scene, [[x, y + away, 1], [x, y - away, 1]], text, { fill: 'bad' });
}

/**
 * Thin diagonal lines.
 * @type {(sheet: Scene['sheet'], x: number, y: number, w: number, h: number, stroke: string) =>
 * void}
 */
export function hatch(sheet, x, y, w, h, stroke) {
  const lines = [], step = Math.max(7, w / 300);
  for (let at = step; at < w + h; at += step) {
    const right = Math.min(at, w);
    lines.push(x + Math.max(0, at - h), y + Math.min(at, h), x + right, y + at - right);
  }
  sheet.lines('bars', lines, { stroke });
}

/**
 * Writes a text into a bar, beside the numbers in it. The text is shortened if it does not fit.
 * Returns false if there is no room.
 * @type {(scene: Scene, text: string, x: number, y: number, width: number,
 *   style: Ink & { ground?: string, isWhole?: boolean }) => boolean}
 */
export function addInside({ sheet, places }, text, x, y, width, style) {
  const taken = places.boxes.filter(box =>
    box[1] < y && y < box[3] && box[2] > x && box[0] < x + width).sort((a, b) => a[0] - b[0]);
  const wanted = textWidth(text, 12, style.bold) + 8;
  let best = x, most = 0, from = x;
  for (const [begin, , end] of [...taken, [x + width, 0, 0]]) {
    if (most < wanted && begin - from > most) [best, most] = [from, begin - from];
    from = Math.max(from, end);
  }
  const shown = fitted(text, most - 7, 12, style.bold), wide = textWidth(shown, 12, style.bold) + 6;
  if (!shown || (style.isWhole && shown !== text)) return false;
  if (style.ground) sheet.rect('front', best + 1, y - 7, wide, 14, { fill: style.ground, r: 2 });
  sheet.text('front', best + 4, y, shown, style);
  places.take(best, y - 8, wide + 2, 16);
  return true;
}

/**
 * Draws the operations of a lane. Neighbours that are too narrow for a text become one block.
 * @type {(scene: Scene, row: Row, lane: number) => void}
 */
function addOperations(scene, row, lane) {
  const { run, sheet, wrong, at: x, left, right } = scene, { y } = row;
  const asked = run.asked[lane], spans = spansOf(run, scene.axis, lane);
  const first = Math.max(0, bisect(asked.length, at => spans[at * 2] < scene.from) - 1);
  const end = bisect(asked.length, at => spans[at * 2] <= scene.to);
  const isFew = (end - first <= FEW && !row.isShared) || scene.axis.columns !== null;
  let block = 0, edge = -1;
  const finish = () => {
    if (edge > 0) sheet.rect('bars', block, y - 4, edge - block, 8, { fill: 'edge' });
  };
  for (let at = first; at < end; at++) {
    const operation = asked[at];
    const from = Math.max(left, x(spans[at * 2])), to = Math.min(right, x(spans[at * 2 + 1]));
    if (to < from || !isTold(scene, lane, operation)) continue;
    if (to - from >= 5 || isFew || wrong.has(operation)) {
      addOperation(scene, row, operation, from, Math.max(6, to - from));
      continue;
    }
    if (edge < 0 || from - edge >= 2) {
      finish();
      block = from;
    }
    edge = Math.max(to, from + 1);
  }
  finish();
}

/**
 * Whether a story shows an event of an operation.
 * @type {(scene: Scene, lane: number, operation: number) => boolean}
 */
function isTold({ run: { trace: { events }, invoked, completed }, axis }, lane, operation) {
  if (!axis.columns) return true;
  const shown = axis.columns.events, end = completed[operation], to = end < 0 ? events.count : end;
  for (let at = lowerBound(shown, shown.length, invoked[operation]); shown[at] <= to; at++) {
    if (events.lane[shown[at]] === lane) return true;
  }
  return false;
}

/** @type {(scene: Scene, row: Row, operation: number, x: number, width: number) => void} */
function addOperation({ run, sheet, places, wrong, spots, bars }, row, operation, x, width) {
  const { y, half } = row, isWrong = wrong.has(operation);
  sheet.rect('bars', x, y - half, width, half * 2, {
    r: width < 24 ? 0 : 3, dash: run.trace.operations.end[operation] ? [4, 3] : [],
    width: isWrong ? 2 : 1, fill: isWrong ? 'bad-band' : 'page', stroke: isWrong ? 'bad' : 'edge',
  });
  spots.push({ x, y, event: run.invoked[operation] });
  if (row.more) return;
  places.take(x, y - half, width, half * 2);
  bars.push({ operation, x, y, width, isWrong, isShared: row.isShared });
}

/** Writes requests and answers into their bars, or beside them. @type {Draw} */
function addExchanges(scene) {
  const { run, places, bars, marked } = scene, isCrowded = bars.length > TEXTS;
  // In a bar, only the numbers of events take room. They were placed first.
  const inside = { ...scene, places: new Places([]) };
  inside.places.boxes = places.boxes.slice(0, marked);
  bars.sort((a, b) => Number(b.isWrong) - Number(a.isWrong));
  for (const { operation, x, y, width, isWrong: bold, isShared } of bars) {
    if (isCrowded && !bold && width < 40) continue;
    const event = run.invoked[operation];
    const client = isShared ? `${laneName(run, run.trace.events.lane[event])}: ` : '';
    const text = client + exchange(run, operation);
    /** @type {Near} */
    const beside = [[x + width, y, 1], [x, y, -1]];
    if (addInside(inside, text, x, y, width, { bold, isWhole: true })) continue;
    if (!isCrowded && isLabelled(scene, beside, text, { bold })) continue;
    addInside(inside, text, x, y, width, { bold });
    // Where an operation only continues, its text is in the band above.
    const isNoted = bold && !isCrowded && scene.x(event) >= scene.left;
    if (isNoted) addNote(scene, beside, text, event);
  }
}

/** Remarks of the nodes, broken rules, timers and syncs. @type {Draw} */
export function addMarks(scene) {
  const { run, axis, x, first, last, layout: { rows, rowOf }, sheet, left, right } = scene;
  const { events: { kind, lane, ref }, texts } = run.trace, ticks = [];
  const shown = axis.columns ? new Set(axis.columns.items.map(({ event }) => event)) : null;
  /** @type {(id: number, before: string, fill: string) => void} */
  const add = (id, before, fill) => {
    const row = rows[rowOf[lane[id]]], at = x(id);
    if (!row || at < left || at > right) return;
    const text = `${before}“${visible(texts.get(ref[id]), 60)}”`;
    const above = row.y - row.half - 10, below = row.y + row.half + 10;
    sheet.disc('front', at, row.y - row.half, 3, { fill, stroke: 'page' });
    /** @type {Near} */
    const near = [[at, above, 1], [at, above, -1], [at, below, 1], [at, below, -1]];
    // A text may move to an edge of the picture only if it is then still above its event.
    if (right - at < textWidth(text)) near.push([right, above, -1]);
    if (at - left < textWidth(text)) near.push([left + 4, above, 1]);
    if (!isLabelled(scene, near, text, { fill }) && shown) addNote(scene, near, text, id);
  };
  const broken = run.broken.filter(id => id >= first && id <= last);
  for (const id of broken.slice(0, TEXTS)) add(id, 'breaks ', 'bad');
  for (const id of shown ?? []) if (kind[id] === NOTE) add(id, '', 'ink');
  if (shown || last - first > MARKS) return;
  for (let id = first; id <= last; id++) {
    const what = kind[id], row = rows[rowOf[lane[id]]];
    if (what === NOTE) add(id, '', 'ink');
    else if (row && (what === TIMER_FIRE || what === SYNCED) && x(id) >= left) {
      ticks.push(x(id), row.y + row.half, x(id), row.y + row.half - 5);
    }
  }
  sheet.lines('front', ticks, { stroke: 'edge', width: 1.5 });
}
