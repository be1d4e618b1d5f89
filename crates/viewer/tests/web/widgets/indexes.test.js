/** Compares the three kinds of index in the model, and meets the figure's goals. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Database, SHARDS, emailShard, problem } from '../../../web/widgets/indexes/model.js';
import { onEachDevice, part } from './harness.js';

const ACTIONS = [
  database => database.logIn('ann@'),
  database => database.logIn('fay@'),
  database => database.signUp('fay@'),
  database => database.catchUp(),
];

const sequences = length => length
  ? sequences(length - 1).flatMap(rest => ACTIONS.map(action => [action, ...rest]))
  : [[]];

/** Every problem that five actions can cause while one shard is slow. */
function reachableProblems(mode) {
  const results = SHARDS.flatMap(slow => sequences(5).flatMap(actions => {
    const database = new Database(mode, new Set([slow]));
    return actions.map(action => action(database));
  }));
  return [...new Set(results.filter(Boolean).map(problem).filter(Boolean))].sort();
}

const loginTimes = mode => SHARDS.map(slow => new Database(mode, new Set([slow])).logIn('ann@').ms);

test('each kind of index has its own problems', () => {
  assert.deepEqual(reachableProblems('local'), ['duplicate', 'fan-out']);
  assert.deepEqual(reachableProblems('async'), ['duplicate', 'stale']);
  assert.deepEqual(reachableProblems('transaction'), []);
});

test('any slow shard delays a local lookup, but only one delays a global lookup', () => {
  assert.deepEqual(loginTimes('local'), [800, 800, 800, 800]);
  assert.deepEqual(loginTimes('async'), [800, 5, 5, 5]);
});

test('a slow shard that has the user is not a fan-out problem', () => {
  assert.equal(problem(new Database('local', new Set([2])).logIn('ann@')), null);
});

test('a transaction waits twice for the shard of the index entry', () => {
  const signUpMs = mode => new Database(mode, new Set([emailShard('fay@')])).signUp('fay@').ms;
  assert.deepEqual(['local', 'transaction'].map(signUpMs), [5, 1600]);
});

test('an index that has caught up finds the user and rejects her email', () => {
  const database = new Database('async');
  const { created } = database.signUp('fay@');
  database.catchUp();
  assert.deepEqual(database.logIn('fay@').found, [created]);
  assert.equal(database.signUp('fay@').created, null);
});

test('a local unique index rejects an email that its own shard has', () => {
  const database = new Database('local');
  const ids = Array.from({ length: 5 }, () => database.signUp('fay@').created?.id);
  assert.deepEqual(ids, [5, 6, 7, 8, undefined]);
});

onEachDevice('indexes', widget => {
  async function press(...names) {
    for (const name of names) await widget.press(name);
  }
  const progress = () => widget.text('.done-mark');

  test('the reader causes each problem, and then gets its remedy', async () => {
    await press('Log in Ann');
    await widget.shows('Found Ann in 5 ms');
    assert.deepEqual([await progress(), await widget.text('.actions')], ['', 'Log in Ann']);
    await press('Slow shard 2', 'Log in Ann');
    await widget.shows('Ann waited 800 ms for a shard that had nothing');
    await press('Global index', 'Log in Ann');
    await widget.shows('Found Ann in 5 ms');

    await press('Next', 'Sign up Fay', 'Log in Fay');
    await widget.shows('but Fay has signed up');
    await press('Update the index', 'Log in Fay');
    await widget.shows('Found Fay');

    await press('Next', 'Sign up Fay', 'Sign up Fay');
    await widget.shows('Fay has 2 accounts');
    assert.equal(await progress(), '✓ Done');
    await widget.checkAccessibility();
    await press('Use a transaction', 'Sign up Fay', 'Sign up Fay');
    await widget.shows('That email is taken');
  });

  test('a transaction keeps the email unique, by keyboard too', async () => {
    await press('Next', 'Next', 'All controls', 'Global, in a', 'Slow shard 3', 'Sign up Fay');
    await widget.shows('Fay signed up in 1600 ms');
    await widget.page.press('Enter');
    await widget.shows('That email is taken');
    assert.equal(await progress(), '');

    await press('Start over', 'Log in Fay');
    await widget.shows('hasn’t signed up yet');
  });

  test('requests travel, and a later action replaces an unfinished one', async () => {
    const { page } = widget;
    await page.send('Emulation.setEmulatedMedia', { features: [] });
    await page.send('Animation.setPlaybackRate', { playbackRate: 0 });
    await press('Log in Ann');
    assert.equal(await page.run(`${part()}.querySelectorAll('.token').length`), 4);
    await press('Next', 'Sign up Fay');
    await page.send('Animation.setPlaybackRate', { playbackRate: 10 });
    await widget.shows('Fay signed up', '.status');
  });
});
