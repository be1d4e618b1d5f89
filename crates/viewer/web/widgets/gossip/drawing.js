/** Draws a thousand servers, the messages of one round, and a bar for each round so far. */
import { svg } from '../frame.js';
import { between, label } from '../scene.js';
import { SERVERS, lastRound } from './model.js';

/**
 * @import { Child } from '../../dom.js'
 * @import { Spread } from './model.js'
 * @typedef {{ columns: number, across: number, down: number, size: number }} Grid
 */

const FIELD = { top: 34, height: 250 };
const CHART = { top: 310, height: 70 };
export const HEIGHT = CHART.top + CHART.height + 20;

const NARROW = 520;
/** When only this many servers lack the news, each of them is pointed out. */
const STRAGGLERS_MAX = 30;
/** More trails than this would hide the servers, so later rounds draw only a sample. */
const TRAILS_MAX = 32;
/** A lost message gets this far. */
const LOST_AT = 0.5;

/** @type {(width: number) => Grid} */
function gridFor(width) {
  const columns = width < NARROW ? 40 : 50;
  const across = width / columns;
  const down = FIELD.height / (SERVERS / columns);

  return { columns, across, down, size: Math.min(across, down) * 0.74 };
}

/** @type {(grid: Grid, server: number) => number[]} */
const centreOf = ({ columns, across, down }, server) => [
  ((server % columns) + 0.5) * across,
  FIELD.top + (Math.floor(server / columns) + 0.5) * down,
];

/**
 * The server at a point of the picture, if there is one.
 * @type {(width: number, x: number, y: number) => number | undefined}
 */
export function serverAt(width, x, y) {
  const { columns, across, down } = gridFor(width);
  const column = Math.min(columns - 1, Math.max(0, Math.floor(x / across)));
  const server = Math.floor((y - FIELD.top) / down) * columns + column;

  return server >= 0 && server < SERVERS ? server : undefined;
}

/**
 * `time` counts rounds: at 2.5, the messages of round 3 are halfway there.
 * @type {(run: Spread, time: number, width: number) => Child}
 */
export function drawSpread(run, time, width) {
  const grid = gridFor(width);
  const round = Math.floor(time);

  return [
    drawCounts(run.informed[round], width),
    drawServers(run, round, grid),
    drawMessages(run, time, grid),
    time === 0 && drawCallout(centreOf(grid, run.origin), width),
    drawChart(run, round, width),
  ];
}

/** @type {(informed: number, width: number) => Child} */
function drawCounts(informed, width) {
  const noun = informed === 1 ? 'server has' : 'servers have';
  const [known, unknown] = width < NARROW
    ? ['up to date', 'out of date']
    : [`${noun} the new price`, 'still on the old one'];

  /** @type {(count: number) => SVGElement} */
  const number = count => svg('tspan', { class: 'number' }, `${count.toLocaleString('en')} `);
  /** @type {(x: number, state: string) => SVGElement} */
  const key = (x, state) => svg('rect', { x, y: 8, width: 13, height: 13, rx: 3, class: state });

  return [
    key(2, 'informed'),
    label(21, 20, [number(informed), known]),
    key(width - 15, isStraggling(informed) ? 'straggler' : 'stale'),
    label(width - 21, 20, [number(SERVERS - informed), unknown], 'end'),
  ];
}

/** @type {(informed: number) => boolean} */
const isStraggling = informed => informed < SERVERS && SERVERS - informed <= STRAGGLERS_MAX;

/**
 * All the servers in one state are one path, because a thousand elements are slow to animate. Its
 * stroke rounds their corners.
 * @type {(run: Spread, round: number, grid: Grid) => Child}
 */
