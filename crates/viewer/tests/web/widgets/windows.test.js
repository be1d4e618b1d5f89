/** Checks the window model against Flink's documented rules, and plays the figure. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { countSales, score } from '../../../web/widgets/windows/model.js';
import { END, TUNNELS, listSales } from '../../../web/widgets/windows/sales.js';
import { onEachDevice } from './harness.js';

const eventTime = (delay, lateness) => ({ usesEventTime: true, delay, lateness });
const counts = ({ windows }) => windows.map(window => window.counted.length);

/** Sales with these event times arrive one second apart, starting at 1000. */
function countInOrder(times, settings) {
  const sales = times.map((soldAt, index) => ({ source: 'web', soldAt, arrivesAt: 1000 + index }));
  return countSales(sales, settings, Infinity);
}

test('processing time counts every sale, but in the minute of its arrival', () => {
  const dashboard = countSales(listSales(TUNNELS.short), { usesEventTime: false }, END);
  assert.deepEqual(counts(dashboard), [5, 4, 4, 12, 5, 5]);
  assert.deepEqual(score(dashboard), { wrong: 3, wait: 0, corrections: 0 });
});

test('only an event moves the watermark to the end of a window', () => {
  const publishedAt = times => countInOrder(times, eventTime(10, 0)).windows[0].publishedAt;
  assert.equal(publishedAt([5, 69]), null);
  assert.equal(publishedAt([5, 69, 70, 80]), 1002);
});

test('the watermark never moves back', () => {
  assert.equal(countInOrder([100, 70], eventTime(10, 0)).watermark, 90);
});

test('an event behind the watermark still counts while its window is open', () => {
  assert.equal(counts(countInOrder([50, 5], eventTime(0, 0)))[0], 2);
});

test('a late event is a correction until the allowed lateness runs out', () => {
  const { windows, dropped } = countInOrder([5, 89, 6, 90, 7], eventTime(0, 30));
  assert.deepEqual(windows[0].counted.map(sale => sale.soldAt), [5, 6]);
  assert.equal(windows[0].corrections, 1);
  assert.deepEqual(dropped.map(sale => sale.soldAt), [7]);
});

test('delay and lateness rescue the same sales, but only delay slows the first result', () => {
  const sales = listSales(TUNNELS.short);
  for (let seconds = 0; seconds <= 120; seconds += 10) {
    const delayed = countSales(sales, eventTime(seconds, 0), END);
    const corrected = countSales(sales, eventTime(0, seconds), END);
    assert.deepEqual(delayed.dropped, corrected.dropped);
    assert.equal(delayed.dropped.length === 0, seconds >= 80);
    assert.ok(score(delayed).wait >= seconds);
    assert.equal(score(corrected).wait, 5);
  }
});

onEachDevice('windows', widget => {
  test('the reader trades speed for accuracy, and then gets both', async () => {
    await widget.shows('3 wrong counts', '.status');
    await widget.checkAccessibility();
    assert.deepEqual(await widget.controls(), ['Replay']);
    await widget.reach('two-clocks');
    await widget.press('Event time');
    await widget.shows('dropped 7 late sales', '.status');
    await widget.reach('when-is-a-minute-over');
    assert.deepEqual(await widget.controls(), ['Replay', 'Event time', 'Watermark delay: 0 s']);
    await widget.click('[name=delay]', 0.8);
    await widget.shows('Right, but slow', '.status');
    await widget.click('[name=delay]', 0.02);
    await widget.reach('publish-then-correct');
    await widget.click('[name=lateness]', 0.45);
    await widget.shows('Fast, and right in the end', '.status');
    await widget.shows('4 → 8', 'svg');
    await widget.checkAccessibility();
    await widget.press('Long tunnel');
    await widget.shows('2 wrong counts', '.status');
    await widget.click('[name=lateness]', 0.98);
    await widget.shows('Fast, and right in the end', '.status');
  });

  test('the introduction plays by itself', async () => {
    await widget.open('windows', { autoplay: true });
    await widget.shows('3 wrong counts', '.status');
  });

  test("the reader's first action ends the introduction", async () => {
    const url = `${widget.server.address}web/widgets/windows/figure.js`;
    // One script mounts and clicks, so that a slow machine cannot miss the introduction.
    const before = await widget.page.run(`import('${url}').then(figure => {
      const element = figure.mount({ autoplay: true });
      const text = element.textContent;
      document.querySelector('.widget').replaceWith(element);
      element.querySelector('[role=switch]').click();
      return text;
    })`);
    await widget.page.frame();
    assert.match(before, /keeps its sales/);
    assert.match(await widget.text('.status'), /dropped 7/);
    assert.doesNotMatch(await widget.text(), /keeps its sales/);
  });
});
