/** The words of a lesson, and the instants of a history. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { plain, readLesson } from '../../web/stage/lesson.js';
import { access, held, placed } from '../../web/stage/views/instants.js';

const lesson = (...lines) =>
  readLesson(
    {
      script: { lesson: lines.map(it => it.split(/: (.*)/, 2)) },
      parts: [{ name: 'web', nodes: [1, 2] }],
    },
    ['n1', 'n2', 'n3', 'c1', 'c2'].map(name => ({ name })),
  );

test('nodes, clients and keys get their names', () => {
  const { words } = lesson('names: n1 = cache; c1 = Alice; x = price');
  assert.equal(
    words("c1 asks n1 and n3 for x; c2's box"),
    'Alice asks cache and web 2 for price; your box',
  );
  assert.equal(lesson().words('c2 asks n1'), 'c2 asks n1');
});

test('the first rule that fits says a text, with the values of the run', () => {
  const { say } = lesson(
    'names: 7 = Elm St',
    'say: Ping* =>',
    'say: Put*value: {v} * => save [v] as {v}',
    'say: log: [{*all}] => [all]',
    'say: at {ms}%%% => {ms} ms',
    'say: Put* => put',
  );
  const texts = ['Ping { }', 'Put { value: 7 }', 'Put', 'log: [7, 8]', 'at 541117', 'Get'];
  assert.deepEqual(texts.map(say), [
    '',
    'save Elm St as 7',
    'put',
    'Elm St, 8',
    '541 ms',
    undefined,
  ]);
});

test('a list keeps all of its items, and a value without a name gets the pattern for one', () => {
  const { say } = lesson(
    'names: n1 = cache; 7 = Elm St; # = # High St',
    'say: saw {*all} => <all>',
    'say: item *:{v} => [v]',
  );
  assert.equal(say('saw 0:7 1:7 2:8 3:9'), 'Elm St, Elm St, 8 High St, 9 High St');
  assert.equal(say('saw n1-n3'), 'cache, web 1, web 2');
});

test("a figure words a finding that its script doesn't, but a demo keeps the checker's", () => {
  const finding = "LIN-STALE-READ c2's read x found 1";
  assert.match(lesson('view: cards').say(finding), /^A read missed a write/);
  assert.equal(lesson('view: cards', 'say: LIN-* => Too old').say(finding), 'Too old');
  assert.equal(lesson().say(finding), undefined);
});

test('a message without a rule shows its plain fields', () => {
  const body =
    'Ask { id: RequestId { client: 0, sequence: 1 }, write: Write { key: 0, value: Some(7) } }';
  assert.equal(plain('Ask', body), 'Ask: key 0, value 7');
  assert.equal(plain('Ping', 'Ping'), 'Ping');
});

/** Whether one copy gives all answers at the instants that are found for these bars. */
function isExplained(...bars) {
  const all = bars.flatMap(([raw, left, right]) =>
    access({ call: { raw, asked: raw.replace(/ [→✓].*/, ''), outcome: 'ok' }, left, right }),
  );
  const order = [...placed(all)].sort((a, b) => a[1] - b[1]);
  assert.ok(order.every(([{ left, right }, x]) => left < x && x < right));
  return held(order.map(([it]) => it)).every((it, nth) => it?.value === order[nth][0].value);
}

test('instants are found exactly if the history is linearizable', () => {
  const writes = [
    ['write x=1 ✓', 0, 50],
    ['write x=2 ✓', 100, 500],
  ];
  assert.ok(isExplained(...writes, ['read x → 1', 150, 200], ['read x → 2', 250, 300]));
  assert.ok(isExplained(...writes, ['read x → 2', 150, 300], ['read x → 1', 160, 310]));
  assert.ok(!isExplained(...writes, ['read x → 2', 150, 200], ['read x → 1', 250, 300]));
  assert.ok(!isExplained(...writes, ['read x → 1', 550, 600]));
});
