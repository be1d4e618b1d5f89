/**
 * Checks that each lesson starts small, and keeps its figures with the sentences about them. Set
 * SPLITBRAIN_LESSONS to a list such as `raft,time` to check only those lessons.
 */
import assert from 'node:assert/strict';
import { mkdtempSync, readFileSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { after, before, describe, it } from 'node:test';
import { fileURLToPath, pathToFileURL } from 'node:url';
import { browser } from './browser.js';
import { PAGES, TOUR, readPage } from './tour-assets.js';
import { figure, find, violations } from './tour-reader.js';

const DESKTOP = [1280, 800];
const PHONE = [390, 844];
const CHECKS = ['openingControls', 'linksToFigures', 'plainInstructions', 'sectionControls'];

const AUDIT = readFileSync(new URL('instruction-audit.js', import.meta.url), 'utf8');
const chosen = process.env.SPLITBRAIN_LESSONS?.split(',').map(name => `${name}.html`);
const lessons = chosen ?? PAGES.filter(name => readPage(name).includes('<div class="opening">'));

let page;
before(async () => {
  page = await browser();
  // A reader who returns gets the controls that they have earned, so every visit must be the first.
  const source = "if (window === top && location.protocol === 'file:') localStorage.clear()";
  await page.send('Page.addScriptToEvaluateOnNewDocument', { source });
  // Nothing then plays by itself, so there is nothing to wait for.
  const features = [{ name: 'prefers-reduced-motion', value: 'reduce' }];
  await page.send('Emulation.setEmulatedMedia', { features });
});
after(() => page?.close());

async function open(url, size) {
  await page.size(...size);
  await page.leave();
  await page.open(url.href);
}

/** What is wrong with a page at one size. */
async function audit(url, size, checks = CHECKS) {
  await open(url, size);
  const wrong = await page.run(`(async () => {
    ${AUDIT.replaceAll(/^export /gm, '')}
    return [${checks.map(check => `...await ${check}()`)}];
  })()`);
  return [...wrong, ...page.problems.splice(0)];
}

for (const name of lessons) {
  for (const size of [DESKTOP, PHONE]) {
    it(`${name} starts small, and keeps figures with their text at ${size.join('x')}`, async () => {
      const wrong = await audit(new URL(name, TOUR), size);
      assert.ok(wrong.length === 0, wrong.join('\n'));
    });
  }
}

if (!chosen) describe('a shared figure', () => {
  const raft = new URL('raft.html', TOUR);

  it('follows the keyboard to a repeat, and keeps its state on the way back', async () => {
    const lone = figure('raft-one-server');
    await open(raft, PHONE);
    await page.run(`${find('.instruction')}.focus()`);
    await page.press(' ');
    await page.until(`!${find('.instruction')}.ariaBusy && ${lone}?.closest('.repeat')`);
    assert.match(await page.run(`${lone}.innerText`), /Your moves: crash S1/);
    assert.deepEqual(await violations(page), []);

    await page.run('scrollTo(0, 0)');
    await page.until(`${lone}.closest('.opening')`);
    assert.match(await page.run(`${lone}.innerText`), /Your moves: crash S1/);
  });

  it('gains controls when it is used, and with each section', async () => {
    const lone = figure('raft-one-server');
    await open(raft, DESKTOP);
    await page.until(lone);
    await page.run(`{
      window.reached = [];
      ${lone}.addEventListener('section', event => reached.push(event.detail));
      ${lone}.insertAdjacentHTML('beforeend', \`<u data-later>used</u>
        <u data-from="elections">elections</u> <u data-from="sources">sources</u>\`);
    }`);
    const shown = () => page.run(`[...${lone}.querySelectorAll('u')]
      .filter(it => it.checkVisibility()).map(it => it.textContent)`);
    assert.deepEqual(await shown(), []);

    await page.run(`${lone}.querySelector('.play').click()`);
    assert.deepEqual(await shown(), ['used']);

    await page.run(`${find('#elections')}.scrollIntoView()`);
    await page.until('reached.length > 1');
    assert.deepEqual(await page.run('reached.slice(0, 2)'), ['the-plan-one-log', 'elections']);
    assert.deepEqual(await shown(), ['used', 'elections']);
  });

  for (const [text, name] of [
    ['Send a write', 'raft-copies'],
    ['Isolate S1 and write to it', 'raft-commit'],
  ]) {
    it(`keeps “${text}” in place while its figure loads`, async () => {
      const TOP = 630;
      const links = "[...document.querySelectorAll('.instruction')]";
      const top = `${links}.find(it => it.textContent === '${text}').getBoundingClientRect().top`;
      await open(raft, PHONE);

      await page.run(`scrollBy(0, ${top} - ${TOP})`);
      await page.until(`${figure(name)}?.querySelector('.screen').picture`);
      await page.settle();
      const shift = (await page.run(top)) - TOP;
      assert.ok(Math.abs(shift) < 3, `it has moved by ${shift}`);
    });
  }

  for (const size of [DESKTOP, PHONE]) {
    it(`leaves a linked heading at the top at ${size.join('x')}`, async () => {
      await open(new URL('#elections', raft), size);
      await page.until(`${figure('raft-failover')}?.querySelector('.screen').picture`);
      await page.settle();
      const top = await page.run(`${find('#elections')}.getBoundingClientRect().top`);
      assert.ok(Math.abs(top) < 100, `the heading is at ${top}`);
    });
  }
});

if (!chosen) describe('the check', () => {
  let directory;
  before(() => {
    directory = mkdtempSync(join(tmpdir(), 'splitbrain-instructions-'));
    symlinkSync(fileURLToPath(new URL('assets', TOUR)), join(directory, 'assets'));
  });
  after(() => rmSync(directory, { recursive: true }));

  /** The Raft lesson with one mistake. */
  function damaged(text, replacement) {
    const html = readPage('raft.html');
    assert.ok(html.replace(text, replacement) !== html, `the page lacks ${text}`);
    const file = join(directory, 'raft.html');
    writeFileSync(file, html.replace(text, replacement));
    return pathToFileURL(file);
  }

  const style = css => ['<body', `<style>${css}</style><body`];
  const steps = title => [/(?<=<a data-shows="[^"]+" title=")[^"]+/, title];
  const prose = text => ['<h2 id="sources">', `<p>${text}</p>$&`];
  const unpinned = '.pin-text { padding-top: 900px } .figure-slot { position: static !important }';
  // The figure is then only in view while its link is in the upper half of the screen.
  const pushedDown = 'p:has(+ .repeat) { padding-bottom: 200px }';
  const extraButtons = ['<div class="opening">', `$&${'<button>More</button>'.repeat(3)}`];

  const MISTAKES = [
    ['openingControls', DESKTOP, extraButtons, /opens with \d controls/],
    ['linksToFigures', DESKTOP, style(unpinned), /without its figure/],
    ['linksToFigures', PHONE, style('.repeat { display: none }'), /without its figure/],
    ['linksToFigures', PHONE, style(pushedDown), /is on screen without/],
    ['linksToFigures', DESKTOP, steps('Start over'), /changes nothing/],
    ['linksToFigures', DESKTOP, steps('Click a server to = Dance'), /doesn't offer “Dance”/],
    ['plainInstructions', PHONE, prose('That is all. Now drag the leader.'), /near “Now drag/],
    ['plainInstructions', PHONE, prose('Cut off Frankfurt in the figure.'), /near “Cut off/],
    ['sectionControls', PHONE, prose('<b data-from="sources"></b>'), /waits for #sources/],
  ];
  for (const [check, size, [text, replacement], complaint] of MISTAKES) {
    it(`reports ${complaint.source} at ${size.join('x')}`, async () => {
      const wrong = await audit(damaged(text, replacement), size, [check]);
      assert.match(wrong.join('\n'), complaint);
    });
  }
});
