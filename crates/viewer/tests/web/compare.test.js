/** Two runs that were the same up to an event, and a run whose rest is not known yet. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { changes } from '../../web/changes.js';
import { difference, until } from '../../web/compare.js';
import { linked } from '../../web/links.js';
import { State } from '../../web/state.js';
import { readTrace } from '../../web/trace.js';
import { reported } from '../../web/verdict.js';
import { anyRun, opened } from './random.js';
import { written } from './write.js';

test('the first difference is where one event was changed', () => {
  for (let seed = 0; seed < 30; seed++) {
    const one = opened(anyRun(seed)).trace, same = opened(anyRun(seed)).trace;
    assert.equal(difference(one, same), one.events.count);
    const changed = anyRun(seed), at = seed + 20;
    changed.events[at].lane = 1 - Math.min(1, changed.events[at].lane);
    assert.equal(difference(one, readTrace(written(changed))), at, `seed ${seed}`);
    assert.equal(difference(one, until(one, at)), at);
  }
});

test('a run that is shown up to an event is the run that ends there', () => {
  for (let seed = 0; seed < 30; seed++) {
    const whole = anyRun(seed), all = opened(whole);
    for (const count of [1, 7, 30, 59]) {
      const shown = linked(until(all.trace, count));
      const short = opened({ ...whole, events: whole.events.slice(0, count) });
      for (const field of ['send', 'end', 'fate']) {
        assert.deepEqual(shown.flights[field], short.flights[field], `seed ${seed}, ${count} events`);
      }
      assert.deepEqual([shown.gaps, shown.roles], [short.gaps, short.roles]);
      const state = new State(all, () => {});
      state.resize(900);
      state.show(shown, count - 1);
      assert.ok(state.cursor < count && state.from < state.to);
    }
  }
});

test('a change is only offered where there is something to change', () => {
  const run = opened({
    about: { faults: [{ injection: 0, text: 'partition', cut: [], begin: 2, end: 3, at_ns: 2, lasts_ns: 1 }] },
    lanes: [{ name: 'n1', kind: 0 }, { name: 'n2', kind: 0 }, { name: 'c1', kind: 1 }],
    texts: ['partition'], labels: ['Put', 'read'], messages: [{ label: 0, body: '' }, { label: 1, body: '' }],
    operations: [],
    events: [
      { event: 'send', at: 0, lane: 0, cause: -1, to: 1, message: 0, source: -1 },
      { event: 'send', at: 1, lane: 2, cause: -1, to: 0, message: 1, source: -1 },
      { event: 'fault_begin', at: 2, lane: 0, cause: -1, injection: 0, text: 0 },
      { event: 'fault_end', at: 3, lane: 0, cause: -1, injection: 0 },
      { event: 'deliver', at: 4, lane: 1, cause: 0, from: 0, message: 0 },
    ],
  });
  const offered = id => changes(run, id).map(([, { event, change }]) => `${change.do} ${event}`);
  assert.deepEqual(offered(0), ['lose 0', 'arrive_first 0', 'arrive 0', 'crash 0', 'cut_off 0']);
  assert.deepEqual(offered(1), []);
  assert.deepEqual(offered(2), ['spare 2']);
  assert.deepEqual(offered(4), ['lose 0', 'arrive_first 0', 'arrive 0', 'crash 4', 'cut_off 4']);
  assert.deepEqual(offered(-1), ['spare 2']);
});

test('a broken rule is shown with the values that contradict each other', () => {
  const agree = (lane, fact) => ({ event: 'agree', at: 0, lane, cause: -1, rule: 0, fact });
  const run = opened({
    lanes: [{ name: 'n1', kind: 0 }, { name: 'n2', kind: 0 }], labels: [], messages: [], operations: [],
    texts: ['one leader per term', '3 1', '4 1', '3 2', '33 9'],
    events: [agree(0, 1), agree(0, 2), agree(0, 1), agree(1, 4), agree(1, 3),
      { event: 'violated', at: 0, lane: 1, cause: -1, text: 0 }],
  });
  assert.deepEqual(reported(run, [5]), [0, 4]);
  assert.deepEqual(reported(run, []), []);
});
