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
import { LESSONS, TOUR, readPage } from './tour-assets.js';
import { figure, find, press, violations } from './tour-reader.js';

const DESKTOP = [1280, 800];
const PHONE = [390, 844];
const CHECKS = ['openingControls', 'linksToFigures', 'plainInstructions', 'sectionControls'];

const AUDIT = readFileSync(new URL('instruction-audit.js', import.meta.url), 'utf8');
const chosen = process.env.SPLITBRAIN_LESSONS?.split(',').map(name => `${name}.html`);
const lessons = chosen ?? [...LESSONS, 'what-broke.html'];

let page;
let directory;
before(async () => {
  directory = mkdtempSync(join(tmpdir(), 'splitbrain-instructions-'));
  symlinkSync(fileURLToPath(new URL('assets', TOUR)), join(directory, 'assets'));

  page = await browser();
  // A reader who returns gets the controls that they have earned, so every visit must be the first.
  const source = "if (window === top && location.protocol === 'file:') localStorage.clear()";
  await page.send('Page.addScriptToEvaluateOnNewDocument', { source });
  // Nothing then plays by itself, so there is nothing to wait for.
  const features = [{ name: 'prefers-reduced-motion', value: 'reduce' }];
  await page.send('Emulation.setEmulatedMedia', { features });
});
after(async () => {
  await page?.close();
  rmSync(directory, { recursive: true });
});

async function open(url, size) {
  await page.size(...size);
  await page.leave();
  await page.open(url.href);
}

