/** Reads a film, and tells what is going on in it at any time. */
import { LOST, deceived, linked, lowerBound } from '../links.js';
import { partsOf, states } from '../states.js';
import { NOTE, TIMER_SET, readTrace } from '../trace.js';
import { visible } from '../words.js';
import { calls } from './calls.js';
import { listed, plain, readLesson } from './lesson.js';

/** In a run of the explorer, the time of a step. */
export const STEP = 1e6;
/** How long a lost message is still drawn, in beats. */
const AFTER_LOSS = 0.5;

/** Under a load, the time in which a change counts as new. */
const ROW = 1e8;
/** The longest time that a run under load takes to play, in milliseconds. */
const PLAYS_MAX = 25000;

/** A demo may end with a command to try next, but a lesson's reader has no terminal. */
const SUGGESTED_COMMAND = /: splitbrain .*$/;

/** The views that draw no messages. */
const SILENT = ['timeline', 'operations', 'transactions', 'hash-ring', 'people'];

/** The name of a timer or a message, without its fields. @type {(text: string) => string} */
export const firstWord = text => /^\w+/.exec(text)?.[0] ?? text;

/**
 * `set` has the values of the sliders that the reader has moved.
 * @type {(bytes: ArrayBuffer, set?: Play['set']) => Film}
 */
export function readFilm(bytes, set) {
  const length = new DataView(bytes).getUint32(0, true);
  const header = JSON.parse(new TextDecoder().decode(new Uint8Array(bytes, 4, length)));
  return film(header, readTrace(bytes.slice(4 + length)), set);
}

/**
 * A saved run that nobody can change, as a film. `lesson` has the headers that say how to draw it.
 * @type {(bytes: ArrayBuffer, lesson?: [string, string][]) => Film}
 */
export function recorded(bytes, lesson = []) {
  const trace = readTrace(bytes),
    { at, count } = trace.events;
  const names = trace.lanes.map(({ name }) => visible(name, 40));
  /** @type {Header['script']} */
  const script = {
    title: '',
    nodes: 0,
    loss: 0,
    latency: 0,
    quorum: null,
    show: [],
    hide: lesson.flatMap(([name, value]) => (name === 'hide' ? listed(value, ',') : [])),
    still: null,
    lesson,
  };
  const latency = trace.about.time === 'none' ? undefined : 5e6;
  return film({ end: at[count - 1] ?? 0, latency, requests: [], script, names }, trace);
}

/** @type {(header: Header, trace: Trace, set?: Play['set']) => Film} */
function film(header, trace, set) {
  const run = linked(trace),
    all = states(trace),
    { events, texts } = trace;
  const isStepped = header.latency === undefined,
    beat = isStepped ? 3 * STEP : header.load ? ROW : header.latency || STEP;
  /** @type {Map<string, number[]>} */
  const armed = new Map();
  for (let id = 0; id < events.count; id++) {
    if (events.kind[id] !== TIMER_SET) continue;
    const key = `${events.lane[id]} ${texts.get(events.ref[id])}`;
    (armed.get(key) ?? armed.set(key, []).get(key))?.push(id);
  }
  const lesson = readLesson(header, trace.lanes),
    paragraphs = told(header, lesson),
    findings = certain(run, header);
  const flights = between(run, all.nodes, beat, header, lesson);
  return {
    header,
    run,
    states: all,
    isStepped,
    beat,
    flights,
    paragraphs,
    armed,
    lesson,
    findings,
    finding: findings[0] ?? null,
    sliders: new Map(header.sliders?.map(({ name, usual }) => [name, set?.[name] ?? usual])),
    calls: calls(run, lesson),
    begin: paragraphs[0]?.from ?? 0,
  };
}

/**
 * @type {(run: Run, nodes: number, beat: number, header: Header, lesson: Lesson) => Flight[]}
 */
