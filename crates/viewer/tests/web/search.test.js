/** A search finds what a person would find in the list of events. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { search } from '../../web/search.js';
import { KINDS } from '../../web/trace.js';
import { anyRun, opened } from './random.js';

test('each field selects what a look at each event selects', () => {
  for (let seed = 0; seed < 30; seed++) {
    const plain = anyRun(seed), run = opened(plain);
    const check = (query, fits) => {
      const wanted = plain.events.flatMap((event, id) => fits(event) ? [id] : []);
      assert.deepEqual(search(run, query), wanted, `seed ${seed}: ${query}`);
    };
    const type = event => plain.labels[plain.messages[event.message]?.label];
    check('lane:l1', event => event.lane === 1);
    check('KIND:drop', event => event.event === 'drop');
    check('type:put', event => type(event) === 'Put');
    check('to:l0', event => (event.event === 'deliver' ? event.lane : event.to) === 0);
    check('after:5 before:20', event => event.at >= 5e6 && event.at <= 20e6);
    check('heartbeat', event => type(event) === 'Heartbeat');
    check('"op 3"', event => plain.operations[event.operation]?.request === 'op 3');
    check('kind:send heart lane:l0', event =>
      event.event === 'send' && type(event) === 'Heartbeat' && event.lane === 0);
    check('leader', event => [event.text, event.timer, event.why, event.rule].includes(1));
  }
});

test('bodies are searched, and signs of expressions are signs', () => {
  const plain = anyRun(2);
  plain.messages[0].body = 'Put { key: (1 }';
  const run = opened(plain), found = search(run, '(1');
  assert.deepEqual(found.map(id => plain.events[id].message), found.map(() => 0));
  assert.ok(found.length > 0 && KINDS[run.trace.events.kind[found[0]]] === 'send');
  assert.deepEqual(search(run, ''), []);
});
