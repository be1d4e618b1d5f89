/** The time lesson's chat: its clocks in random conversations, and its tasks in a browser. */
import assert from 'node:assert/strict';
import { readFileSync, readdirSync } from 'node:fs';
import { test } from 'node:test';
import { fileURLToPath } from 'node:url';
import { Chat, happenedBefore } from '../../web/chat/model.js';
import { observe } from '../../web/chat/observations.js';
import { play, readScript } from '../../web/chat/script.js';
import { browser } from './browser.js';
import { host } from './host.js';
import { served } from './served.js';
import { loadFigures } from './tour-reader.js';
import { internalNames } from './wording.js';

const SCRIPTS = new URL('../../../../guide/chats/', import.meta.url);
const AXE = new URL('../../../../target/web/node_modules/axe-core/axe.min.js', import.meta.url);

test('each sort order has exactly the flaws that the lesson says it has', () => {
  const flaws = { arrival: new Set(), wall: new Set(), lamport: new Set(), vector: new Set() };
  let seed = 1;
  const below = count => (seed = (seed * 48271) % 2147483647) % count;
  for (let run = 0; run < 200; run++) {
    // Causality is tracked here with plain lists, independently of the clocks.
    const chat = new Chat(), known = [[], [], []], past = new Map();
    while (chat.events.length < 12) {
      const server = below(3), post = chat.inFlight(server)[below(2)];
      if (!(post ? chat.deliver(post, server) : chat.post(server))) continue;
      const latest = chat.events.at(-1).post;
      if (!post) past.set(latest, [...known[server]]);
      known[server].push(latest, ...past.get(latest));
      for (const [order, found] of Object.entries(flaws)) {
        for (const { name, isWrong } of observe(chat, order)) if (isWrong) found.add(name);
      }
    }
    for (const [post, causes] of past) {
      for (const it of chat.posts) assert.equal(happenedBefore(it, post), causes.includes(it));
      assert.ok(causes.every(it => it.lamport < post.lamport));
    }
    assert.deepEqual(chat.window(below(3), 'vector').held, []);
  }
  assert.deepEqual(
    Object.values(flaws).map(it => [...it].sort().join(' ')),
    ['disagree orphan reversed', 'orphan reversed', 'orphan', ''],
  );
});

test('an impossible step is reported', () => {
  for (const step of ['Post in Rome', 'Deliver Tea? to Lima', 'Deliver Lunch? to Paris', '']) {
    assert.throws(() => play(['Post in Paris', step]), /cannot play/);
  }
});

/** Does a figure's tasks without scrolling. `activate` operates the control it is given. */
async function solve(page, { title, tasks }, activate) {
  const frame = `document.querySelector('.chat[aria-label="${title}"] .frame')`;
  await page.run(`${frame}.scrollIntoView()`);
  const use = async name => {
    await page.run('document.getAnimations().forEach(it => it.finish())');
    await activate(`[...${frame}.querySelectorAll('button, label')]
      .find(it => (it.title || it.ariaLabel || it.textContent).startsWith('${name}'))`);
    const { top, bottom } = await page.run(`${frame}.getBoundingClientRect().toJSON()`);
    assert.ok(top >= 0 && bottom <= await page.run('innerHeight'), `${title} is out of view`);
  };
  for (const [nth, { clicks, text, then }] of tasks.entries()) {
    const instructions = () => page.run(`${frame}.firstChild.lastChild.textContent`);
    if (nth) await use('Next task');
    for (const click of clicks) {
      assert.equal(await instructions(), text);
      await use(click);
    }
    assert.equal(await instructions(), then);

    const shown = await page.run(`${frame}.innerText.split('\\n')`);
    assert.deepEqual(internalNames([text, ...shown]), []);
  }
}

