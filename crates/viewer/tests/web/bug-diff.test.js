/** Opens the tour from disk, and compares the diff at a bug's switch with the bug's patch. */
import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { after, before, test } from 'node:test';
import { browser } from './browser.js';
import { Reader } from './reader.js';
import { TOUR } from './tour-assets.js';
import { figure, find, scrollToFigure, violations } from './tour-reader.js';

let page;
before(async () => (page = await browser()));
after(() => page?.close());

/** The removed and added lines of a patch, without their indentation. */
function changesIn(patch) {
  const text = readFileSync(new URL(`../${patch}`, TOUR), 'utf8');
  const lines = text.slice(text.indexOf('\n@@')).split('\n');
  return lines.filter(line => /^[-+]/.test(line)).map(withoutIndent);
}

const withoutIndent = line => line[0] + line.slice(1).trim();

/** The removed and added lines that a figure shows. */
async function shownChanges(stage) {
  const lines = await page.run(`[...${stage}.querySelectorAll('.diff :is(del, ins)')]
    .filter(line => line.checkVisibility()).map(line => line.textContent)`);
  return lines.map(withoutIndent);
}

async function beginTask(lesson, name) {
  await page.open(new URL(lesson, TOUR).href);
  await scrollToFigure(page, name);

  const reader = new Reader(page, figure(name), { mayScroll: true });
  assert.deepEqual(await shownChanges(reader.stage), []);
  await reader.press('Try it');
  return reader;
}

for (const [width, height, isDark] of [[1280, 800, false], [390, 844, true]]) {
  test(`a switch unfolds the lines of its patch, at ${width}x${height}`, async () => {
    // The reader writes one of these lines further down the page.
    const concealed = '$1/* a rule that you write in the guide */;';
    const changes = changesIn('course/balancer/bugs/round-robin.patch')
      .map(line => line.replace(/^(-let prefers_a = ).*/, concealed));
    await page.size(width, height);
    await page.dark(isDark);

    const reader = await beginTask('load.html', 'balancing');
    const summary = reader.find('summary', 'What the bug changes in balancer.rs');
    assert.deepEqual(await shownChanges(reader.stage), []);

    await reader.click(summary);
    assert.deepEqual(await shownChanges(reader.stage), changes);
    await reader.click(summary);
    assert.deepEqual(await shownChanges(reader.stage), []);

    await reader.press('Bug: ');
    assert.deepEqual(await shownChanges(reader.stage), changes);
    assert.deepEqual(await violations(page), []);

    const isCutOff = `[...${reader.stage}.querySelectorAll('.diff pre'), document.documentElement]
      .some(it => it.scrollWidth > it.clientWidth)`;
    assert.equal(await page.run(isCutOff), false);
  });
}

test("the playground shows the chosen bug's lines, and a title only while it's true", async () => {
  const stage = find('.stage');
  const hasTitle = () => page.run(`${find('.title')}.checkVisibility({ visibilityProperty: true })`);
  const open = async settings => {
    const link = `stage.html#piece=figure/balancing&at=99000000000${settings}`;
    await page.leave();
    await page.open(new URL(link, TOUR).href);
  };

  await open('');
  assert.deepEqual([await shownChanges(stage), await hasTitle()], [[], true]);

  // The title says that there are ten backends.
  await open('&set.backend=6');
  assert.equal(await hasTitle(), false);

  await open('&move=1000000000+crash+n3');
  assert.equal(await hasTitle(), false);

  await open('&bug=balancer/hedges-at-once');
  assert.deepEqual(await shownChanges(stage), changesIn('course/balancer/bugs/hedges-at-once.patch'));
  assert.deepEqual(await violations(page), []);
});

test('code that looks like HTML stays text', async () => {
  const code = 'let tag: Option<b> = "<img src=x> &amp;";';
  await page.leave();
  await page.open(new URL('stage.html#piece=figure/raft-election', TOUR).href);
  await page.run(`splitbrainAssets.pieces['figure/balancing'].bugs
    .forEach(([, , diff]) => (diff.hunks = [[['+', ${JSON.stringify(code)}]]]))`);

  await page.run(`location.hash = 'piece=figure/balancing&bug=balancer/round-robin'`);
  await page.until(`${figure('balancing')}`);
  assert.deepEqual(await shownChanges(find('.stage')), [`+${code}`]);
});
