/**
 * Connects the events of a trace: the flight of each message, the clients' operations, and the
 * roles of each node.
 *
 * Nothing in a trace is trusted: a reference to an event that does not exist counts as missing.
 */
import {
  AGREE, CLIENT, COMPLETE, CRASH, DELIVER, DROP, DUPLICATE, FAULT_BEGIN, FAULT_END, INVOKE, NOTE,
  PAUSE, RESUME, ROLE, SEND, START, VIOLATED,
} from './trace.js';

export const FLYING = 0, ARRIVED = 1, LOST = 2;

/** How many flights share one entry of `reach`. */
const BLOCK = 256;

/** @type {(trace: Trace) => Run} */
export function linked(trace) {
  const { lanes, operations } = trace;
  const run = {
    trace,
    ...flights(trace),
    invoked: new Int32Array(operations.count).fill(-1),
    completed: new Int32Array(operations.count).fill(-1),
    asked: lanes.map(() => /** @type {number[]} */ ([])),
    roles: lanes.map(() => /** @type {Role[]} */ ([])),
    roleNames: /** @type {string[]} */ ([]),
    gaps: lanes.map(() => /** @type {Gap[]} */ ([])),
    troubles: /** @type {Trouble[]} */ ([]),
    broken: /** @type {number[]} */ ([]),
  };
  const faults = addSpans(run);
  run.troubles = trace.about.faults.length ? troubles(trace) : faults;
  run.troubles = run.troubles.filter(({ begin, text }) =>
    begin < trace.events.count && !/^(crash|pause) /.test(text));
  return run;
}

/** @type {(trace: Trace) => { flights: Flights, flightOf: Int32Array }} */
function flights({ events, messages }) {
  const { kind, cause, ref, lane, peer } = events;
  let sends = 0;
  for (let id = 0; id < events.count; id++) if (kind[id] === SEND) sends++;
  const flightOf = new Int32Array(events.count).fill(-1);
  const latest = new Int32Array(messages.count).fill(-1);
  const all = {
    count: 0,
    send: new Int32Array(sends),
    end: new Int32Array(sends).fill(-1),
    fate: new Uint8Array(sends),
    reach: new Int32Array(Math.ceil(sends / BLOCK)),
    copies: /** @type {Flights['copies']} */ ([]),
    lost: /** @type {number[]} */ ([]),
  };
  for (let id = 0; id < events.count; id++) {
    const what = kind[id];
    if (what > DUPLICATE) continue;
    if (what === SEND) {
      flightOf[id] = latest[ref[id]] = all.count;
      all.send[all.count++] = id;
      continue;
    }
    const from = cause[id];
    const flight = from >= 0 && kind[from] === SEND ? flightOf[from] : latest[ref[id]] ?? -1;
    if (flight < 0) continue;
    const send = all.send[flight];
    const isArrival = what === DELIVER;
    if ((isArrival ? peer[id] : lane[id]) !== lane[send]) continue;
    if ((isArrival ? lane[id] : peer[id]) !== peer[send]) continue;
    flightOf[id] = flight;
    if (what === DUPLICATE) continue;
    // A message is not lost if its second copy arrives.
    if (all.end[flight] < 0 || (isArrival && all.fate[flight] === LOST)) {
      all.end[flight] = id;
      all.fate[flight] = what === DROP ? LOST : ARRIVED;
    } else if (what === DELIVER) all.copies.push({ flight, end: id });
  }
  for (let flight = 0; flight < sends; flight++) {
    if (all.fate[flight] === LOST) all.lost.push(flight);
    const end = all.end[flight] < 0 ? events.count : all.end[flight];
    const block = Math.floor(flight / BLOCK);
    if (end > all.reach[block]) all.reach[block] = end;
  }
  return { flights: all, flightOf };
}

/**
 * The name of the node to which the next event sends a lie, if a note says so; or else null. This
 * is `Remark::Sent` in Rust.
 * @type {(note: string) => string | null}
 */
export const deceived = note => /^lies to ([^:]*): (?!withholds )/.exec(note)?.[1] ?? null;

/**
 * Whether the message of this `send` event is a lie: a note directly before it says so.
 * @type {(trace: Trace, send: number) => boolean}
 */
export function isLie({ events: { kind, lane, peer, ref }, texts, lanes }, send) {
  if (kind[send - 1] !== NOTE || lane[send - 1] !== lane[send]) return false;
  return deceived(texts.get(ref[send - 1])) === lanes[peer[send]]?.name;
}

/** Whether the trace was made from a history: it has no nodes. @type {(trace: Trace) => boolean} */
export const isHistory = ({ lanes }) => lanes.every(({ kind }) => kind === CLIENT);

/**
 * Whether a run has a story, and clients that send messages of their own, such as HTTP requests.
 * The message of a built-in client only repeats its operation.
 * @type {(trace: Trace) => boolean}
 */
export function isConversation({ about, lanes, events, bodies, operations }) {
  const { kind, lane, cause, ref } = events;
  const first = kind.findIndex((it, id) => it === SEND && lanes[lane[id]]?.kind === CLIENT);
  const body = first < 0 ? null : bodies.get(ref[first]);
  return about.story.some(({ event }) => event >= 0 && event < events.count) && body !== null
    && (kind[cause[first]] !== INVOKE || body !== operations.request.get(ref[cause[first]]));
}

