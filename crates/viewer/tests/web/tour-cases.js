/** Plays "What broke?" from disk. `cargo xtask tour --play` runs these tests. */
import assert from 'node:assert/strict';
import { existsSync, mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { after, before, describe, it } from 'node:test';
import { encode, roundOf } from '../../web/cases/code.js';
import { browser } from './browser.js';
import { eventually, firefox } from './firefox.js';
import { TOUR, readAsset } from './tour-assets.js';
import { find, press, violations } from './tour-reader.js';

const CASES = readAsset('cases');
const CODE = encode(1234, 46);
const ROUND = roundOf(CODE, CASES).cases;
const MAIN = find('main');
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
    const shows = text => page.until(`${MAIN}.innerText.includes(${JSON.stringify(text)})`);
    const shownCase = async () => {
      await page.until(find('.case .diagram button'));
      const number = await page.run(`Number(${find('.case')}.dataset.number)`);
      return CASES.find(item => item.number === number);
    };
    async function check() {
      assert.ok(await page.run('document.documentElement.scrollWidth <= innerWidth'), 'too wide');
      if (!isChromium) return;
      await page.run('document.getAnimations().forEach(animation => animation.finish())');
      assert.deepEqual(await violations(page), []);
    }
    /** Picks the right step, and either the right fix or a wrong one. */
    async function answer(isSolved) {
      const item = await shownCase();
      const [step] = isSolved || item.mistakes.length ? item.mistakes : item.choices;
      if (step === undefined) await press(page, MAIN, 'Nothing is broken');
      else await press(page, `${find('.diagram ol')}.children[${step}]`, '');
      if (!item.mistakes.length) return shows('nothing is broken');
      const fix = item.fixes.find(({ isCorrect }) => isCorrect === isSolved);
      await press(page, find('.case .fixes'), fix.text.replaceAll('`', ''));
      return shows(isSolved ? 'This works' : 'This fails');
    }
    async function downloaded(button, name) {
      await press(page, MAIN, button);
      await eventually(name, () => existsSync(join(folder, name)));
      return readFileSync(join(folder, name), 'utf8');
    }
    const importFile = (name, text) =>
      page.run(`{
    const transfer = new DataTransfer();
    transfer.items.add(new File([${JSON.stringify(text)}], ${JSON.stringify(name)}));
    const picker = ${find('[type=file]')};
    picker.files = transfer.files;
    picker.dispatchEvent(new Event('change'));
  }`);

    it('plays a round from its code, survives a reload, and shows the result on the map', async () => {
      await open(`what-broke.html#round=${CODE}`);
      for (const [index, item] of ROUND.entries()) {
        assert.equal(await shownCase(), item);
        if (index < 2) await check();
        await answer(index > 0);
        if (index < 2) await check();
        if (index === 4 && isChromium) await open(`what-broke.html#round=${CODE}`);
        else await press(page, MAIN, index < 9 ? 'Next case' : 'See your result');
      }
      for (const text of ['9 of 10 solved', CODE, ROUND[0].reading.title]) await shows(text);
      await check();
      await open('index.html');
      await shows('Review in 2 days');
      await page.until(find('.map .star'));
    });

    if (!isChromium) return;

    it('keeps its progress through an export, a damaged file and an import', async () => {
      await open('what-broke.html');
      await check();
      const saved = await downloaded('Export progress', 'splitbrain-progress.json');
      assert.match(await downloaded('Export for Anki', 'splitbrain-anki.txt'), /\tretries\n/);
      await importFile('<img src=x>.json', saved.slice(0, -20));
      await shows('Could not import <img src=x>.json, because it is incomplete');
      await shows('Review in 2 days');
      await page.run('localStorage.clear()');
      await open('what-broke.html#round=<b>');
      await shows('A code has eight letters and digits');
      for (const count of [10, 0]) {
        await importFile('progress.json', saved);
        await shows(`Added ${count} answers`);
      }
      await shows('Review in 2 days');
    });

    it('offers another case of the missed idea two days later', async () => {
      await page.run(`Date.now = () => ${Date.now() + 2 * DAY_MS}; location.hash = ''`);
      await press(page, MAIN, 'Review 1 idea');
      const item = await shownCase();
      assert.ok(item.topic === ROUND[0].topic && !ROUND.includes(item));
      await answer(true);
      await press(page, MAIN, 'See your result');
      await press(page, MAIN, 'Your progress');
      await shows('Review in 7 days');
    });

    it('keeps a wrong step through a reload, and a paused round through another one', async () => {
      const [paused, other] = [1, 2].map(seed => `what-broke.html#round=${encode(seed, 46)}`);
      await open(paused);
      const item = await shownCase();
      const wrong = item.choices.find(step => !item.mistakes.includes(step));
      await press(page, `${find('.diagram ol')}.children[${wrong}]`, '');
      await shows('Your pick');
      await open(other);
      await answer(true);
      await open(paused);
      await shows('Case 2 of 10');
      assert.equal(await page.run(`${find('.position i')}.dataset.solved`), 'false');
    });

    it("plays a lesson's case by keyboard", async () => {
      await open('retries.html');
      const item = await shownCase();
      await page.run(`${find('.case button')}.focus()`);
      for (let tabs = item.choices.indexOf(item.mistakes[0]); tabs > 0; tabs--)
        await page.press('Tab');
      await page.press('Enter');
      await shows("That's it");
      for (let tabs = item.fixes.findIndex(fix => fix.isCorrect); tabs >= 0; tabs--)
        await page.press('Tab');
      await page.press('Enter');
      await shows('This works');
      assert.deepEqual(page.problems, []);
    });
  });
