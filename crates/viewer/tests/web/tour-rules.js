/** Writes the lessons' rules in a browser, from disk. `cargo xtask tour --play` runs these tests. */
import assert from 'node:assert/strict';
import { existsSync, mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { after, afterEach, before, describe, it } from 'node:test';

import { browser } from './browser.js';
import { eventually, firefox } from './firefox.js';
import { LESSONS, TOUR, readAsset, readPage } from './tour-assets.js';
import { press, violations } from './tour-reader.js';

const RULES = readAsset('rules');
const rulesOf = lesson =>
  [...readPage(lesson).matchAll(/<div data-rule="([^"]+)"/g)].map(([, name]) => name);

/** One rule's card in a page. */
class Card {
  constructor(page, name) {
    this.page = page;
    this.name = name;
    this.element = `document.getElementById('rule-${name}')`;
  }

  static async load(page, name) {
    const card = new Card(page, name);
    const placeholder = `document.querySelector('[data-rule="${name}"]')`;

    await page.until(`(${placeholder}?.closest('details')?.setAttribute('open', ''),
      ${placeholder}?.scrollIntoView(), ${card.element}?.querySelector('.screen').picture)`);
    return card;
  }

  part(selector) {
    return `${this.element}.querySelector(${JSON.stringify(selector)})`;
  }

  textOf(selector) {
    return this.page.run(`${this.part(selector)}?.textContent`);
  }

  answer() {
    return this.page.run(`${this.part('textarea')}.value`);
  }

  press(label) {
    return press(this.page, this.element, label);
  }

  async fillIn(text) {
    await this.page.run(`(field => {
      field.focus();
      field.value = ${JSON.stringify(text)};
      field.dispatchEvent(new Event('input'));
    })(${this.part('textarea')})`);
  }

  async verdict() {
    const outcome = this.part('.outcome');
    await this.page.until(`${outcome}.ariaBusy === 'false' && ${outcome}.textContent`);
    return this.textOf('.outcome');
  }

  async submit(text) {
    await this.fillIn(text);
    await this.press('Attack it');
    return this.verdict();
  }
}

describe('chromium', () => {
  let page;
  let downloads;
  const open = lesson => page.open(new URL(lesson, TOUR).href);
  const preferMotion = value =>
    page.send('Emulation.setEmulatedMedia', { features: [{ name: 'prefers-reduced-motion', value }] });

  before(async () => {
    downloads = mkdtempSync(join(tmpdir(), 'splitbrain-rules-'));
    page = await browser();
    await page.send('Page.setDownloadBehavior', { behavior: 'allow', downloadPath: downloads });
    await page.size(1280, 800);
    await preferMotion('reduce');
  });
  afterEach(async () => {
    await page.run('localStorage.clear()');
    assert.deepEqual(page.problems.splice(0), []);
  });
  after(async () => {
    await page?.close();
    rmSync(downloads, { recursive: true });
  });

  for (const lesson of LESSONS.filter(name => rulesOf(name).length > 0)) {
    it(`${lesson}: each rule loses to a mistake, and then survives`, async () => {
      await open(lesson);

      const cards = [];
      for (const name of rulesOf(lesson)) {
        const card = await Card.load(page, name);
        const { right, wrong, inputs } = RULES[name];
        assert.ok(!(await card.textOf('.frame')).includes(right[0]), `${name} shows its answer`);

        assert.match(await card.submit(wrong[0]), /^✗ Your rule lost\. \S/, name);
        const values = `${card.part('.decision[aria-current]')}.querySelectorAll('dd').length`;
        const variables = inputs.filter(([text]) => !text.includes('::'));
        assert.equal(await page.run(values), variables.length + 1, name);
        cards.push(card);
      }
      assert.deepEqual(await violations(page), []);

      for (const card of cards) {
        assert.match(await card.submit(RULES[card.name].right[0]), /^✓ Survived \d+ runs\./);
      }
    });
  }

  it('plays a lost run up to the decision, and then on to the harm', async () => {
    await preferMotion('no-preference');
    await open('raft.html');
    const card = await Card.load(page, 'raft-up-to-date');

    await card.fillIn('last.1 >= last_position(cx).1');
    await page.press('Enter');
    await page.until(`${card.part('.theater .play')}.textContent === 'Show the harm'`);

    assert.match(await card.textOf('[aria-current]'), /^S\d runs your line\.last\(\d, \d\)/);
    await card.press('Show the harm');
    await page.until(card.part('.harm[aria-current]'));
    await preferMotion('reduce');
  });

  it('tells invalid Rust from unsupported Rust, and marks the place', async () => {
    await open('raft.html');
    const card = await Card.load(page, 'raft-majority');

    assert.match(await card.submit('/* é😀 */ replica > 1'), /^Not valid Rust: .*replicas/);
    assert.equal(await card.textOf('.outcome mark'), 'replica');

    assert.match(await card.submit('replicas > 1; '), /^✗ Your rule lost/);
    assert.match(await card.submit('loop { break true }'), /^Not supported in this page:/);
    assert.match(await card.submit('replicas - 2 > 0'), /S1 panics .*subtract with overflow/);
  });

  it('rejects huge answers, and keeps markup as text', async () => {
    await open('raft.html');
    const card = await Card.load(page, 'raft-majority');

    for (const huge of ['true || '.repeat(100_000), `${'('.repeat(200)}true${')'.repeat(200)}`]) {
      assert.match(await card.submit(huge), /^Too large for this page:/);
    }

    assert.match(await card.submit('<img src=x onerror=alert(1)>'), /<img src=x/);
    assert.equal(await page.run(`${card.element}.querySelectorAll('img').length`), 0);
  });

  it('can be tapped out on a phone, without opening its keyboard', async () => {
    await page.size(390, 844);
    await page.touch(true);
    await open('raft.html');
    const card = await Card.load(page, 'raft-majority');

    for (const key of ['replicas', '*', '1', 'Delete', '2', '>', 'Attack it']) await card.press(key);
    assert.match(await card.verdict(), /^Not valid Rust/);
    await card.press('cx.node_count()');
    assert.equal(await card.answer(), 'replicas * 2 > cx.node_count()');
    assert.notEqual(await page.run('document.activeElement.tagName'), 'TEXTAREA');

    await card.press('Attack it');
    assert.match(await card.verdict(), /^✓ Survived 300 runs/);
    assert.ok(await page.run('document.documentElement.scrollWidth <= innerWidth'));
    assert.deepEqual(await violations(page), []);

    await page.touch(false);
    await page.size(1280, 800);
  });

  it('keeps answers and drafts, and offers Raft once all five rules have survived', async () => {
    const [last, ...others] = rulesOf('raft.html').reverse();
    await open('raft.html');
    for (const name of others) await (await Card.load(page, name)).submit(RULES[name].right[1]);
    // A later mistake doesn't replace an answer that has survived.
    await (await Card.load(page, others[0])).submit('false');

    await open('index.html');
    await open('raft.html');
    const edited = await Card.load(page, others[0]);
    assert.equal(await edited.answer(), 'false');
    await edited.press('Back to the answer');
    assert.equal(await edited.answer(), RULES[others[0]].right[1]);
    assert.match(await (await Card.load(page, others[1])).textOf('.outcome'), /^✓ Survived earlier/);

    const card = await Card.load(page, last);
    assert.equal(await card.textOf('.download ul'), RULES[last].title);
    await card.submit(RULES[last].right[1]);
    await card.press('Download');

    const file = join(downloads, 'my_raft.rs');
    await eventually(file, () => existsSync(file) && readFileSync(file, 'utf8').includes('fn main'));
    for (const { blank, right } of [last, ...others].map(name => RULES[name])) {
      assert.ok(readFileSync(file, 'utf8').includes(`${blank} ${right[1]};`), blank);
    }
  });

  it("doesn't put an imported answer that it would reject into a program", async () => {
    await open('raft.html');
    for (const name of rulesOf('raft.html')) {
      await page.run(`localStorage['splitbrain-rule/${name}/answer'] = 'std::process::exit(7)'`);
    }
    await open('index.html');
    await open('raft.html');

    const card = await Card.load(page, 'raft-own-term');
    await card.press('Download');
    await page.until(`${card.part('.download [role=status]')}.textContent.includes('rejects')`);
  });
});

describe('firefox', () => {
  it('judges a rule, and remembers the answer', async () => {
    const folder = mkdtempSync(join(tmpdir(), 'splitbrain-rules-'));
    const page = await firefox(folder);
    const open = lesson => page.open(new URL(lesson, TOUR).href);
    const { right, wrong } = RULES['raft-one-vote'];

    try {
      await page.size(1280, 800);
      await open('raft.html');
      const card = await Card.load(page, 'raft-one-vote');
      assert.match(await card.submit(wrong[0]), /^✗ Your rule lost/);
      assert.match(await card.submit(right[0]), /^✓ Survived 300 runs/);

      await open('index.html');
      await open('raft.html');
      assert.equal(await (await Card.load(page, 'raft-one-vote')).answer(), right[0]);
    } finally {
      await page.close();
      rmSync(folder, { recursive: true });
    }
  });
});
