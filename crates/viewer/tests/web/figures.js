/**
 * Every simulated figure, task by task, on a hosted copy of the tour. `cargo xtask site --check`
 * runs these tests, and also compares the tour's WebAssembly with the native program.
 */
import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { existsSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { after, before, test } from 'node:test';
import { fileURLToPath } from 'node:url';
import { eventAt, readFilm } from '../../web/stage/film.js';
import { pattern } from '../../web/stage/lesson.js';
import { fitting, loadViews, scenery } from '../../web/stage/scenery.js';
import { textWidth } from '../../web/text.js';
import { browser } from './browser.js';
import { PIECES as pieces, clickAtRandom, headlessEngine, openLink } from './headless.js';
import { host } from './host.js';
import { PATIENCE, Reader } from './reader.js';
import { PROGRAM } from './served.js';
import { doTasks, winChallenge } from './tasks.js';
import { LESSONS, PAGES, figuresOf } from './tour-assets.js';
import { loadFigures, violations as axeViolations } from './tour-reader.js';

const SITE = process.env.SPLITBRAIN_SITE;
const ENGINE = headlessEngine();

/** The pieces of a chapter's simulated figures. */
const figures = chapter =>
  figuresOf(chapter).flatMap(name => pieces.filter(({ id }) => id === `figure/${name}`));
const chapters = PAGES.filter(chapter => figures(chapter).length > 0);

const folder = mkdtempSync(join(tmpdir(), 'splitbrain-site-'));
let page, site;
before(async () => {
  // tasks.js imports some of the page's own modules.
  site = await host(SITE, fileURLToPath(new URL('../../', import.meta.url)));
  page = await browser();
  await page.size(1280, 800);
});
after(async () => {
  await page?.close();
  site?.end();
  rmSync(folder, { recursive: true });
});

const open = path => page.open(site.address + path);

/** The film that the tour's module makes. */
const inBrowser = async (piece, bug, play) => readFilm(await ENGINE.film(piece, bug, play));

/** The film that the node's program makes. */
function native({ node, source }, bug, play) {
  writeFileSync(join(folder, 'order'), JSON.stringify({ node: bug ?? node, source, play }));
  execFileSync(PROGRAM, ['stage', 'order', 'film'], { cwd: folder, stdio: 'pipe' });
  return readFilm(new Uint8Array(readFileSync(join(folder, 'film'))).buffer);
}

/** Moves of a reader who clicks on anything, from the middle of a film on. */
function clicks({ header, states: { nodes }, beat, isStepped }, seed) {
  const below = count => ((seed = (seed * 1103515245 + 12345) % 2 ** 31), (seed >> 8) % count);
  let at = Math.floor(Math.min(header.end, header.calm_from ?? Infinity) / 2e6) * 1e6 + 1;
  const moves = Array.from({ length: 12 }, () => {
    const one = below(nodes),
      node = `n${one + 1}`,
      other = `n${((one + 1) % nodes) + 1}`;
    const rest = Array.from({ length: nodes }, (_, it) => `n${it + 1}`)
      .filter(it => it !== node)
      .join(' ');
    const ask = header.load
      ? `pause ${node}`
      : `ask ${node}: ${header.requests[below(header.requests.length)][1]}`;
    const all = [
      `crash ${node}`,
      `start ${node}`,
      `start ${other}`,
      `cut ${node} | ${rest}`,
      'heal',
      `lose ${node} ${other}`,
      ask,
      ask,
    ];
    return [(at += beat * 2 * below(3) + (isStepped ? 1e6 : 1)), all[below(all.length)]];
  });
  moves[0][0] = Math.min(
    moves[0][0],
    Math.floor(Math.min(header.end, header.calm_from ?? Infinity) / 2e6) * 1e6 + 1,
  );
  return { moves, until: at + beat * 20 };
}

test('the browser computes the runs of the native program', async () => {
  for (const piece of pieces) {
    const told = await inBrowser(piece, piece.plant, {}),
      play = clicks(told, 1);
    const changed = await inBrowser(piece, piece.plant, play);
    for (const [film, moves] of [
      [told, {}],
      [changed, play],
    ]) {
      const [here, there] = [film, native(piece, piece.plant, moves)].map(
        ({ run }) => run.trace.about,
      );
      assert.equal(here.digest, there.digest, `${piece.id}: run \`cargo xtask tour --rebuild\``);
      assert.deepEqual(
        here.findings.map(({ id }) => id),
        there.findings.map(({ id }) => id),
        piece.id,
      );
    }
    assert.notEqual(changed.run.trace.about.digest, told.run.trace.about.digest, piece.id);
    const past = film =>
      ['at', 'kind'].map(it =>
        film.run.trace.events[it].slice(0, eventAt(film, play.moves[0][0] - 1) + 1),
      );
    assert.deepEqual(past(changed), past(told), `a move changes the past of ${piece.id}`);
    for (const [bug] of piece.bugs) {
      await inBrowser(piece, bug, play);
    }
  }
});

test('a figure that rewords its finding has a rule that still matches', async () => {
  for (const piece of pieces) {
    for (const bug of [piece.plant, ...piece.bugs.map(([name]) => name)]) {
      const { finding, header } = await inBrowser(piece, bug, {});
      const rules = (header.script.lesson ?? [])
        .filter(([name, rule]) => name === 'say' && rule.startsWith(`${finding?.id} `))
        .map(([, rule]) => pattern(rule.split('=>')[0].trim()));
      if (rules.length === 0) continue;
      const isWorded = rules.some(rule => rule.test(`${finding.id} ${finding.sentence}`));
      assert.ok(isWorded, `${piece.id} with ${bug} has no rule for: ${finding.sentence}`);
    }
  }
});

test('a panic in the browser is a finding, and the run goes on', async () => {
  const bug = 'raft/disk-keeps-conflicts',
    piece = pieces.find(({ modules }) => modules[bug]);
  const recipe = readFileSync(
    new URL('../../../../nodes/raft/recipes/disk-keeps-conflicts.json', import.meta.url),
    'utf8',
  );
  const order = [{ ...piece, source: { recipe } }, bug, {}];
  const [here, there] = [await inBrowser(...order), native(...order)].map(({ run }) => run.trace);
  const said = ({ about }) =>
    about.findings.map(it => `${it.id} ${it.sentence.replace(/ at \S+$/, '')}`);
  assert.match(said(here)[0], /^NODE-PANIC n\d panicked/);
  assert.deepEqual(said(here), said(there));
  assert.deepEqual(here.events.at, there.events.at);
});

/** The place of each text of a picture. */
const boxes = ({ shapes }) =>
  shapes
    .filter(({ op, text }) => op === 'text' && text)
    .map(it => {
      const w = textWidth(it.text, it.size, it.bold),
        x = it.x - { start: 0, middle: w / 2, end: w }[it.anchor];
      return { ...it, x, w, y: it.y - it.size * 0.8, h: it.size };
    });

test('at any moment, no text is small, cut off or on another', async () => {
  const wrong = new Set();
  for (const piece of pieces) {
    const film = await inBrowser(piece, piece.plant, {}),
      end = Math.min(film.header.end, film.header.calm_from ?? Infinity);
    await loadViews(film);
    for (const width of [336, 683]) {
      const scene = scenery(film, width);
      for (const time of [
        film.header.end,
        ...Array.from({ length: 40 }, (_, nth) => (end * nth) / 39),
      ]) {
        const paragraph = film.paragraphs.find(({ to }) => time <= to);
        const all = boxes(scene.draw(time, { paragraph }));
        all.forEach(({ text, size, x, y, w, h }, nth) => {
          const under = all
            .slice(0, nth)
            .find(
              it =>
                it.x < x + w - 1 && x < it.x + it.w - 1 && it.y < y + h - 1 && y < it.y + it.h - 1,
            );
          const isInside = x >= -1 && y >= 0 && x + w <= width + 1 && y + h <= scene.height;
          if (under || !isInside || size < 12)
            wrong.add(`${piece.id}, ${width}: ${text} ${under?.text ?? ''}`);
        });
      }
    }
  }
  assert.deepEqual([...wrong], []);
});

test('any run can be drawn in each view that fits it', async () => {
  const drawn = new Set();
  for (const piece of pieces) {
    const film = await inBrowser(piece, piece.plant, {});
    for (const { name: view } of fitting(film)) {
      await loadViews(film, view);
      const { shapes } = scenery(film, 336, { view }).draw(film.header.end);
      const numbers = shapes.flatMap(it => it.points ?? [it.x, it.y]);
      assert.ok(numbers.length > 0 && numbers.every(Number.isFinite), `${piece.id} as ${view}`);
      drawn.add(view);
    }
  }
  assert.ok(drawn.size === 14, [...drawn].join());
});

/** The simulated figures. Call `load` first, unless the page is the playground. */
const STAGES = `(${simulatedFigures})()`;
const STAGE = nth => `${STAGES}[${nth}]`;

/** Runs in the page. A shared figure moves along with the text, so its own place gives the order. */
function simulatedFigures() {
  const places = [...document.querySelectorAll('.stage, .figure-slot:not(.side, .repeat)')];
  const placeOf = stage => {
    const name = stage.closest('.figure-slot')?.dataset.slotFor;
    return places.findIndex(place => (name ? place.dataset.slotFor === name : place === stage));
  };
  const stages = [...document.querySelectorAll('.stage:not(.recorded, .rule)')];
  return stages.sort((first, second) => placeOf(first) - placeOf(second));
}

const violations = () => axeViolations(page);

/** Brings a figure of a chapter into view, and stops its clock: only the test moves its time. */
async function load(nth) {
  await loadFigures(page);
  await page.until(`(${STAGE(nth)}.scrollIntoView(), ${STAGE(nth)}.querySelector('canvas').style.height)`);
  await page.run(`(({ player }) => (player.speed = 0, player.preview()))(${STAGE(nth)})`);
  await page.settle();
}

/** Steps through a figure's story, and then crashes a server from the keyboard. */
async function play(nth) {
  const places = await page.run(`(({ player }, button, all = new Set()) => {
    player.seek(0);
    player.speed = 1;
    for (let left = player.narration.length; left && button.textContent !== 'Again'; left--) {
      for (button.click(); player.isPlaying; player.advance(1500)) all.add(button.offsetTop);
    }
    player.speed = 0;
    return button.textContent === 'Again' && [...all]; })(${STAGE(nth)}, ${STAGE(nth)}.querySelector('.play'))`);
  assert.equal(places.length, 1, `the figure jumps, or ends early: ${places}`);
  const isMenuDead = await page.run(`(stage => stage.querySelector('.bar select').checkVisibility()
    && !stage.querySelector('.target[name^=node]'))(${STAGE(nth)})`);
  assert.ok(!isMenuDead, 'the menu is shown, but no server can be clicked');
  await page.run(`${STAGE(nth)}.player.seek(0)`);
  const label = await page.run(`${STAGE(nth)}.querySelector('[aria-label^="Crash "]')?.ariaLabel`);
  // Some figures draw only the clients' operations.
  if (!label) return;
  const reader = new Reader(page, STAGE(nth), { mayScroll: true, usesKeys: true }),
    name = label.slice('Crash '.length);
  await reader.press(label);
  assert.equal(await page.run('document.activeElement.ariaLabel'), `Restart ${name}`);
  assert.equal(await reader.text('.narration > :not(.later)'), `Your moves: crash ${name}`);
  await reader.press('Start over');
}

const DEVICES = { mouse: [1280, 800], touch: [390, 844] };
/** These chapters are tested on both devices, and their tasks must not need any scrolling. */
const SHOWCASES = ['raft.html', 'time.html'];

async function use(device) {
  await page.leave();
  await page.size(...DEVICES[device]);
  await page.touch(device === 'touch');
}

const visits = chapters.flatMap((chapter, at) =>
  Object.keys(DEVICES)
    .filter((_, nth) => SHOWCASES.includes(chapter) || nth === at % 2)
    .map(device => [chapter, device]),
);
for (const [at, [chapter, device]] of visits.entries()) {
  test(`${chapter}: each figure plays, and each task can be done by ${device}`, async () => {
    const all = figures(chapter), wrong = [];
    await use(device);
    await page.dark(at % 4 > 1);
    await open(chapter);
    for (const nth of all.keys()) await load(nth);
    assert.equal(await page.run(`${STAGES}.length`), all.length);
    for (const [nth, piece] of all.entries()) {
      const reader = new Reader(page, STAGE(nth), { mayScroll: !SHOWCASES.includes(chapter) });
      const isChallenge = await page.run(`${STAGE(nth)}.querySelector('.challenge') !== null`);
      const done = isChallenge ? winChallenge(reader) : play(nth).then(() => doTasks(reader));
      await done.catch(why => wrong.push(`${piece.id}: ${why.message}`));
    }
    await page.settle();
    if (await page.run('document.documentElement.scrollWidth > innerWidth')) {
      wrong.push('it scrolls sideways');
    }
    assert.deepEqual([...wrong, ...(await violations())], []);
  });
}

/** Opens a lesson, and starts the first task of one of its figures. */
async function beginTask(chapter, name) {
  const nth = figures(chapter).findIndex(({ id }) => id === `figure/${name}`);
  await use('mouse');
  await open(chapter);
  await load(nth);
  const reader = new Reader(page, STAGE(nth), { mayScroll: true });
  await reader.press('Try it');
  return reader;
}

test("a task's result is only shown while it's true of the run", async () => {
  const reader = await beginTask('retries.html', 'forgotten-key');
  await reader.press('Bug: keys are only kept in memory');
  await reader.press('Play');
  await reader.wait(PATIENCE);
  assert.match(await reader.text('.task'), /^✓ Done\. The bank still has the key/);

  await reader.press('Bug: ');
  assert.match(await reader.text('.verdict'), /^✗ Alice paid 30 € once/);
  assert.match(await reader.text('.task'), /^✓ Done earlier\. To do it again: Turn the bug off/);
});

test('a payment that goes through after its client has given up completes the task', async () => {
  const reader = await beginTask('retries.html', 'request-ids');
  const player = `${reader.stage}.player`;
  await page.run(`${player}.move('ask n2: send x 10', 'crash n1')`);
  await reader.press('Play');
  await reader.wait(10 * PATIENCE, `player.film.calls.at(-1).end <= player.time`);
  assert.equal(await page.run(`${player}.film.calls.at(-1).answer`), 'no answer');

  await page.run(`${player}.move('start n1')`);
  await reader.wait(PATIENCE, `${reader.stage}.querySelector('.task.done')`);
  assert.match(await reader.text('.task'), /^✓ Done\. The shop kept retrying/);
});

/** Opens the Raft game with no stars, and stops its clock. */
async function game(options, link = 'stage.html#piece=figure/raft-game') {
  await open(link);
  await page.run(`localStorage.clear(), ${STAGE(0)}.player.speed = 0, ${STAGE(0)}.player.changed()`);
  return new Reader(page, STAGE(0), options);
}

const stars = () => page.run(`[...document.querySelectorAll('.beaten')].map(it => it.className)`);

test('the game can be won from the keyboard with hints, and a link replays the win', async () => {
  await use('mouse');
  const reader = await game({ usesKeys: true });
  // The steps start by taking back the crash, which doesn't help.
  for (const name of ['5.', 'Cut S2–S3', 'Crash S1', 'Hint', 'Show me']) await reader.press(name);
  assert.equal(await page.run('document.querySelector(".suggested").ariaLabel'), 'Cut S1–S2');
  await page.run(`window.said = '', ${STAGE(0)}.player.listeners.push(() =>
    window.said += document.querySelector('.task').textContent)`);
  for (let step = 0; step < 9; step++) await reader.press('Do it for me');
  assert.equal(await page.run(`window.said.includes('off the suggested path')`), false);
  assert.match(await reader.text('.task'), /^Broken in 10 moves! Two different writes/);
  assert.deepEqual(await violations(), []);
  assert.deepEqual(await stars(), ['beaten']);
  const link = await page.run('document.querySelector(".share").href');
  const friend = await game({}, link.slice(site.address.length));
  await friend.wait(0);
  assert.match(await friend.text('.task'), /^Broken in 10 moves! Two different writes/);
  const shapes = await page.run('document.querySelector(".screen").picture.shapes');
  assert.ok(shapes.some(it => it.text === 'B: committed, then LOST'));
  assert.deepEqual(await stars(), []);
});

test('a win off the suggested path is explained, and earns one star if it is over par', async () => {
  await use('mouse');
  const stale = ['Time out S3', 'Write to S3'];
  for (const [figure, clicks, earned] of [
    ['raft-game', ['4.', 'Cut S2–S3', 'Write to S2', ...stale], ['beaten at-par']],
    ['raft-game', ['4.', 'Cut S2–S3', 'Write to S2', 'Crash S2', ...stale], ['beaten']],
    ['raft-rule-4', ['Cut S1–S3', 'Write to S1', ...stale], []],
  ]) {
    const reader = await game({}, `stage.html#piece=figure/${figure}`);
    for (const name of clicks) await reader.press(name);
    assert.match(await reader.text('.task'), /had missed a committed write was elected/);
    assert.deepEqual(await stars(), earned);
  }
});

test('a mystery round keeps its rule secret until the reader names it', async () => {
  await use('touch');
  const reader = await game(), player = `${STAGE(0)}.player`;
  await page.run('Math.random = () => 0');
  for (const name of ['Mystery round', 'Crash S1', 'Start over', 'Cut S1–S3']) await reader.press(name);
  assert.doesNotMatch(await page.run(`${STAGE(0)}.innerText + ${player}.link()`), /vote per|one-vote|Par|Hint/);
  for (const name of ['Time out S1', 'Time out S3', '3.']) await reader.press(name);
  assert.match(await reader.text('.task'), /rule 3 was on the whole time/);
  assert.deepEqual([await stars(), await violations()], [[], []]);
  await reader.press('1.');
  assert.match(await reader.text('.task'), /Yes, it was rule 1\. One server voted for both/);
  assert.match(await page.run(`${player}.link()`), /set\.one-vote=0/);
  for (const name of ['Start over', 'Mystery round', 'Reveal']) await reader.press(name);
  assert.match(await reader.text('.task'), /^It was rule 2\./);
  assert.match(await reader.text('[aria-checked=false]'), /^2\./);
});

test('a failed background check is an error, and a native run is checked only once', async () => {
  const player = await openLink(ENGINE, 'piece=figure/retry-storm'), { engine, piece } = player;
  player.engine = {
    film: (_, bug, play) => engine.film(piece, bug, play),
    later: () => Promise.reject(new Error('out of memory')),
  };
  await player.change(() => ({}));
  await new Promise(resolve => player.listeners.push(resolve));
  player.seek(Infinity);
  assert.deepEqual([player.error, player.isJudging, player.isJudged], ['Error: out of memory', false, false]);
  player.piece = { ...piece, modules: undefined };
  await player.change(() => ({}));
  assert.deepEqual([player.error, player.isJudging, player.isJudged], ['', false, true]);
});

test("every opening picture changes within a second of the reader's time", async () => {
  const openings = LESSONS.map(lesson => figuresOf(lesson)[0]).map(name => `figure/${name}`);
  const still = [];
  for (const { id } of pieces.filter(piece => openings.includes(piece.id))) {
    const player = await openLink(ENGINE, `piece=${id}`);
    await loadViews(player.film);
    const scene = scenery(player.film, 683);
    const picture = () => JSON.stringify(scene.draw(player.time, { paragraph: player.paragraph }).shapes);
    player.autoplay();
    player.advance(200);
    const first = picture();
    for (let frames = 0; frames < 16; frames++) player.advance(50);
    if (picture() === first) still.push(id);
  }
  assert.deepEqual(still, []);
});

test('random moves never beat all five rules, but do win with a rule off', async () => {
  const beaten = new Set();
  for (let seed = 1; seed <= 12; seed++) {
    const player = await openLink(ENGINE, 'piece=figure/raft-game');
    await clickAtRandom(player, seed, 50);
    assert.equal(player.film.finding, null, player.link());
    for (const { name } of player.film.header.sliders) {
      await player.change(() => ({ set: { [name]: 0 } }));
      if (player.film.finding) beaten.add(name);
    }
  }
  assert.ok(beaten.size >= 2, `random moves only beat: ${[...beaten]}`);
});

for (const device of Object.keys(DEVICES)) {
  test(`a message can be dropped, and a drag partitions the cluster, by ${device}`, async () => {
    await use(device);
    await open('raft.html');
    const fiveServers = 11;
    await load(fiveServers);
    const stage = STAGE(fiveServers);
    const reader = new Reader(page, stage), player = `${stage}.player`;
    await page.run(`(it => it.seek(it.film.flights[0].sent + 1e7))(${player})`);
    await reader.scrollTo('.frame');
    await reader.press('Drop the message from S5 to S1');
    assert.ok(await page.run(`${player}.film.flights[0].isLost`));
    const [x, y] = await reader.pointOn(reader.find('.target', 'Cut S1, S2–'));
    await page.drag([[x + 60, y], [x, y + 2], [x - 60, y + 4]]);
    await reader.wait(0);
    await reader.press('Repair S1, S2–');
    const moves = await page.run(`${player}.play.moves.map(([, move]) => move)`);
    assert.deepEqual(moves, ['lose n5 n1 0', 'cut n1 n2 | n3 n4 n5', 'heal']);
  });
}

test('released links still play the same runs', async () => {
  await use('mouse');
  for (const [link, digest] of [
    ['split-brain&move=200000001+crash+n1&at=1200000000', '9abc40bd36830a37'],
    ['raft-election&quorum=2&move=500000001+cut+n1+n2+%7C+n3+n4+n5&at=1500000000', '3a366f06b381316c'],
    ['raft-messages&move=100000001+lose+n1+n2+0&at=400000000', '9c897bfc67c0f713'],
    ['raft-two-votes&bug=&at=50000000', '1ca14cae6257b2ae'],
    ['raft-early-answer&at=100000000', '47c3a22113f9c309'],
    ['raft-stale-candidate&loss=20&at=100000000', '186ac25bc3765ad5'],
    ['raft-old-term&bug=raft-basic/commits-by-counting&at=230000000', '955141ac9e5ae6ab'],
  ]) {
    await open(`stage.html#piece=figure/${link}`);
    const found = await page.run(`(it => [it.film.run.trace.about.digest, it.time])(${STAGE(0)}.player)`);
    assert.deepEqual(found, [digest, Number(link.split('at=')[1])], link);
  }
});

test('a planted bug shows its finding, and a link carries the run', async () => {
  await use('mouse');
  await open('stage.html#piece=figure/raft-figure-8');
  const verdict = () => page.run('document.querySelector(".verdict").textContent');
  const toEnd = () => page.run(`${STAGE(0)}.player.seek(Infinity)`);
  await toEnd();
  assert.equal(await verdict(), '');
  await page.run('document.querySelector(".settings select").focus()');
  await page.press('ArrowDown');
  await page.until(`${STAGE(0)}.player.bug === "raft/commits-by-counting"`);
  await toEnd();
  const found = await verdict(),
    link = await page.run('document.querySelector(".last a").href');
  assert.match(found, /^✗ .* What does this mean\?$/);
  assert.match(await page.run('document.querySelector(".narration > :not(.later)").textContent'), /^Now the leader commits/);
  assert.deepEqual(await violations(), []);
  await open(link.slice(site.address.length));
  assert.equal(await verdict(), found);
  await page.until('document.querySelector(".verdict a").href');
  const [file, anchor] = (await page.run('document.querySelector(".verdict a").href'))
    .slice(site.address.length)
    .split('#');
  assert.ok(
    existsSync(join(SITE, file)) &&
      readFileSync(join(SITE, file), 'utf8').includes(`id="${anchor}"`),
    file,
  );
});

/** A rule switch only matters after certain moves, so the challenges test those. */
const hasSliders = ({ source: { script = '' } }) =>
  script.includes('\nslider:') && !script.includes('switchable-rules');

test('each slider changes its run, at both ends as in the native program', async () => {
  for (const piece of pieces.filter(hasSliders)) {
    const { header } = await inBrowser(piece, piece.plant, {});
    for (const { name, min, max } of header.sliders) {
      const [low, high] = [min, max].map(value => [piece, piece.plant, { set: { [name]: value } }]);
      const films = [await inBrowser(...low), await inBrowser(...high), native(...high)];
      const [one, other, there] = films.map(({ run }) => run.trace.about.digest);
      assert.notEqual(one, other, `${piece.id}: ${name}`);
      assert.equal(other, there, `${piece.id}: ${name}`);
    }
  }
});

test('a slider ends the retry storm, and a link carries its value', async () => {
  await open('stage.html#piece=figure/retry-storm&at=99000000000');
  const verdict = () => page.run('document.querySelector(".verdict").textContent');
  assert.match(await verdict(), /^✗ Long after the backend has recovered/);
  await page.run('document.querySelectorAll(".settings input")[1].focus()');
  for (const tries of [2, 1]) {
    await page.press('ArrowLeft');
    await page.until(`${STAGE(0)}.player.play.set?.tries === ${tries} && ${STAGE(0)}.ariaBusy === 'false'`);
  }
  const cured = await verdict();
  assert.match(cured, /^[^✗]* users are served/);
  await open((await page.run('document.querySelector(".last a").href')).slice(site.address.length));
  assert.equal(await verdict(), cured);
});

/** The texts in a figure's picture at the end of its script. */
async function finalTexts(name) {
  const { film } = await openLink(ENGINE, `piece=figure/${name}`);
  return scenery(film, 683).draw(film.header.told).shapes.flatMap(it => it.text ?? []);
}

for (const [name, claim, check] of [
  ['job', "the sample counts add up to the node's answer", texts => {
    const [, total] = /“the”: (\d+)/.exec(texts.join());
    assert.ok(texts.includes(`the: 39 + 30 + 37 = ${total}`), texts.join());
  }],
  ['headroom', 'the load is the one in the caption', texts =>
    assert.ok(texts.includes('190/s sent'), texts.join())],
  ['ring-all-reduce', 'every chunk ends up including all three workers', texts =>
    assert.match(texts.join(''), /(A123B123C123){3}/)],
  ['merkle-tree', 'both trees end up with all six leaves', texts =>
    assert.match(texts.join(' '), /( rock .* pop .* jazz .* punk .* soul .* folk.*){2}/)],
]) {
  test(`${name}: ${claim}`, async () => check(await finalTexts(name)));
}

test('in the playground, a click on a node offers its moves', async () => {
  await open('stage.html#piece=figure/raft-election');
  await page.click(...await page.run(`(screen => {
    screen.scrollIntoView({ block: 'center' });
    const { x, y, w, h } = screen.picture.places.find(({ node }) => node === 0), box = screen.getBoundingClientRect();
    return [box.left + x + w / 2, box.top + y + h / 2]; })(${STAGE(0)}.querySelector('.screen'))`));
  assert.match(await page.run(`${STAGE(0)}.querySelector('.actions').innerText`), /^Crash/);
});

test('a link with nonsense gets an answer in words', async () => {
  for (const [link, said] of [
    ['piece=../x', /no figure or demo called "\.\.\/x"/],
    ['piece=figure/raft-election&move=5+crash+n9', /unknown node "n9"/],
    ['piece=figure/raft-election&bug=<b>', /cannot be planted/],
    ['piece=figure/retry-storm&set.rate=1e99&set.tries=-1&set.other=3', /Link to this run/],
    ['piece=figure/raft-game&set.majority=7&move=5+heal&move=1+crash+n1', /Break Raft/],
    ['piece=figure/raft-election&at=1e99&loss=-4&quorum=99', /Link to this run/],
  ]) {
    await open(`stage.html#${link}`);
    assert.match(await page.run('document.querySelector("main").textContent'), said);
  }
});

test('nothing was asked of another host, and nothing went wrong', () => {
  const others = page.requests.filter(url => !url.startsWith(site.address) && !/^(data|blob|about):/.test(url));
  assert.deepEqual([others, page.problems], [[], []]);
});