function between({ flights, trace }, nodes, beat, header, { say, words, isFigure }) {
  const { events, texts, labels, messages, bodies } = trace,
    all = [];
  /** @type {Map<string, string>} */
  const known = new Map();
  // No lesson explains a message's fields, so a figure only shows those that a rule has reworded.
  // In a saved run, they are the learner's own.
  const hasFields = !isFigure || header.names !== undefined;
  /** @type {(label: string, body: string) => string} */
  const worded = (label, body) => say(body) ?? words(hasFields ? plain(label, body) : label);
  /** @type {(label: string, body: string) => string} */
  const said = (label, body) =>
    known.get(body) ?? known.set(body, worded(label, body)).get(body) ?? '';
  for (let flight = 0; flight < flights.count; flight++) {
    const send = flights.send[flight],
      from = events.lane[send],
      to = events.peer[send];
    if (from >= nodes || to >= nodes || from === to) continue;
    const note = events.kind[send - 1] === NOTE ? texts.get(events.ref[send - 1]) : '';
    const message = events.ref[send],
      label = labels.get(messages.label[message]);
    const sent = events.at[send],
      ends = events.at[flights.end[flight]] ?? Infinity;
    const isLost = flights.fate[flight] === LOST;
    // A message that is lost as it leaves still goes half of its way.
    const gone = isLost ? (ends > sent ? ends : sent + beat / 2) + beat * AFTER_LOSS : ends;
    const isLie = deceived(note) === `n${to + 1}`;
    const isHidden = header.script.hide.includes(label);
    const text = isHidden ? '' : said(label, bodies.get(message) ?? label);
    all.push({
      from,
      to,
      label,
      text,
      message,
      sent,
      ends,
      gone,
      isLost,
      isLie,
      first: send,
      last: flights.end[flight],
      isHidden: !text,
    });
  }
  return all;
}

/** @type {(header: Header, lesson: Lesson) => Paragraph[]} */
function told({ paragraphs = [], told, end }, { isFigure }) {
  /** @type {Paragraph[]} */
  const all = [];
  for (const [from, written] of paragraphs) {
    const text = isFigure ? written.replace(SUGGESTED_COMMAND, '.') : written;
    const last = all.at(-1);
    if (last && text.startsWith('| ')) last.code.push(text.slice(2));
    else all.push({ from, to: Math.min(told ?? end, end), text, code: [] });
    if (last && last !== all.at(-1)) last.to = from;
  }
  return all;
}

/** @type {(run: Run, header: Header) => Film['findings']} */
function certain({ trace: { about, events, operations } }, { end, load, found_at: at }) {
  const [first] = about.findings;
  if (load && first) return [{ ...first, at: Math.min(at ?? end, end) }];
  const found = about.findings.map(finding => {
    const times = [
      ...finding.events.map(id => events.at[id]),
      ...finding.operations.map(id => operations.completed[id] || operations.invoked[id]),
    ];
    return {
      ...finding,
      at: times.length && !finding.id.startsWith('LIVE') ? Math.max(...times) : end,
    };
  });
  return found.sort((a, b) => a.at - b.at);
}

/** The last event up to this time. @type {(film: Film, time: number) => number} */
export const eventAt = (
  {
    run: {
      trace: { events },
    },
  },
  time,
) => lowerBound(events.at, events.count, Math.floor(time) + 1) - 1;

/** @type {<T extends Span>(spans: T[], event: number) => T[]} */
export const during = (spans, event) =>
  spans.filter(({ begin, end }) => begin <= event && event < end);

/** What is known about a node after an event. */
export function status(
  /** @type {Film} */ { run, header },
  /** @type {number} */ node,
  /** @type {number} */ event,
) {
  const [gap] = during(run.gaps[node], event);
  const faults = run.trace.about.faults.filter(
    ({ lane, begin, end }) =>
      lane === node && begin !== null && begin <= event && event < (end ?? Infinity),
  );
  const jumps = faults.map(({ fault }) => Number(fault?.clock?.fault?.jump ?? 0));
  return {
    isDown: Boolean(gap && !gap.isPause),
    isPaused: Boolean(gap?.isPause),
    isLying: faults.some(({ fault }) => fault?.lie),
    isSlow: faults.some(({ fault }) => fault?.slow),
    part: header.parts?.find(({ nodes }) => nodes.includes(node)),
    skew: jumps.reduce((a, b) => a + b, 0),
    role: during(run.roles[node], event)[0]?.name ?? '',
  };
}

/** What the figure calls a node. @type {(film: Film, node: number) => string} */
export const nameOf = ({ header, lesson }, node) =>
  lesson.words(header.names?.[node] ?? `n${node + 1}`);

/**
 * What a node shows of these shapes at an event, in the lesson's words: a line for each value,
 * and for each row of a table.
 * @type {(film: Film, node: number, event: number, names: string[]) => string[]}
 */
export function linesOf({ states: all, lesson: { say, words } }, node, event, names) {
  return names
    .flatMap(name => {
      const shape = event < all.end ? all.shape.get(name)?.[node].at(event) : null;
      if (shape?.kind === 'value') {
        return say(`${name}: ${shape.text}`) ?? words(`${name}: ${shape.text}`);
      }
      return shape?.kind !== 'table'
        ? []
        : shape.rows.map(
            row =>
              say(`${name} ${row?.[0]}: ${row?.[1]}`) ??
              words([row?.[0], row?.[1]].filter(Boolean).join(': ')),
          );
    })
    .flatMap(line =>
      line.startsWith('-') && !/^-\d/.test(line) ? line.slice(2).split(', ') : line,
    )
    .filter(Boolean);
}

