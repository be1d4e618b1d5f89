/** The manual under `splitbrain view`, and the search over guide and manual, in a real browser. */
import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { after, before, test } from 'node:test';
import { browser } from './browser.js';
import { served } from './served.js';

const AXE = new URL('../../../../target/web/node_modules/axe-core/axe.min.js', import.meta.url);

let page, site;
before(async () => {
  site = await served([], ['view', 'lockstep', '--port', '0']);
  page = await browser();
  await page.size(1280, 800);
});
after(async () => {
  await page?.close();
  await site?.end();
});

const open = path => page.open(site.address + path);
const one = selector => `document.querySelector(${JSON.stringify(selector)})`;
const hits = () => page.run('[...document.querySelectorAll(".hits a")].map(it => it.pathname)');

/** Opens the search by its key, types a query, and waits for the answer. */
async function search(text) {
  await page.press('/');
  await page.send('Input.insertText', { text });
  await page.until(`${one('search')}.ariaBusy === "false" && !${one('.hits')}.hidden`);
}

test('the command opens its page, which the table of contents shows', async () => {
  assert.equal(site.first, '/manual/reference/lockstep');
  await open(site.first);
  const { top, bottom } = await page.run(`${one('[aria-current]')}.getBoundingClientRect().toJSON()`);
  assert.ok(top > 0 && bottom < 800, `its entry is at ${top}`);
  assert.deepEqual(
    await page.run('[...document.querySelectorAll("nav details")].map(it => [it.firstElementChild.textContent, it.open])'),
    [['Guide', false], ['Manual', true]]);
});

test('links lead from the guide to the manual, and the search leads to a heading', async () => {
  await open('/guide/how-to-use');
  await page.run(`${one('main a[href^="/manual/"]')}.focus()`);
  await page.follow(() => page.press('Enter'));
  assert.equal(await page.run('location.pathname'), '/manual/appendix/findings');
  await open('/manual/reference/differences');
  await search('LIN-LOST-WRITE');
  await page.follow(() => page.press('Enter'));
  assert.equal(await page.run(`${one(':target')}.textContent`), 'LIN-LOST-WRITE');
});

test('one search finds guide and manual, by keyboard alone', async () => {
  await open('/guide/raft');
  await search('planted bug');
  const found = await hits();
  for (const book of ['/guide/', '/manual/']) assert.ok(found.some(it => it.startsWith(book)), book);
  await page.press('Escape');
  assert.ok(await page.run(`${one('.hits')}.hidden`));
  for (const key of ['ArrowDown', 'ArrowDown', 'ArrowDown', 'ArrowUp']) await page.press(key);
  await page.follow(() => page.press('Enter'));
  assert.equal(await page.run('location.pathname'), found[1]);
});

test('a page is found by its name, and a term by its synonym', async () => {
  const firstResults = {
    campaigns: '/manual/test/campaigns',
    lockstep: '/manual/reference/lockstep',
    k8s: '/guide/systems',
  };

  for (const [query, path] of Object.entries(firstResults)) {
    await open('/manual');
    await search(query);
    assert.equal((await hits())[0], path);
  }
});

test('what the reader types stays text', async () => {
  const query = '<img src=x> &q=raft #(.*[ %';
  await open('/manual');
  await search(query);
  assert.equal(await page.run(`${one('.hits')}.textContent`), `Nothing found for “${query}”`);
  assert.equal(await page.run(one('search img')), null);
});

test('a page and its search fit a phone, and all readers can use them', async () => {
  for (const [width, path] of [[1280, '/manual'], [390, '/manual/reference/command-line']]) {
    await page.size(width, 800);
    await page.dark(width < 1000);
    await open(path);
    await search('history');
    assert.ok(await page.run('document.documentElement.scrollWidth <= innerWidth'), path);
    await page.run(readFileSync(AXE, 'utf8'));
    assert.deepEqual(await page.run(`axe.run()
      .then(it => it.violations.map(({ id, nodes }) => id + ': ' + nodes[0].target))`), [], path);
  }
});

test('nothing was asked of another host, and nothing went wrong', () => {
  const others = page.requests.filter(url => !url.startsWith(site.address) && !/^(data|about):/.test(url));
  assert.deepEqual([others, page.problems], [[], []]);
});
