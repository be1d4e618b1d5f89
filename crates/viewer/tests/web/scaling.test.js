/** Tests the parts of the scaling game's page that need neither a browser nor the model. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { parseEstimate } from '../../web/scaling/arithmetic.js';
import { isGoodPlan } from '../../web/scaling/capacity-plan.js';
import { layOut } from '../../web/scaling/layout.js';
import { readShared } from '../../web/scaling/links.js';
import { grade } from '../../web/scaling/numbers.js';
import { judgePrediction } from '../../web/scaling/prediction.js';
import { journey, position } from '../../web/scaling/requests.js';
import { statuses } from '../../web/scaling/status.js';

/** A board with these numbers of machines in each region, and four databases per shard. */
const board = (counts, regions = ['Virginia']) => ({
  regions,
  machines: regions.flatMap((_, region) => Object.entries(counts).flatMap(([tier, length]) =>
    Array.from({ length }, (_, nth) => ({ tier, region, shard: Math.floor(nth / 4) })))),
});

test('a capacity plan must be close, or rounded up', () => {
  const level = { estimates: [{ tier: 'app', unit: 'cores', answer: 2.6 }] };
  const plans = [10, 2.6 * 3 * 1.3, 11, (2.6 * 3) / 0.7, 12, 13];

  assert.deepEqual(plans.filter(cores => isGoodPlan(level, 3, cores)), [11, (2.6 * 3) / 0.7, 12]);
});

test('an estimate can be written in the usual ways', () => {
  for (const text of ['3000', '3,000', '3 000', ' 3K ', '~3k', '.003 million', '3e3', '3k MB']) {
    assert.equal(parseEstimate(text, 'MB'), 3000, text);
  }
  for (const text of ['', 'k', '0', '-3', '3,5', '0,300', '1.2.3', '3 GB', '1e999']) {
    assert.equal(parseEstimate(text, 'MB'), null, text);
  }
});

test('an estimate can be a formula', () => {
  for (const [text, value] of [
    ['288k*30/86400*3', 300], ['1 + 2 × 3', 7], ['(9 - 2 - 1) ÷ 2 pages/s', 3], ['50% x 2,000', 1000],
    ['1/0', null], ['2 +', null], ['(2', null], ['2)', null], ['2 + lots', null],
  ]) assert.equal(parseEstimate(text, 'pages/s'), value, text);
});

test('an estimate within a factor of two is close', () => {
  assert.deepEqual([49, 50, 200, 201].map(it => grade(it, 100).isClose), [false, true, true, false]);
  assert.equal(grade(10, 100).text, 'About 10 times too low.');
});

test('the largest site fits the picture without overlaps', () => {
  const services = { users: 1, cdn: 1, balancer: 1, storage: 1, queue: 1 };
  const counts = { ...services, app: 24, cache: 12, worker: 8, database: 24 };
  for (const regions of [['A'], ['A', 'B']]) for (const width of [340, 520, 760]) {
    const { cells } = layOut(board(counts, regions), [], width, 370);
    assert.equal(cells.length, 73 * regions.length);
    for (const [index, { x, y, w, h }] of cells.entries()) {
      assert.ok(w >= 4 && h >= 4 && x >= 0 && y >= 0 && x + w <= width && y + h <= 370);
      const overlaps = it => it.x < x + w && x < it.x + it.w && it.y < y + h && y < it.y + it.h;
      assert.ok(!cells.slice(index + 1).some(overlaps), `machine ${index} at ${width} px`);
    }
  }
});

test('a request stays at a machine while it queues, and then shows its outcome', () => {
  const site = board({ users: 1, app: 2 }), layout = layOut(site, [], 760, 400);
  const hops = [{ machine: 2, at: 0, wait: 5e6, work: 0 }];
  const trip = journey({ kind: 'read', outcome: 'failed', start: 0, end: 5e6, hops }, site, layout);
  const waiting = position(trip, 1e6), { x, w } = layout.cells[2];
  assert.ok(waiting.mark === 'read' && x < waiting.x && waiting.x < x + w);
  assert.deepEqual(position(trip, 4e6), waiting);
  assert.equal(position(trip, 5e6).mark, 'failed');
  assert.equal(position(trip, 7e6), null);
});

test('the first replica takes over from a crashed primary', () => {
  const report = { events: [{ at: 5, until: 8, machines: [0] }], usage: [], interval: 1 };
  const roles = time =>
    statuses(board({ database: 3 }), report, time).map(it => (it.isDown ? 'down' : it.role));
  assert.deepEqual(roles(4), ['primary', 'replica', 'replica']);
  assert.deepEqual(roles(5), ['down', 'taking over', 'replica']);
  assert.deepEqual(roles(8), ['down', 'promoted', 'replica']);
});

test('a shared design is found among the punctuation of a message', () => {
  const code = 'v1/launch/settings=1,cores=4';
  const link = `https://example.org/scaling.html#design=${code}`;
  for (const text of [`${code}.`, `<${code}>`, `<${link}>`, `(${link}).`, `“${code}”,`]) {
    assert.deepEqual(readShared(text), { code, day: undefined }, text);
  }
  for (const text of [`try ${code} please`, `see ${link}, thanks`, code.replace(',', ', ')]) {
    assert.deepEqual(readShared(text), { code, day: undefined }, text);
  }
  assert.deepEqual(readShared(`${encodeURIComponent(`${code}&day=peak`)}!`), { code, day: 'peak' });
});

test('any tier that shares the blame is a right prediction', () => {
  const site = board({ users: 1, app: 1, database: 1 });
  const failure = { machine: 1, alsoAtFault: [1, 2] };
  const usage = site.machines.map(() => ({ load: [] }));
  const report = { board: site, failure, usage, interval: 1 };
  const results = ['users', 'app', 'database'].map(guess => judgePrediction(report, guess).isRight);
  assert.deepEqual(results, [false, true, true]);
});
