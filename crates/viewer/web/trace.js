/**
 * Reads a trace file into typed arrays. docs/internals/formats/traces.md describes the format.
 *
 * A file may be cut short or damaged. It is then read up to the first bad chunk. Texts and bodies
 * stay bytes until somebody looks at them: a run can have a million.
 */

/** The kinds of events, by their number in the file. */
export const KINDS = [
  'send', 'deliver', 'drop', 'duplicate', 'timer_set', 'timer_fire', 'invoke', 'complete', 'sync',
  'synced', 'start', 'crash', 'pause', 'resume', 'fault_begin', 'fault_end', 'note', 'role',
  'violated', 'reached', 'agree',
];

export const SEND = 0, DELIVER = 1, DROP = 2, DUPLICATE = 3, TIMER_SET = 4, TIMER_FIRE = 5;
export const INVOKE = 6, COMPLETE = 7, SYNC = 8, SYNCED = 9, START = 10, CRASH = 11, PAUSE = 12;
export const RESUME = 13, FAULT_BEGIN = 14, FAULT_END = 15, NOTE = 16, ROLE = 17, VIOLATED = 18;
export const REACHED = 19, AGREE = 20;

export const NODE = 0, CLIENT = 1, SERVICE = 2;

/** No lane has this number. */
export const NOBODY = 65535;

const decoder = new TextDecoder();

/** Texts of a file, decoded when they are asked for. */
export class Texts {
  count = 0;

  /** @param {Uint8Array} bytes @param {number} room */
  constructor(bytes, room) {
    this.bytes = bytes;
    this.begin = new Int32Array(room);
    this.end = new Int32Array(room);
  }

  /** The text with this number; `?` if there is none. @param {number} index */
  get(index) {
    if (!(index >= 0 && index < this.count)) return '?';
    return decoder.decode(this.bytes.subarray(this.begin[index], this.end[index]));
  }
}

/** The bodies of the messages. Their chunks are checked when somebody looks at a body. */
export class Bodies {
  /** @type {Chunk[]} */
  chunks = [];
  count = 0;
  size = 0;
  /** @type {{ chunk: Chunk, texts: Texts } | null} */
  open = null;

  /** @param {Uint8Array} bytes */
  constructor(bytes) {
    this.bytes = bytes;
  }

  /** The body of this message; null if the file has none. @param {number} message */
  get(message) {
    const chunk = this.chunks.findLast(({ first }) => first <= message);
    if (!chunk || message >= chunk.first + chunk.count) return null;
    if (this.open?.chunk !== chunk) {
      const texts = new Texts(this.bytes, chunk.count), from = new Reader(this.bytes, chunk);
      if (isIntact(this.bytes, chunk)) {
        while (!from.isBad && texts.count < chunk.count) from.text(texts);
      }
      this.open = { chunk, texts };
    }
    const { texts } = this.open, index = message - chunk.first;
    return index < texts.count ? texts.get(index) : null;
  }
}

/** Reads numbers and texts. Past the end it reads 0, and `isBad` is set. */
class Reader {
  isBad = false;
  /** The message of the `send` event before. */
  sent = -1;

  /** @param {Uint8Array} bytes @param {{ at: number, end: number }} part */
  constructor(bytes, { at, end }) {
    this.bytes = bytes;
    this.at = at;
    this.end = end;
  }

  number() {
    // Most numbers are one byte.
    const first = this.bytes[this.at];
    if (first < 128 && this.at < this.end) {
      this.at++;
      return first;
    }
    let value = 0;
    for (let scale = 1; scale < 2 ** 56 && this.at < this.end; scale *= 128) {
      const byte = this.bytes[this.at++];
      value += (byte & 127) * scale;
      if (byte < 128 && value <= Number.MAX_SAFE_INTEGER) return value;
    }
    this.isBad = true;
    return 0;
  }

  /** @param {Texts} texts */
  text(texts) {
    const length = this.number(), begin = this.at;
    if (length > this.end - begin) this.isBad = true;
    if (this.isBad) return;
    this.at += length;
    texts.begin[texts.count] = begin;
    texts.end[texts.count++] = this.at;
  }
}

/**
 * For each tag: how many rows there are, and how to read the next one.
 * @type {Record<string, [(trace: Trace) => number, ((from: Reader, trace: Trace) => void) | null]>}
 */
const ROWS = {
  LANE: [({ lanes }) => lanes.length, (from, { lanes }) => {
    const kind = from.number(), names = new Texts(from.bytes, 1);
    from.text(names);
    lanes.push({ name: names.get(0), kind });
  }],
  TEXT: [({ texts }) => texts.count, (from, { texts }) => from.text(texts)],
  LABL: [({ labels }) => labels.count, (from, { labels }) => from.text(labels)],
  MESG: [({ messages }) => messages.count, (from, { messages }) => {
    messages.label[messages.count++] = from.number();
  }],
  OPER: [({ operations }) => operations.count, (from, { operations }) => {
    const at = operations.count++;
    operations.end[at] = from.number();
    operations.process[at] = from.number();
    operations.node[at] = from.number();
    operations.invoked[at] = from.number();
    const lasted = from.number();
    operations.completed[at] = lasted ? operations.invoked[at] + lasted - 1 : NaN;
    from.text(operations.request);
    from.text(operations.answer);
  }],
  EVNT: [({ events }) => events.count, null],
  BODY: [({ bodies }) => bodies.count, () => {}],
};

