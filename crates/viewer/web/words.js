/**
 * The texts of the page: times, numbers, and what happens in an event.
 *
 * The nodes under test chose many of these texts. So each passes through `visible`: a character
 * without a glyph, or one that turns its neighbours around, is shown as its number.
 */
import {
  AGREE, COMPLETE, CRASH, DELIVER, DROP, DUPLICATE, FAULT_BEGIN, FAULT_END, INVOKE, NOTE, PAUSE,
  REACHED, RESUME, ROLE, SEND, START, SYNC, SYNCED, TIMER_FIRE, TIMER_SET, VIOLATED,
} from './trace.js';
import { isConversation, isLie, LOST } from './links.js';

const HIDDEN = new RegExp('[\\0-\\x1f\\x7f-\\x9f\\xad\\u0300-\\u036f\\u0483-\\u0489\\u0591-\\u05bd'
  + '\\u0610-\\u061c\\u064b-\\u065f\\u115f\\u1160\\u17b4\\u17b5\\u180b-\\u180f\\u1ab0-\\u1aff'
  + '\\u1dc0-\\u1dff\\u200b-\\u200f\\u2028-\\u202e\\u2060-\\u206f\\u20d0-\\u20ff\\u3164'
  + '\\ue000-\\uf8ff\\ufe00-\\ufe0f\\ufe20-\\ufe2f\\ufeff\\uffa0\\ufff0-\\uffff'
  + '\\u{1d173}-\\u{1d17a}\\u{e0000}-\\u{10ffff}]', 'gu');
/** @type {Palette} */
const SPELT = { '\n': '\\n', '\t': '\\t', '\r': '\\r' };

/**
 * The text as a person can see it, at most `most` characters of it.
 * @type {(text: string, most?: number) => string}
 */
export function visible(text, most = 200) {
  const isLong = text.length > most;
  const cut = isLong ? text.slice(0, most - 1).replace(/[\ud800-\udbff]$/, '') : text;
  const spelt = cut.replace(HIDDEN, it => SPELT[it] ?? `\\u{${it.codePointAt(0)?.toString(16)}}`);
  return isLong ? `${spelt}…` : spelt;
}

/** The same for a text of several lines. @type {(text: string, most: number) => string} */
export const visibleLines = (text, most) =>
  text.slice(0, most).split('\n').map(line => visible(line, most)).join('\n')
  + (text.length > most ? '…' : '');

/**
 * An instant or a duration, as in the program's other texts: `620ms`, `4.12ms`, `15.02s`.
 * @type {(nanos: number) => string}
 */
export function clock(nanos) {
  if (nanos < 0) return `−${clock(-nanos)}`;
  if (nanos >= 1e10) return `${+(Math.floor(nanos / 1e6) / 1e3).toFixed(3)}s`;
  const step = nanos < 1e7 ? 1e4 : 1e5;
  return `${+(Math.floor(nanos / step) * step / 1e6).toFixed(3)}ms`;
}

/** @type {(number: number) => string} */
export const count = number => number.toLocaleString('en');

/** `1 message`, `2 messages`. @type {(number: number, one: string) => string} */
export const plural = (number, one) => `${count(number)} ${one}${number === 1 ? '' : 's'}`;

/**
 * The time of an event. The steps of the explorer have none, only numbers.
 * @type {(run: Run, id: number) => string}
 */
export const when = ({ trace: { about, events } }, id) => instant(about.time, events.at[id]);

/** @type {(kind: string, nanos: number) => string} */
export const instant = (kind, nanos) =>
  kind === 'none' ? `step ${Math.round(nanos / 1e6)}` : clock(nanos);

/** @type {(run: Run, lane: number) => string} */
export const laneName = ({ trace: { lanes } }, lane) => visible(lanes[lane]?.name ?? '?', 14);

/** The type of a message. @type {(run: Run, message: number) => string} */
export const label = ({ trace: { labels, messages } }, message) =>
  visible(labels.get(messages.label[message]), 40);

const REASONS = ['lost', 'cut off', 'receiver down', 'no such node'];

/** Why a message was lost. @type {(run: Run, drop: number) => string} */
export const reason = ({ trace: { events } }, drop) => REASONS[events.extra[drop]] ?? 'lost';

