/** The pages in a real browser, served by the real program. */
import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { after, before, test } from 'node:test';
import { browser } from './browser.js';
import { history } from './history.js';
import { PROGRAM, served } from './served.js';

const AXE = new URL('../../../../target/web/node_modules/axe-core/axe.min.js', import.meta.url);
const LOST = '/runs/0003-split-brain', HOSTILE = '/runs/0001-every-kind';

let page, site;
before(async () => {
  site = await served();
  page = await browser();
  await page.size(1280, 800);
});
after(async () => {
  await page?.close();
  await site?.end();
});

const open = path => page.open(site.address + path);
const text = selector => page.run(`document.querySelector(${JSON.stringify(selector)})?.innerText`);
/** The text of the focused element. */
const focused = () => page.run(`(({ innerText, ariaLabel }) => innerText || ariaLabel)(
  document.querySelector('body :focus') ?? {})`);

async function tabTo(name) {
  for (let presses = 0; presses < 60; presses++) {
    if ((await focused())?.includes(name)) return;
    await page.press('Tab');
  }
  assert.fail(`no Tab leads to ${name}`);
}

const type = async letters => {
  for (const letter of letters) await page.press(letter);
};

test('from the list to the lost write, by keyboard alone', async () => {
  await open('/');
  await page.press('/');
  await type('nobody split');
  assert.match(await text('main'), /1 of 3 runs/);
  await tabTo('0003-split-brain');
  await page.follow(() => page.press('Enter'));
  assert.match(await text('.verdict'), /LIN-LOST-WRITE/);
  await tabTo('Put from n1 never reaches n2');
  await page.press('Enter');
  assert.match(await text('.inspector'), /n1 sends Put to n2: cut off[\s\S]*value: 54/);
  assert.match(await text('[role=row][aria-selected=true]'), /sends Put to n2/);
  await page.press(']');
  assert.match(await text('[role=status]'), /n1 sends write_ok to c1/);
});

test('every key of the help page does what it says', async () => {
  await open(LOST);
  const chosen = () => text('[role=status]');
  await tabTo('Diagram of the run');
  await page.press('End');
  assert.match(await chosen(), /c2 gets a response/);
  await page.press('Home');
  assert.match(await chosen(), /300ms: n1 becomes primary/);
  await page.press('ArrowRight');
  await page.press('ArrowDown');
  assert.match(await chosen(), /n1 sends Heartbeat/);
  await page.press('m');
  assert.match(await chosen(), /n2 receives Heartbeat/);
  await page.press('c');
  assert.match(await text('.inspector'), /Highlighted: what led to it/);
  for (const [key, shown] of [['2', 'Steps'], ['3', 'Time'], ['1', 'Key events']]) {
    await page.press(key);
    assert.equal(await text('[aria-pressed=true]'), shown);
  }
  await page.press('3');
  const all = Number.parseInt(await text('#summary'), 10);
  for (const key of ['+', '+', '+', 'd']) await page.press(key);
  assert.ok(Number.parseInt(await text('#summary'), 10) < all);
  await page.press('0');
  assert.equal(Number.parseInt(await text('#summary'), 10), all);
  await page.press('/');
  await type('kind:drop put');
  assert.match(await text('.events h2'), /^1 event/);
  await page.press('Enter');
  assert.match(await chosen(), /Put never reaches n2/);
  await page.press('Escape');
  await tabTo('Diagram of the run');
  await page.press('Escape');
  assert.match(await text('.events h2'), /119 events/);
  await page.press('t');
  assert.equal(await page.run('document.documentElement.style.colorScheme'), 'light');
  await page.press('e');
  assert.equal(await page.run('document.querySelector(".menu").open'), true);
  await page.press('?');
  assert.match(await text('dialog[open]'), /this help/);
  await page.press('Escape');
  assert.equal(await page.run('document.querySelector("dialog").open'), false);
});

test('a pointer chooses, moves and zooms', async () => {
  await open(LOST);
  await page.press('3');
  const { x, y, width } = await page.run(`(({ x, y, width }) => ({ x, y, width }))(
    document.querySelector('.picture canvas').getBoundingClientRect())`);
  await page.click(x + width * 0.541, y + 170);
  assert.match(await text('.inspector'), /620ms/);
  const shown = await text('#summary');
  const wheel = { type: 'mouseWheel', x: x + width / 2, y: y + 100, deltaX: 0 };
  await page.send('Input.dispatchMouseEvent', { ...wheel, deltaY: -900, modifiers: 2 });
  // The browser hands the wheel to the page some time after it has confirmed it.
  await page.until(`document.querySelector('#summary').innerText !== ${JSON.stringify(shown)}`);
});

test('at 1280 by 800, the inspector is on the screen', async () => {
  await open(LOST);
  await type(']]');
  for (const scrolled of [0, 9999]) {
    const { top, bottom, right } = await page.run(`scrollTo(0, ${scrolled});
      document.querySelector('.inspector > div').getBoundingClientRect().toJSON()`);
    assert.ok(top >= 0 && bottom <= 800 && right <= 1280, `from ${top} to ${bottom}`);
  }
});