/** @type {(file: ArrayBuffer) => Trace} */
export function readTrace(file) {
  const bytes = new Uint8Array(file);
  if (ascii(bytes, 0) !== 'SBT1') throw new Error('this is not a trace file');
  const chunks = listed(bytes);
  /** @type {Record<string, number>} */
  const rows = {};
  for (const { tag, count } of chunks) rows[tag] = (rows[tag] ?? 0) + count;
  const trace = empty(bytes, rows);
  for (const chunk of chunks) {
    if (!isAdded(bytes, chunk, trace)) break;
    trace.complete = chunk.tag === 'DONE';
  }
  return trace;
}

/** @type {(bytes: Uint8Array, at: number) => string} */
const ascii = (bytes, at) => String.fromCharCode(...bytes.subarray(at, at + 4));

/**
 * The chunks that are whole. A row takes a byte or more, so a wrong number of rows cannot
 * reserve more memory than the file justifies.
 * @type {(bytes: Uint8Array) => Chunk[]}
 */
function listed(bytes) {
  const chunks = [], view = new DataView(bytes.buffer);
  for (let begin = 4; begin + 12 <= bytes.length;) {
    const at = begin + 12, end = at + view.getUint32(begin, true);
    if (end > bytes.length) break;
    const chunk = { tag: ascii(bytes, begin + 8), begin, at, end, first: 0, count: 0 };
    if (ROWS[chunk.tag]) {
      const rows = new Reader(bytes, chunk);
      [chunk.first, chunk.count, chunk.at] = [rows.number(), rows.number(), rows.at];
      if (rows.isBad || chunk.count > end - chunk.at) break;
    }
    chunks.push(chunk);
    begin = end;
  }
  return chunks;
}

/** A trace with room for this many rows. @type {(bytes: Uint8Array, rows: any) => Trace} */
function empty(bytes, { TEXT = 0, LABL = 0, MESG = 0, OPER = 0, EVNT = 0 }) {
  return {
    about: about({}),
    lanes: [],
    texts: new Texts(bytes, TEXT),
    labels: new Texts(bytes, LABL),
    messages: { count: 0, label: new Int32Array(MESG) },
    operations: {
      count: 0,
      end: new Uint8Array(OPER),
      process: new Int32Array(OPER),
      node: new Int32Array(OPER),
      invoked: new Float64Array(OPER),
      completed: new Float64Array(OPER),
      request: new Texts(bytes, OPER),
      answer: new Texts(bytes, OPER),
    },
    events: {
      count: 0,
      at: new Float64Array(EVNT),
      lane: new Uint16Array(EVNT),
      kind: new Uint8Array(EVNT),
      cause: new Int32Array(EVNT),
      peer: new Uint16Array(EVNT),
      ref: new Int32Array(EVNT),
      extra: new Float64Array(EVNT),
    },
    bodies: new Bodies(bytes),
    complete: false,
  };
}

/**
 * Adds a chunk. Returns false if it cannot be trusted.
 * @type {(bytes: Uint8Array, chunk: Chunk, trace: Trace) => boolean}
 */
function isAdded(bytes, chunk, trace) {
  const { tag, first, count } = chunk, [rows = () => 0, read = null] = ROWS[tag] ?? [];
  if (rows(trace) !== first) return false;
  if (tag === 'BODY') {
    trace.bodies.chunks.push(chunk);
    trace.bodies.count += count;
    trace.bodies.size += chunk.end - chunk.at;
    return true;
  }
  if (!isIntact(bytes, chunk)) return false;
  const from = new Reader(bytes, chunk);
  if (tag === 'EVNT') {
    const { events, lanes: { length } } = trace;
    for (let id = first; id < first + count && !from.isBad; id++) {
      readEvent(from, events, length, first, id);
    }
    if (!from.isBad) events.count += count;
  }
  for (let row = 0; read && row < count && !from.isBad; row++) read(from, trace);
  if (tag === 'INFO') {
    try {
      trace.about = about(JSON.parse(decoder.decode(bytes.subarray(chunk.at, chunk.end))));
    } catch {
      return false;
    }
  }
  return !from.isBad;
}

/** Which values an event has in the file, in this order. */
const REASON = 1, PEER = 2, REF = 4, EXTRA = 8;

/** The same for each first byte of an event. */
const VALUES = Uint8Array.from({ length: 256 }, (_, head) => {
  const kind = head & 31, isShort = head > 127;
  if (kind === SEND) return isShort ? PEER | EXTRA : PEER | REF | EXTRA;
  if (kind <= DUPLICATE) return (kind === DROP ? REASON : 0) | (isShort ? 0 : PEER | REF);
  if (kind === SYNC || kind === SYNCED) return EXTRA;
  if (kind === START || kind === PAUSE || kind === RESUME) return 0;
  return [TIMER_SET, CRASH, FAULT_BEGIN, AGREE].includes(kind) ? REF | EXTRA : REF;
});

