/**
 * Logical clocks on the board, as a space-time diagram: a line for each node, a dot with the
 * counters for each tick, and an arrow for each message between two ticks.
 */
import { NAME, name } from './board-cells.js';
import { DELIVER } from './trace.js';
import { fitted, textWidth } from './text.js';
import { visible } from './words.js';

const ROW = 54,
  HEAD = 20,
  STEP = 22;

/** @type {(shape: any) => string} */
const written = shape =>
  !shape
    ? ''
    : shape.counters.length === 1
      ? `${Number(shape.counters[0])}`
      : `[${shape.counters.map(Number)}]`;

/**
 * The first clock stands above the dots, the second below.
 * @type {(run: Run, columns: Column[], width: number) => Block}
 */
export function clocks({ trace: { events }, flights, flightOf }, columns, width) {
  const shown = columns.slice(0, 2),
    nodes = shown[0].parts.map((_, node) => node);
  const ticks = nodes
    .flatMap(node =>
      [...new Set(shown.flatMap(({ parts }) => parts[node].events))].map(event => ({
        node,
        event,
        x: 0,
        texts: shown.map(({ parts }) => written(parts[node].at(event))),
      })),
    )
    .sort((a, b) => a.event - b.event);
  const free = nodes.map(() => 0);
  let last = -Infinity;
  for (const tick of ticks) {
    const half = Math.min(70, Math.max(...tick.texts.map(it => textWidth(it, 12, true))) / 2 + 3);
    tick.x = last = Math.max(free[tick.node] + half, free[tick.node] ? last + STEP : last);
    free[tick.node] = tick.x + half;
  }
  const byEvent = new Map(ticks.map(tick => [tick.event, tick]));
  const title = shown
    .map((it, nth) => `${nth ? 'below' : 'above'}: ${visible(it.name, 20)}`)
    .join(' · ');
  return {
    height: HEAD + nodes.length * ROW,
    draw(sheet, x, y, moment) {
      const past = ticks.filter(({ event }) => event <= moment.event);
      /** @type {(tick: typeof ticks[number]) => number} */
      const half = ({ texts }) =>
        Math.min(70, Math.max(...texts.map(it => textWidth(it, 12, true))) / 2);
      const shift = Math.max(
        0,
        ...past.slice(-nodes.length * 2).map(it => it.x + half(it) + NAME - width),
      );
      /** @type {(tick: { x: number, node: number }) => [number, number]} */
      const at = tick => [x + NAME + tick.x - shift, y + HEAD + (tick.node + 0.5) * ROW];
      sheet.text('text', x, y + 8, fitted(title, width), { fill: 'muted' });
      for (const node of nodes) {
        const middle = at({ x: 0, node })[1];
        name(sheet, x, middle, node, moment);
        sheet.lines('back', [x + NAME - 6, middle, x + width, middle], {
          stroke: 'rule',
          width: 2,
        });
      }
      for (const tick of past.filter(it => it.x - shift >= half(it) - 6)) {
        const [left, middle] = at(tick),
          isNew = tick.event > moment.since;
        const isArrival = events.kind[tick.event] === DELIVER && flightOf[tick.event] >= 0;
        const sent = isArrival
          ? byEvent.get(events.cause[flights.send[flightOf[tick.event]]])
          : null;
        if (sent && sent.node !== tick.node && sent.x >= shift) {
          sheet.lines('lines', [...at(sent), left, middle], { stroke: 'muted', width: 1.5 });
        }
        sheet.disc('front', left, middle, isNew ? 6 : 4, { fill: isNew ? 'ink' : 'muted' });
        tick.texts.forEach((text, nth) =>
          sheet.label(left, middle + (nth ? 15 : -15), fitted(text, 140, 12, !nth), { bold: !nth }),
        );
      }
    },
  };
}
