/** The figures of controllers, a moving shard and a hot key draw what their runs did. */
import assert from 'node:assert/strict';
import { after, test } from 'node:test';
import { sliderWords } from '../../web/stage/controls.js';
import { readFilm } from '../../web/stage/film.js';
import { Gestures } from '../../web/stage/gestures.js';
import { scenery } from '../../web/stage/scenery.js';
import { keyShares } from '../../web/stage/views/hot-key.js';
import { headlessEngine, openLink } from './headless.js';

const ENGINE = headlessEngine();
const MILLISECOND = 1e6;

// Node.js 20 can deadlock if its event loop runs empty while V8 is compiling in the background.
const keepAlive = setInterval(() => {}, 1000);
after(() => clearInterval(keepAlive));

const picture = ({ film, time, paragraph }) => scenery(film, 683).draw(time, { paragraph });
const labels = player => picture(player).shapes.filter(({ op }) => op === 'text');
const texts = player => labels(player).map(({ text }) => text);
const sum = numbers => numbers.reduce((total, number) => total + number, 0);

/** Opens a figure at the end of a paragraph, numbered from 1. */
async function open(name, step, settings = '') {
  const player = await openLink(ENGINE, `piece=figure/${name}&${settings}`);
  player.reach(step - 1);
  return player;
}

/** Clicks a part of the picture, and lets time pass. */
async function click(player, label, ms) {
  const gestures = new Gestures(player);
  const gesture = gestures.offered(picture(player).places).find(it => it.label.startsWith(label));
  assert.ok(gesture, `nothing is labelled "${label}"`);

  await gestures.make([gesture]);
  player.seek(player.time + ms * MILLISECOND);
}

/** The numbers of the pods in the boxes Believed and Running. */
function pods(player) {
  const all = labels(player);
  const border = all.find(({ text }) => text === 'Running').y;
  const drawn = all.filter(({ text }) => /^pod \d+$/.test(text));
  const numbers = some => some.map(({ text }) => Number(text.slice('pod '.length)));

  return {
    believed: numbers(drawn.filter(({ y }) => y < border)),
    running: numbers(drawn.filter(({ y }) => y > border)),
  };
}

test('a click deletes that pod, and the controller learns of it later', async () => {
  const player = await open('rolling-update', 1);

  await click(player, 'Delete pod 2', 10);
  assert.deepEqual(pods(player), { believed: [1, 2, 3], running: [1, 3] });
  assert.ok(texts(player).includes('gone'));

  player.seek(player.time + 800 * MILLISECOND);
  assert.deepEqual(pods(player), { believed: [1, 3, 4], running: [1, 3, 4] });
});

test('a pod stays missing until the controller restarts', async () => {
  const player = await open('missing-pod', 1);

  await click(player, 'Crash controller', 10);
  await click(player, 'Delete pod 1', 900);
  assert.deepEqual(pods(player), { believed: [], running: [2, 3] });

  await click(player, 'Restart controller', 990);
  assert.deepEqual(pods(player).running, [2, 3, 4]);
});

test('pods keep running while the API server is down', async () => {
  const player = await open('rolling-update', 1);
  await player.move('crash n1');
  player.seek(player.time + 900 * MILLISECOND);

  assert.deepEqual(pods(player).running, [1, 2, 3]);
});

test('a deposed controller adds a pod only if its write has no token', async () => {
  const unfenced = await open('deposed-controller', 3);
  const fenced = await open('deposed-controller', 3, 'bug=');

  assert.deepEqual(pods(unfenced).running, [2, 3, 4, 5]);
  assert.ok(texts(unfenced).includes('✗ extra'));
  assert.deepEqual(pods(fenced).running, [2, 3, 4]);
  assert.ok(texts(fenced).includes('rejected'));
});

/** The addresses in the copies of the shard, from Paris to Oslo. */
const copies = player =>
  labels(player).filter(({ size }) => size === 20).sort((a, b) => a.x - b.x).map(it => it.text);

