/** Checks the bit layouts against published IDs, and meets the figure's goals. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Server, Shop, hasHotShard } from '../../../web/widgets/ids/model.js';
import { SCHEMES, format, pack } from '../../../web/widgets/ids/schemes.js';
import { onEachDevice, part } from './harness.js';

const build = (scheme, ...values) => format(scheme, pack(scheme, () => values.shift()));
const open = (scheme, settings) =>
  new Shop({ scheme, isHashed: false, checksClock: false, ...settings });
const duplicates = shop => shop.orders.filter(order => order.isDuplicate).length;

function afterBatches(count, shop) {
  for (let batch = 0; batch < count; batch++) shop.takeOrders();
  return shop;
}

function afterClockStep(shop) {
  shop.takeOrders();
  shop.stepClockBack(1);
  return shop.takeOrders();
}

test('the UUIDs match the examples in appendix A of RFC 9562', () => {
  assert.equal(build(SCHEMES.uuid4, 0x919108f752d1n, 0x320n, 0x1bacf847db4148a8n),
    '919108f7-52d1-4320-9bac-f847db4148a8');
  assert.equal(build(SCHEMES.uuid7, 1645557742000n, 0xcc3n, 0x18c4dc0c0c07398fn),
    '017f22e2-79b0-7cc3-98c4-dc0c0c07398f');
});

test('a Snowflake ID holds the time since its epoch, the machine and a sequence', () => {
  const server = new Server(SCHEMES.snowflake, 5);
  server.clockMs = 1288834974657 + 3;
  const first = 3n * 2n ** 22n + 5n * 2n ** 12n;
  assert.deepEqual([server.generate(), server.generate()], [first, first + 1n]);
  server.clockMs += 1;
  assert.equal(server.generate(), first + 2n ** 22n);
});

test('only auto-increment collides while the clocks move forward', () => {
  const counts = Object.keys(SCHEMES).map(scheme => duplicates(afterBatches(50, open(scheme))));
  assert.deepEqual(counts, [200, 0, 0, 0]);
});

test('a clock that steps back repeats Snowflake IDs, but only reorders UUIDv7', () => {
  const snowflake = open('snowflake');
  afterClockStep(snowflake);
  assert.equal(duplicates(snowflake), 4);
  const uuid = open('uuid7');
  const late = afterClockStep(uuid).orders.find(order => order.isBackdated);
  assert.equal(duplicates(uuid), 0);
  assert.ok(late.id < uuid.orders[7].id);
});

test('with the check, no mix of orders and clock steps repeats an ID', () => {
  assert.equal(afterClockStep(open('snowflake', { checksClock: true })).rejected, 2);
  for (let moves = 0; moves < 2 ** 7; moves++) {
    const shop = open('snowflake', { checksClock: true });
    for (const move of moves.toString(2).padStart(7, '0')) {
      if (move === '1') shop.stepClockBack(1);
      else shop.takeOrders();
    }
    assert.equal(duplicates(shop), 0);
  }
});

test('ordered IDs all land on the last range, and random or hashed ones spread out', () => {
  for (const scheme of ['serial', 'uuid7', 'snowflake']) {
    assert.deepEqual(afterBatches(50, open(scheme)).inserts, [0, 0, 0, 400]);
  }
  const hashed = Object.keys(SCHEMES).map(scheme => open(scheme, { isHashed: true }));
  for (const shop of [open('uuid4'), ...hashed]) {
    assert.ok(!hasHotShard(afterBatches(1, shop)));
    const { inserts } = afterBatches(49, shop);
    assert.ok(Math.min(...inserts) > 60, String(inserts));
  }
});

onEachDevice('ids', widget => {
  async function press(...names) {
    for (const name of names) await widget.press(name);
  }
  const count = selector => widget.page.run(`${part()}.querySelectorAll('${selector}').length`);

  const controls = () => widget.page.run(`[...${part()}.querySelectorAll('button')]
    .filter(it => it.checkVisibility()).map(it => it.textContent)`);

  test('the reader causes the three problems in turn', async () => {
    assert.deepEqual(await controls(), ['Take 8 orders', 'Next challenge']);
    assert.equal(await count('.shard, .layout'), 0);
    await press('Take');
    await widget.shows('4 IDs were issued twice');

    await press('Next', 'Take');
    await widget.shows('the shards share the inserts');
    assert.ok(!(await controls()).includes('Shard by hash'));
    await press('UUIDv7', 'Take');
    await widget.shows('Shard 48 inserts', '.hot');
    await press('Shard by hash', 'Take');
    await widget.shows('the shards share the inserts');

    await press('Next', 'Take', 'Set B', 'Take');
    await widget.shows('B lived through the same milliseconds');
    assert.equal(await widget.text('.done-mark'), '✓ Done');
    assert.equal(await count('.id.duplicate'), 8);
    await widget.checkAccessibility();
  });

  test('the switches fix the hot shard and the duplicates, by keyboard too', async () => {
    await press('Next', 'Next', 'All controls');
    await press('Snowflake', 'Check the clock', 'Shard by hash', 'Take');
    await widget.shows('the shards share the inserts');
    await widget.page.press('Tab');
    await widget.page.press('Enter');
    await press('Take');
    await widget.shows('B rejected 2 orders');
    assert.equal(await widget.text('.done-mark'), '');
  });

  test('each order travels to its shard', async () => {
    await widget.page.send('Emulation.setEmulatedMedia', { features: [] });
    await widget.page.send('Animation.setPlaybackRate', { playbackRate: 0 });
    await press('Next', 'Take');
    assert.equal(await widget.page.run('document.getAnimations().length'), 8);
  });
});
