/** Recorded figures: the layout of every frame, the listings, and each lesson in a browser. */
import assert from 'node:assert/strict';
import { readFileSync, readdirSync } from 'node:fs';
import { after, before, describe, test } from 'node:test';
import { carried, paths, shortestWin } from '../../web/stage/recorded-graph.js';
import { Diagram } from '../../web/stage/recorded-picture.js';
import { textWidth } from '../../web/text.js';
import { browser } from './browser.js';
import { loadFigures } from './tour-reader.js';
import { served } from './served.js';
import { internalNames } from './wording.js';

const GUIDE = new URL('../../../../guide/', import.meta.url);
const read = file => readFileSync(new URL(file, GUIDE), 'utf8');
const list = (folder, end) => readdirSync(new URL(folder, GUIDE)).filter(it => it.endsWith(end));
const RECORDED_IMAGE = /^!\[.*\]\((figures\/recorded-[\w-]+\.svg)\)$/gm;
const LESSONS = list('src', '.md')
  .map(file => ({
    name: file.replace('.md', ''),
    recordings: [...read(`src/${file}`).matchAll(RECORDED_IMAGE)]
      .map(([, path]) => carried(read(`src/${path}`))),
  }))
  .filter(it => it.recordings.length);
const RECORDINGS = LESSONS.flatMap(it => it.recordings);

test('most lessons have a challenge, and every figure starts with some state', () => {
  const onlyWalkthroughs = LESSONS.filter(({ recordings }) => !recordings.some(it => it.task));
  assert.ok(LESSONS.length >= 6);
  assert.deepEqual(onlyWalkthroughs.map(({ name }) => name), ['network', 'transactions']);
  for (const { title, frames } of RECORDINGS) {
    assert.ok(Object.values(frames[0].state).some(it => it.panels), title);
  }
});

test('in every frame, labels are complete, stay inside their card, and do not overlap', () => {
  const wrong = new Set();
  for (const recording of RECORDINGS) {
    const diagram = new Diagram(recording), cards = [...Object.values(diagram.cards), ...diagram.regions];
    for (const path of recording.starts.flatMap(it => paths(recording, it))) {
      const labels = diagram.draw(path).shapes.filter(it => it.op === 'text').map(it => {
        const w = textWidth(it.text, it.size, it.bold);
        return { ...it, w, x: it.x - w * { start: 0, middle: 0.5, end: 1 }[it.anchor] };
      });
      for (const a of labels) {
        const isInside = b => a.x >= b.x && a.x + a.w <= b.x + b.w && a.y > b.y && a.y < b.y + b.h;
        const overlaps = b => a !== b && Math.abs(a.y - b.y) < 11 && a.x <= b.x && a.x + a.w > b.x;
        if (a.text.endsWith('…') || !cards.some(isInside) || labels.some(overlaps)) {
          wrong.add(`${recording.title}: ${a.text}`);
        }
      }
    }
  }
  assert.deepEqual([...wrong], []);
});

test("tasks and captions use the lesson's names, and only the code that the figure sends", () => {
  for (const { title, task, starts, frames, buttons } of RECORDINGS) {
    const moves = [...starts, ...frames.flatMap(frame => frame.moves)];
    const calls = moves.flatMap(move => move.rows).map(row => row.text);
    const isSent = code => calls.some(call => call.includes(code));
    const withoutCalls = text =>
      text.replace(/`([^`]+)`/g, (_, code) => (isSent(code) ? '' : code));

    const labels = [...starts, ...buttons].map(({ label }) => label);
    const texts = [title, task, ...labels, ...frames.map(frame => frame.text)];
    assert.deepEqual(internalNames(texts.map(withoutCalls)), [], title);
  }
});

test('the Rust and JavaScript listings send the same SQL as the recordings', () => {
  const shape = sql => sql.replace(/\$\d|'[^']*'|\b\d+\b/g, '?').replace(/\s+/g, ' ');
  const statements = file =>
    read(`listings/${file}`).match(/(?<=["`])(SELECT|INSERT|UPDATE|DELETE|SET) [^"`]+/g).map(shape);
  const moves = RECORDINGS.flatMap(it => [...it.starts, ...it.frames.flatMap(it => it.moves)]),
    sent = new Set(moves.flatMap(it => it.rows).map(it => shape(it.text)));
  for (const file of list('listings', '.js')) {
    assert.deepEqual(statements(file.replace('.js', '.rs')), statements(file), file);
    assert.deepEqual(statements(file).filter(it => !sent.has(it)), [], file);
  }
});

