/** The strip below the picture: the play button, the chart that scrubs the run, and the legend. */
import { fill, h, set } from '../dom.js';
import { Sheet } from '../sheet.js';
import { drawing } from '../stage/drawing.js';
import { chart, readout } from './chart.js';
import { drawCrown, drawQueue } from './machines.js';
import { SECOND } from './numbers.js';
import { drawMark } from './requests.js';
import { surface } from './surface.js';
import { button } from './widgets.js';

/**
 * @import { Game } from './game.js'
 * @import { Playback } from './playback.js'
 * @import { Mark } from './requests.js'
 */

/** @type {[Mark, string][]} */
const MARKS = [
  ['read', 'read'], ['write', 'write'], ['photo', 'photo'], ['delivery', 'delivery'],
  ['ok', 'on time'], ['slow', 'slow'], ['failed', 'failed'], ['wrong', 'wrong data'],
];
/** The shortest time for which an event is announced. */
const ANNOUNCEMENT = 2.5 * SECOND;

/** @type {(game: Game, playback: Playback, theme: string) => HTMLElement} */
export function timeline(game, playback, theme) {
  const { canvas, redraw } = surface(theme, (width, height) =>
    game.report && chart(game.report, playback.time, width, height));
  const play = button('', () => playback.toggle(), { className: 'play' }),
    slider = h('input', { type: 'range', step: 0.25, 'aria-label': 'Time in seconds' }),
    caption = h('p', { className: 'readout' }),
    key = h('p', { className: 'legend' });
  slider.addEventListener('input', () => playback.seek(slider.valueAsNumber * SECOND, false));
  slider.addEventListener('pointerdown', () => playback.seek(playback.time, false));
  game.listeners.push(() => fill(key, game.report && legend(game.report)));
  playback.listeners.push(() => {
    const { report, time, isPlaying } = playback;
    if (!report) return;
    const event = report.events.findLast(({ at }) => at <= time && time < at + ANNOUNCEMENT);
    redraw();
    set(play, 'ariaLabel', isPlaying ? 'Pause' : 'Play');
    set(play.dataset, 'time', `${Math.floor(time / SECOND)} s`);
    set(slider, 'max', `${report.duration / SECOND}`);
    set(slider, 'valueAsNumber', Math.round((time / SECOND) * 4) / 4);
    set(caption, 'textContent', event?.text ?? readout(report, time));
    caption.classList.toggle('event', Boolean(event));
  });
  const scrubber = h('div', { className: 'scrubber' }, canvas, slider);
  return h('div', { className: 'timeline' }, caption, play, scrubber, key);
}

/** @param {Scaling.Report} report */
function legend({ requests, traffic, board }) {
  const used = new Set([
    ...requests.map(request => request.kind),
    ...traffic.flatMap(counts => Object.entries(counts).map(([name, rate]) => rate && name)),
  ]);
  return [
    MARKS.filter(([mark]) => used.has(mark)).map(([mark, label]) =>
      entry(label, sheet => drawMark(sheet, { x: 7, y: 7, mark }, 5))),
    used.has('retries') && entry('retries', sheet => sheet.rect('bars', 2, 2, 10, 10, { fill: 'edge' })),
    entry('queued', sheet => drawQueue(sheet, { x: 0, y: 14, w: 14, h: 0, lane: 12 }, 20)),
    board.machines.some(it => it.tier === 'database') &&
      entry('primary', sheet => drawCrown(sheet, 2, 11, false)),
    h('span', null, 'Dots are a slowed-down sample.'),
  ];
}

/** @type {(label: string, draw: (sheet: Sheet) => void) => HTMLElement} */
function entry(label, draw) {
  const sheet = new Sheet();
  draw(sheet);
  const icon = drawing({ shapes: sheet.shapes(), width: 14, height: 14 }, label);
  return h('span', { 'aria-hidden': 'true' }, icon, label);
}
