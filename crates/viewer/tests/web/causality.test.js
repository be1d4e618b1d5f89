/** Cones against vector clocks, which are slow and plain [mattern1989]. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { causes, future, isOfNetwork, past } from '../../web/causality.js';
import { anyRun, opened } from './random.js';

/** For each event, the events that happened before it, and itself. */
function before({ flights, flightOf, trace: { events: { kind, lane, count } } }) {
  const all = [], last = new Map();
  for (let id = 0; id < count; id++) {
    const sent = kind[id] === 1 && flightOf[id] >= 0 ? flights.send[flightOf[id]] : -1;
    const known = isOfNetwork(kind[id]) ? [] : [...all[last.get(lane[id])] ?? [], ...all[sent] ?? []];
    all.push(new Set([...known, id]));
    if (!isOfNetwork(kind[id])) last.set(lane[id], id);
  }
  return all;
}

test('the past and the future of an event are those of vector clocks', () => {
  let messages = 0;
  for (let seed = 0; seed < 60; seed++) {
    const run = opened(anyRun(seed)), { kind, lane, count } = run.trace.events, known = before(run);
    messages += run.flights.count;
    for (let event = 0; event < count; event += 7) {
      if (isOfNetwork(kind[event])) continue;
      const last = past(run, event), first = future(run, event);
      for (let other = 0; other < count; other++) {
        if (isOfNetwork(kind[other])) continue;
        const about = `seed ${seed}: ${other} and ${event}`;
        assert.equal(other <= last[lane[other]], known[event].has(other), `past, ${about}`);
        assert.equal(other >= first[lane[other]], known[other].has(event), `future, ${about}`);
      }
    }
  }
  assert.ok(messages > 500);
});

test('causes lead back in time, each to the one before', () => {
  for (let seed = 0; seed < 60; seed++) {
    const run = opened(anyRun(seed)), known = before(run);
    for (let event = 0; event < run.trace.events.count; event += 3) {
      const chain = causes(run, event, 5);
      assert.ok(chain.length <= 5);
      chain.forEach((id, at) => assert.ok(id < (chain[at - 1] ?? event)));
      if (!isOfNetwork(run.trace.events.kind[event]) && chain.length) {
        assert.ok(known[event].has(chain[0]) || isOfNetwork(run.trace.events.kind[chain[0]]));
      }
    }
  }
});