/**
 * The request and the answer in one short text: `read x → 7`.
 * @type {(run: Run, operation: number) => string}
 */
export function exchange({ trace, flights }, operation) {
  const { operations } = trace;
  if (operation >= operations.count) return '?';
  const request = visible(operations.request.get(operation), 60);
  const answer = visible(operations.answer.get(operation), 60);
  switch (operations.end[operation]) {
    case 0:
      if (answer) return `${request} → ${answer}`;
      // A tick would look like a passed check, even on a charge that took effect twice.
      return flights.count && isConversation(trace) ? `${request} → acknowledged` : `${request} ✓`;
    case 1: return answer ? `${request} ✗ ${answer}` : `${request} ✗`;
    default: return `${request} → ?`;
  }
}

/**
 * What happens in an event, without the name of its lane.
 * @type {(run: Run, id: number) => string}
 */
export function told(run, id) {
  const { trace: { events, texts, operations }, flights, flightOf } = run;
  const ref = events.ref[id], extra = events.extra[id], peer = laneName(run, events.peer[id]);
  const text = () => visible(texts.get(ref), 300);
  switch (events.kind[id]) {
    case SEND: {
      const flight = flightOf[id];
      const isLost = flight >= 0 && flights.fate[flight] === LOST;
      const why = isLost ? `: ${reason(run, flights.end[flight])}` : '';
      return `sends ${label(run, ref)} to ${peer}${isLie(run.trace, id) ? ', a lie' : ''}${why}`;
    }
    case DELIVER: return `receives ${label(run, ref)} from ${peer}`;
    case DROP: return `${label(run, ref)} never reaches ${peer}: ${reason(run, id)}`;
    case DUPLICATE: return `${label(run, ref)} to ${peer} is duplicated by the network`;
    case TIMER_SET: return `sets timer ${text()} to ${clock(extra)}`;
    case TIMER_FIRE: return `timer ${text()} expires`;
    case INVOKE: {
      const node = operations.node[ref], whom = run.trace.lanes[node] ? laneName(run, node) : '';
      return `asks${whom && ` ${whom}`}: ${visible(operations.request.get(ref), 300)}`;
    }
    case COMPLETE: return `${operations.end[ref] === 2 ? 'gives up' : 'gets a response'}: `
      + exchange(run, ref);
    case SYNC: return `syncs ${plural(extra, 'write')}`;
    case SYNCED: return `${plural(extra, 'write')} durable`;
    case START:
      return run.gaps[events.lane[id]].some(gap => gap.end === id) ? 'restarts' : 'starts';
    case CRASH: return `crashes: ${text()}${extra ? `, ${plural(extra, 'write')} lost` : ''}`;
    case PAUSE: return 'pauses';
    case RESUME: return 'resumes';
    case FAULT_BEGIN: return visible(texts.get(extra), 300);
    case FAULT_END: return `${faultText(run, ref)} ends`;
    case NOTE: return `“${text()}”`;
    case ROLE: return `becomes ${text()}`;
    case VIOLATED: return `breaks the rule “${text()}”`;
    case REACHED: return `reaches “${text()}”`;
    case AGREE: return `reports for “${text()}”: ${visible(texts.get(extra), 60)}`;
    default: return '?';
  }
}

/** @type {(run: Run, injection: number) => string} */
function faultText({ trace: { about } }, injection) {
  const fault = about.faults.find(it => it.injection === injection);
  return fault ? visible(fault.text, 300) : 'the fault';
}

/** Whether the event needs no lane in its sentence. @type {(kind: number) => boolean} */
const isOfNobody = kind => kind === FAULT_BEGIN || kind === FAULT_END || kind === DUPLICATE
  || kind === DROP;

/** The event as a sentence. @type {(run: Run, id: number) => string} */
export function sentence(run, id) {
  const { lane, kind } = run.trace.events;
  if (!isOfNobody(kind[id])) return `${laneName(run, lane[id])} ${told(run, id)}`;
  return kind[id] === DROP ? `${laneName(run, lane[id])}: ${told(run, id)}` : told(run, id);
}
