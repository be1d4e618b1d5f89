/** Draws a run's traffic over time, stacked by outcome, with its events and the playhead. */
import { Sheet } from '../sheet.js';
import { fitted } from '../text.js';
import { firstFitting } from './machines.js';
import { compact, duration } from './numbers.js';
import { TIERS } from './tiers.js';

const OUTCOMES = /** @type {const} */ ([
  ['ok', 'green'], ['slow', 'amber'], ['failed', 'bad'], ['wrong', 'ink'], ['retries', 'edge'],
]);
/** The height of the row of event labels. */
const TOP = 17;

/** @type {(interval: Scaling.Report['traffic'][number]) => number} */
const total = ({ ok, slow, failed, wrong }) => ok + slow + failed + wrong;

/** @type {(report: Scaling.Report, time: number, width: number, height: number) => Picture} */
export function chart(report, time, width, height) {
  const { traffic, events, interval } = report,
    sheet = new Sheet(),
    peak = Math.max(1, ...traffic.map(counts => total(counts) + counts.retries)),
    xOf = (/** @type {number} */ at) => (at / report.duration) * width;
  traffic.forEach((counts, nth) => {
    let y = height;
    for (const [outcome, fill] of OUTCOMES.filter(([name]) => counts[name])) {
      // Even one wrong response can lose a level, so it must be visible.
      const size = Math.max(1.5, (counts[outcome] / peak) * (height - TOP - 4));
      sheet.rect('bars', xOf(nth * interval), (y -= size), xOf(interval) - 1, size, { fill });
    }
  });
  events.forEach(({ at, until, text, machines }, nth) => {
    const x = xOf(at),
      room = xOf(events[nth + 1]?.at ?? report.duration) - x - 8;
    sheet.rect('back', x, 0, xOf(until) - x, height, { fill: 'grid' });
    sheet.lines('front', [x, 0, x, height], { stroke: 'ink', dash: [3, 2] });
    const tier = report.day || !machines.length ? '' : TIERS[report.board.machines[machines[0]].tier].short,
      label = tier ? firstFitting([text, `✕ ${tier}`, '✕'], room) : fitted(text, room);
    sheet.text('text', x + 4, 8, label);
  });
  const x = Math.max(5, Math.min(width - 5, xOf(time)));
  sheet.rect('front', x - 2, TOP, 4, height, { fill: 'ink', stroke: 'page' });
  sheet.disc('front', x, TOP + 3, 5, { fill: 'ink', stroke: 'page' });
  return { width, height, shapes: sheet.shapes() };
}

/** The chart's values at the playhead. @type {(report: Scaling.Report, time: number) => string} */
export function readout({ traffic, interval }, time) {
  const now = traffic[Math.min(traffic.length - 1, Math.floor(time / interval))],
    retries = now.retries ? ` + ${compact(now.retries)} retries/s` : '',
    latency = now.p99 ? ` · read p99: ${duration(now.p99)}` : '';
  return `${compact(total(now))} requests/s${retries}${latency}`;
}
