/** Checks that an input only acts on what the reader has seen. `cargo xtask tour --play` runs this. */
import assert from 'node:assert/strict';
import { after, before, it } from 'node:test';
import { browser } from './browser.js';
import { CASES, MAIN, answer, shows, stepOf } from './case-reader.js';
import { loadModel } from './scaling-model.js';
import { GAME, Reader, part } from './scaling-reader.js';
import { TOUR } from './tour-assets.js';
import { find } from './tour-reader.js';

let page;
before(async () => {
  page = await browser();
  await page.size(390, 844);
  await page.touch(true);
});
after(() => page?.close());

const open = name => page.open(new URL(name, TOUR).href);

/** Taps near a control's left end, and returns that point. */
async function doubleTap(control, between = () => {}) {
  await page.until(control);
  await page.run('document.getAnimations().forEach(animation => animation.finish())');
  await page.run(`${control}.scrollIntoView({ block: 'center' })`);
  await page.frame();

  const point = await middleLeftOf(control);
  await page.doubleClick(...point, () => between(point));
  return point;
}

const middleLeftOf = control => page.run(
  `(box => [box.x + 15, box.y + box.height / 2])(${control}.getBoundingClientRect())`);

const isOver = (point, selector) =>
  page.run(`Boolean(document.elementFromPoint(${point})?.closest('${selector}'))`);

const outlinedCount = selector => page.run(`[...document.querySelectorAll('${selector}')]
  .map(button => getComputedStyle(button))
  .filter(style => style.boxShadow !== 'none' || style.outlineStyle !== 'none').length`);

it('answers neither the fix nor the next case', async () => {
  const broken = CASES.filter(item => item.mistakes.length > 0);
  const review = { playedAt: 1, position: 0, marks: [], cases: broken.map(item => item.number) };
  await open('what-broke.html');
  await page.run(`localStorage.setItem('splitbrain-round/review-1', '${JSON.stringify(review)}')`);
  await open('what-broke.html#review-1');

  const landed = { onFix: 0, onStep: 0 };
  for (const [index, item] of broken.slice(0, -1).entries()) {
    landed.onFix += await isOver(await doubleTap(stepOf(item.mistakes[0])), '.fixes button');
    assert.match(await page.run(`${MAIN}.innerText`), /Which change fixes it/, item.name);
    assert.equal(await outlinedCount('.fixes button'), 0, 'a fix looks chosen');

    await page.run(`${find('.fixes button')}.click()`);
    landed.onStep += await isOver(await doubleTap(find('.actions .primary')), '.diagram button');
    await shows(page, `Review ${index + 2} of`);
    assert.match(await page.run(`${MAIN}.innerText`), /Click the step/, item.name);
    assert.equal(await outlinedCount('.diagram button'), 0, 'a step looks chosen');
    if (landed.onFix > 0 && landed.onStep > 0) return;
  }
  assert.fail('no second tap has landed on an answer');
});

it("counts both taps on a stepper, but leaves a bad day's prediction open", async () => {
  const model = loadModel();
  const catalog = await model.catalog();
  const level = catalog.levels[1];
  const reader = new Reader(page, model, catalog);
  await page.open(new URL('scaling.html', TOUR).href, GAME);
  await reader.openLevel(level.id);
  await reader.click('.board [data-key=app-0]');
  await doubleTap(part('[data-key=Increase-servers]'));
  await page.until(`${GAME}.dataset.code.includes('servers=3')`);

  await reader.build(level.id, level.solutions[0]);
  await reader.run();

  // Where the answers appear depends on the day's text, so this scrolls one under the finger.
  const point = await doubleTap(part('[data-key=bad-day]'), async ([, y]) => {
    const [, answerY] = await middleLeftOf(part('[data-key^=predict-]'));
    await page.run(`scrollBy(0, ${answerY - y})`);
    await page.frame();
  });
  assert.ok(await reader.isAsked());
  assert.ok(await isOver(point, '[data-key^=predict-]'), 'the second tap has landed on no answer');
});

it('ignores a held Enter once the focus has moved', async () => {
  await open('retries.html');
  await answer(page, true);
  await page.run(`${find('.case .fixes button')}.focus()`);
  await page.press('Enter');
  await shows(page, 'This is the original run');

  await page.run(`${find('.case .fixes button:last-child')}.focus()`);
  const repeat = { type: 'keyDown', key: 'Enter', text: '\r', autoRepeat: true };
  await page.send('Input.dispatchKeyEvent', { ...repeat, windowsVirtualKeyCode: 13 });
  assert.match(await page.run(`${MAIN}.innerText`), /This is the original run/);
});