test('every task can be done by pointer, touch and keyboard with the picture in view', async t => {
  const site = await served([]), page = await browser();
  t.after(async () => {
    await page.close();
    await site.end();
  });
  const scripts = readdirSync(SCRIPTS).map(it => readScript(readFileSync(new URL(it, SCRIPTS), 'utf8')));
  const point = async control => {
    const { x, y, width, height } = await page.run(`${control}.getBoundingClientRect().toJSON()`);
    await page.click(x + width / 2, y + height / 2);
  };
  const type = async control => {
    await page.run(`${control}.focus()`);
    await page.press(' ');
  };
  for (const [width, height, activate] of [[1280, 800, point], [1280, 800, type], [390, 844, point]]) {
    await page.size(width, height);
    await page.touch(width === 390);
    await page.dark(width === 390);
    await page.open(`${site.address}/guide/time`);
    await loadFigures(page);
    assert.equal(await page.run(`document.querySelectorAll('.chat').length`), scripts.length);
    await page.settle();
    for (const script of scripts) await solve(page, script, activate);
    await page.settle();
    await page.run(readFileSync(AXE, 'utf8'));
    assert.deepEqual(await page.run(`axe.run('.chat').then(it => it.violations.map(it => it.id))`), []);
  }
  const text = await page.run(`(figure => {
    for (const name of ['First task', '2', 'Deliver Lunch? to Lima']) {
      [...figure.querySelectorAll('button')].find(it => (it.title || it.ariaLabel || it.textContent).startsWith(name)).click();
    }
    return figure.textContent; })(document.querySelector('.chat[aria-label*=Lamport]'))`);
  assert.match(text, /max\(4, 1\) \+ 1 = 5.*“2”\. That would turn Lima's clock back.* is “5”/);
  assert.deepEqual(page.problems, []);
});

/** Runs in the page. Mounts a chat whose timer the test advances with `tick()`. */
async function mount(root, name, options) {
  const { chatFigure } = await import(`${root}crates/viewer/web/chat/figure.js`);
  const styles = new CSSStyleSheet();
  styles.replaceSync(await (await fetch(`${root}crates/viewer/web/chat/chat.css`)).text());
  document.adoptedStyleSheets = [styles];
  window.timer = null;
  window.setInterval = (tick, ms) => (window.timer = { tick, ms });
  window.clearInterval = () => (window.timer = null);
  const address = `${root}guide/src/figures/chat/${name}.svg`;
  const figure = await chatFigure(`chat/${name}`, address, options);
  document.querySelector('main').replaceChildren(figure);
}

/** Runs in the page. Describes everything that the figure shows. */
function snapshot() {
  const figure = document.querySelector('.chat');
  const bubbles = [...figure.querySelectorAll('.bubble')];
  return {
    bubbles: bubbles.map(bubble => `${bubble.ariaLabel} at ${bubble.style.translate}`).sort(),
    texts: [...figure.querySelectorAll('p, .compose, svg')].map(part => part.textContent),
    className: figure.className,
  };
}

test('autoplay sets up the first task step by step, and gives way to the reader', async t => {
  const server = await host(fileURLToPath(new URL('../../../../', import.meta.url)));
  const page = await browser();
  t.after(async () => {
    await page.close();
    server.end();
  });
  const address = `${server.address}crates/viewer/tests/web/widgets/page.html`;
  await page.open(address, 'document.readyState === "complete"');
  const open = async (name, options) => {
    await page.run(`(${mount})(...${JSON.stringify([server.address, name, options ?? {}])})`);
    await page.until(`document.querySelector('.bubble')`);
  };
  const shown = () => page.run(`(${snapshot})()`);
  const postInTokyo = `document.querySelector('[aria-label^="Post in Tokyo"]')`;

  await t.test('it ends within five seconds, in the same state as without it', async () => {
    for (const name of readdirSync(SCRIPTS).map(file => file.replace('.txt', ''))) {
      await open(name);
      assert.equal(await page.run('timer'), null);
      const expected = await shown();
      await open(name, { autoplay: true });
      assert.notDeepEqual((await shown()).bubbles, expected.bubbles);
      let elapsedMs = 0;
      while (await page.run('Boolean(timer)')) {
        elapsedMs += await page.run('timer.ms');
        assert.ok(elapsedMs <= 5000, `${name} is too slow`);
        await page.run('timer.tick()');
      }
      assert.deepEqual(await shown(), expected);
    }
  });

  await t.test('the first messages move before the timer has fired', async () => {
    await page.run(`addEventListener('animationstart', event => {
      window.moved = event.target.ariaLabel;
    })`);
    await open('arrival', { autoplay: true });
    await page.until(`window.moved?.startsWith('Lunch?, in flight')`);
  });

  await t.test('a click completes it first, and then takes effect', async () => {
    await open('arrival');
    await page.run(`${postInTokyo}.click()`);
    const expected = await shown();
    await open('arrival', { autoplay: true });
    await page.run(`${postInTokyo}.click()`);
    assert.deepEqual(await shown(), expected);
    assert.equal(await page.run('timer'), null);
  });

  await t.test('a key completes it', async () => {
    await open('arrival');
    const expected = await shown();
    await open('arrival', { autoplay: true });
    await page.run(`${postInTokyo}.focus()`);
    await page.press('Tab');
    assert.deepEqual(await shown(), expected);
  });
  assert.deepEqual(page.problems, []);
});