/**
 * Reads an event. This decides how fast a long run opens: a browser compiles a short function
 * without variables of its own sooner than a long loop.
 * @type {(from: Reader, events: Trace['events'], lanes: number, first: number, id: number) => void}
 */
function readEvent(from, { at, lane, kind, cause, peer, ref, extra }, lanes, first, id) {
  const head = from.bytes[from.at++], what = head & 31, values = VALUES[head];
  const before = id > first ? at[id - 1] : 0, last = id > first ? lane[id - 1] : 0;
  at[id] = head & 32 ? before : before + from.number();
  const here = head & 64 ? last : from.number(), back = from.number(), sent = id - back;
  // An event can share fields with its cause only if the cause is in the same chunk.
  const isShared = head > 127 && what > SEND && what <= DUPLICATE;
  if (here >= lanes || sent < 0 || what > AGREE || (isShared && (!back || sent < first))) {
    from.isBad = true;
    return;
  }
  lane[id] = here;
  kind[id] = what;
  cause[id] = back ? sent : -1;
  if (values & REASON) extra[id] = from.number();
  if (values & PEER) peer[id] = from.number();
  if (values & REF) ref[id] = from.number();
  if (values & EXTRA) extra[id] = from.number();
  if (isShared) {
    peer[id] = what === DELIVER ? lane[sent] : peer[sent];
    ref[id] = ref[sent];
  } else if (what === SEND) {
    if (head > 127) ref[id] = from.sent + 1;
    from.sent = ref[id];
    extra[id]--;
  }
  // A message may be for a node that does not exist.
  if (what <= DUPLICATE && peer[id] >= lanes) peer[id] = NOBODY;
}

/**
 * Fields may be missing or have a wrong type. The result has the types that the page expects.
 * @type {(from: any) => About}
 */
export function about(from) {
  /** @type {(value: any) => any[]} */
  const list = value => Array.isArray(value) ? value : [];
  /** @type {(value: any) => any[]} */
  const objects = value => list(value).filter(it => it && typeof it === 'object');
  /** @type {(value: any) => string} */
  const text = value => typeof value !== 'string' ? '' : from?.time !== 'none' ? value
    // The times of the explorer only number its steps. Quoted strings are the user's data.
    : value.replace(/"(?:\\.|[^"\\])*"|\b(\d+)ms\b/g, (all, step) => step ? `step ${step}` : all);
  /** @type {(value: any) => number[]} */
  const numbers = value => list(value).filter(Number.isInteger);
  return {
    program: typeof from?.program === 'string' ? from.program : '',
    digest: text(from?.digest),
    workload: text(from?.workload),
    seed: Number.isFinite(from?.seed) ? from.seed : null,
    time: ['real', 'none'].includes(from?.time) ? from.time : 'virtual',
    verdict: ['valid', 'invalid'].includes(from?.verdict) ? from.verdict : 'unknown',
    findings: objects(from?.findings).map(it => ({
      id: text(it.id), sentence: text(it.sentence), proof: it.proof,
      operations: numbers(it.operations), events: numbers(it.events),
    })),
    undecided: list(from?.undecided).map(text),
    story: objects(from?.story).filter(it => Number.isInteger(it.event))
      .map(it => ({ ...it, sentence: text(it.sentence), source: text(it.source) || null })),
    faults: objects(from?.faults)
      .map(it => ({ ...it, text: text(it.text), cut: list(it.cut).filter(Array.isArray) })),
    clocks: objects(from?.clocks).filter(it => Number.isInteger(it.lane)),
  };
}

/**
 * Whether the checksum of a chunk is right.
 * @type {(bytes: Uint8Array, chunk: Chunk) => boolean}
 */
const isIntact = (bytes, { begin, end }) =>
  crc32(bytes, begin + 8, end) === new DataView(bytes.buffer).getUint32(begin + 4, true);

/** Four tables, so that four bytes take one step. */
const CRC = new Int32Array(1024);
for (let at = 0; at < 1024; at++) {
  let value = at < 256 ? at : CRC[at - 256];
  for (let bit = 0; bit < 8; bit++) value = (value >>> 1) ^ (value & 1 ? 0xEDB88320 : 0);
  CRC[at] = value;
}

/**
 * The CRC-32 of these bytes, as in gzip.
 * @type {(bytes: Uint8Array, at: number, end: number) => number}
 */
export function crc32(bytes, at, end) {
  let crc = -1;
  for (; at + 4 <= end; at += 4) {
    crc ^= bytes[at] | bytes[at + 1] << 8 | bytes[at + 2] << 16 | bytes[at + 3] << 24;
    crc = CRC[768 + (crc & 255)] ^ CRC[512 + (crc >>> 8 & 255)] ^ CRC[256 + (crc >>> 16 & 255)]
      ^ CRC[crc >>> 24];
  }
  for (; at < end; at++) crc = (crc >>> 8) ^ CRC[(crc ^ bytes[at]) & 255];
  return ~crc >>> 0;
}
