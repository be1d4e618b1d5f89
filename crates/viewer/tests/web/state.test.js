/** Moving through a run. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { future, isOfNetwork, past } from '../../web/causality.js';
import { pretty } from '../../web/inspector.js';
import { State } from '../../web/state.js';
import { clock, visible } from '../../web/words.js';
import { anyRun, numbers, opened } from './random.js';

const page = seed => {
  const state = new State(opened(anyRun(seed, 80)), () => {});
  state.resize(900);
  return state;
};

test('whatever is done, a part of the run is in view', () => {
  const next = numbers(4);
  for (let seed = 0; seed < 20; seed++) {
    const state = page(seed);
    for (let times = 0; times < 200; times++) {
      [() => state.zoom(0.3 + next(30) / 10, next(2) ? undefined : next(50)), () => state.pan(next(9) - 4),
        () => state.use(['story', 'order', 'time'][next(3)]), () => state.select(next(90)),
        () => state.step(next(2) ? 1 : -1), () => state.find(['', 'kind:send', 'nothing at all'][next(3)]),
        () => state.follow(), () => state.turnCone(), () => state.fit(), () => state.resize(300 + next(900)),
      ][next(10)]();
      const { axis, from, to, cursor } = state;
      assert.ok(from < to && from >= axis.begin - 1e-6 && to <= axis.end + 1e-6, `seed ${seed}`);
      assert.ok(cursor >= -1 && cursor < 80);
    }
  }
});

test('zooming in and out again changes nothing, and a place stays where it is', () => {
  const state = page(1);
  state.use('time');
  const { from, to } = state, place = from + (to - from) / 3;
  state.zoom(4, place);
  assert.ok(Math.abs((place - state.from) / (state.to - state.from) - 1 / 3) < 1e-6);
  state.zoom(1 / 4, place);
  assert.ok(Math.abs(state.from - from) < 1 && Math.abs(state.to - to) < 1);
});

test('steps go through the whole list, and a chosen event is in view', () => {
  const state = page(2);
  state.use('order');
  state.zoom(3);
  for (let id = 0; id < 80; id++) {
    state.step(1);
    assert.equal(state.cursor, id);
    const place = state.axis.place(id);
    assert.ok(place >= state.from && place <= state.to);
  }
  state.find('kind:send');
  const sends = [];
  state.choose(-1);
  for (let last = -2; state.cursor !== last; state.step(1)) sends.push(last = state.cursor);
  assert.deepEqual(sends.slice(1), state.hits);
});

test('what is in colour follows the chosen event', () => {
  const state = page(3), { count, kind, lane } = state.run.trace.events;
  for (const cone of ['past', 'future']) {
    state.turnCone();
    for (let id = 0; id < count; id += 7) {
      state.choose(id);
      const edge = (cone === 'past' ? past : future)(state.run, id);
      for (let other = 0; other < count; other++) {
        const is = cone === 'past' ? other <= edge[lane[other]] : other >= edge[lane[other]];
        assert.equal(state.lit(other), is && !isOfNetwork(kind[other]), `${cone} of ${id}`);
      }
    }
  }
});

test('texts are shown as they are, without what would turn them around', () => {
  assert.equal(visible('a\u202eb\n\0e\u0301\u{e0041}'), 'a\\u{202e}b\\n\\u{0}e\\u{301}\\u{e0041}');
  assert.equal(visible('x'.repeat(1e6), 5), 'xxxx…');
  assert.equal(visible('日本語 <b>'), '日本語 <b>');
  assert.deepEqual([184123456, 4123456, 15e9, 15.02e9, -5e6].map(clock),
    ['184.1ms', '4.12ms', '15s', '15.02s', '−5ms']);
});

test('long messages get several lines, and lose nothing', () => {
  const text = 'Append { term: Term(1), entries: [Entry { term: Term(1), payload: Noop }], round: 0 }';
  assert.equal(pretty(text), `Append {
  term: Term(1),
  entries: [Entry { term: Term(1), payload: Noop }],
  round: 0
}`);
  for (const odd of [`${'('.repeat(60)}`, `${'}'.repeat(60)}`, `a, b${' { } '.repeat(20)}`]) {
    assert.equal(pretty(odd).replaceAll(/\s/g, ''), odd.replaceAll(/\s/g, ''));
  }
});
