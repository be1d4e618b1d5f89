/** Checks the widgets' introductions, with timers that only fire when the test says so. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { onEachDevice, part } from './harness.js';

/** Runs in the page. `tick()` fires the pending timers, and returns their delays. */
async function mountWithManualTimers(name) {
  const { mountWidget } = await import(new URL('../../../web/widgets/load.js', location));
  // An unfinished game would be resumed instead.
  localStorage.clear();
  const timers = new Map();
  let lastId = 0;
  window.setTimeout = (callback, delay) => {
    timers.set(++lastId, { callback, delay });
    return lastId;
  };
  window.clearTimeout = id => timers.delete(id);
  window.tick = () => {
    const due = [...timers.values()];
    timers.clear();
    for (const { callback } of due) callback();
    return due.map(({ delay }) => delay);
  };
  document.querySelector('.widget').replaceWith(await mountWidget(name, { autoplay: true }));
}

onEachDevice('coin', widget => {
  const start = name => widget.page.run(`(${mountWithManualTimers})('${name}')`);

  async function tick() {
    await widget.page.until(`!${part()}.matches(':active')`);
    return widget.page.run('tick()');
  }

  for (const name of ['coin', 'content', 'editors']) {
    test(`the introduction of ${name} takes at most five seconds`, async () => {
      await start(name);
      let elapsedMs = 0;
      for (let due = await tick(); due.length && elapsedMs <= 5000; due = await tick()) {
        elapsedMs += due[0];
      }
      assert.ok(elapsedMs > 0 && elapsedMs <= 5000, `it takes ${elapsedMs} ms`);
    });
  }

  test('the ledger grows until the first challenge, despite a stray click', async () => {
    await widget.shows('Public ledger: 3 blocks');
    await start('coin');
    await widget.shows('Public ledger: 1 block');
    await widget.click('.goal');
    await tick();
    await widget.shows('Public ledger: 2 blocks');
    await tick();
    await widget.shows('Public ledger: 3 blocks');
    await widget.shows("Click Alice's coin", '.status');
  });

  test('a button stops the introduction, and acts on the whole ledger', async () => {
    for (const [name, text] of [['Spend coin C', 'is pending'], ['Hint', 'then press “Wait”']]) {
      await start('coin');
      await widget.reach('defence-2-spent-coin-checks');
      await widget.press(name);
      await widget.shows(text, '.status');
      await widget.shows('Public ledger: 3 blocks');
      assert.deepEqual(await tick(), []);
    }
  });

  test('typing stops an introduction', async () => {
    await start('editors');
    await widget.page.run(`${part('.by-B textarea')}.focus()`);
    await widget.page.send('Input.insertText', { text: '!' });
    assert.deepEqual(await tick(), []);
    await widget.shows('Press Sync', '.status');
  });

  test('an introduction waits while the mouse button is down', async () => {
    const { page } = widget;
    await start('coin');
    const { x, y } = await page.run(`${part('.goal')}.getBoundingClientRect().toJSON()`);
    const mouse = type => page.send('Input.dispatchMouseEvent',
      { type, x: x + 5, y: y + 5, button: 'left', clickCount: 1 });
    await mouse('mousePressed');
    await page.run('tick()');
    assert.match(await widget.text('.heading'), /1 block$/);
    await mouse('mouseReleased');
    await tick();
    await widget.shows('Public ledger: 2 blocks');
  });
});
