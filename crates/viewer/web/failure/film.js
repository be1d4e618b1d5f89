/** A saved failure as a film, in the words of its exercise's `figure.txt`. */
import { complaint, pace, recorded } from '../stage/film.js';
import { INVOKE, readTrace } from '../trace.js';

const PEOPLE = ['Alice', 'Bob', 'Carol', 'Dave', 'Erin', 'Frank', 'Grace', 'Heidi'];

/** The shortest time that a failure takes to play, and the length of a frame. */
const PLAYBACK_MIN_MS = 7000;
const FRAME_MS = 16;

/**
 * These come before a lesson's defaults, which are too vague for someone who has to fix the bug.
 * @type {[string, string][]}
 */
const FINDINGS = [
  'ALWAYS-VIOLATED {n} breaks "{*rule}" * => {n} broke the rule “{rule}”',
  'COUNTER-WRONG * returned {a}, but * total {b}: {*why} => The final count is {a}, but it should be {b}: {why}',
  'LIVE-RUNAWAY * => The servers never stop sending messages',
].map(rule => ['say', rule]);

/**
 * The film ends with the finding that the terminal reported, because the rest of a run only lets
 * the cluster settle.
 * @type {(trace: ArrayBuffer, headers: [string, string][]) => Film}
 */
export function failureFilm(trace, headers) {
  const film = recorded(trace, [['names', clientNames(readTrace(trace))], ...headers, ...FINDINGS]);

  // A film sorts its findings by time, whereas a run lists the most severe one first.
  const [reported] = film.run.trace.about.findings;
  const finding = film.findings.find(it => it.sentence === reported.sentence);
  if (!finding) throw new Error('this run has no finding');

  return {
    ...film,
    finding,
    findings: [finding],
    header: { ...film.header, end: finding.at, quiet: lulls(film, finding.at) },
    calls: film.calls.filter(call => call.begin <= finding.at),
    flights: film.flights.filter(flight => flight.sent <= finding.at),
  };
}

/** @type {(film: Film) => string} */
export const findingInWords = film =>
  film.finding ? complaint(film, film.finding).replace(/\.$/, '') : '';

/**
 * A shrunk run can be over in a few milliseconds, so it has to be slowed down.
 * @type {(film: Film) => number}
 */
export function playbackSpeed(film) {
  let [time, played] = [0, FRAME_MS];
  while (time < film.header.end && played < PLAYBACK_MIN_MS) {
    time += FRAME_MS * pace(film, time);
    played += FRAME_MS;
  }
  return Math.min(1, played / PLAYBACK_MIN_MS);
}

/**
 * The spans in which no message, request or fault begins or ends. A tested run waits for seconds
 * before its final reads, which nobody wants to watch.
 * @type {(film: Film, end: number) => [from: number, to: number][]}
 */
function lulls({ flights, calls, beat, run }, end) {
  const { at } = run.trace.events;
  const times = [
    ...flights.flatMap(flight => [flight.sent, flight.gone]),
    ...calls.flatMap(call => [call.begin, call.end]),
    ...run.gaps.flat().flatMap(gap => [at[gap.begin], at[gap.end]]),
  ];
  const moments = [0, ...times.filter(time => time < end), end].sort((a, b) => a - b);

  return moments
    .slice(1)
    .flatMap((to, nth) => (to - moments[nth] > 2 * beat ? [[moments[nth], to]] : []));
}

/**
 * A `names` header for the clients, in the order of their first requests. A script can't name
 * them, because their numbers differ in every run.
 * @type {(trace: Trace) => string}
 */
function clientNames({ events, lanes }) {
  const clients = new Set();
  for (let id = 0; id < events.count; id++) {
    if (events.kind[id] === INVOKE) clients.add(lanes[events.lane[id]].name);
  }
  return [...clients].map((client, nth) => `${client} = ${PEOPLE[nth] ?? client}`).join('; ');
}
