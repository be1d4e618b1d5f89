/** Plays the committed tour from disk, offline. `cargo xtask tour --play` runs these tests. */
import assert from 'node:assert/strict';
import { copyFileSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { after, before, describe, it } from 'node:test';
import { pathToFileURL } from 'node:url';
import { browser } from './browser.js';
import { firefox } from './firefox.js';
import { LESSONS, PAGES, TOUR, readPage } from './tour-assets.js';
import {
  figure, find, loadFigures, openingMoves, press, savedBy, scrollToFigure, shareWin, violations,
  watchOpenings, winGame,
} from './tour-reader.js';

const MAIN = find('main');
const DIALOG = find('dialog');
const NOTE = find('.link-note');
/** One lesson for each kind of figure. */
const SAMPLE = ['retries.html', 'time.html', 'sql-races.html', 'load.html', 'scaling.html', 'proof-of-work.html'];
/** Firefox only starts watching once a page has loaded, and a short introduction may be over. */
const LONG_OPENINGS = ['retries.html', 'sql-races.html', 'load.html'];

async function chromium(downloadPath) {
  const page = await browser();
  await page.send('Page.setDownloadBehavior', { behavior: 'allow', downloadPath });
  await page.send('Network.emulateNetworkConditions',
    { offline: true, latency: 0, downloadThroughput: -1, uploadThroughput: -1 });
  await watchOpenings(page);
  return page;
}

for (const start of [chromium, firefox]) describe(start.name, () => {
  let page;
  let folder;
  before(async () => {
    folder = mkdtempSync(join(tmpdir(), 'splitbrain-tour-'));
    page = await start(folder);
    await page.size(1280, 800);
  });
  after(async () => {
    await page?.close();
    rmSync(folder, { recursive: true });
  });

  const open = name => page.open(new URL(name, TOUR).href);
  const isAt = name => page.until(`location.href.endsWith('/${name}') && document.documentElement.dataset.ready`);
  /** Clicks a link to another page. */
  async function follow(parent, name, target) {
    await press(page, parent, name);
    await isAt(target);
  }
  /** Opens a page as a colleague would: under another name, with no other files around it. */
  async function openAlone(html) {
    const file = join(mkdtempSync(join(folder, 'mail-')), 'attachment.html');
    writeFileSync(file, html);
    await page.open(pathToFileURL(file).href);
  }
  async function saved(name) {
    await open(name);
    await loadFigures(page);
    return savedBy(page, find('footer'), 'Save this page', join(folder, `splitbrain-${name}`));
  }

  it('fills in the map as the reader follows the two-hour path', async () => {
    const states = () => page.run(`['big-picture', 'retries', 'time'].map(name =>
      document.querySelector('.map [data-page="' + name + '.html"]').dataset.state)`);
    const glance = async () => {
      for (let frames = 0; frames < 2; frames++) await page.until('true');
      await page.run('new Promise(resolve => setTimeout(resolve, 400))');
    };
    await open('index.html');
    assert.deepEqual(await states(), ['new', 'new', 'new']);
    await follow(MAIN, 'Start the two-hour path', 'big-picture.html');
    for (let section = 0; section < 6; section++) {
      await page.run(`document.querySelectorAll('main h2')[${section}].scrollIntoView()`);
      await glance();
    }
    await follow(find('.path-end'), 'Retries', 'retries.html');
    // Jumping to the end doesn't finish a lesson.
    await page.run(`${find('#sources')}.scrollIntoView()`);
    await glance();
    await follow(find('header'), 'splitbrain', 'index.html');
    await page.until(`${find('.shortcuts a')}.textContent === 'Continue with Retries and idempotency'`);
    assert.deepEqual(await states(), ['path', 'started', 'new']);
    if (start === firefox) return;
    await page.run('void (window.confirm = () => true)');
    await page.follow(() => press(page, MAIN, 'Mark all as unread'));
    assert.deepEqual(await states(), ['new', 'new', 'new']);
  });

  for (const name of start === chromium ? LESSONS : SAMPLE) {
    it(`${name} opens with a moving figure, and loads the others`, async () => {
      await open(name);
      if (start === chromium || LONG_OPENINGS.includes(name)) await openingMoves(page);
      const [scrolled, top] = await page.run(`[scrollY, ${find('.opening')}.getBoundingClientRect().top]`);
      assert.ok(scrolled === 0 && top < 200, `the figure starts at ${scrolled} + ${top}`);
      await loadFigures(page);
      if (start === chromium) assert.deepEqual(page.problems.splice(0), []);
    });
  }

  it('judges a prediction at the step that settles it, and remembers it', async () => {
    const election = figure('raft-election');
    const verdict = () => page.run(`${election}.querySelector('.verdict').textContent`);
    await open('raft.html');
    await loadFigures(page);
    assert.doesNotMatch(await page.run(`${election}.innerText`), /watch who takes over/);
    await press(page, election, 'S1, the first in the list');
    assert.equal(await verdict(), '');
    await page.until(`!${election}.player.isPlaying`);
    assert.equal(await page.run(`${election}.player.stepsSeen`), 2);
    assert.match(await verdict(), /^You predicted “S1, the first in the list”\. Raft has no ranking/);
    await open('index.html');
    await open('raft.html');
    await scrollToFigure(page, 'raft-election');
    const chosen = await page.run(`${election}.querySelector('.predict [aria-pressed=true]').textContent`);
    assert.deepEqual([chosen, await verdict()], ['S1, the first in the list', '']);
  });

  for (const name of SAMPLE) it(`saves ${name} as a file that plays on its own`, async () => {
    const html = await saved(name);
    assert.ok(!html.includes(TOUR.pathname) && Buffer.byteLength(html) < 8e6);
    await openAlone(html);
    if (start === chromium || LONG_OPENINGS.includes(name)) await openingMoves(page);
    await loadFigures(page);
  });

  it('steals a coin, until signatures are checked', async () => {
    const game = find('.widget.coin');
    const says = text => `${game}?.textContent.includes('${text}')`;
    await open('proof-of-work.html');
    await page.until(game);
    await press(page, game, 'Take coin A');
    await page.until(says('Alice→You'));
    await press(page, game, 'Wait');
    await page.until(says('Stolen!'));
    await press(page, game, 'Signatures');
    await page.until(`!${says('Stolen!')} && ${says('signature')}`);
  });

  it('wins the Raft game in a saved page, and saves a file that replays the win', async () => {
    await openAlone(await saved('raft.html'));
    assert.match(await winGame(page), /^Broken in 3 moves!/);
    const shared = await shareWin(page, figure('raft-game'), folder);
    assert.ok(!shared.includes(folder));
    await openAlone(shared);
    await page.until(`${DIALOG}?.textContent.includes('Broken in 3 moves!')`);
    assert.doesNotMatch(await page.run(`${DIALOG}.innerText`), /Share this win|incomplete/);
    await press(page, DIALOG, 'Your turn');
    await page.until(`${DIALOG}.innerText.includes('Turn off a rule')`);
    await press(page, DIALOG, 'Learn');
    await page.until(`!${DIALOG}.open`);
    await press(page, MAIN, 'A timeout proves nothing');
    await press(page, NOTE, 'How to get it');
    await page.until(`location.hash === '#full-guide' && ${find('#full-guide')}.checkVisibility()`);
  });

  it('says when a link is incomplete', async () => {
    for (const [link, text] of [
      ['raft-g', 'no figure or demo'],
      ['raft-game&move=200000000+crash+n1', 'part of the link may be missing'],
    ]) {
      await open(`raft.html#piece=figure/${link}`);
      await page.until(`/may be incomplete.*${text}/.test(${DIALOG}?.textContent)`);
    }
  });

  it('runs the Lamport chat, explains a term and opens the playground', async () => {
    await open('time.html');
    await loadFigures(page);
    const chat = find('.chat[aria-label*=Lamport]');
    await press(page, chat, 'Deliver Lunch? to Lima');
    await page.until(`${chat}.textContent.includes('max(4, 1) + 1 = 5')`);
    await press(page, MAIN, 'drift');
    await page.until(`${NOTE}.textContent.includes('clock')`);
    await press(page, figure('fast-clock'), 'Playground');
    await page.until(`${find('dialog .screen')}?.picture`);
  });

  if (start === firefox) return;

  it('opens a link to a run on a page that no longer exists', async () => {
    for (const link of ['clocks.html#piece=figure/fast-clock', 'coin.html#piece=demo/double-spend']) {
      await page.open(new URL(link, TOUR).href, `${find('.screen')}?.picture`);
    }
  });

  it("shows the game's switches, and keeps its stars and place", async () => {
    const game = figure('raft-game');
    const rules = `${game}?.querySelector('.rules').getBoundingClientRect()`;
    await open('raft.html#the-game-break-raft');
    await page.until(`${rules}.top > 0 && ${rules}.bottom < 400`);
    await winGame(page, 4);
    const top = await page.run(`${rules}.top`);
    await page.follow(() => page.send('Page.reload'));
    await page.until(`Math.abs(${rules}.top - ${top}) < 50`);
    assert.ok(await page.run(`${game}.querySelector('.rules > :nth-child(4)').matches('.at-par')`));
  });

  it('searches by keyboard, and what the reader types stays text', async () => {
    const search = async text => {
      await page.press('/');
      await page.send('Input.insertText', { text });
      await page.until(`${find('search')}.ariaBusy === 'false'`);
    };
    await open('index.html');
    await search('<img src=x> (.*[');
    assert.equal(await page.run(`${find('.hits')}.textContent`), 'Nothing found for “<img src=x> (.*[”');
    await open('raft.html');
    await search('Hot KEYS');
    assert.deepEqual(await violations(page), []);
    await page.follow(() => page.press('Enter'));
    await isAt('sharding.html#hot-keys');

    await search('"2PC"');
    assert.equal(await page.run(`${find('.hits b')}.innerHTML`), '<mark>Two</mark>-<mark>phase</mark> <mark>commit</mark>');
  });

  it('leads from a letter of the glossary to a term, and on to its section', async () => {
    const letters = find('.letters');
    await open('glossary.html');
    await press(page, letters, 'L');
    await page.until(`${find(':target')}?.id === 'lamport-clock' && scrollY > 0`);

    // The letters stay in view, and don't cover the term.
    const box = element => page.run(`${element}.getBoundingClientRect().toJSON()`);
    const [index, term] = [await box(letters), await box(find(':target'))];
    assert.ok(index.top === 0 && index.bottom <= term.top);

    await follow(find(':target + p + p'), 'Time and order', 'time.html#a-counter-is-enough');
  });

  it('leads through every page with the Next link', async () => {
    const next = name => /<a rel="next" href="([^"]+)"/.exec(readPage(name))?.[1];
    assert.deepEqual(PAGES.map(next), [...PAGES.slice(1), undefined]);
  });

  it('shows where the manual is', async () => {
    await open('how-to-use.html');
    await press(page, MAIN, 'Findings');
    await page.until(`${NOTE}.querySelector('a')?.href.endsWith('/crates/checking/checkers/src/explain/')`);
  });

  it('explains itself when it is copied without its assets', async () => {
    const copy = join(mkdtempSync(join(folder, 'copy-')), 'raft.html');
    copyFileSync(new URL('raft.html', TOUR), copy);
    await page.open(pathToFileURL(copy).href, 'true');
    assert.match(await page.run('document.body.innerText'), /Save this page as one file/);
    page.problems.splice(0);
  });

  it('prints the cheat sheet on one page', async () => {
    await open('cheat-sheet.html');
    const { data } = await page.send('Page.printToPDF');
    assert.match(atob(data), /\/Count 1\b/);
  });

  for (const [index, name] of PAGES.entries()) it(`${name} fits a phone and is accessible`, async () => {
    await page.size(390, 844);
    await page.dark(index % 2 === 1);
    await open(name);
    if (LESSONS.includes(name)) {
      await openingMoves(page);
      const top = await page.run(`${find('.opening')}.getBoundingClientRect().top`);
      assert.ok(top < 360, `the figure starts at ${top}`);
    }
    await loadFigures(page);
    await page.run(`document.querySelectorAll('main > details').forEach(details => (details.open = true))`);
    await page.settle();
    assert.equal(await page.run('document.documentElement.scrollWidth'), 390);
    assert.deepEqual(await violations(page), []);
  });

  it('requests nothing, and reports no errors', () => {
    assert.deepEqual(page.requests.filter(url => !/^(file|data|blob|about):/.test(url)), []);
    assert.deepEqual(page.problems, []);
  });
});