function drawServers({ heardIn, informed }, round, grid) {
  const staleClass = isStraggling(informed[round]) ? 'straggler' : 'stale';
  /** @type {Record<string, string>} */
  const paths = { [staleClass]: '', informed: '' };

  for (const [server, heard] of heardIn.entries()) {
    const [x, y] = centreOf(grid, server);
    const state = heard <= round ? 'informed' : staleClass;
    const side = grid.size - (state === 'stale' ? 5 : 3);
    paths[state] += `M${x - side / 2} ${y - side / 2}h${side}v${side}h${-side}z`;
  }

  return Object.entries(paths).map(([state, d]) => svg('path', { d, class: `servers ${state}` }));
}

/** @type {(run: Spread, time: number, grid: Grid) => Child} */
function drawMessages(run, time, grid) {
  if (time === lastRound(run)) return null;

  const round = Math.ceil(time);
  const progress = 1 - (round - time);
  const paths = { trails: '', messages: '', lost: '' };

  for (const { from, to, isLost } of run.messages[round].slice(-TRAILS_MAX)) {
    const [start, end] = [centreOf(grid, from), centreOf(grid, to)];
    const way = isLost ? Math.min(progress, LOST_AT) : progress;
    const [x, y] = start.map((value, axis) => between(value, end[axis], way));

    paths.trails += `M${start.join(' ')}L${x} ${y}`;
    if (isLost && way === LOST_AT) paths.lost += `M${x - 4} ${y - 4}l8 8m0 -8l-8 8`;
    else paths.messages += arrowhead(start, end, [x, y]);
  }

  return Object.entries(paths).map(([name, d]) => svg('path', { d, class: name }));
}

/** @type {(start: number[], end: number[], tip: number[]) => string} */
function arrowhead([x0, y0], [x1, y1], [x, y]) {
  const angle = Math.atan2(y1 - y0, x1 - x0);
  /** @type {(turn: number, length: number) => string} */
  const behind = (turn, length) =>
    `${x - length * Math.cos(angle + turn)} ${y - length * Math.sin(angle + turn)}`;

  return `M${behind(0, 3)}L${behind(0.3, 12)}L${behind(-0.3, 12)}z`;
}

/** @type {(centre: number[], width: number) => Child} */
function drawCallout([x, y], width) {
  const [wide, high] = [204, 26];
  const left = Math.min(Math.max(1, x - wide / 2), width - wide - 1);
  const top = y - 46 < FIELD.top ? y + 20 : y - 46;

  return svg('g', { class: 'callout' },
    svg('circle', { cx: x, cy: y, r: 13 }),
    svg('rect', { x: left, y: top, width: wide, height: high, rx: 8 }),
    label(left + wide / 2, top + 18, 'Only this server knows'));
}

/** @type {(run: Spread, round: number, width: number) => Child} */
function drawChart(run, round, width) {
  const step = width / run.informed.length;
  const bottom = CHART.top + CHART.height;
  const isRoomy = step >= 30;
  const numberEvery = isRoomy ? 1 : step >= 8 ? 5 : 10;
  const caption = width < NARROW ? 'Up to date' : 'Servers that know';

  // The rounds to come would give the result away before the reader has begun.
  const counts = round === 0 ? [1] : run.informed;

  const bars = counts.map((count, nth) => {
    const height = Math.max(1.5, (count / SERVERS) * CHART.height);
    const x = (nth + 0.5) * step;
    const box = { x: x - step * 0.4, y: bottom - height, width: step * 0.8, height };
    const tense = ['past', 'current', 'future'][Math.sign(nth - round) + 1];
    const hasLabel = isRoomy || tense === 'current';
    // The word "round" takes the place of the first numbers.
    const hasNumber = nth % numberEvery === 0 && x > 48;

    return svg('g', { class: `bar ${tense}` },
      svg('rect', box),
      hasLabel && label(Math.min(Math.max(x, 5), width - 17), box.y - 4, count),
      hasNumber && label(Math.min(x, width - 9), bottom + 14, nth));
  });

  return [
    label(0, CHART.top + 16, caption, 'caption'),
    svg('path', { d: `M0 ${bottom + 0.5}H${width}`, class: 'axis' }),
    label(0, bottom + 14, 'round', 'unit'),
    bars,
  ];
}
