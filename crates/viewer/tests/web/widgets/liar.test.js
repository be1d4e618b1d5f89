/** Tries every lie against the model, and does the tasks in byzantine.md. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { CHOICES, play } from '../../../web/widgets/liar/model.js';
import { onEachDevice } from './harness.js';

const sequences = length =>
  length ? sequences(length - 1).flatMap(rest => CHOICES.map(it => [it, ...rest])) : [[]];

/** This includes commit votes that contradict the proposals, which the figure doesn't offer. */
function everyRound(servers, trustsFirst) {
  const all = sequences(servers - 1);
  return all.flatMap(proposals => all.flatMap(commits =>
    CHOICES.map(reply => play({ proposals, commits, reply, trustsFirst }))));
}

const outcomes = rounds => [...new Set(rounds.map(it => it.outcome))].sort();

test('a liar can split three servers', () => {
  assert.deepEqual(outcomes(everyRound(3, false)), ['agreed', 'split', 'stalled']);
});

test('no choice fools four servers or their client', () => {
  const rounds = everyRound(4, false);
  assert.equal(rounds.length, 3 ** 7);
  assert.deepEqual(outcomes(rounds), ['agreed', 'stalled']);
});

test('a client that trusts the first reply can be fooled even with four servers', () => {
  assert.deepEqual(outcomes(everyRound(4, true)), ['agreed', 'deceived', 'stalled']);
});

test('a backup needs a quorum of commits as well as prepares', () => {
  const { commit } = play({ proposals: ['Bob', 'Bob', null], commits: ['Bob', null, 'Bob'] });
  assert.deepEqual(commit.map(it => it.result), ['Bob', null, null]);
});

onEachDevice('liar', widget => {
  async function press(...names) {
    for (const name of names) await widget.press(name);
  }

  test('each control arrives after the round that needs it', async () => {
    assert.deepEqual(await widget.controls(), ['Send messages', 'Tell S3: Alice', 'Tell S3: Bob']);
    await press('Send');
    assert.equal((await widget.controls()).length, 3);

    await press('Tell S3: Bob', 'Send');
    const afterSplit = await widget.controls();
    assert.ok(afterSplit.includes('Add a fourth server'));
    assert.ok(!afterSplit.includes('Tell Alice: Bob'));

    await press('Add a fourth');
    assert.ok((await widget.controls()).includes('Alice trusts the first reply'));
  });

  test('the lies that split three servers fail against four', async () => {
    await press('Send');
    await widget.shows('Nobody was fooled');
    await press('Tell S3: Bob', 'Send');
    await widget.shows('You sold the ticket twice');
    await widget.shows('sold: Bob', '.commit.Bob');
    await press('Add a fourth');
    await widget.shows('Only Alice got the ticket. S3 has two votes');
    await widget.checkAccessibility();
    await press('Tell S4: Silence', 'Send');
    await widget.shows('You only caused a delay');
  });

  test('Alice is only fooled while she trusts the first reply', async () => {
    await widget.reach('the-rules');
    await press('Add a fourth', 'Alice trusts', 'Tell Alice: Bob', 'Send');
    await widget.shows('You fooled Alice');
    await press('Alice trusts');
    await widget.shows('Alice ignored your lie');
    await widget.shows('3 (need 2)Alice won', '.reply');
  });

  test('votes travel phase by phase, and a new choice cancels the round', async () => {
    const { page } = widget;
    await page.send('Emulation.setEmulatedMedia', { features: [] });
    await page.send('Animation.setPlaybackRate', { playbackRate: 0 });
    await press('Send');
    for (const caption of ['Propose:', 'Prepare:', 'Commit:', 'Reply:']) {
      await widget.shows(caption, '.status');
      await page.run('document.getAnimations().forEach(it => it.finish())');
    }
    await widget.shows('Nobody was fooled');
    await press('Send');
    await page.run('void (window.inFlight = document.getAnimations())');
    await press('Tell S3: Bob');
    await page.run('inFlight.forEach(it => it.finish())');
    assert.match(await widget.text('.status'), /^Who gets the ticket/);
  });

  test('the introduction plays an honest round, unless the reader takes over', async () => {
    const { page } = widget;
    await page.send('Emulation.setEmulatedMedia', { features: [] });
    await page.send('Animation.setPlaybackRate', { playbackRate: 1 });
    await widget.shows('Who gets the ticket', '.status');
    await widget.open('liar', { autoplay: true });
    await widget.shows('both want the last ticket', '.status');
    assert.ok(await page.run('document.getAnimations().length > 0'));
    await widget.shows('Nobody was fooled');
    await widget.open('liar', { autoplay: true });
    await page.run('void (window.inFlight = document.getAnimations())');
    await press('Tell S3: Bob');
    await page.run('inFlight.forEach(animation => animation.finish())');
    assert.match(await widget.text('.status'), /^Who gets the ticket/);
  });
});
