/** The page reads what the program writes, and whatever is left of it. */
import assert from 'node:assert/strict';
import { readdirSync, readFileSync } from 'node:fs';
import { test } from 'node:test';
import { about, KINDS, readTrace } from '../../web/trace.js';
import { anyRun, numbers } from './random.js';
import { written } from './write.js';

const TRACES = new URL('../traces/', import.meta.url);
const NAMES = readdirSync(TRACES).filter(name => name.endsWith('.sbt'));
const file = name => new Uint8Array(readFileSync(new URL(name, TRACES))).buffer;

const LANES = ['node', 'client', 'service'], REASONS = ['loss', 'partition', 'down', 'no_such_node'];
const ENDS = ['ok', 'failed', 'unknown'];

/** An event as in the JSON Lines. */
function plain({ events, texts }, id) {
  const [peer, ref, extra] = [events.peer[id], events.ref[id], events.extra[id]];
  const event = KINDS[events.kind[id]], at = events.at[id];
  const cause = events.cause[id] < 0 ? null : events.cause[id];
  const values = {
    send: { to: peer, message: ref, source: extra < 0 ? null : extra },
    deliver: { from: peer, message: ref },
    drop: { to: peer, message: ref, reason: REASONS[extra] },
    duplicate: { to: peer, message: ref },
    timer_set: { timer: ref, expires_ns: at + extra },
    timer_fire: { timer: ref }, invoke: { operation: ref }, complete: { operation: ref },
    sync: { writes: extra }, synced: { writes: extra }, crash: { why: ref, lost: extra },
    fault_begin: { injection: ref, text: extra }, fault_end: { injection: ref },
    agree: { rule: ref, fact: extra },
  }[event] ?? (KINDS.indexOf(event) > 15 ? { text: ref } : {});
  assert.equal(typeof texts.get(0), 'string');
  return { at_ns: at, lane: events.lane[id], cause, event, ...values };
}

for (const name of NAMES) {
  test(`${name} is the same run as its JSON Lines`, () => {
    const trace = readTrace(file(name));
    const lines = readFileSync(new URL(name.replace('.sbt', '.jsonl'), TRACES), 'utf8').trim().split('\n');
    const [head, ...events] = lines.map(line => JSON.parse(line));
    assert.ok(trace.complete);
    assert.deepEqual(trace.lanes.map(({ name, kind }) => ({ name, kind: LANES[kind] })), head.lanes);
    assert.deepEqual(head.texts, head.texts.map((_, at) => trace.texts.get(at)));
    assert.deepEqual(head.messages, head.messages.map((_, at) => ({
      label: trace.labels.get(trace.messages.label[at]), body: trace.bodies.get(at),
    })));
    const { operations } = trace;
    assert.deepEqual(head.operations.map(it => [it.request, it.answer, it.end, it.completed_ns ?? NaN]),
      head.operations.map((_, at) => [operations.request.get(at), operations.answer.get(at),
        ENDS[operations.end[at]], operations.completed[at]]));
    assert.equal(trace.events.count, events.length);
    // A message for nobody has a number of its own for its receiver.
    events.forEach((event, id) => assert.deepEqual(plain(trace, id),
      event.to >= head.lanes.length ? { ...event, to: 65535 } : event, `event ${id}`));
  });
}

test('short and long forms, and chunks of any size, mean the same', () => {
  for (let seed = 0; seed < 40; seed++) {
    const run = anyRun(seed), whole = readTrace(written(run));
    const parts = readTrace(written(run, { isShort: false, size: 1 + seed % 9 }));
    assert.deepEqual(parts.events, whole.events, `seed ${seed}`);
    assert.equal(whole.events.count, run.events.length);
    assert.equal(whole.bodies.get(2), run.messages[2].body);
  }
});

test('of a file that was cut short, the beginning is read', () => {
  const run = anyRun(3, 200), bytes = written(run, { size: 16 }), whole = readTrace(bytes);
  let most = 0;
  for (let length = 4; length < bytes.byteLength; length++) {
    const { events, complete } = readTrace(bytes.slice(0, length));
    assert.ok(!complete && events.count >= most, `${length} bytes`);
    most = events.count;
    assert.deepEqual([...events.at.subarray(0, most)], [...whole.events.at.subarray(0, most)]);
  }
  assert.equal(most, 200);
});

test('a damaged file gives no error, and no more than it has', () => {
  const next = numbers(5), whole = new Uint8Array(file('every-kind.sbt'));
  for (let times = 0; times < 2000; times++) {
    const bytes = whole.slice();
    for (let errors = 0; errors <= next(3); errors++) bytes[4 + next(bytes.length - 4)] = next(256);
    const { events, bodies } = readTrace(bytes.buffer);
    assert.ok(events.at.length <= bytes.length);
    for (let message = 0; message < 200; message += 50) bodies.get(message);
  }
  assert.throws(() => readTrace(new ArrayBuffer(9)), /not a trace file/);
});

test('a right checksum does not make wrong numbers right', () => {
  const run = anyRun(1, 20);
  run.events[10] = { ...run.events[10], event: 'deliver', lane: 99, from: 77, message: 12345, cause: -1 };
  const { events, complete } = readTrace(written(run, { size: 5 }));
  assert.deepEqual([events.count, complete], [10, false]);
});

test('the steps of the explorer are not called milliseconds', () => {
  const of = time => about({ time, findings: [{ sentence: 'begun at 18ms, read 5msg' }] }).findings[0].sentence;
  assert.equal(of('none'), 'begun at step 18, read 5msg');
  assert.equal(of('virtual'), 'begun at 18ms, read 5msg');
  assert.equal(about(null).verdict, 'unknown');
});
