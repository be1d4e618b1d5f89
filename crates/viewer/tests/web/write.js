/**
 * Writes trace files for the tests: docs/internals/formats/traces.md describes the format.
 *
 * A run is given as plain objects: `{ about, lanes, texts, labels, messages, operations, events }`.
 * A message is `{ label, body }`. An event has the names of the JSON Lines, but `lane`, `to`, `from`,
 * `message` and so on are numbers, and times are `at`.
 */
import { crc32, KINDS } from '../../web/trace.js';

/** Bytes that grow. */
class Writer {
  bytes = new Uint8Array(1 << 12);
  length = 0;

  room(count) {
    if (this.length + count <= this.bytes.length) return;
    const more = new Uint8Array(Math.max(this.bytes.length * 2, this.length + count));
    more.set(this.bytes);
    this.bytes = more;
  }

  number(value) {
    this.room(8);
    while (value >= 128) {
      this.bytes[this.length++] = value % 128 + 128;
      value = Math.floor(value / 128);
    }
    this.bytes[this.length++] = value;
    return this;
  }

  raw(bytes) {
    this.room(bytes.length);
    this.bytes.set(bytes, this.length);
    this.length += bytes.length;
    return this;
  }

  text(text) {
    const bytes = typeof text === 'string' ? new TextEncoder().encode(text) : text;
    return this.number(bytes.length).raw(bytes);
  }

  word(value) {
    return this.raw([value & 255, value >>> 8 & 255, value >>> 16 & 255, value >>> 24]);
  }

  done() {
    return this.bytes.subarray(0, this.length);
  }
}

function chunk(out, tag, payload) {
  const body = new Writer().raw(new TextEncoder().encode(tag)).raw(payload).done();
  out.word(payload.length).word(crc32(body, 0, body.length)).raw(body);
}

/** Writes rows as chunks of at most `size` rows. */
function rows(out, tag, count, size, write) {
  for (let first = 0; first < count; first += size) {
    const end = Math.min(count, first + size);
    const payload = new Writer().number(first).number(end - first);
    write(payload, first, end);
    chunk(out, tag, payload.done());
  }
}

const each = write => (out, first, end) => {
  for (let at = first; at < end; at++) write(out, at);
};

/** The values of an event, in the order of the file. */
const VALUES = {
  send: it => [it.to, it.message, (it.source ?? -1) + 1],
  deliver: it => [it.from, it.message],
  drop: it => [it.reason, it.to, it.message],
  duplicate: it => [it.to, it.message],
  timer_set: it => [it.timer, it.lasts],
  timer_fire: it => [it.timer],
  invoke: it => [it.operation],
  complete: it => [it.operation],
  sync: it => [it.writes],
  synced: it => [it.writes],
  crash: it => [it.why, it.lost],
  fault_begin: it => [it.injection, it.text],
  fault_end: it => [it.injection],
  note: it => [it.text],
  role: it => [it.text],
  violated: it => [it.text],
  reached: it => [it.text],
  agree: it => [it.rule, it.fact],
};

/** Without the short forms, or with them: both must read the same. */
function events(run, isShort) {
  return (out, first, end) => {
    let time = 0, lane = 0, last = -1;
    for (let id = first; id < end; id++) {
      const event = run.events[id], kind = KINDS.indexOf(event.event);
      const values = VALUES[event.event]?.(event) ?? [];
      const cause = event.cause ?? -1;
      const sent = cause >= first ? run.events[cause] : undefined;
      let head = kind;
      if (isShort && kind === 0 && event.message === last + 1) head += 128;
      if (isShort && kind >= 1 && kind <= 3 && sent?.event === 'send') head += 128;
      if (event.at === time) head += 32;
      if (event.lane === lane) head += 64;
      out.room(1);
      out.bytes[out.length++] = head;
      if (event.at !== time) out.number(event.at - time);
      if (event.lane !== lane) out.number(event.lane);
      out.number(cause < 0 ? 0 : id - cause);
      if (head < 128) values.forEach(value => out.number(value));
      else if (kind === 0) out.number(values[0]).number(values[2]);
      else if (kind === 2) out.number(values[0]);
      if (kind === 0) last = event.message;
      [time, lane] = [event.at, event.lane];
    }
  };
}

/** The run as a trace file. @returns {ArrayBuffer} */
export function written(run, { isShort = true, size = 4096 } = {}) {
  const out = new Writer().raw(new TextEncoder().encode('SBT1'));
  chunk(out, 'INFO', new TextEncoder().encode(JSON.stringify(run.about ?? {})));
  const { lanes, texts = [], labels = [], messages = [], operations = [] } = run;
  const text = list => each((to, at) => to.text(list[at]));
  rows(out, 'LANE', lanes.length, 1e6, each((to, at) => to.number(lanes[at].kind).text(lanes[at].name)));
  rows(out, 'TEXT', texts.length, 1e6, text(texts));
  rows(out, 'LABL', labels.length, 1e6, text(labels));
  rows(out, 'MESG', messages.length, 1e6, each((to, at) => to.number(messages[at].label)));
  rows(out, 'OPER', operations.length, 1e6, each((to, at) => {
    const it = operations[at];
    to.number(it.end).number(it.process).number(it.node).number(it.invoked);
    to.number(it.completed == null ? 0 : it.completed - it.invoked + 1);
    to.text(it.request).text(it.answer);
  }));
  rows(out, 'EVNT', run.events.length, size, events(run, isShort));
  if (messages[0]?.body !== undefined) {
    rows(out, 'BODY', messages.length, size, each((to, at) => to.text(messages[at].body)));
  }
  chunk(out, 'DONE', []);
  return out.bytes.slice(0, out.length).buffer;
}