test('a finding leads to the guide, and a line of code to its file', async () => {
  const follow = async (path, link) => {
    await open(path);
    await type(']]]');
    await page.follow(() => page.run(`document.querySelector(${JSON.stringify(link)}).click()`),
      'document.querySelector(":target")');
    return text(':target');
  };
  assert.equal(await follow(LOST, '.verdict h2 a'), 'LIN-LOST-WRITE');
  assert.equal(await follow('/', '.runs b a'), 'LIN-LOST-WRITE');
  // The lines of the example run need not be those of today's file.
  for (const link of ['.source a', '.inspector dd a']) {
    assert.match(await follow(LOST, link), /^ *\d+  /);
    assert.match(await text('h1'), /primary_backup\.rs$/);
  }
});

test('names, messages and notes that are markup stay text', async () => {
  await open(HOSTILE);
  for (const keys of ['', '3', '2', ']]', 'c']) {
    await type(keys);
    assert.match(await text('body'), /<img src=x onerror=alert\(1\)>/);
    const found = await page.run('document.querySelectorAll("img, i, script:not([src]), [onerror]").length');
    assert.equal(found, 0);
    assert.doesNotMatch(await page.run('document.body.textContent'), /[\0-\x08\u202a-\u202e]/);
  }
});

/** Clicks the button with this text, and waits for the next picture. */
async function click(name, place = 'body') {
  await page.run(`(() => {
    const found = [...document.querySelectorAll('${place} button, ${place} a, ${place} summary')]
      .find(it => it.textContent.includes(${JSON.stringify(name)}));
    if (!found) throw new Error('no button ${name}');
    found.click(); })()`);
  await page.frame();
}

/** The paths of a run that was started, and of the same run without one of its messages. */
let started, changed;

