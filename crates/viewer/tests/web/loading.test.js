/** The guide under `splitbrain view` on a machine without Rust. */
import assert from 'node:assert/strict';
import { copyFileSync, mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { after, before, test } from 'node:test';
import { browser } from './browser.js';
import { Reader } from './scaling-reader.js';
import { PROGRAM, served } from './served.js';
import { readPage } from './tour-assets.js';
import { figure, find, loadFigures, shareWin, winGame } from './tour-reader.js';

const folder = mkdtempSync(join(tmpdir(), 'splitbrain-loading-'));
let page, site;
before(async () => {
  const program = join(folder, 'splitbrain');
  copyFileSync(PROGRAM, program);
  const env = { PATH: folder, XDG_CACHE_HOME: join(folder, 'cache'), RUSTC: undefined };
  site = await served([], undefined, { program, env });
  page = await browser();
  await page.size(1280, 800);
  await page.send('Page.setDownloadBehavior', { behavior: 'allow', downloadPath: folder });
});
after(async () => {
  await page?.close();
  await site?.end();
  rmSync(folder, { recursive: true, maxRetries: 5 });
});

const open = path => page.open(site.address + path);

test("figures play without Rust, and a win is shared as a file", async () => {
  await open('/guide/preface');
  await page.until(find('.tickets .cue'));
  await open('/guide/raft');
  assert.match(await winGame(page), /^Broken in 3 moves!/);
  const shared = await shareWin(page, figure('raft-game'), folder);
  assert.ok(shared.includes('<meta name="win" content="#piece=figure/raft-game&amp;'));
  assert.ok(!shared.includes(site.address));
});

test('the scaling game opens a linked design and runs it without Rust', async () => {
  const reader = new Reader(page), known = page.problems.length;
  await open('/guide/scaling#design=v1/launch/cores=4');
  await reader.reach('launch');
  assert.match(await reader.run(), /^Won with a borrowed design/);
  assert.deepEqual(page.problems.slice(known), []);
});

test('every kind of figure loads, and nothing is compiled', async () => {
  for (const name of ['counters', 'time', 'sql-races', 'load', 'proof-of-work']) {
    await open(`/guide/${name}`);
    await loadFigures(page);
  }
  await open('/stage.html#piece=demo/stale-read');
  await page.until(`${find('.screen')}?.picture`);
  assert.deepEqual(page.requests.filter(url => /api\/v1\/stage$/.test(url)), []);
  assert.deepEqual(page.problems, []);
});

test("the guide's files are those of the tour", async () => {
  for (const name of ['assets/guide.js', 'assets/nodes.js', 'retries.html']) {
    const served = await (await fetch(`${site.address}/guide/${name}`)).text();
    const withoutHost = served.replace('content="view"', 'content=""');
    assert.ok(withoutHost === readPage(name), name);
  }
});

test('only modules and tour pages can be downloaded', async () => {
  const status = async path => (await fetch(`${site.address}/${path}`)).status;
  for (const path of ['stage/nodes.wasm.gz', 'tour/raft.html']) {
    assert.equal(await status(path), 200, path);
  }
  for (const path of ['stage/missing.wasm.gz', 'stage/guide.wasm.gz', 'tour/missing.html']) {
    assert.equal(await status(path), 404, path);
  }
});
