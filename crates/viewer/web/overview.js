/** The whole run as a strip: the numbers of events, losses, faults, and the part in view. */
import { h } from './dom.js';
import { paint } from './canvas.js';
import { lowerBound } from './links.js';
import { Sheet } from './sheet.js';
import { DROP } from './trace.js';

const HEIGHT = 40;

/** @type {(state: State, width: number) => Sheet} */
export function overview({ run, numbered }, width) {
  const { events: { at, kind, count } } = run.trace;
  const begin = at[0] ?? 0, scale = (width - 4) / Math.max(1, (at[count - 1] ?? 0) - begin);
  /** @type {(event: number) => number} */
  const x = event => 2 + (at[Math.min(event, count - 1)] - begin) * scale;
  const sheet = new Sheet(), all = new Float64Array(width), lost = new Float64Array(width);
  for (let id = 0; id < count; id++) {
    const column = x(id) | 0;
    if (column >= width) continue;
    all[column]++;
    if (kind[id] === DROP) lost[column]++;
  }
  for (const { begin, end } of run.troubles.slice(0, 500)) {
    sheet.rect('back', x(begin), 0, Math.max(2, x(end) - x(begin)), HEIGHT, { fill: 'grid' });
  }
  const most = Math.log1p(all.reduce((a, b) => Math.max(a, b), 1));
  for (const [counts, stroke] of /** @type {const} */ ([[all, 'edge'], [lost, 'bad']])) {
    const lines = [];
    for (let column = 0; column < width; column++) {
      const high = Math.max(2, Math.log1p(counts[column]) / most * (HEIGHT - 12));
      if (counts[column]) lines.push(column + 0.5, HEIGHT, column + 0.5, HEIGHT - high);
    }
    sheet.lines('lines', lines, { stroke });
  }
  for (const event of numbered) sheet.areas('text', pin(x(event)), 'ink');
  return sheet;
}

/** @type {(x: number) => number[]} */
const pin = x => [x - 4, 3, x + 4, 3, x, 10];

/** @type {Part} */
export function strip(state, colours) {
  const canvas = h('canvas', { 'aria-hidden': 'true', className: 'overview' });
  const view = h('div', { className: 'frame' });
  let width = 0, drawn = '';
  state.listeners.push(() => {
    width = canvas.parentElement?.clientWidth ?? 0;
    if (!width) return;
    const [from, to] = ends(state).map(part => 2 + part * (width - 4));
    view.style.left = `${from - 2}px`;
    view.style.width = `${Math.max(6, to - from + 4)}px`;
    const now = [width, state.finding, colours().page, state.run.trace.events.count].join();
    if (now === drawn) return;
    drawn = now;
    const scale = devicePixelRatio || 1;
    [canvas.width, canvas.height] = [Math.round(width * scale), HEIGHT * scale];
    const context = canvas.getContext('2d');
    context?.setTransform(scale, 0, 0, scale, 0, 0);
    const shapes = overview(state, width).shapes();
    if (context) paint(context, { shapes, width, height: HEIGHT }, colours());
  });
  /** @type {(event: PointerEvent) => void} */
  const drag = event => {
    const part = Math.min(1, Math.max(0, (event.offsetX - 2) / (width - 4)));
    const { at, count } = state.run.trace.events, span = at[count - 1] - at[0];
    state.centre(lowerBound(at, count, at[0] + part * span));
  };
  canvas.onpointerdown = event => {
    canvas.setPointerCapture(event.pointerId);
    drag(event);
  };
  canvas.onpointermove = event => { if (event.buttons) drag(event); };
  return h('div', { className: 'canvas strip' }, canvas, view);
}

/**
 * The part of the run's time that is in view, from 0 to 1.
 * @type {(state: State) => [number, number]}
 */
function ends({ axis, from, to, run: { trace: { events: { at, count } } } }) {
  const span = Math.max(1, at[count - 1] - at[0]);
  /** @type {(event: number) => number} */
  const part = event => (at[Math.min(count - 1, Math.max(0, event))] - at[0]) / span;
  if (axis.kind === 'time') return [Math.max(0, from / span), Math.min(1, to / span)];
  return [part(axis.event(from)), part(axis.event(to))];
}
