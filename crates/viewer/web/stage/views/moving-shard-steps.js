/** The order of events in the `moving-shard` view, as a numbered list and its marks. */
import { fitted } from '../../text.js';
import { isGone, nameOf } from '../film.js';
import { cargo, valueIn } from './moving-shard-state.js';

/** @import { Exchange, Step } from './moving-shard-state.js' */
/** @typedef {{ text: string, tone: string, number?: number, step?: Step }} Line */

export const LINES = 4;
export const LINE_HEIGHT = 23;

/** @type {(film: Film, value?: string) => string} */
export const valueName = (film, value) =>
  value === undefined ? 'empty' : (film.lesson.say(`value ${value}`) ?? value);

/**
 * The latest steps, followed by the latest request that no server has served yet.
 * @type {(film: Film, now: Now, steps: Step[], history: Exchange[]) => Line[]}
 */
export function latestLines(film, now, steps, history) {
  const past = steps.filter(({ event }) => event <= now.event);
  // A server that keeps resending its copy would push everything else off the list.
  const distinct = past.filter(({ kind }, nth) => kind !== 'send' || past[nth + 1]?.kind !== kind);
  /** @type {Line[]} */
  const lines = distinct.map((step, nth) =>
    ({ ...describe(film, now, step), number: nth + 1, step }));

  const served = past.flatMap(step => (step.kind === 'serve' ? step.exchange.id : []));
  const waiting = history.findLast(({ id, request: { sent } }) =>
    film.begin <= sent && sent <= now.time && !served.includes(id));
  if (waiting) lines.push({ text: `${waiting.request.text}: waiting…`, tone: 'muted' });

  return lines.slice(-LINES);
}

/** @type {(film: Film, now: Now, step: Step) => Line} */
function describe(film, now, step) {
  const name = nameOf(film, step.node);

  if (step.kind === 'send') {
    const value = valueName(film, cargo(film, step.move).value);
    const fate = isGone(film, step.move, now.time) ? ' (lost)' : '';
    return { text: `${name} sends a copy with ${value}${fate}`, tone: 'ink' };
  }

  if (step.kind === 'delete') {
    const { state, value } = step.copy;
    return state === 'lost'
      ? { text: `${name} deletes its copy with ${valueName(film, value)}`, tone: 'bad' }
      : { text: `${name} deletes its copy`, tone: 'ink' };
  }

  const { written, response } = step.exchange;
  const hasArrived = response !== undefined && response.ends <= now.time;
  if (written) {
    const text = `${name} saves ${valueName(film, written)}`;
    return hasArrived ? { text: `${text} ✓`, tone: 'green' } : { text, tone: 'ink' };
  }

  const text = `${name} returns ${valueName(film, response && valueIn(film, response))}`;
  const isWrong = hasArrived && film.findings.some(({ at }) => at === response.ends);
  return isWrong ? { text: `${text} ✗`, tone: 'bad' } : { text, tone: 'ink' };
}

/** @type {(sheet: Sheet, x: number, y: number, line: Line) => void} */
export function numberMark(sheet, x, y, { number, tone }) {
  sheet.disc('text', x, y, 10, { fill: 'page', stroke: tone, width: 2 });
  sheet.text('text', x, y, `${number}`, { size: 13, bold: true, fill: tone, anchor: 'middle' });
}

/** @type {(sheet: Sheet, room: { x: number, y: number, w: number }, lines: Line[]) => void} */
export function numberedList(sheet, { x, y, w }, lines) {
  for (const [nth, line] of lines.entries()) {
    const middle = y + (nth + 0.5) * LINE_HEIGHT;
    const text = fitted(line.text, w - 28, 14);

    if (line.number) numberMark(sheet, x + 11, middle, line);
    sheet.text('text', x + 28, middle, text, { size: 14, fill: line.tone });
  }
}
