/** Checks that a reader keeps what they have earned. `cargo xtask tour --play` runs these tests. */
import assert from 'node:assert/strict';
import { cpSync, mkdtempSync, renameSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { after, describe, it } from 'node:test';
import { pathToFileURL } from 'node:url';
import { encode } from '../../web/cases/code.js';
import { progressFile } from '../../web/progress/file.js';
import { browser } from './browser.js';
import {
  MAIN, answer, downloaded, importFile, pickWrongStep, shownCase, shows,
} from './case-reader.js';
import { firefox } from './firefox.js';
import { RELEASED_FILE, RELEASED_STORAGE } from './released-progress.js';
import { loadModel } from './scaling-model.js';
import { GAME, Reader, part } from './scaling-reader.js';
import { TOUR } from './tour-assets.js';
import { figure, find, loadFigures, press, scrollToFigure, winGame } from './tour-reader.js';
import { visitInWebKit } from './webkit.js';

const ROUND = `what-broke.html#round=${encode(1234, 46)}`;
const COIN = find('.widget.coin');
const RAFT = figure('raft-game');
const ELECTION = figure('raft-election');
const CHAT = find('.chat[aria-label*=Lamport]');
const LAST_SEAT = `[...document.querySelectorAll('.recorded')]
  .find(it => it.textContent.includes('Sell the last seat twice'))`;
const FORGOTTEN_KEY = figure('forgotten-key');
const ONE_RULE = figure('raft-rule-4');
const LIAR = find('.widget.liar');
const PREDICTION = 'S1, the first in the list';

const model = loadModel();
const catalog = await model.catalog();
const directory = mkdtempSync(join(tmpdir(), 'splitbrain-progress-'));
const newProfile = () => mkdtempSync(join(directory, 'profile-'));
after(() => rmSync(directory, { recursive: true, maxRetries: 5 }));

const station = name => find(`.map [data-page="${name}"]`);
const open = (page, name) => page.open(new URL(name, TOUR).href);
const exported = page => downloaded(page, 'Export progress', directory, 'splitbrain-progress.json');

/** An expression for whether an element visibly contains this text. */
const contains = (element, text) => `${element}?.innerText.includes(${JSON.stringify(text)})`;
const showsIn = (page, element, text) => page.until(contains(element, text));
const showsDesign = (page, code) => page.until(`${GAME}?.dataset.code === '${code}'`);

/** Writes to the page's own local storage, as 0.5.0 did. */
const storeLocally = (page, entries) => page.run(`${JSON.stringify(Object.entries(entries))}
  .forEach(([key, value]) => localStorage.setItem(key, value))`);

/** Opens a lesson, and scrolls to a figure until it is live. */
async function openAt(page, lesson, name, element) {
  await open(page, lesson);
  await scrollToFigure(page, name, element);
}

async function pressAll(page, element, names) {
  for (const name of names) {
    await press(page, element, name);
    await page.until(`${element}.ariaBusy !== 'true' && !${element}.player?.isPlaying`);
  }
}

/** One task of each kind of figure, with what it shows before, on success, and on a later visit. */
const TASKS = {
  simulated: {
    figure: FORGOTTEN_KEY,
    open: page => openAt(page, 'retries.html', 'forgotten-key', FORGOTTEN_KEY),
    async solve(page) {
      await page.run(`void (${FORGOTTEN_KEY}.player.speed = 20)`);
      await pressAll(page, FORGOTTEN_KEY, ['Try it', 'Bug: ', 'Play']);
    },
    before: 'Your turn.',
    result: 'The bank still has the key',
    later: '✓ Done earlier. To do it again: Turn the bug off',
  },
  oneRule: {
    figure: ONE_RULE,
    open: page => openAt(page, 'raft.html', 'raft-rule-4', ONE_RULE),
    async solve(page) {
      await page.run(`void (${ONE_RULE}.player.speed = 20)`);
      const clicks = await page.run(`${ONE_RULE}.player.film.lesson.tasks[0].clicks`);
      await pressAll(page, ONE_RULE, clicks);
    },
    before: 'Your turn:',
    result: 'You broke it.',
    later: '✓ Done:',
  },
  recorded: {
    figure: LAST_SEAT,
    open: page => openAt(page, 'sql-races.html', 'recorded-sql-last-seat', LAST_SEAT),
    solve: page => pressAll(page, LAST_SEAT,
      ['Run Alice', 'Run Bob', 'Run Alice', 'Run Bob', 'Run Alice', 'Run Bob']),
    before: 'Your turn.',
    result: 'You broke it.',
    later: '✓ Done.',
  },
  chat: {
    figure: CHAT,
    open: page => openAt(page, 'time.html', 'chat/lamport', CHAT),
    async solve(page) {
      // A message can only be clicked once it has glided into place.
      await page.until(`${CHAT}.querySelector('.bubble')`);
      await page.until(`!${CHAT}.getAnimations({ subtree: true })
        .some(it => it.effect.getTiming().iterations === 1 && it.playState === 'running')`);
      await press(page, CHAT, 'Deliver Lunch? to Lima');
    },
    before: 'Task 1 of 2.',
    result: 'the question keeps the stamp',
    later: '✓ Task 1 of 2, done before.',
  },
  widget: {
    figure: LIAR,
    open: page => openAt(page, 'byzantine.html', 'widgets/liar', LIAR),
    solve: page => pressAll(page, LIAR, ['Tell S3: Bob', 'Send']),
    before: 'Your goal',
    result: 'You sold the ticket twice',
    later: '✓ Done',
  },
};

/** Opens the task's lesson afresh, and expects the task to be done, but no result. */
async function checkDone(page, task) {
  await task.open(page);
  await showsIn(page, task.figure, task.later);
  assert.equal(await page.run(contains(task.figure, task.result)), false, task.result);
}

const BROWSERS = {
  async chromium(profile) {
    const page = await browser({ profile });
    await page.send('Page.setDownloadBehavior', { behavior: 'allow', downloadPath: directory });
    return page;
  },
  firefox: profile => firefox(directory, { profile }),
};

for (const [name, start] of Object.entries(BROWSERS)) describe(name, () => {
  /** Starts the browser, uses it, and quits it. */
  async function session(profile, use) {
    const page = await start(profile);
    try {
      await page.size(1280, 800);
      const result = await use(page);
      assert.deepEqual(page.problems ?? [], []);
      return result;
    } finally {
      await page.close();
    }
  }

  it('keeps everything through a restart, and through an export to another profile', async () => {
    const profile = newProfile();
    const design = await session(profile, earnOneOfEach);

    const file = await session(profile, async page => {
      await open(page, 'index.html');
      const text = await exported(page);
      await checkOneOfEach(page, design);
      return text;
    });

    await session(newProfile(), async page => {
      await open(page, 'index.html');
      await importFile(page, 'progress.json', file);
      await shows(page, "1 of the path's 8 steps");
      await checkOneOfEach(page, design);
    });
  });

  it('keeps completed tasks, without their results, and offers them again', async () => {
    const file = await session(newProfile(), async page => {
      for (const task of Object.values(TASKS)) {
        await task.open(page);
        await showsIn(page, task.figure, task.before);
        await task.solve(page);
        await showsIn(page, task.figure, task.result);
        await checkDone(page, task);
      }

      await open(page, 'index.html');
      return exported(page);
    });

    await session(newProfile(), async page => {
      await open(page, 'index.html');
      await importFile(page, 'progress.json', file);
      await shows(page, 'tasks');

      for (const task of Object.values(TASKS)) {
        await checkDone(page, task);
        await task.solve(page);
        await showsIn(page, task.figure, task.result);
      }
    });
  });

  it('migrates what 0.5.0 stored and exported', () => session(newProfile(), async page => {
    for (const [file, entries] of Object.entries(RELEASED_STORAGE)) {
      await open(page, file);
      await storeLocally(page, entries);
    }

    await page.open(new URL('what-broke.html?again', TOUR).href);
    await importFile(page, 'progress.json', RELEASED_FILE);
    await shows(page, 'Imported your lessons and answers.');

    const { entries } = JSON.parse(await exported(page));
    const expected = {
      'lesson/big-picture.html': 'path',
      'lesson/retries.html': 'finished',
      'lesson/raft.html': 'finished',
      'prediction/What does Alice pay?': '60 €',
      'language': 'JavaScript',
      'stars/figure/raft-game/one-vote': '2',
      'stars/coin/signatures': '1',
      'stars/coin/work': '2',
      'scaling/launch/best': '1 v1/launch/cores=4,database=separate',
      'scaling/launch/win': undefined,
      'scaling/photos/reasoning': undefined,
      'cases': 'u-h9kjk.3+h9kjl.3+h9kjk',
    };
    for (const [key, value] of Object.entries(expected)) assert.equal(entries[key], value, key);

    await press(page, MAIN, 'Your last result');
    await shows(page, '9 of 10 solved');
    await checkReleasedDesigns(page);
  }));

  if (name === 'firefox') {
    it('collects from a page that was missing at first', () => session(newProfile(), async page => {
      const tour = join(directory, 'tour');
      const [present, absent] = ['how-to-use.html', 'absent'].map(file => join(tour, file));
      const visit = file => page.open(pathToFileURL(join(tour, file)).href);
      cpSync(TOUR, tour, { recursive: true });

      await visit('how-to-use.html');
      await storeLocally(page, { 'splitbrain-language': 'Go' });
      await visit('what-broke.html');
      await storeLocally(page, { 'splitbrain-progress': 'index.html=started' });

      renameSync(present, absent);
      await visit('what-broke.html');
      assert.equal(JSON.parse(await exported(page)).entries.language, undefined);

      renameSync(absent, present);
      await visit('index.html');
      assert.equal(JSON.parse(await exported(page)).entries.language, 'Go');
    }));

    it('shows a change in another tab', () => session(newProfile(), async page => {
      await open(page, ROUND);
      await shownCase(page);

      await page.inAnotherTab(async () => {
        await open(page, ROUND);
        await pickWrongStep(page);
      });
      await shows(page, 'Which change fixes it?');
    }));
    return;
  }

  it('leaves bad answers out of an export', () => session(newProfile(), async page => {
    await open(page, 'index.html');
    await storeLocally(page, { 'splitbrain-cases': `3+h9kjl.${(999).toString(36)}+h9kjl.oops` });
    await open(page, 'what-broke.html');

    const file = await exported(page);
    assert.equal(JSON.parse(file).entries.cases, '3+h9kjl');
    await importFile(page, 'progress.json', file);
    await shows(page, 'This file adds nothing');
  }));

  it('offers an imported design beside its own', () => session(newProfile(), async page => {
    const [own, other] = ['v1/launch/cores=2', 'v1/launch/cores=16'];
    const file = progressFile(new Map([
      ['scaling/launch/draft', other],
      ['scaling/launch/spares', 'v1/launch/cores=x'],
    ]));
    await open(page, 'index.html');
    await storeLocally(page, { 'splitbrain-scaling/launch/draft': own });
    await importFile(page, 'progress.json', file);
    for (const text of ['Imported your designs.', 'Left out 1 design']) await shows(page, text);

    await open(page, 'scaling.html');
    await showsDesign(page, own);
    for (const code of [other, own]) {
      await press(page, GAME, 'Switch to your other design');
      await showsDesign(page, code);
    }
  }));

  it('counts a lesson that was read over two visits', () => session(newProfile(), async page => {
    const state = `localStorage.getItem('splitbrain-lesson/big-picture.html')`;
    await open(page, 'big-picture.html');
    const sections = await page.run(`[...document.querySelectorAll('main h2')]
      .filter(it => it.offsetTop < ${find('.path-end')}.offsetTop).map(it => it.id)`);

    // The reader jumps into the middle of each section, and never sees a heading.
    for (const id of sections.slice(0, -2)) {
      await page.run(`(${find(`#${id}`)}.scrollIntoView(), scrollBy(0, 100))`);
      await page.until(`localStorage.getItem('splitbrain-sections/big-picture.html')?.includes('${id}')`);
    }
    assert.equal(await page.run(state), 'started');

    await open(page, 'index.html');
    await open(page, 'big-picture.html');
    await page.until(`(${find('.path-end')}.scrollIntoView(), ${state} === 'path')`);
  }));

  it("returns to the Raft game's switches on a phone", () => session(newProfile(), async page => {
    const top = `${RAFT}?.querySelector('.rules').getBoundingClientRect().top`;
    await page.size(390, 844);
    await open(page, 'raft.html#the-game-break-raft');
    await winGame(page);
    await page.run(`${RAFT}.scrollIntoView()`);
    const before = await page.run(top);

    await page.follow(() => page.send('Page.reload'), `${RAFT}?.querySelector('.screen').picture`);
    await page.until(`Math.abs(${top} - ${before}) < 2`);
  }));

  it('resumes a Raft game, which still earns its stars', () => session(newProfile(), async page => {
    const openGame = () => openAt(page, 'raft.html', 'raft-game', RAFT);
    await openGame();
    const [first, ...rest] = await page.run(`${RAFT}.player.film.lesson.tasks[0].clicks`);
    await pressAll(page, RAFT, ['1.', first]);

    await open(page, 'stage.html#piece=figure/raft-game&move=200000000+crash+n1');
    await shows(page, 'part of the link may be missing');
    await openGame();
    await showsIn(page, RAFT, 'Moves: 1 · Par: 3');
    await pressAll(page, RAFT, rest);
    await page.until(`${RAFT}.querySelector('.at-par')`);

    await openGame();
    await showsIn(page, RAFT, 'Moves: 0');
    await pressAll(page, RAFT, ['Mystery round', first]);
    await openGame();
    for (const text of ['Moves: 1', 'One rule is secretly off']) await showsIn(page, RAFT, text);
    assert.equal(await page.run(`${RAFT}.querySelector('.rules').checkVisibility()`), false);
  }));

  it('resumes a coin game, also in another profile', async () => {
    const openGame = page => openAt(page, 'proof-of-work.html', 'widgets/coin', COIN);
    const file = await session(newProfile(), async page => {
      await openGame(page);
      const lastSection = `new CustomEvent('section', { detail: 'mining-in-secret' })`;
      await page.run(`${COIN}.dispatchEvent(${lastSection})`);
      await pressAll(page, COIN, ['Signatures', 'Work', 'Spend coin C', 'Edit payment C']);
      await openGame(page);
      await showsIn(page, COIN, 'block 4 pays coin C to you');

      await open(page, 'index.html');
      return exported(page);
    });

    await session(newProfile(), async page => {
      await open(page, 'index.html');
      await importFile(page, 'progress.json', file);
      await shows(page, 'coin game');

      await openGame(page);
      await pressAll(page, COIN, ['Mine block 4', 'Publish']);
      await showsIn(page, COIN, 'Stolen!');
    });
  });

  it('plays and exports if storage is blocked', () => session(newProfile(), async page => {
    const source = `for (const name of ['localStorage', 'sessionStorage']) {
      Object.defineProperty(window, name, { get() { throw new Error('blocked'); } });
    }`;
    await page.send('Page.addScriptToEvaluateOnNewDocument', { source });

    await open(page, ROUND);
    await answer(page, true);
    await press(page, MAIN, 'Pause');
    await shows(page, "This browser isn't saving your progress");
    assert.match(await exported(page), /"round\/016J-1ENE"/);
  }));
});

it('keeps a prediction and the map through a restart of WebKit', async () => {
  const home = newProfile();
  const election = `(${find('[data-figure=raft-election]')}?.scrollIntoView(), ${ELECTION})`;
  const predict = `(button => (button?.click(), button?.textContent))(
    ${election}?.querySelector('.predict button'))`;
  const chosen = `${election}?.querySelector('.predict [aria-pressed=true]')?.textContent`;

  const prediction = await visitInWebKit(home, 'raft.html', predict);
  const state = await visitInWebKit(home, 'index.html', `${station('raft.html')}.dataset.state`);
  assert.equal(state, 'started');
  assert.equal(await visitInWebKit(home, 'raft.html', chosen), prediction);
});

/** Expects the game to show everything that 0.5.0 stored for it. */
async function checkReleasedDesigns(page) {
  const stored = name => RELEASED_STORAGE['scaling.html'][`splitbrain-scaling/launch/${name}`];
  const designer = new Reader(page, model, catalog);

  await open(page, 'scaling.html');
  await showsDesign(page, stored('draft'));
  assert.equal(await page.run(`${part('.levels')}.querySelectorAll('.earned').length`), 3);

  await designer.press('Load your best design');
  await showsDesign(page, stored('win'));
  assert.equal(await designer.run(), 'Won with 1 of 3 stars');

  await designer.press('Save to portfolio');
  assert.equal(await page.run(`${part('textarea')}.value`), stored('reasoning'));
}

/** Returns the code of the design that the reader has built. */
async function earnOneOfEach(page) {
  await open(page, 'big-picture.html');
  await loadFigures(page);
  await press(page, find('.path-end'), 'Retries');
  await page.until(`location.href.endsWith('/retries.html') && document.documentElement.dataset.ready`);

  await open(page, 'raft.html');
  await winGame(page);
  await press(page, ELECTION, PREDICTION);

  await open(page, 'proof-of-work.html');
  await page.until(COIN);
  for (const move of ['Take coin A', 'Wait', 'Signatures']) {
    await press(page, COIN, move);
    await page.until(`${COIN}.ariaBusy === 'false'`);
  }

  await open(page, 'scaling.html');
  await page.until(GAME);
  const [level] = catalog.levels;
  const designer = new Reader(page, model, catalog);
  await designer.build(level.id, level.solutions[0]);
  await designer.run();
  const design = await designer.code();
  await answer(page, true);

  await open(page, ROUND);
  await answer(page, true);
  await press(page, MAIN, 'Next case');
  await shows(page, 'Case 2 of 10');
  await pickWrongStep(page);
  return design;
}

async function checkOneOfEach(page, design) {
  assert.equal(await page.run(`${station('big-picture.html')}.dataset.state`), 'path');
  await page.until(`${station('scaling.html')}.querySelector('.star')`);
  assert.ok(await page.run(`!${station('request-path.html')}.querySelector('.star')`));

  await open(page, 'raft.html');
  await scrollToFigure(page, 'raft-election');
  await page.until(`${ELECTION}.querySelector('[aria-pressed=true]')?.textContent === '${PREDICTION}'`);
  await scrollToFigure(page, 'raft-game', `${RAFT}?.querySelector('.rules .at-par')`);

  await open(page, 'proof-of-work.html');
  await shows(page, 'Now you can only spend your own coins');
  assert.match(await page.run(`${COIN}.textContent`), /Signatures★/);

  await open(page, 'scaling.html');
  await page.until(`${GAME}?.dataset.code === '${design}' && ${GAME}.querySelector('.earned')`);

  await open(page, 'what-broke.html');
  await press(page, MAIN, 'Continue your round');
  for (const text of ['Case 2 of 10', 'Your pick']) await shows(page, text);
}