test('a node is started, and each event of its run shows its state', async () => {
  await open('/');
  await click('Start a node');
  await page.until('document.querySelector("#programs option")');
  await page.follow(() => click('Start', 'form'));
  assert.equal(await page.run('location.pathname'), '/stage.html');
  assert.match(await text('.actions'), /^Select a node or a message, .* to act on it/);
  await page.follow(() => click('View every event'));
  started = (await page.run('location.pathname')).replace(/\/diagram$/, '');
  assert.match(started, /branch-0001/);
  await page.press('/');
  await type('kind:deliver type:put');
  await page.press('Enter');
  assert.match(await text('.state .fields'), /^n\d\n[\s\S]*table/);
  assert.match(await text('.state mark'), /^\{\d+: \d+/);
  assert.match(await page.run('document.querySelector(".state a").hash'), /branch-0001.*&at=[1-9]/);
});

test('a message is lost, and the page shows both runs', async () => {
  await open(started);
  await page.press('/');
  await type('kind:send type:heartbeat');
  await page.press('Enter');
  await page.follow(() => click('is lost', '.what-if'));
  changed = await page.run('location.pathname');
  assert.match(changed, /branch-0002/);
  assert.match(await text('.branches [aria-current]'), /but the message is lost ✓ passes/);
  assert.match(await text('.before'), /Before the change: branch-0001-primary-backup ✓ passes/);
  assert.equal(await page.run('document.querySelectorAll(".picture canvas").length'), 2);
  await click('Keep this run');
  await page.until('document.querySelector(".branches [role=status] a")');
  assert.match(await text('.branches'), /Saved as 0004-primary-backup.*splitbrain replay 4/);
  await click('Rust test', '.menu');
  await page.until('document.querySelector("dialog[open] pre")?.textContent');
  assert.match(await text('dialog[open] pre'), /#\[test\]\nfn run_of_primary_backup_passes_seed_0/);
});

test('all scripts and styles together are small', async () => {
  const sizes = new Map();
  for (const path of ['/', LOST, changed, `/stage.html#piece=run/${started.split('/').at(-1)}`]) {
    await open(path);
    const found = await page.run(`performance.getEntriesByType('resource')
      .filter(({ name }) => name.includes('/web/')).map(it => [it.name, it.encodedBodySize])`);
    for (const [name, size] of found) sizes.set(name, size);
  }
  const whole = [...sizes.values()].reduce((sum, size) => sum + size, 0);
  assert.ok(sizes.size > 35 && whole <= 310000, `${sizes.size} files, ${whole} bytes`);
});

test('at every size, nothing is cut off, and the page does not scroll sideways', async () => {
  // 640 pixels are half of 1280: the page at 200 %.
  for (const [width, height] of [[390, 844], [640, 400], [1280, 800], [1920, 1080]]) {
    await page.size(width, height);
    for (const path of ['/', LOST, HOSTILE, changed]) {
      await open(path);
      await page.press(']');
      const wide = await page.run(`[document.documentElement, ...document.querySelectorAll(
        'button, h1, h2, summary, .line, dd')].filter(it => it.scrollWidth > it.clientWidth + 1
        && it.clientWidth).map(it => it.outerHTML.slice(0, 90))`);
      assert.deepEqual(wide, [], `${path}, ${width} pixels`);
    }
  }
  await page.size(1280, 800);
});

async function violations() {
  await page.run(readFileSync(AXE, 'utf8'));
  return page.run(`axe.run().then(({ violations }) => violations.map(it =>
    it.help + ': ' + it.nodes.map(node => node.html).join().slice(0, 300)))`);
}

test('axe-core finds nothing wrong', async () => {
  for (const isDark of [false, true]) {
    await page.dark(isDark);
    for (const [path, keys] of [['/', ''], [LOST, ']]'], [LOST, 'e'], [LOST, '?'], [HOSTILE, '3]c'],
      [changed, ']'], [`/stage.html#piece=run/${started.split('/').at(-1)}&at=600000000`, '']]) {
      await open(path);
      await type(keys);
      assert.deepEqual(await violations(), [], `${path} ${keys}, ${isDark ? 'dark' : 'light'}`);
    }
  }
  await page.dark(false);
});

const pixels = () => page.run('document.querySelector(".picture canvas").toDataURL()');

test('the saved page opens from the disk, and shows the same', async () => {
  await open(LOST);
  const picture = await pixels(), verdict = await text('.verdict');
  await page.send('Browser.setDownloadBehavior', { behavior: 'allow', downloadPath: site.folder });
  const saved = async (item, end) => {
    let begun;
    const done = page.event(`the download of ${item}`, (method, params) => {
      if (method === 'Page.downloadWillBegin') begun = params;
      return method === 'Page.downloadProgress' && params.guid === begun?.guid
        && params.state !== 'inProgress';
    });
    const [{ state }] = await Promise.all([done, click(item, '.menu')]);
    assert.equal(state, 'completed');
    assert.ok(begun.suggestedFilename.endsWith(end), begun.suggestedFilename);
    return join(site.folder, begun.suggestedFilename);
  };
  assert.match(readFileSync(await saved('as SVG', '.svg'), 'utf8'), /^<svg [\s\S]*Put, cut off/);
  assert.deepEqual([...readFileSync(await saved('as PNG', '.png')).subarray(1, 4)], [80, 78, 71]);
  const file = await saved('as one page', 'split-brain.html'), before = page.requests.length;
  await page.open(`file://${file}`);
  assert.equal(await text('.verdict'), verdict);
  assert.equal(await pixels(), picture);
  await type(']]]');
  assert.match(await text('.inspector'), /Put \{ key: 1, value: 54 \}/);
  const asked = page.requests.slice(before).filter(url => !/^(file|data|blob):/.test(url));
  assert.deepEqual(asked, []);
  await open(HOSTILE);
  const shown = await pixels();
  await page.open(`file://${await saved('as one page', 'every-kind.html')}`);
  assert.equal(await pixels(), shown);
  await type(']]');
  assert.match(await text('body'), /<img src=x onerror=alert\(1\)>/);
  assert.equal(await page.run('document.querySelectorAll("img, i, [onerror]").length'), 0);
});

test('nothing was reported, and nobody else was asked', () => {
  assert.deepEqual(page.problems, []);
  const elsewhere = page.requests.filter(url => !/^(file|data|blob):/.test(url))
    .filter(url => !url.startsWith(site.address));
  assert.deepEqual(elsewhere, []);
});

/** Opens the page that `splitbrain view FILE` names, and returns its text. */
async function viewed(file, act = () => {}) {
  const own = await served([], ['view', file, '--port', '0']);
  try {
    await page.open(own.address + own.first);
    const all = await text('main');
    await act();
    return all;
  } finally {
    await page.leave().finally(own.end);
  }
}

test('a history is shown as a whole, in every format', async () => {
  const file = join(site.folder, 'history.edn');
  writeFileSync(file, history(400));
  const all = await viewed(file, async () => {
    assert.equal(await text('[aria-pressed=true]'), 'Time');
    await page.press(']');
    assert.match(await text('.inspector'), /Took/);
    assert.deepEqual(await violations(), []);
    await page.press('/');
    await type('kind:fault_begin');
    assert.match(await text('.events'), /start-partition: .*\n[\s\S]*kill/);
  });
  assert.match(all, /✗ LIN-[\s\S]*400 operations: \d+ ok, \d+ failed, \d+ unknown. Latency.*median \d/);
  assert.match(await viewed(site.folder), /400 operations/);
  for (const format of ['jsonl', 'json', 'log']) {
    const other = join(site.folder, `converted.${format}`);
    execFileSync(PROGRAM, ['convert', file, '--to', format, '-o', other]);
    assert.match(await viewed(other), /✗ LIN-[\s\S]*400 operations/, format);
  }
  const record = { ClientId: 0, Input: { op: 'dance' }, Output: {}, Call: 5, Return: 2000005 };
  writeFileSync(file, JSON.stringify([record]));
  assert.match(await viewed(file), /No verdict[\s\S]*1 operation: 1 ok.*median 2ms/);
  assert.deepEqual(page.problems, []);
});

test('a name that was made to point to this machine opens nothing', async () => {
  await page.open(site.address.replace('127.0.0.1', 'other-site.invalid'), 'document.body');
  assert.match(await text('body'), /refused: this server only accepts local requests/);
});
