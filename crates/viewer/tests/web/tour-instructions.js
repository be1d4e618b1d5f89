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

const DESKTOP = [1280, 800];
const PHONE = [390, 844];
const CHECKS = ['openingControls', 'linksToFigures', 'plainInstructions', 'sectionControls'];

const AUDIT = readFileSync(new URL('instruction-audit.js', import.meta.url), 'utf8');
const chosen = process.env.SPLITBRAIN_LESSONS?.split(',').map(name => `${name}.html`);
const lessons = chosen ?? PAGES.filter(name => readPage(name).includes('<div class="opening">'));

let page;
before(async () => {
  page = await browser();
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
    assert.notEqual(html.replace(text, replacement), html);
    const file = join(directory, 'raft.html');
    writeFileSync(file, html.replace(text, replacement));
    return pathToFileURL(file);
  }

  const style = css => ['</head>', `<style>${css}</style></head>`];
  const steps = title => [/(?<=<a data-shows="[^"]+" title=")[^"]+/, title];
  const prose = text => ['<h2 id="sources">', `<p>${text}</p>$&`];
  const extraButtons = ['<div class="opening">', `$&${'<button>More</button>'.repeat(3)}`];

  const MISTAKES = [
    ['openingControls', DESKTOP, extraButtons, /opens with \d controls/],
    ['linksToFigures', DESKTOP, style('.figure-slot { position: static !important }'), /without/],
    ['linksToFigures', PHONE, style('.repeat { display: none }'), /without its figure/],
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