describe('in a browser', () => {
  let site, page, titles;
  before(async () => {
    [site, page] = [await served([]), await browser()];
    // Only the test moves the figures.
    await page.send('Emulation.setEmulatedMedia', { features: [{ name: 'prefers-reduced-motion', value: 'reduce' }] });
  });
  after(async () => {
    await page?.close();
    await site?.end();
  });

  // A figure follows its instructions down the page, so its position can't identify it.
  const figure = nth => `[...document.querySelectorAll('.recorded')]
    .find(it => it.ariaLabel === ${JSON.stringify(titles[nth])})`;
  const text = (nth, css) => page.run(`${figure(nth)}.querySelector('${css}').textContent`);
  const caption = nth => text(nth, '.narration > :not(.later)');
  const turnLabel = nth => text(nth, '.turn-label > :not(.other)');

  async function open(name) {
    titles = LESSONS.find(it => it.name === name).recordings.map(it => it.title);
    await page.open(`${site.address}/guide/${name}`);
    await loadFigures(page);
    await page.run(`document.querySelectorAll('details').forEach(it => it.open = true)`);
  }

  /** Clicks or taps the button or the name in the picture that starts with this text. */
  async function click(nth, label, css = 'button') {
    await page.click(...await page.run(`(it => {
      it.scrollIntoView({ block: 'center' });
      const { x, y, width, height } = it.getBoundingClientRect();
      return [x + width / 2, y + height / 2];
    })([...${figure(nth)}.querySelectorAll('${css}')]
      .find(it => it.textContent.startsWith(${JSON.stringify(label)})))`));
  }

  /** Runs in the page: plays these moves, and measures the figure after each one. */
  function play(element, version, labels) {
    const menu = element.querySelector('select'), frame = element.querySelector('.frame');
    if (menu) Object.assign(menu, { selectedIndex: version }).onchange();
    const heights = [frame.offsetHeight], buttons = [...frame.querySelectorAll('button')];
    let overflows = false;
    for (const label of labels) {
      buttons.find(it => it.textContent.startsWith(label)).click();
      heights.push(frame.offsetHeight);
      overflows ||= buttons.some(it =>
        it.scrollHeight > it.clientHeight || it.scrollWidth > it.clientWidth);
    }
    const controls = element.querySelectorAll('button, select').length;
    return { heights: [...new Set(heights)], total: element.offsetHeight, controls, overflows };
  }

  for (const { name, recordings } of LESSONS) {
    test(`${name}: each figure fits on one screen and plays to its end`, async () => {
      const wrong = [];
      for (const [width, height] of [[1280, 800], [390, 844]]) {
        await page.size(width, height);
        await open(name);
        // Each size starts with no task done, because the new label must not move the buttons.
        await page.run('localStorage.clear()');
        for (const [nth, recording] of recordings.entries()) {
          for (const [version, start] of recording.starts.entries()) {
            const path = shortestWin(recording, start) ?? paths(recording, start).at(-1),
              labels = JSON.stringify(path.slice(1).map(it => it.label)),
              seen = await page.run(`(${play})(${figure(nth)}, ${version}, ${labels})`);
            const ending = recording.frames[path.at(-1).to].text.replaceAll('`', '');
            assert.ok((await caption(nth)).endsWith(ending), recording.title);
            const fits = seen.total <= height && !seen.overflows;
            if (!fits || seen.controls > 7 || seen.heights.length > 1) {
              wrong.push(`${recording.title} at ${width}: ${JSON.stringify(seen)}`);
            }
          }
          if (recording.task) assert.equal(await turnLabel(nth), '✓ Done.', recording.title);
        }
        assert.ok(await page.run('document.documentElement.scrollWidth <= innerWidth'));
      }
      await page.run(read('../target/web/node_modules/axe-core/axe.min.js'));
      wrong.push(...await page.run(`axe.run({ resultTypes: ['violations'] })
        .then(it => it.violations.map(it => it.id + ': ' + it.nodes[0].html))`));
      assert.deepEqual([...wrong, ...page.problems.splice(0)], []);
    });
  }

  test('a challenge can be won by tapping the picture, or by keyboard with hints', async () => {
    await page.size(390, 844);
    await page.touch(true);
    await open('sql-races');
    assert.doesNotMatch(await page.run('document.body.innerText'), /Let both buyers read/);
    for (const name of ['Alice', 'Bob', 'Alice', 'Bob']) await click(1, name, 'svg text');
    assert.match(await text(1, '.state'), /waiting for Alice's.*locked by Alice/);
    // Bob is blocked, so his first tap must do nothing.
    for (const label of ['Run Bob', 'Run Alice']) await click(1, label);
    assert.doesNotMatch(await caption(1), /^You broke it/);
    await click(1, 'Run Bob');
    assert.match(await caption(1), /^You broke it/);
    await click(1, 'Start over');
    for (let moves = 0; moves < 3; moves++) await click(1, 'Run Alice');
    await page.touch(false);
    // Alice has committed, so the first hint is to undo that.
    for (let hints = 0; hints < 5; hints++) {
      await page.run(`${figure(1)}.querySelector('.bar button + button').focus()`);
      await page.press('Enter');
      await page.press('Enter');
    }
    assert.match(await caption(1), /^You broke it/);
  });

  test('a wrong prediction is explained, and the language choice is remembered', async () => {
    await open('sql-races');
    await click(2, 'It stores');
    assert.equal(await text(2, '.verdict'), '');
    await click(2, 'Next');
    assert.match(await text(2, '.verdict'), /rechecks/);
    const visible = () => page.run(`['rust', 'javascript'].filter(name =>
      [...document.querySelectorAll('.language-' + name)].some(it => it.checkVisibility()))`);
    assert.deepEqual(await visible(), ['rust']);
    await page.run(`document.querySelector('.languages button + button').click()`);
    await open('redis');
    assert.deepEqual(await visible(), ['javascript']);
  });
});
