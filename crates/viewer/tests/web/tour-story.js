/** Plays every scene of the front page's story, from disk. `cargo xtask tour --play` runs this. */
import assert from 'node:assert/strict';
import { cpSync, mkdtempSync, renameSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { after, afterEach, before, describe, it } from 'node:test';
import { pathToFileURL } from 'node:url';

import { SCENES } from '../../web/tickets/scenes.js';
import { browser } from './browser.js';
import { firefox } from './firefox.js';
import { CONTROL, STORY, StoryReader } from './story-reader.js';
import { TOUR, readAsset } from './tour-assets.js';
import { find, savedBy, violations } from './tour-reader.js';

const RULES = readAsset('rules');
const SANDBOX = 'your-shop';
const WORDS_MAX = 40;
const SIZES = { touch: [390, 844], keyboard: [1280, 800] };

const SHARED_SEAT = { finds: 'a seat is sold once', '.seat.harm': ['2'] };
const ONE_OWNER = { '.receipt': ['Seat 2 30 €', 'Seat 2 sold out'] };
/** How each scene ends: the assertion that its run violates, if any, and texts in the drawing. */
const ENDINGS = {
  'one-ticket': { '.receipt': ['Seat 2 30 €'] },
  silence: { '.receipt': [], '.thought': ['waiting…'] },
  'try-again': { '.receipt': ['Seat 2 30 €'], '.letter': ['✗ lost'] },
  'another-silence': { finds: 'charged once', '.receipt': ['Seat 2 30 € ✗ Seat 2 30 €'] },
  'pay-once': { '.receipt': ['Seat 2 30 €'], '.entry': ['#101 Alice: seat 2'] },
  'one-server': { finds: 'never lost', '.item.harm': ['✗ No such ticket'], '.entry': [] },
  'two-servers': { '.down .name': ['Paris'], '.item.harm': [], '.thought': [] },
  'two-clocks': { finds: 'can be refunded', '.item.harm': ['✗ Refund denied'] },
  'count-instead': { '.receipt': ['Seat 2 30 € Refund −30 €'] },
  'one-seat': SHARED_SEAT,
  'one-seller': ONE_OWNER,
  'is-paris-dead': { ...SHARED_SEAT, '.leader .name': ['Paris', 'Tokyo'] },
  'take-a-vote': { '.receipt': ['Seat 2 30 €'], '.entry.waiting': ['Alice: seat 2'] },
  'paris-returns': { ...SHARED_SEAT, '.entry.harm': ['Alice: seat 2'] },
  'number-the-leaders': {
    '.entry.harm': [],
    '.leader .name': ['Tokyo'],
    '.receipt': ['Seat 2 sold out', 'Seat 2 30 €'],
  },
  'a-gap': SHARED_SEAT,
  'number-the-sales': ONE_OWNER,
  'too-soon': { ...SHARED_SEAT, '.entry': ['1 Bob: seat 2', '1 Bob: seat 2'] },
  'vote-carefully': { ...ONE_OWNER, '.leader .name': ['Tokyo'] },
  'look-what-you-built': { '.receipt': ['Seat 2 30 €', 'Seat 3 30 €'], '.down': [] },
  'a-crowd': { '.thought': ['gave up'], '.receipt': [] },
  'say-no': { '.receipt': ['Seat 2 30 €'], '.tally .harm': [] },
};

/** A term may only be used once the drawing has had a part that matches its selector. */
const TERMS = [
  [/timeout|retr(y|ies)/, '.canvas:has(.receipt) .letter.lost'],
  [/request ID/, '.number'],
  [/ledger/, '.ledger'],
  [/\bcopy/, '.server ~ .server .entry'],
  [/counter|Lamport/, '.clock'],
  [/leader/, '.leader'],
  [/heartbeat/, '.heartbeat'],
  [/split brain/, '.leader ~ .leader'],
  [/\belect|candidate|\bvote/, '.candidate'],
  [/majorit/, '.server ~ .server ~ .server'],
  [/\bterms?\b/, '.term'],
  [/\blog\b|Raft/, '.index'],
  [/queue/, '.queue .dot'],
  [/bounded/, '.queue.bounded'],
];

/** Runs in the page. Returns the parts of the story that are off the screen or too small. */
function misfits(story) {
  const parts = [...story.querySelectorAll('*')].filter(part => part.checkVisibility());
  const isOutside = part => {
    const { left, top, right, bottom } = part.getBoundingClientRect();
    return left < 0 || top < 0 || right > innerWidth || bottom > innerHeight;
  };
  const isTiny = part => part.matches('.entry') && parseFloat(getComputedStyle(part).fontSize) < 10;

  return parts.filter(part => isOutside(part) || isTiny(part)).map(part => part.className);
}

const isAtTop = (selector, within = 100) =>
  `Math.abs(${find(selector)}.getBoundingClientRect().top) < ${within}`;

let page;
let folder;
const preferMedia = (motion, scheme = 'light') =>
  page.send('Emulation.setEmulatedMedia', {
    features: [
      { name: 'prefers-reduced-motion', value: motion },
      { name: 'prefers-color-scheme', value: scheme },
    ],
  });

async function readerWith(device, scheme) {
  await page.size(...SIZES[device]);
  await page.touch(device === 'touch');
  await preferMedia('reduce', scheme);
  return new StoryReader(page, device);
}

/** Checks what is on the screen, and adds its texts to those of the scene. */
async function inspect(reader, { texts, pictured }) {
  const scene = await reader.scene();
  for (const text of await reader.textsOf('h2, .telling p, .cue, .work > button, .outcome')) {
    texts.add(text);
  }

  const words = [...texts].join(' ');
  assert.ok(words.split(/\s+/).filter(Boolean).length <= WORDS_MAX, words);
  for (const [term, selector] of TERMS) {
    if (await page.run(`Boolean(${find(`.tickets ${selector}`)})`)) pictured.add(term);
    assert.ok(pictured.has(term) || !new RegExp(term, 'i').test(words), `${scene} says ${term}`);
  }
  assert.deepEqual(await page.run(`[scrollY, (${misfits})(${STORY})]`), [0, []], scene);
}

async function checkEnding(reader, { finds, ...drawn }) {
  const scene = await reader.scene();
  const finding = await page.run(`${STORY}.picture.film.finding?.sentence`);
  assert.ok(finds ? finding?.includes(finds) : !finding, `${scene}: ${finding}`);

  for (const [selector, texts] of Object.entries(drawn)) {
    assert.deepEqual(await reader.textsOf(selector), texts, `${scene}: ${selector}`);
  }
}

before(async () => {
  folder = mkdtempSync(join(tmpdir(), 'splitbrain-story-'));
  page = await browser();
  await page.send('Page.setDownloadBehavior', { behavior: 'allow', downloadPath: folder });
});
after(async () => {
  await page?.close();
  rmSync(folder, { recursive: true });
});

describe('the story', () => {
  afterEach(async () => {
    await page.run('localStorage.clear()');
    assert.deepEqual(page.problems.splice(0), []);
  });

  for (const [device, scheme] of [
    ['touch', 'light'],
    ['keyboard', 'dark'],
  ]) {
    it(`plays from the first scene to the map by ${device}`, async () => {
      const reader = await readerWith(device, scheme);
      const pictured = new Set();
      await reader.open();

      for (const [scene, ending] of Object.entries(ENDINGS)) {
        const seen = { texts: new Set(), pictured };
        const { rule } = SCENES[scene];
        assert.equal(await reader.scene(), scene);
        assert.equal((await reader.textsOf(CONTROL)).length, 1, scene);
        await inspect(reader, seen);
        if (scheme === 'light') assert.deepEqual(await violations(page), [], scene);

        await (rule ? reader.write(RULES[rule].right[0]) : reader.use());
        await reader.outcome();
        await inspect(reader, seen);
        await checkEnding(reader, ending);
        if (scheme === 'dark') assert.deepEqual(await violations(page), [], scene);
        await reader.next();
      }

      assert.equal(await reader.scene(), SANDBOX);
      await inspect(reader, { texts: new Set(), pictured });
      assert.deepEqual(await violations(page), []);
      await reader.use('On to the map');
      await page.until(isAtTop('#the-map'));
    });
  }

  it('has a link to each scene', async () => {
    const reader = await readerWith('keyboard');
    for (const scene of [...Object.keys(SCENES), SANDBOX]) {
      await reader.open(`#${scene}`);
      assert.deepEqual([await reader.scene(), await page.run('scrollY')], [scene, 0]);
    }
  });

  it('shows the harm of every listed mistake in the drawing, and stays on the scene', async () => {
    const reader = await readerWith('keyboard');
    await page.size(...SIZES.touch);

    for (const [scene, { rule }] of Object.entries(SCENES).filter(([, plan]) => plan.rule)) {
      await reader.open(`#${scene}`);
      for (const answer of RULES[rule].wrong) {
        await reader.write(answer);
        assert.match(await reader.outcome(), /^✗ [A-Z][^#{]+\.$/, answer);
        assert.doesNotMatch(await reader.outcome(), /\bn\d\b/, answer);
        assert.notDeepEqual(await reader.textsOf('.item.harm, .thought'), [], answer);
        assert.match((await reader.textsOf('.decision'))[0], / = .* → /, answer);
        assert.deepEqual(await reader.textsOf('.next'), ['Skip'], answer);
        assert.deepEqual(await page.run(`(${misfits})(${STORY})`), [], answer);
      }
    }
  });

  it('tries a majority on more servers, and says so', async () => {
    const reader = await readerWith('keyboard');
    await reader.open('#take-a-vote');

    for (const [answer, count, words] of [
      ['votes == 2', 4, /^✗ Four servers.* both sold/],
      ['votes >= servers - 1', 5, /^✗ Five servers.* Three agree/],
    ]) {
      await reader.write(answer);
      assert.match(await reader.outcome(), words);
      assert.equal((await reader.textsOf('.server')).length, count);
    }
  });

  it('helps a reader who is stuck', async () => {
    const reader = await readerWith('touch');
    await reader.open('#take-a-vote');
    await reader.write('votes >');
    assert.match(await reader.outcome(), /^Not valid Rust/);

    await reader.use('Hint');
    assert.deepEqual(await reader.textsOf('.outcome'), [RULES['tickets-majority'].hint]);
    await reader.use('Fill in an answer');
    await reader.use();
    assert.match(await reader.outcome(), /majority/);
  });

  it('offers the line with its missing borrow', async () => {
    const reader = await readerWith('keyboard');
    await reader.open('#pay-once');
    await reader.write('seen.contains(id)');
    await reader.use('seen.contains(&id)');
    assert.match(await reader.outcome(), /pays once/);
  });

  it('shows the two majorities that overlap, and no Bob before his scene', async () => {
    const reader = await readerWith('keyboard');
    await reader.open('#vote-carefully');
    assert.deepEqual(await reader.textsOf('.majority'), ['have the sale', 'will vote']);
    assert.deepEqual(await reader.textsOf('.entry'), ['1 Alice: seat 2', '1 Alice: seat 2']);

    await reader.open('#count-instead');
    await reader.write('theirs');
    assert.deepEqual(await reader.textsOf('.bob'), []);
  });

  it('keeps the seat safe in the sandbox, whose labels lead to lessons', async () => {
    const reader = await readerWith('touch');
    const move = async name => {
      const start = await page.run(`${STORY}.picture.time`);
      await reader.use(name);
      await page.until(
        `(it => it.time > ${start} && it.time === it.film.header.end)(${STORY}.picture)`,
      );
    };
    await reader.open(`#${SANDBOX}`);

    for (const name of ['Alice buys seat 2', 'Crash Paris']) await move(name);
    assert.deepEqual(await reader.textsOf('.outcome'), ['']);
    await move('Bob buys seat 2');
    await checkEnding(reader, {
      '.outcome': ["You can't: the log allows one sale."],
      '.receipt': ['Seat 2 30 €', 'Seat 4 30 € Seat 2 sold out'],
      '.down .name': ['Paris'],
    });

    // No two servers can talk, so the refund has to wait.
    for (const name of ['Cut Tokyo–Lima', 'Alice returns seat 2']) await move(name);
    await checkEnding(reader, { '.thought': ['waiting…'] });
    for (const name of ['Repair Tokyo–Lima', 'Restart Paris', 'Bob buys seat 2']) await move(name);
    await checkEnding(reader, {
      '.receipt': ['Seat 2 30 € Refund −30 €', 'Seat 4 30 € Seat 2 sold out Seat 2 30 €'],
    });

    await page.follow(() => reader.use('Majority'));
    assert.match(await page.run('location.href'), /quorums\.html$/);
  });

  it('moves in time, and leaves a scene that is still playing', async () => {
    const reader = await readerWith('keyboard');
    await preferMedia('no-preference');
    await reader.open('#one-seat');

    await reader.use();
    await page.until(find('.tickets .letter'));
    await reader.use('Back');
    await page.until(find('.tickets textarea'));
    assert.deepEqual(await reader.textsOf('.letter, .outcome'), ['copy 1', 'ticket', '']);
  });

  it('resumes at the first new scene, with the map and the start a click away', async () => {
    const reader = await readerWith('touch');
    await reader.open('#a-crowd');
    await reader.use();
    await reader.outcome();
    await reader.open(`#${SANDBOX}`);
    await reader.open();
    assert.equal(await reader.scene(), 'one-ticket');

    await reader.use();
    await reader.next();
    await reader.use('Skip');
    await page.until(`${STORY}.dataset.scene === 'try-again'`);

    for (const [anchor, hasArrived] of [
      ['the-map', isAtTop('#the-map')],
      ['find-your-symptom', isAtTop('#find-your-symptom')],
      ['one-ticket', `${STORY}.dataset.scene === 'one-ticket'`],
    ]) {
      await reader.open();
      assert.equal(await reader.scene(), 'try-again');

      const { x, y } = await page.run(
        `${find(`.entrances [href="#${anchor}"]`)}.getClientRects()[0].toJSON()`,
      );
      await page.click(x + 8, y + 8);
      await page.until(hasArrived);
    }
  });

  it('skips one scene after a double tap', async () => {
    const reader = await readerWith('touch');
    await reader.open('#silence');
    const { x, y } = await page.run(`${find('.tickets .next')}.getBoundingClientRect().toJSON()`);

    const hasSkipped = () => page.until(`${STORY}.dataset.scene === 'try-again'`);
    await page.doubleClick(x + 20, y + 20, hasSkipped);
    await page.settle();
    assert.equal(await page.run('location.hash'), '#try-again');
  });

  it('keeps the anchors of the sections that it replaced', async () => {
    await readerWith('touch');
    for (const [address, target] of [
      ['index.html#six-ideas', '#the-map'],
      ['index.html#three-ways-in', '#the-map'],
      ['index.html#not-sure-what-to-read', '#the-map'],
      ['big-picture.html#where-to-go-next', '.next-problem'],
    ]) {
      await page.leave();
      await page.open(new URL(address, TOUR).href);
      // A page may end before its target reaches the top.
      await page.until(isAtTop(target, 200));
    }
  });

  it('can try again if the nodes fail to load', async () => {
    const reader = await readerWith('touch');
    const copy = join(folder, 'tour');
    const [nodes, hidden] = [join(copy, 'assets/nodes.js'), join(folder, 'nodes.js')];
    cpSync(TOUR, copy, { recursive: true });
    renameSync(nodes, hidden);

    await page.open(pathToFileURL(join(copy, 'index.html')).href);
    assert.match(await reader.outcome(), /lacks assets\/nodes\.js/);
    page.problems.splice(0);

    renameSync(hidden, nodes);
    await reader.use('Again');
    await reader.use();
    assert.match(await reader.outcome(), /One message there/);
  });

  it('plays in a page that was saved as one file', async () => {
    const reader = await readerWith('keyboard');
    await reader.open();
    const html = await savedBy(
      page,
      find('footer'),
      'Save this page',
      join(folder, 'splitbrain-index.html'),
    );
    writeFileSync(join(folder, 'attachment.html'), html);

    await page.open(`${pathToFileURL(join(folder, 'attachment.html'))}#pay-once`);
    await reader.write(RULES['tickets-repeat'].right[1]);
    await checkEnding(reader, ENDINGS['pay-once']);
  });
});

it('plays a scene and judges a rule in Firefox', async () => {
  const other = await firefox(mkdtempSync(join(folder, 'firefox-')));
  const reader = new StoryReader(other, 'touch');

  try {
    await other.size(1280, 800);
    await reader.open('#another-silence');
    await reader.use();
    assert.match(await reader.outcome(), /pays twice/);

    await reader.next();
    await reader.write(RULES['tickets-repeat'].right[0]);
    assert.deepEqual(await reader.textsOf('.receipt'), ['Seat 2 30 €']);
  } finally {
    await other.close();
  }
});
