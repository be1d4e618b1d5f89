/** Plays tour/scaling.html from disk. `cargo xtask tour --play` runs these tests. */
import assert from 'node:assert/strict';
import { existsSync, mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { after, afterEach, before, beforeEach, describe, it } from 'node:test';
import { pathToFileURL } from 'node:url';
import { browser } from './browser.js';
import { eventually, firefox } from './firefox.js';
import { PAGE, loadModel } from './scaling-model.js';
import { GAME, Reader, part } from './scaling-reader.js';

const AXE = new URL('../../../../target/web/node_modules/axe-core/axe.min.js', import.meta.url);
const DEVICES = [
  { name: 'with a mouse', width: 1280, height: 800, isTouch: false, theme: 'light' },
  { name: 'by touch', width: 390, height: 844, isTouch: true, theme: 'dark' },
];

const model = loadModel(), catalog = await model.catalog(), { levels } = catalog, [first] = levels;
const winning = (await model.describe(first.id, first.solutions[0])).code;
/** The levels that size alone can survive, with the cores for three times their users. */
const PLANS = { launch: '2.6 * 3 / 70%', servers: '45' };
const downloads = mkdtempSync(join(tmpdir(), 'splitbrain-scaling-'));
after(() => rmSync(downloads, { recursive: true }));

let page, reader;

function useDevice({ width, height, isTouch, theme }) {
  before(async () => {
    page = await browser();
    reader = new Reader(page, model, catalog);
    await page.size(width, height);
    await page.touch(isTouch);
    await page.send('Page.setDownloadBehavior', { behavior: 'allow', downloadPath: downloads });
    await page.send('Emulation.setEmulatedMedia', { features: [
      { name: 'prefers-color-scheme', value: theme },
      { name: 'prefers-reduced-motion', value: 'reduce' },
    ] });
  });
  beforeEach(() => page.open(PAGE.href, GAME));
  afterEach(async () => {
    await page.run('localStorage.clear(), sessionStorage.clear()');
    await page.leave();
    assert.deepEqual(page.problems.splice(0), []);
  });
  after(() => page?.close());
}

const reload = () => page.follow(() => page.send('Page.reload'), GAME);

async function openLink(text) {
  await page.run(`location.hash = 'design=${text}'`);
  await page.until(part('[data-key=own-design]'));
  await reader.verdict();
}

async function replaceDesign(key, code) {
  await reader.click(`[data-key=${key}]`);
  await page.until(`${GAME}.dataset.code === '${code}'`);
}

async function checkAccessibility() {
  if (await page.run('!window.axe')) await page.run(readFileSync(AXE, 'utf8'));
  const { violations } = await page.run('axe.run(".scaling", { resultTypes: ["violations"], preload: false })');
  assert.deepEqual(violations.map(({ id, nodes }) => `${id} ${nodes[0].target}`), []);
}

async function checkOnScreen(...selectors) {
  for (const selector of selectors) {
    assert.ok(await page.run(`(({ top, left, bottom, right }) =>
      top >= 0 && left >= 0 && bottom <= innerHeight && right <= innerWidth
    )(${part(selector)}.getBoundingClientRect())`), `${selector} is off screen`);
  }
}

async function downloaded(name) {
  const file = join(downloads, name);
  await eventually(file, () => existsSync(file) && readFileSync(file).length);
  return file;
}

for (const device of DEVICES) describe(device.name, () => {
  useDevice(device);

  it('wins every level, carries each design forward and keeps the stars', async () => {
    for (const [index, { id, solutions: [best] }] of levels.entries()) {
      await reader.build(id, best);
      await checkOnScreen('.board', '.panel', '.run');
      assert.equal(await reader.run(), 'Won with 2 of 3 stars', id);
      await checkOnScreen('.board', '.timeline', '.won');
      assert.equal(await reader.faceBadDays(), `Survived with ${PLANS[id] ? 2 : 3} of 3 stars`, id);
      if (PLANS[id]) assert.equal(await reader.plan(PLANS[id]), 'Survived with 3 of 3 stars', id);
      const next = levels[index + 1];
      if (!next) break;
      await reader.press(next.open ? 'Next problem' : 'Next level');
      await reader.reach(next.id);
      const expected = await model.describe(next.id, next.start);
      assert.equal(await reader.code(), expected.code);
    }
    await checkAccessibility();
    await reload();
    const earned = await page.run(`${part('.levels')}.querySelectorAll('.earned').length`);
    assert.equal(earned, 3 * levels.length);
  });

  it('opens with a failing site, and asks which part fails before it says', async () => {
    await page.until(`${part('.lost')}?.textContent.includes('of requests fail')`);
    assert.doesNotMatch(await reader.text('.panel'), /capacity/);
    await reader.click('.run');
    await page.until(part('[data-key=predict-app]'));
    await checkAccessibility();
    await reader.click('.board [data-key=app-0]');
    await reader.verdict();
    assert.match(await reader.text('.panel'), /You called it. 1 of 1 .*capacity/s);
  });

  it('starts with one server, and offers the other levels after the first win', async () => {
    const controls = await page.run(`[...${GAME}.querySelectorAll('button, summary')]
      .filter(it => it.checkVisibility()).map(it => it.dataset.key ?? it.textContent)`);
    assert.deepEqual(controls, ['import', 'app-0', 'Run']);
    await checkAccessibility();

    await reader.run();
    assert.equal(await reader.shows('.levels'), false);
    await reader.build(first.id, first.solutions[0]);
    await reader.run();
    assert.ok(await reader.shows('.levels [data-key=chat]'));
  });

  it('links a lost bad day to its lesson, and repeats it after a fix', async () => {
    await reader.build(first.id, { cores: 4 });
    await reader.run();
    assert.match(await reader.faceBadDays(), /too slow/);
    assert.match(await reader.text('.panel'), /You picked: Nothing. It was: App servers/);
    assert.match(await page.run(`${part('a.lesson')}.href`), /scaling.html#headroom$/);
    assert.match(await reader.text('.lost'), /would have saved this day: More headroom on the app/);
    await checkAccessibility();
    await reader.build(first.id, first.solutions[0]);
    await reader.run();
    assert.equal(await reader.faceBadDays(), 'Survived with 2 of 3 stars');
  });

  it('gives the third star for a calculation, and not for enlarging alone', async () => {
    const earned = () => page.run(`${part('.levels')}.querySelectorAll('.earned').length`);
    const survive = async () => {
      await reader.build(first.id, { cores: 8 });
      await reader.run();
      return reader.faceBadDays();
    };

    assert.equal(await survive(), 'Survived with 2 of 3 stars');
    await checkOnScreen('.plan input');

    // A guess, the answer to the question before, a plan without headroom, and no number.
    for (const wrong of ['10', '12', '2.6 * 8', 'many']) {
      assert.equal(await reader.plan(wrong), 'Survived with 2 of 3 stars', wrong);
    }
    assert.equal(await earned(), 2);
    await checkAccessibility();

    assert.match(await reader.text('#scaling-plan'), /4 times the users/);
    assert.equal(await reader.plan('15 cores'), 'Survived with 3 of 3 stars');
    await reload();
    assert.equal(await earned(), 3);

    // Stars from a version that asked for no plan are as good as one.
    await page.run(`localStorage.removeItem('splitbrain-scaling/${first.id}/plan')`);
    await reload();
    assert.equal(await survive(), 'Survived with 3 of 3 stars');
  });

  it('explains a loss, gives hints and clears the result after a change', async () => {
    await reader.openLevel('regions');
    await checkAccessibility();
    const { failure } = await model.call({ op: 'run', code: await reader.code() });
    assert.equal(await reader.run(), failure.headline);
    assert.ok((await reader.text('.panel')).includes(failure.request.title));
    await checkAccessibility();
    for (const hint of levels.find(({ id }) => id === 'regions').hints) {
      await reader.click('[data-key=hint]');
      assert.ok((await reader.text('.panel')).includes(hint.replaceAll('`', '')));
    }
    await reader.press('Show a solution');
    await page.until(`!${GAME}.matches('.has-report')`);
    await reader.click('[data-key=database-0]');
    await checkAccessibility();
    assert.match(await reader.run(), /^Won/);
    assert.ok(await page.run(`!${part('.levels .earned')}`), 'a solution earns no stars');
  });
});

describe('on any device', () => {
  useDevice(DEVICES[0]);

  it('marks the stars from an earlier model', async () => {
    await page.run(`localStorage.setItem('splitbrain-stars/scaling/${first.id}', '3')`);
    await reload();
    assert.match(await reader.text('.panel'), /3 stars here in an earlier version/);
  });

  it('offers every level to a reader who has played a later one, or follows a link', async () => {
    await page.run(`localStorage.setItem('splitbrain-scaling/reads/draft', 'v1/reads/')`);
    await reload();
    assert.ok(await reader.shows('.levels [data-key=reads]'));

    await page.run('localStorage.clear()');
    await reload();
    assert.equal(await reader.shows('.levels'), false);
    await openLink(winning);
    assert.ok(await reader.shows('.levels [data-key=reads]'));
  });

  it('grades an estimate', async () => {
    await reader.click('.board [data-key=app-0]');
    for (const [guess, response] of [
      ['lots', /Type a number/],
      [`${first.estimates[0].answer}k`, /1,000 times too high/],
    ]) {
      await reader.type('.guess input', guess);
      await page.press('Enter');
      assert.match(await reader.text('.panel'), response);
    }
  });

  it("starts the next level from the reader's own win", async () => {
    await reader.build(first.id, first.solutions[1]);
    await reader.run();
    await reader.openLevel(levels[1].id);
    assert.equal(await reader.code(), (await model.describe(levels[1].id, first.solutions[1])).code);
  });

  it('keeps a draft of the next level', async () => {
    const { id, solutions: [design] } = levels[1];
    await reader.openLevel(id);
    await reader.build(id, design);
    const draft = await reader.code();
    await reader.openLevel(first.id);
    await reader.build(first.id, first.solutions[0]);
    await reader.run();
    await reader.press('Next level');
    await reader.reach(id);
    assert.equal(await reader.code(), draft);
  });

  it("offers an open problem's solution after the third loss", async () => {
    await reader.openLevel('tickets');
    for (const isOffered of [false, false, true]) {
      await reader.click('[data-key=design]');
      await reader.run();
      assert.equal((await reader.text('.panel')).includes('Show a solution'), isOffered);
    }
  });

  it('keeps the keyboard focus on a control that changes the design', async () => {
    const code = await reader.code();
    for (const key of ['app-0', 'Increase-cores']) {
      await page.run(`${part(`[data-key=${key}]`)}.focus()`);
      await page.press('Enter');
    }
    await page.until(`${GAME}.dataset.code !== '${code}'`);
    assert.equal(await page.run('document.activeElement.dataset.key'), 'Increase-cores');
    await page.run(`${part('[data-key=select-cores]')}.focus()`);
    await page.press('8');
    await page.until(`${GAME}.dataset.code.includes('cores=8')`);
  });

  it('waits for Play under reduced motion, and pauses when scrubbed', async () => {
    const pixels = `${part('.board canvas')}.toDataURL()`, state = `${part('.play')}.ariaLabel`;
    await reader.run();
    assert.equal(await page.run(state), 'Play');
    await page.run(`void (window.paused = ${pixels})`);
    await reader.click('.play');
    await page.until(`${pixels} !== window.paused`);
    await reader.click('.scrubber');
    assert.equal(await page.run(state), 'Play');
    await page.run(`void (window.paused = ${pixels})`);
    await page.press('ArrowLeft');
    await page.until(`${pixels} !== window.paused`);
  });

  it('shares a design as a link and as a page, without giving away stars', async () => {
    await reader.build(first.id, first.solutions[0]);
    await reader.run();
    await reader.press('Share');
    await checkAccessibility();
    await reader.press('Save as a page');
    const link = await page.run(`${part('dialog input')}.value`);
    const file = await downloaded(`my-${first.id}-design.html`);
    for (const url of [link, pathToFileURL(file).href]) {
      await page.run('localStorage.clear()');
      await page.open(url, GAME);
      assert.match(await reader.verdict(), /^Won/);
      assert.equal(await reader.code(), winning);
      assert.ok(await page.run(`!${part('.levels .earned')}`));
    }
    rmSync(file);
  });

  it("follows a link to a level, and keeps a changed shared design after a reload", async () => {
    await page.open(`${PAGE.href}#design=v1/tickets/`, GAME);
    await reader.reach('tickets');
    assert.match(await reader.text('.panel'), /What you know/);
    await page.run(`location.hash = 'design=${winning}'`);
    await reader.verdict();
    await reader.build(first.id, first.solutions[1]);
    const code = await reader.code();
    await reload();
    await page.until(`${GAME}.dataset.code === '${code}'`);
  });

  it("keeps the reader's own design when they change a shared one", async () => {
    await reader.build(first.id, first.solutions[0]);
    await openLink(`v1/${first.id}/cores=2`);
    await reader.build(first.id, { cores: 4 });
    await reload();
    await reader.verdict();

    await reader.click('[data-key=own-design]');
    await page.until(`${GAME}.dataset.code === '${winning}'`);
    await reload();
    assert.equal(await reader.code(), winning);
  });

  it('keeps the design with the most stars, and undoes Start over', async () => {
    await reader.build(first.id, first.solutions[0]);
    await reader.run();
    await reader.faceBadDays();
    await reader.build(first.id, first.solutions[1]);
    assert.equal(await reader.run(), 'Won with 1 of 3 stars');
    const weaker = await reader.code();

    await reader.click('[data-key=design]');
    await reader.press('Overview');
    await replaceDesign('reset', `v1/${first.id}/`);
    await reload();
    await replaceDesign('undo', weaker);
    await replaceDesign('best', winning);
  });

  it('replaces the win from version 0.5 with a better one, and keeps it as a spare', async () => {
    const { code } = await model.describe(first.id, first.solutions[1]);
    await page.run(`localStorage.setItem('splitbrain-scaling/${first.id}/win', '${code}')`);
    await page.run(`localStorage.setItem('splitbrain-stars/scaling-2/${first.id}', '3')`);
    await reload();
    await reader.build(first.id, first.solutions[0]);
    assert.equal(await reader.run(), 'Won with 2 of 3 stars');

    await reload();
    await replaceDesign('spare-0', code);
    await replaceDesign('best', winning);
  });

  it('keeps a changed shared design through a link to a section and a reload', async () => {
    await openLink(`v1/${first.id}/cores=2`);
    await reader.build(first.id, { cores: 4 });
    const code = await reader.code();

    await page.run(`location.hash = 'bad-days'`);
    await reload();
    assert.equal(await reader.code(), code);
    assert.match(await reader.text('.panel'), /isn’t yours/);
  });

  it("treats a link to the reader's draft or best design as their own", async () => {
    const openOwn = async code => {
      await page.leave();
      await page.open(`${PAGE.href}#design=${code}`, GAME);
      assert.match(await reader.verdict(), /^Won with \d of 3 stars/);
    };
    await reader.build(first.id, first.solutions[0]);
    await openOwn(winning);

    await reader.build(first.id, first.solutions[1]);
    const draft = await reader.code();
    await openOwn(winning);
    await reload();
    await replaceDesign('spare-0', draft);
  });

  it('links to its own sections in a page that was saved as one file', async () => {
    await openLink(`v1/${first.id}/cores=4&day=peak`);
    await page.until(part('.lost'));
    await reader.press('Share');
    await reader.press('Save as a page');
    const file = await downloaded(`my-${first.id}-design.html`);

    await page.open(pathToFileURL(file).href, part('.lost a.lesson'));
    assert.equal(await page.run(`${part('a.lesson')}.getAttribute('href')`), '#headroom');
    rmSync(file);
  });

  it('gives no stars for a solution that was changed and changed back', async () => {
    await reader.run();
    for (const _ of first.hints) await reader.click('[data-key=hint]');
    await reader.press('Show a solution');
    await page.until(`${GAME}.dataset.code === '${winning}'`);
    await reader.build(first.id, { cores: 4 });
    await reader.build(first.id, first.solutions[0]);

    await reader.run();
    assert.match(await reader.faceBadDays(), /^Survived .* earns no stars$/);
    assert.ok(await page.run(`!${part('.won .earned')}`));
    assert.match(await reader.text('.panel'), /it earns no stars/);
    assert.ok(await page.run(`!${part('.levels .earned')}`));
  });

  it('gives no stars for a shown solution that was entered by hand, or nudged', async () => {
    await reader.run();
    for (const _ of first.hints) await reader.click('[data-key=hint]');
    await reader.press('Show a solution');
    await page.until(`${GAME}.dataset.code === '${winning}'`);
    await replaceDesign('own-design', `v1/${first.id}/`);
    await reload();

    for (const design of [first.solutions[0], { cores: 4 }]) {
      await reader.build(first.id, design);
      assert.match(await reader.run(), /^Won .* earns no stars$/);
      assert.match(await reader.text('.panel'), /the solution that you saw/);
    }
    assert.ok(await page.run(`!${part('.levels .earned')}`));

    await reader.build(first.id, first.solutions[1]);
    assert.equal(await reader.run(), 'Won with 1 of 3 stars');
  });

  it('shares a lost bad day, whose hints only name controls of its level', async () => {
    const level = levels.find(({ id }) => id === 'connections');
    const { code } = await model.describe(level.id, { ...level.solutions[0], retries: 'always' });
    await openLink(`${code}&day=retry-storm`);
    await reader.click('[data-key=hint]');
    assert.match(await reader.text('#hint-1'), /Limit how often/);
    assert.equal(await reader.text('[data-key=hint]'), 'Show a solution');

    await reader.press('Share');
    assert.match(await reader.text('dialog'), /A network hiccup/);
    const link = await page.run(`${part('dialog input')}.value`);
    await page.leave();
    await page.open(link, GAME);
    assert.match(await reader.verdict(), /your site stays down/);
    assert.match(await reader.text('.lost'), /A network hiccup/);
  });

  it('says so if a level opens over budget', async () => {
    await reader.openLevel('reads');
    await page.until(part('.lost'));
    assert.match(await reader.text('.run-bar'), /is over/);
    assert.match(await reader.text('.panel'), /over budget too.*shrink/);
  });

  it('opens a pasted link, and saves it as a note', async () => {
    await reader.press('Open a design');
    await reader.type('dialog input', `file:///elsewhere.html#design=${encodeURIComponent(winning)}`);
    await page.press('Enter');
    await reader.verdict();
    await reader.press('Save to portfolio');
    await reader.type('textarea', 'One <b>big</b> machine.');
    await checkAccessibility();
    await reader.press('Download');
    const note = readFileSync(await downloaded(`${first.id}.md`), 'utf8');
    assert.ok(note.startsWith(`# ${first.title}\n`) && note.includes(`Design code: \`${winning}\``));
    assert.match(note, /\| Result \| Won .* earns no stars \|/);
    assert.match(note, /## Design\n\n\|.*## Measurements\n\n\|.*## Bad days\n\n\|.*## Reasoning\n\nOne <b>big/s);
  });

  it('explains a bad link, a damaged save and full storage', async () => {
    const notice = text => page.until(`${part('.notice')}.textContent.includes('${text}')`);
    await page.run(`localStorage.setItem('splitbrain-scaling/${first.id}/draft', '{')`);
    await reload();
    await notice('saved design couldn’t be read');
    await page.run(`location.hash = 'design=v1/laun%'`);
    await notice('copied all of it');
    await page.run(`void (Storage.prototype.setItem = () => { throw new Error('full'); })`);
    await reader.build(first.id, first.solutions[0]);
    await notice('isn’t storing your progress');
    assert.match(await reader.run(), /^Won/);
  });
});

it('runs a shared design in Firefox', async context => {
  const other = await firefox(downloads);
  context.after(() => other.close());
  await other.open(`${PAGE.href}#design=${winning}`);
  assert.match(await new Reader(other).verdict(), /^Won/);
});
