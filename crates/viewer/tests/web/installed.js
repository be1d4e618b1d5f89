/**
 * `splitbrain view` as a package installs it: with the built site, and without Rust. It's part of
 * `cargo xtask site --check`. To test a real installation, set SPLITBRAIN_INSTALLED to its binary.
 */
import assert from 'node:assert/strict';
import { cpSync, mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { after, before, test } from 'node:test';
import { narration } from '../../web/stage/placeholder.js';
import { browser } from './browser.js';
import { PROGRAM, served } from './served.js';
import { figure, find, scrollToFigure } from './tour-reader.js';

const { SPLITBRAIN_INSTALLED, SPLITBRAIN_SITE } = process.env;
const read = name => readFileSync(new URL(`../../../../guide/src/${name}.md`, import.meta.url), 'utf8');

const prefix = mkdtempSync(join(tmpdir(), 'splitbrain-installed-'));
let page, site;
before(async () => {
  const program = SPLITBRAIN_INSTALLED ?? join(prefix, 'bin/splitbrain');
  if (!SPLITBRAIN_INSTALLED) {
    cpSync(PROGRAM, program);
    cpSync(SPLITBRAIN_SITE, join(prefix, 'share/splitbrain/site'), { recursive: true });
  }
  site = await served([], undefined, { program, env: { PATH: prefix, XDG_CACHE_HOME: prefix } });
  page = await browser();
  await page.size(1280, 800);
});
after(async () => {
  await page?.close();
  await site?.end();
  rmSync(prefix, { recursive: true });
});

async function playRecording() {
  await page.until(find('.recorded .state svg'));
  const [before, after] = await page.run(`(figure => {
    const before = figure.innerText;
    figure.querySelector('.play, [aria-label=Moves] button:not([aria-disabled=true], [hidden])').click();
    return [before, figure.innerText]; })(${find('.recorded')})`);
  assert.notEqual(after, before);
}

for (const [, chapter] of read('SUMMARY').matchAll(/\]\(([\w-]+)\.md\)/g)) {
  const [, name] = /\]\(figures\/([\w-]+)\.svg\)/.exec(read(chapter)) ?? [];
  if (!name) continue;
  test(`${chapter}: ${name} plays`, async () => {
    await page.open(`${site.address}/guide/${chapter}`);
    if (name.startsWith('recorded-')) return playRecording();
    const piece = await (await fetch(`${site.address}/api/v1/stage/figure/${name}`)).json();
    assert.ok(piece.modules, 'the site has no WebAssembly for this version of the figure');
    await scrollToFigure(page, name);
    const player = `${figure(name)}.player`;
    assert.equal(narration(piece).length, await page.run(`${player}.narration.length`));
    await page.run(`${player}.seek(0), ${player}.move('crash n1')`);
    // Under load, the verdict comes from a worker.
    await page.until(`!${player}.isJudging`);
    assert.deepEqual(await page.run(`[${player}.error, ${player}.play.moves.length]`), ['', 1]);
  });
}

test('nothing is compiled, and the browser reports no errors', () => {
  assert.deepEqual(page.requests.filter(url => url.endsWith('/builds')), []);
  assert.deepEqual(page.problems, []);
});
