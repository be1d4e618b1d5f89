/** What the static site adds to the tour. `cargo xtask site --check` runs these tests. */
import assert from 'node:assert/strict';
import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { after, before, test } from 'node:test';
import { browser } from './browser.js';
import { host } from './host.js';
import { Reader } from './scaling-reader.js';
import { find, violations } from './tour-reader.js';

const SITE = process.env.SPLITBRAIN_SITE;

let page;
let site;
before(async () => {
  site = await host(SITE);
  page = await browser();
  await page.size(1280, 800);
});
after(async () => {
  await page?.close();
  site?.end();
});

const open = (path, condition) => page.open(site.address + path, condition);
const currentPath = async () => (await page.run('location.href')).slice(site.address.length);

test('a lesson links to the manual, and the manual links back', async () => {
  await open('how-to-use.html');
  await page.follow(() => page.run(`${find('main [data-manual="appendix/findings"]')}.click()`));
  assert.equal(await currentPath(), 'manual/appendix/findings.html');
  await page.follow(() => page.run(`${find('.brand')}.click()`));
  assert.equal(await currentPath(), 'index.html');
});

test('the manual has colours, fits a phone and is accessible', async () => {
  for (const width of [1280, 390]) {
    await page.size(width, 800);
    await page.dark(width === 390);
    await open('manual/test/node.html');
    assert.ok(await page.run(`${find('.language-rust .hljs-keyword')} !== null`));
    assert.equal(await page.run('document.documentElement.scrollWidth'), width);
    assert.deepEqual(await violations(page), []);
  }
  await page.size(1280, 800);
});

test('one search finds the guide and the manual, from either of them', async () => {
  for (const path of ['raft.html', 'manual/test/node.html']) {
    await open(path);
    await page.press('/');
    await page.send('Input.insertText', { text: 'planted bug' });
    await page.until(find('.hits a'));
    const hits = await page.run(`[...document.querySelectorAll('.hits a')].map(link => link.href)`);
    const files = hits.map(href => href.slice(site.address.length).split('#')[0]);
    assert.ok(files.every(file => existsSync(join(SITE, file))), files.join());
    assert.deepEqual(new Set(files.map(file => file.startsWith('manual/'))), new Set([true, false]));
  }
});

test('a page of the manual can be saved as one file', async () => {
  await open('manual/test/node.html');
  await page.run('void (URL.createObjectURL = file => ((window.saved = file), "#"))');
  await page.run(`void (HTMLAnchorElement.prototype.click = () => {}, ${find('.save button')}.click())`);
  await page.until('window.saved');
  assert.doesNotMatch(await page.run('saved.text()'), /(href|src)="[./]*assets\/guide/);
});

test('a shared link has a preview', async () => {
  await open('retries.html');
  const preview = name => page.run(`${find(`[property="og:${name}"]`)}.content`);
  assert.match(await preview('description'), /charged twice/);
  assert.ok(existsSync(join(SITE, (await preview('image')).split('/').at(-1))));
});

test('the scaling game runs a linked design', async () => {
  await open('scaling.html#design=v1/launch/cores=4');
  const reader = new Reader(page);
  await reader.reach('launch');
  assert.match(await reader.run(), /^Won with a borrowed design/);
});

test('nothing was asked of another host, and nothing went wrong', () => {
  const others = page.requests.filter(url => !url.startsWith(site.address) && !/^(data|blob|about):/.test(url));
  assert.deepEqual([others, page.problems], [[], []]);
});