/**
 * Calls `visit` for each flight that touches the events from `first` to `last`.
 * @type {(flights: Flights, first: number, last: number, visit: (flight: number) => void) => void}
 */
export function eachFlight({ count, send, end, reach }, first, last, visit) {
  const until = lowerBound(send, count, last + 1);
  const begin = lowerBound(send, count, first);
  for (let block = 0; block * BLOCK < begin; block++) {
    if (reach[block] < first) continue;
    const stop = Math.min(begin, (block + 1) * BLOCK);
    for (let flight = block * BLOCK; flight < stop; flight++) {
      if (end[flight] < 0 || end[flight] >= first) visit(flight);
    }
  }
  for (let flight = begin; flight < until; flight++) visit(flight);
}

/**
 * The first position in a sorted list for which `isBefore` is false.
 * @type {(count: number, isBefore: (at: number) => boolean) => number}
 */
export function bisect(count, isBefore) {
  let low = 0, high = count;
  while (low < high) {
    const middle = (low + high) >> 1;
    if (isBefore(middle)) low = middle + 1; else high = middle;
  }
  return low;
}

/** @type {(column: ArrayLike<number>, count: number, wanted: number) => number} */
export const lowerBound = (column, count, wanted) => bisect(count, at => column[at] < wanted);

/**
 * Adds the operations, roles, crashes and pauses. Returns the faults, for a file that lists none.
 * @type {(run: Run) => Trouble[]}
 */
function addSpans(run) {
  const { trace: { events, texts, operations }, invoked, completed, asked, roles, gaps } = run;
  const { count, kind, lane, ref, extra, at } = events;
  /** @type {(list: Span[], id: number) => void} */
  const close = (list, id) => {
    const last = list.at(-1);
    if (last && last.end === count) last.end = id;
  };
  /** @type {{ at: number, text: string }[]} */
  const epochs = [];
  /** @type {Map<number, string>} */
  const names = new Map();
  /** @type {Map<number, Trouble>} */
  const faults = new Map();
  for (let id = 0; id < count; id++) {
    const what = kind[id], here = lane[id];
    if (what < INVOKE) continue;
    if (what === VIOLATED) run.broken.push(id);
    if (what === INVOKE && ref[id] < operations.count) {
      invoked[ref[id]] = id;
      asked[here].push(ref[id]);
    } else if (what === COMPLETE && ref[id] < operations.count) completed[ref[id]] = id;
    else if (what === START || what === RESUME) close(gaps[here], id);
    else if (what === CRASH || what === PAUSE) {
      const isPause = what === PAUSE;
      if (!isPause) close(roles[here], id);
      close(gaps[here], id);
      const text = isPause ? '' : texts.get(ref[id]);
      gaps[here].push({ begin: id, end: count, text, isPause, lost: isPause ? 0 : extra[id] });
    } else if (what === ROLE) {
      close(roles[here], id);
      const epoch = epochs[here]?.at === at[id] ? `, ${epochs[here].text}` : '';
      const name = names.get(ref[id]) ?? texts.get(ref[id]);
      names.set(ref[id], name);
      roles[here].push({ begin: id, end: count, text: name + epoch, name });
    } else if (what === FAULT_BEGIN) {
      faults.set(ref[id], { begin: id, end: count, text: texts.get(extra[id]), cut: new Set() });
    } else if (what === FAULT_END) {
      const fault = faults.get(ref[id]);
      if (fault) fault.end = id;
    } else if (what === AGREE) {
      const text = epochOf(texts.get(ref[id]), texts.get(extra[id]));
      if (!text) continue;
      // A node reports its epoch just before or after its new role, at the same time.
      const role = roles[here].at(-1);
      if (role && at[role.begin] === at[id] && !role.text.includes(text)) role.text += `, ${text}`;
      epochs[here] = { at: at[id], text };
    }
  }
  run.roleNames = [...names.values()];
  return [...faults.values()];
}

/**
 * The epoch in a rule such as "one leader per term": `term 3`.
 * @type {(rule: string, fact: string) => string}
 */
function epochOf(rule, fact) {
  const name = / per (term|view|epoch|ballot|round)\b/.exec(rule);
  return name ? `${name[1]} ${fact.split(' ')[0]}` : '';
}

/**
 * The faults that the file lists.
 * @type {(trace: Trace) => Trouble[]}
 */
const troubles = ({ about: { faults }, events: { at, count } }) =>
  faults.map(({ begin, end, text, cut, at_ns, lasts_ns }) => ({
    begin: begin ?? lowerBound(at, count, at_ns),
    end: end ?? lowerBound(at, count, at_ns + lasts_ns),
    text,
    cut: new Set(cut.map(([from, to]) => `${from} ${to}`)),
  }));

/** By how much the node's clock is ahead. @type {(run: Run, id: number) => number} */
export function wrongBy({ trace: { about: { clocks }, events: { at, lane } } }, id) {
  const last = clocks.findLast(it => it.lane === lane[id] && it.at_ns <= at[id]);
  return last ? last.ahead_ns + (at[id] - last.at_ns) / 1e6 * last.rate_ppm : 0;
}
