/** A task's result is only shown for the runs of which it is true. These tests need no browser. */
import assert from 'node:assert/strict';
import { after, test } from 'node:test';
import { isScripted, networkSettings } from '../../web/stage/controls.js';
import { Gestures } from '../../web/stage/gestures.js';
import { isDone } from '../../web/stage/goals.js';
import { scenery } from '../../web/stage/scenery.js';
import { Tasks } from '../../web/stage/tasks.js';
import { PIECES, headlessEngine, openLink } from './headless.js';

const ENGINE = headlessEngine();
const QUANTITY = /\d|\b(half|none|twice|doubles?|thirds?|quarters?|two|three|four|five|eight|ten)\b/i;

// Node.js 20 can deadlock if its event loop runs empty while V8 is compiling in the background.
const keepAlive = setInterval(() => {}, 1000);
after(() => clearInterval(keepAlive));

/** A figure's tasks, as a lesson has them before the reader presses Try it. */
async function openTasks(name) {
  const player = await openLink(ENGINE, `piece=figure/${name}`);
  const tasks = new Tasks(new Gestures(player), () => undefined);
  player.listeners.push(() => tasks.check());
  return tasks;
}

/** Sets all of the sliders, and goes to the end of the run. */
async function slide({ player }, set) {
  await player.change(() => ({ set }));
  player.seek(Infinity);
}

for (const [name, solution, other, reminder] of [
  ['hot-key', { skew: 0 }, { shards: 1 }, 'put Shards back to 8'],
  ['queue', { rate: 120 }, { 'backend.cores': 2 }, 'put Cores back to 1'],
  ['headroom', { rate: 120 }, { 'backend.cores': 4 }, 'put Cores back to 1'],
]) {
  test(`${name}: a second slider takes the result away until it is put back`, async () => {
    const tasks = await openTasks(name);
    await slide(tasks, solution);
    assert.ok(tasks.showsResult);

    await slide(tasks, { ...solution, ...other });
    assert.deepEqual([tasks.showsResult, tasks.reminder], [false, ` For this task, ${reminder}.`]);

    await slide(tasks, solution);
    assert.deepEqual([tasks.showsResult, tasks.reminder], [true, '']);
  });
}

test("a reminder has the slider's own words", async () => {
  const tasks = await openTasks('idempotency-key');
  await tasks.begin();
  await tasks.player.change(() => ({ loss: 35, latency: 40 }));
  tasks.player.seek(Infinity);

  assert.equal(tasks.reminder, ' For this task, put Latency back to 20ms.');
});

test('a crash or another bug takes the result of a load task away', async () => {
  const hotKey = await openTasks('hot-key');
  await slide(hotKey, { skew: 0 });
  hotKey.player.seek(0);
  await hotKey.player.move('crash n8');
  hotKey.player.seek(Infinity);
  assert.equal(hotKey.showsResult, false);
  assert.match(hotKey.reminder, /take back your moves/);

  const herd = await openTasks('thundering-herd');
  await herd.player.change(() => ({}), null);
  await slide(herd, { 'database.read-ms': 40 });
  assert.equal(herd.showsResult, false);
  assert.match(herd.reminder, /bug switch/);
});

test("the second task starts without the first one's slider, and needs its own value", async () => {
  const tasks = await openTasks('hot-key');
  await tasks.begin();
  await slide(tasks, { skew: 0 });
  await tasks.next();
  assert.deepEqual([tasks.player.play.set, tasks.reminder], [{}, '']);

  // Its result says that only a few more requests fail, but with a single shard many do.
  await slide(tasks, { shards: 1 });
  assert.equal(tasks.showsResult, false);

  await slide(tasks, { shards: 4 });
  assert.ok(tasks.showsResult);
});

test("crashing S1 only ends the duel if S1 hasn't won yet", async () => {
  for (const [paragraph, isSolved] of [[2, true], [undefined, false]]) {
    const { player, current } = await openTasks('duel');
    if (paragraph) player.reach(paragraph);
    else player.seek(Infinity);
    await player.move('crash n1');
    player.seek(Infinity);

    const { shapes } = scenery(player.film, 683).draw(player.time);
    const texts = shapes.flatMap(shape => shape.text ?? []);
    assert.ok(texts.some(text => text.endsWith(' wins')));
    assert.equal(isDone(player, current, () => texts), isSolved);
  }
});

/** How many positions of a slider meet a `set` goal. */
function positionsMeeting(goal, { name, min, max, step }) {
  const positions = Array.from({ length: (max - min) / step + 1 }, (_, nth) => min + nth * step);
  const playerAt = value => ({ isAltered: true, play: { set: { [name]: value } } });
  return positions.filter(value => isDone(playerAt(value), { goals: [goal] })).length;
}

test('a result states no quantity if several positions of a slider lead to it', async () => {
  const wrong = [];

  for (const { id } of PIECES.filter(({ source }) => /^goal: .*\bset /m.test(source.script))) {
    const { film } = await openLink(ENGINE, `piece=${id}`);
    const network = isScripted(film) ? networkSettings(film) : [];
    const sliders = [...(film.header.sliders ?? []), ...network];

    const isLoose = goal => {
      const slider = sliders.find(({ name }) => name === goal.split(' ')[1]);
      assert.ok(slider, `${id}: "${goal}" names no slider`);
      return positionsMeeting(goal, slider) > 1;
    };
    const looseGoals = ({ goals }) => goals.filter(goal => goal.startsWith('set ') && isLoose(goal));

    const loose = film.lesson.tasks.filter(task => looseGoals(task).length > 0);
    wrong.push(...loose.filter(({ then }) => QUANTITY.test(then)).map(({ then }) => `${id}: ${then}`));
  }

  assert.deepEqual(wrong, []);
});