/**
 * The part of its way that a message has gone.
 * @type {(film: Film, flight: Flight, time: number) => number}
 */
export function progress({ isStepped, beat }, { sent, ends, isLost }, time) {
  if (isLost && ends === sent) return Math.min(0.5, (time - sent) / beat);
  const age = Math.min(time, ends) - sent;
  if (!isStepped)
    return isLost || ends === Infinity ? Math.min(0.95, age / beat) : age / (ends - sent || 1);
  // A message of the explorer waits before its receiver until its step comes.
  const waits = 0.75 * (1 - Math.exp(-age / beat));
  return isLost ? waits : waits + (1 - waits) * Math.max(0, 1 - (ends - time) / STEP);
}

/**
 * Whether a message is drawn as lost.
 * @type {(film: Film, flight: Flight, time: number) => boolean}
 */
export const isGone = ({ beat }, { isLost, ends, gone }, time) =>
  isLost && time >= Math.max(ends, gone - beat * AFTER_LOSS);

/** The links that are cut, each as `from to`. @type {(film: Film, event: number) => Set<string>} */
export const cuts = ({ run }, event) =>
  new Set(during(run.troubles, event).flatMap(({ cut }) => [...cut]));

/**
 * The timers of a node that are set, the next one first, each with the part of its time that is
 * left.
 * @type {(film: Film, node: number, time: number) =>
 * { name: string, left: number, rest: number }[]}
 */
export function timers(film, node, time) {
  const {
      header,
      states: all,
      armed,
      run: {
        trace: { events },
      },
    } = film,
    event = eventAt(film, time);
  const hidden = [...header.script.hide, ...(header.hidden ?? [])];
  if (event >= all.end || status(film, node, event).isDown) return [];
  return partsOf(all.timer, node, event)
    .filter(({ name }) => !hidden.includes(firstWord(name)))
    .map(({ name }) => {
      const sets = armed.get(`${node} ${name}`) ?? [],
        set = sets[lowerBound(sets, sets.length, event + 1) - 1];
      const span = events.extra[set] || 1,
        rest = set === undefined ? span : events.at[set] + span - time;
      return { name, left: Math.min(1, Math.max(0, rest / span)), rest };
    })
    .sort((a, b) => a.rest - b.rest);
}

/** The contents of a message. @type {(film: Film, flight: Flight) => string} */
export const body = ({ run }, { message }) => run.trace.bodies.get(message) ?? '';

/** The messages that are drawn at this time. @type {(film: Film, time: number) => Flight[]} */
export const flying = ({ flights }, time) =>
  flights.filter(({ sent, gone, isHidden }) => sent <= time && time < gone && !isHidden);

/**
 * How much of the film's time passes in a millisecond.
 * @type {(film: Film, time: number) => number}
 */
export function pace(film, time) {
  const {
    header: { quiet = [], calm_from: calm = Infinity, load, end },
    beat,
    isStepped,
  } = film;
  if (load) return Math.max(1e6, end / PLAYS_MAX);
  if (isStepped) return STEP / (quiet.some(([from, to]) => from <= time && time < to) ? 12 : 220);

  // A lull passes quickly, and slows down towards its end so that no frame overshoots it.
  const lull = quiet.find(([from, to]) => from <= time && time < to);
  if (lull) return Math.max(beat / 100, (lull[1] - time) / 120);

  const paragraph = film.paragraphs.find(({ to }) => time < to),
    { views } = film.lesson;
  // Without messages to follow, a paragraph takes two seconds, or more if it is long.
  if (paragraph && views.length && views.every(({ name }) => SILENT.includes(name)))
    return Math.min(4e5, Math.max(1e3, (paragraph.to - paragraph.from) / 2000));
  return (beat / 700) * (time > calm + beat * 15 ? 40 : flying(film, time).length ? 1 : 7);
}

/**
 * A finding as a sentence, in the words of the lesson.
 * @type {(film: Film, finding: Finding) => string}
 */
export function complaint({ lesson: { say, words } }, { id, sentence }) {
  const text = say(`${id} ${sentence}`) ?? words(sentence.replace(/(\d)\.\d+ms/g, '$1ms'));
  return /^[a-z]+\b/.test(text) ? text[0].toUpperCase() + text.slice(1) : text;
}
