/** The diagram of a `system.toml` run: the wallet demo's duplicated charge. */
import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { test } from 'node:test';
import { storyAxis } from '../../web/axis.js';
import { linked } from '../../web/links.js';
import { readTrace } from '../../web/trace.js';
import { exchange } from '../../web/words.js';

const file = readFileSync(new URL('wallet.sbt', import.meta.url));
const run = linked(readTrace(new Uint8Array(file).buffer));

test('every numbered call keeps its arrow, however narrow the diagram is', () => {
  const numbered = run.trace.about.story.map(({ event }) => event);
  const calls = numbered.map(event => run.flightOf[event]).filter(flight => flight >= 0);
  const drawn = storyAxis(run, 0, new Set(numbered), 5).columns.items.map(it => it.flight);
  assert.ok(calls.length >= 10);
  assert.deepEqual(calls.filter(flight => !drawn.includes(flight)), []);
});

test('the duplicated charge is not ticked', () => {
  assert.match(exchange(run, 0), /^charge .* → acknowledged$/);
});
