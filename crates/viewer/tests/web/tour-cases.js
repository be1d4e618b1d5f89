/** Plays "What broke?" from disk. `cargo xtask tour --play` runs these tests. */
import assert from 'node:assert/strict';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { after, before, describe, it } from 'node:test';
import { encode, roundOf } from '../../web/cases/code.js';
import { browser } from './browser.js';
import {
  CASES, MAIN, answer, downloaded, importFile, pickFix, pickWrongStep, shownCase, shows, stepOf,
} from './case-reader.js';
import { firefox } from './firefox.js';
import { TOUR } from './tour-assets.js';
import { find, press, violations } from './tour-reader.js';

const CODE = encode(1234, 46);
const ROUND = roundOf(CODE, CASES).cases;
/** The page has to respond before it leaves. */
const GO_BACK = 'void setTimeout(() => history.back())';
const DAY_MS = 24 * 60 * 60 * 1000;

for (const start of [browser, firefox])
  describe(start.name, () => {
    const isChromium = start === browser;
    let page;
    let folder;
    before(async () => {
      folder = mkdtempSync(join(tmpdir(), 'splitbrain-cases-'));
      page = await start(folder);
      await page.size(390, 844);
      if (!isChromium) return;
      await page.send('Page.setDownloadBehavior', { behavior: 'allow', downloadPath: folder });
      await page.touch(true);
    });
    after(async () => {
      await page?.close();
      rmSync(folder, { recursive: true });
    });

    const open = name => page.open(new URL(name, TOUR).href);
    const reload = () => page.follow(() => page.send('Page.reload'));
    async function check() {
      assert.ok(await page.run('document.documentElement.scrollWidth <= innerWidth'), 'too wide');
      if (!isChromium) return;
      await page.run('document.getAnimations().forEach(animation => animation.finish())');
      assert.deepEqual(await violations(page), []);
    }

    if (isChromium) it('opens on a case, which becomes the first of a round', async () => {
      await open('what-broke.html');
      const item = await shownCase(page);
      assert.ok(item.mistakes.length > 0);
      const filesTop = await page.run(`${find('[data-quiz] form')}.getBoundingClientRect().top`);
      assert.ok(filesTop > 844, 'the codes and files are on the first screen');
      await check();

      await answer(page, true);
      assert.equal(roundOf(await page.run('location.hash'), CASES).cases[0], item);
      await press(page, MAIN, 'Next case');
      await shows(page, 'Case 2 of 10');

      // The later tests count every answer.
      await page.run(`Object.keys(localStorage).forEach(key => localStorage.removeItem(key))`);
    });

    if (isChromium) it('returns from a lesson to the first case of a newcomer', async () => {
      await open('index.html');
      await open('what-broke.html');
      await answer(page, true);
      await page.follow(() => page.run(`location.href = 'retries.html'`));
      await page.run(GO_BACK);
      await page.until(`location.pathname.endsWith('what-broke.html')`);

      // This is what a browser sends when it restores the page from its cache.
      await page.run(`dispatchEvent(new PageTransitionEvent('pageshow', { persisted: true }))`);
      await press(page, MAIN, 'Next case');
      await shows(page, 'Case 2 of 10');
      await page.run('localStorage.clear()');
    });

    it('plays a round from its code, survives a reload, and shows the result on the map', async () => {
      await open(`what-broke.html#round=${CODE}`);
      for (const [index, item] of ROUND.entries()) {
        assert.equal(await shownCase(page), item);
        if (index < 2) await check();
        await answer(page, index > 0);
        if (index < 2) await check();
        if (index === 4 && isChromium) await reload();
        await press(page, MAIN, index < 9 ? 'Next case' : 'See your result');
      }
      for (const text of ['9 of 10 solved', CODE, ROUND[0].reading.title]) await shows(page, text);
      await check();
      await open('index.html');
      await shows(page, 'Review in 2 days');
      await page.until(find('.map .star'));
    });

    if (!isChromium) return;

    it('exports flashcards, and rejects a damaged file or code', async () => {
      const saved = (button, name) => downloaded(page, button, folder, name);
      await open('what-broke.html#round=<b>');
      await shows(page, 'A code has eight letters and digits');
      await check();
      assert.match(await saved('Export for Anki', 'splitbrain-anki.txt'), /\tretries\n/);

      const progress = await saved('Export progress', 'splitbrain-progress.json');
      await importFile(page, '<img src=x>.json', progress.slice(0, -20));
      await shows(page, 'Could not import <img src=x>.json, because it is incomplete');
      await importFile(page, 'progress.json', progress);
      await shows(page, 'This file adds nothing');
      await shows(page, 'Review in 2 days');
    });

    it('reviews the missed idea two days later, and keeps the result', async () => {
      const source = `Date.now = () => ${Date.now() + 2 * DAY_MS}`;
      await page.send('Page.addScriptToEvaluateOnNewDocument', { source });
      await open('what-broke.html');
      await press(page, MAIN, 'Review 1 idea');
      const item = await shownCase(page);
      assert.ok(item.topic === ROUND[0].topic && !ROUND.includes(item));
      await answer(page, false);
      await press(page, MAIN, 'See your result');

      await page.follow(() => press(page, find('.result'), item.reading.title));
      await page.follow(() => page.run(GO_BACK));
      for (const text of ['0 of 1 solved', item.reading.title]) await shows(page, text);
    });

    it('returns to the fixes after a wrong step, and lists every round', async () => {
      await open(`what-broke.html#round=${encode(1, 46)}`);
      const item = await pickWrongStep(page);
      await reload();
      await shows(page, 'Which change fixes it?');

      await press(page, MAIN, 'Pause');
      await press(page, MAIN, 'Continue your round');
      await pickFix(page, item, true);
      await shows(page, 'The case counts as missed');
      assert.equal(await page.run(`${find('.position i')}.dataset.solved`), 'false');

      await press(page, MAIN, 'Pause');
      await page.until(find('.rounds'));
      await page.run(`${find('.rounds')}.open = true`);
      await check();
      await press(page, MAIN, `Round ${CODE}`);
      await shows(page, '9 of 10 solved');
    });

    it('counts no answer to a case that another tab has answered', async () => {
      const code = encode(2, 46);
      const answers = () => page.run(`localStorage.getItem('splitbrain-cases')`);
      await open(`what-broke.html#round=${code}`);
      const item = await shownCase(page);
      const before = await answers();

      // A page gets no event for this, just like a tab that is frozen in the background.
      const round = JSON.stringify({ playedAt: 1, position: 1, marks: [true] });
      await page.run(`localStorage.setItem('splitbrain-round/${code}', '${round}')`);
      await press(page, stepOf(item.choices.find(step => !item.mistakes.includes(step))), '');
      await shows(page, 'Case 2 of 10');
      assert.equal(await answers(), before);
    });

    it("marks one mistake in a lesson's case, and keeps the step through a reload", async () => {
      await open('request-path.html');
      const item = await pickWrongStep(page);
      await reload();
      await shows(page, 'Which change fixes it?');

      const timeline = await page.run(`${find('.diagram')}.innerText`);
      assert.ok(item.mistakes.length > 1);
      assert.equal(timeline.match(/The mistake/g).length, 1);
    });

    it("plays a lesson's case by keyboard", async () => {
      await open('retries.html');
      const item = await shownCase(page);
      await page.run(`${find('.case button')}.focus()`);
      for (let tabs = item.choices.indexOf(item.mistakes[0]); tabs > 0; tabs--)
        await page.press('Tab');
      await page.press('Enter');
      await shows(page, "That's it");
      for (let tabs = item.fixes.findIndex(fix => fix.isCorrect); tabs >= 0; tabs--)
        await page.press('Tab');
      await page.press('Enter');
      await shows(page, 'This works');
      assert.deepEqual(page.problems, []);
    });
  });