/** A copy of a page with one change. */
function edited(name, text, replacement) {
  const html = readPage(name);
  assert.ok(html.replace(text, replacement) !== html, `the page lacks ${text}`);
  const file = join(directory, name);
  writeFileSync(file, html.replace(text, replacement));
  return pathToFileURL(file);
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

/** Runs in the page. Returns the figures that have two slots with just one paragraph between. */
function doubledFigures() {
  const blocks = [...document.querySelectorAll('main :is(.figure-slot, p, h2, h3, pre, table)')]
    .filter(block => block.checkVisibility() && !block.parentElement.closest('.figure-slot'));
  const isDoubled = ({ dataset: { slotFor } }, index) =>
    slotFor && slotFor === blocks[index + 2]?.dataset.slotFor
    && !blocks[index + 1].matches('.after-prediction');

  return blocks.filter(isDoubled).map(slot => slot.dataset.slotFor);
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

  it('holds still while its paragraph slides out, and never moves the text', async () => {
    await open(new URL('redis.html', TOUR), PHONE);
    await page.run(`${find('.dock')}.scrollIntoView()`);
    await page.until(find('.dock .scene'));

    const tops = [];
    for (const y of [640, 560, 480, 400, 480, 640]) {
      await page.run(`scrollBy(0, ${find('.dock')}.getBoundingClientRect().top - ${y})`);
      await page.settle();
      const [text, picture] = await page.run(`['.dock > p', '.dock .scene']
        .map(it => Math.round(document.querySelector(it).getBoundingClientRect().top))`);
      assert.ok(Math.abs(text - y) <= 1, `the text is at ${text}, not at ${y}`);
      tops.push(picture);
    }
    assert.ok(Math.max(...tops) - Math.min(...tops) <= 1, `the picture is at ${tops}`);

    // The menu is above the picture, so it is still rolled up.
    await page.run(`${find('.dock select')}.focus({ focusVisible: true })`);
    await page.frame();
    assert.ok(await page.run(`(({ x, y }) => document.elementFromPoint(x + 9, y + 9))(
      document.activeElement.getBoundingClientRect()) === document.activeElement`));
  });

  it('only comes both before and after a paragraph if it has a prediction', async () => {
    for (const name of ['raft', 'computing', 'choosing', 'sharding', 'proof-of-stake']) {
      await open(new URL(`${name}.html`, TOUR), PHONE);
      const doubled = await page.run(`(${doubledFigures})()`);
      assert.deepEqual(doubled, [], name);
    }
  });

  it('gains controls without moving the text below it', async () => {
    const STEP = 220;
    const heights = new Set();
    await open(new URL('computing.html', TOUR), PHONE);
    await page.until(find('.widget'));

    while (await page.run(`${find('#publish-then-correct')}.getBoundingClientRect().top > 0`)) {
      const before = await page.run(`{
        window.text = [...document.querySelectorAll('main p')].find(it =>
          !it.closest('.figure-slot') && it.getBoundingClientRect().bottom > ${STEP});
        text.getBoundingClientRect().top;
      }`);
      await page.run(`scrollBy(0, ${STEP})`);
      await page.settle();

      const shift = (await page.run('text.getBoundingClientRect().top')) - before + STEP;
      assert.ok(Math.abs(shift) < 2, `it has moved by ${shift} at ${await page.run('scrollY')}`);
      heights.add(await page.run(`${find('.widget')}.offsetHeight`));
    }
    assert.equal(heights.size, 3);
  });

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

if (!chosen) describe('a task', () => {
  const doneTasks = () => page.run("Object.keys(localStorage).filter(it => it.includes('task/'))");
  const carrierOf = name => find(`[data-slot-for="${name}"] > .carrier`);

  /** The `steps` meet the goal. The reader's `idle` clicks don't meet it anew, but `own` do. */
  const DEMONSTRATIONS = {
    simulated: {
      lesson: 'consensus', name: 'stuck-vote', steps: 'Step 3; Restart S2; Play',
      idle: ['Undo'], own: ['Restart S2'],
    },
    recorded: {
      lesson: 'sql-races', name: 'recorded-sql-last-seat',
      steps: 'Run Alice; Run Bob; '.repeat(4).slice(0, -2),
      idle: ['Run Alice'], own: ['Undo', 'Run Bob'],
    },
    chat: {
      lesson: 'time', name: 'chat/arrival',
      steps: 'Task 1; Post in Tokyo; Deliver Sure! to Lima; Deliver Lunch? to Lima',
      idle: ['Post in Paris'],
      own: ['Start over', 'Post in Tokyo', 'Deliver Sure! to Lima', 'Deliver Lunch? to Lima'],
    },
  };

  for (const [kind, { lesson, name, steps, idle, own }] of Object.entries(DEMONSTRATIONS)) {
    it(`of a ${kind} figure is solved by the reader, and not by an instruction`, async () => {
      const link = find(`[data-shows="${name}"]`);
      const carrier = carrierOf(name);
      const isStill = `!${link}.ariaBusy && !${carrier}.querySelector('[aria-busy=true]')
        && !${carrier}.firstChild.player?.isPlaying`;
      const click = async names => {
        for (const control of names) {
          await press(page, carrier, control);
          await page.until(isStill);
        }
      };

      const title = new RegExp(`(?<=<a data-shows="${name}" title=")[^"]+`);
      await open(edited(`${lesson}.html`, title, steps), DESKTOP);
      await press(page, `${link}.parentElement`, await page.run(`${link}.textContent`));
      await page.until(isStill);
      assert.equal(await page.run(`${link}.nextElementSibling.textContent`), '');
      await click(idle);
      assert.deepEqual(await doneTasks(), []);
      assert.doesNotMatch(await page.run(`${carrier}.innerText`), /✓ Done/);

      await click(own);
      assert.equal((await doneTasks()).length, 1);
    });
  }

  it('is unveiled when an instruction skips the prediction', async () => {
    await open(new URL('sharding.html', TOUR), DESKTOP);
    const carrier = carrierOf('two-owners');

    await press(page, 'document', 'two copies');
    await page.until(`${carrier}.querySelector('.stage') && !${find('.instruction[aria-busy]')}`);
    const text = await page.run(`${carrier}.innerText`);
    assert.doesNotMatch(text, /predict/i);
    assert.match(text, /Turn the bug off/);
  });

  it('that an instruction solves shows its result, and can then be tried', async () => {
    await open(new URL('raft-in-production.html', TOUR), DESKTOP);
    const carrier = carrierOf('deposed-read');

    await press(page, 'document', 'Turn on the check');
    await page.until(`${carrier}.innerText.includes('Try it yourself')`);
    assert.doesNotMatch(await page.run(`${carrier}.innerText`), /Turn the bug off|✓ Done/);
    assert.deepEqual(await doneTasks(), []);

    await press(page, carrier, 'Try it yourself');
    await page.until(`${carrier}.innerText.includes('Turn the bug off')`);
  });
});

if (!chosen) describe('the check', () => {
  const style = css => ['<body', `<style>${css}</style><body`];
  const steps = title => [/(?<=<a data-shows="[^"]+" title=")[^"]+/, title];
  const prose = text => ['<h2 id="sources">', `<p>${text}</p>$&`];
  const unpinned = '.pin-text { padding-top: 900px } .figure-slot { position: static !important }';
  const undocked = '.dock > .figure-slot { position: static !important }';
  const withoutTail = '.pin-text { padding-bottom: 0 !important }';
  const overgrown = '.dock { --peek: 400px !important }';
  const deafToFocus = '.dock * { scroll-margin: 0 !important }';
  const extraButtons = ['<div class="opening">', `$&${'<button>More</button>'.repeat(3)}`];

  const MISTAKES = [
    ['openingControls', DESKTOP, extraButtons, /opens with \d controls/],
    ['linksToFigures', DESKTOP, style(unpinned), /without its figure/],
    ['linksToFigures', PHONE, style('.repeat { display: none }'), /without its figure/],
    ['linksToFigures', PHONE, style(undocked), /without its figure at the bottom edge/, 'redis'],
    ['linksToFigures', DESKTOP, style(withoutTail), /without its figure at the top edge/],
    ['linksToFigures', PHONE, style(overgrown), /covered by its figure at three quarters/],
    ['linksToFigures', PHONE, style(deafToFocus), /has the focus out of sight/],
    ['linksToFigures', DESKTOP, steps('Start over'), /changes nothing/],
    ['linksToFigures', DESKTOP, steps('Click a server to = Dance'), /doesn't offer “Dance”/],
    ['plainInstructions', PHONE, prose('That is all. Now drag the leader.'), /near “Now drag/],
    ['plainInstructions', PHONE, prose('Cut off Frankfurt in the figure.'), /near “Cut off/],
    ['sectionControls', PHONE, prose('<b data-from="sources"></b>'), /waits for #sources/],
  ];
  for (const [check, size, [text, replacement], complaint, lesson = 'raft'] of MISTAKES) {
    it(`reports ${complaint.source} at ${size.join('x')}`, async () => {
      const wrong = await audit(edited(`${lesson}.html`, text, replacement), size, [check]);
      assert.match(wrong.join('\n'), complaint);
    });
  }

  it('counts the controls that “What broke?” shows on its first screen', async () => {
    const url = edited('what-broke.html', ...style('.case .picture { display: none }'
      + ' .first-case { min-height: 0 !important }'));
    assert.match((await audit(url, DESKTOP, ['openingControls'])).join(), /opens with \d controls/);
  });
});