test('the two copies of a shard differ, and the newer one is deleted', async () => {
  const player = await open('two-owners', 2);
  assert.deepEqual(copies(player), ['Oak Ave', 'Elm St']);
  assert.ok(texts(player).includes('two owners'));

  player.reach(3);
  assert.ok(texts(player).includes('deleted'));
});

/** The numbered list below the picture. */
const steps = player => texts(player).flatMap((text, nth, all) =>
  /^(Paris|Oslo) \w/.test(text) ? `${all[nth - 1]} ${text}` : []);

test('the steps are numbered in the order of the run', async () => {
  const lost = [
    '1 Paris sends a copy with Elm St',
    '2 Paris saves Oak Ave ✓',
    '3 Paris deletes its copy with Oak Ave',
    '4 Oslo returns Elm St ✗',
  ];
  assert.deepEqual(steps(await open('two-owners', 1)), lost.slice(0, 1));
  assert.deepEqual(steps(await open('two-owners', 4)), lost);

  const fixed = await open('two-owners', 4, 'bug=');
  assert.deepEqual(steps(fixed).slice(0, 2), [lost[0], '2 Paris deletes its copy']);
  assert.ok(texts(fixed).includes('save Oak Ave: waiting…'));

  await click(fixed, 'load address', 300);
  assert.ok(steps(fixed).some(step => step.endsWith('Oslo saves Oak Ave ✓')));
});

test('without the bug, a shard never has two owners, and ends with the new address', async () => {
  const player = await open('two-owners', 4, 'bug=');
  const { begin, header: { end } } = player.film;

  for (let time = begin; time <= end; time += 2 * MILLISECOND) {
    player.seek(time);
    assert.ok(!texts(player).includes('two owners'));
  }
  await click(player, 'load address', 300);
  assert.deepEqual(copies(player), ['Oak Ave']);
});

test('a shard that the reader moves back takes a later write along', async () => {
  const player = await open('shard-moves', 3);
  await player.move('ask n2: write z=5');
  player.seek(player.time + 100 * MILLISECOND);
  await click(player, 'Move shard 2 to Paris', 200);

  assert.deepEqual(copies(player), ['5', '2 tickets']);
  assert.deepEqual(steps(player).slice(-3), [
    '6 Oslo saves 5 ✓',
    '7 Oslo sends a copy with 5',
    '8 Oslo deletes its copy',
  ]);
});

test('the slider names the share that the hot key has', async () => {
  const { film } = await open('hot-key', 1);
  const slider = film.header.sliders.find(({ name }) => name === 'skew');

  for (let skew = slider.min; skew <= slider.max; skew += slider.step) {
    assert.equal(sliderWords(film, slider, skew), `${Math.round(keyShares(64, skew)[0] * 100)}%`);
  }
});

test('each server gets the share of requests that the picture says', async () => {
  const piece = await ENGINE.piece('figure/hot-key');
  const script = piece.source.script.replace(/^meters: .*/m, 'meters: busy-us, dropped');

  for (const skew of [0, 100, 200]) {
    const play = { set: { skew }, unjudged: true };
    const { header } = readFilm(await ENGINE.film({ ...piece, source: { script } }, null, play));
    const [busy, dropped] = header.load.meters.map(({ values }) => values.map(sum));
    // A request takes 10 ms.
    const received = header.parts[1].nodes.map(node => busy[node] / 10_000 + dropped[node]);

    for (const [shard, count] of received.entries()) {
      const drawn = sum(keyShares(64, skew).filter((_, key) => key % received.length === shard));
      assert.ok(Math.abs(count / sum(received) - drawn) < 0.03, `skew ${skew}: ${received}`);
    }
  }
});

test('only the hot key makes a queue overflow', async () => {
  const isDropping = player => texts(player).some(text => text.endsWith(' dropped'));

  assert.ok(isDropping(await open('hot-key', 2)));
  assert.ok(!isDropping(await open('hot-key', 2, 'set.skew=0')));
});
