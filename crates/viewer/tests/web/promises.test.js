/** Checks that the pictures of a disk and of a vote agree with what the real nodes do. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Gestures } from '../../web/stage/gestures.js';
import { scenery } from '../../web/stage/scenery.js';
import { votesOf } from '../../web/stage/views/ballots.js';
import { ordersOf } from '../../web/stage/views/storage-history.js';
import { clickAtRandom, headlessEngine, openLink } from './headless.js';

const ENGINE = headlessEngine();
const SEEDS = [1, 2, 3, 4, 5, 6, 7, 8];

const open = link => openLink(ENGINE, `piece=figure/${link}`);
const frame = ({ film, time }) => scenery(film, 683).draw(time);
const texts = player => frame(player).shapes.flatMap(shape => shape.text ?? []);

/** Uses the picture's targets with these labels, one turn at a time. */
async function press(player, ...labels) {
  const gestures = new Gestures(player);
  player.isTurnBased = true;

  for (const label of labels) {
    const offered = gestures.offered(frame(player).places).filter(it => it.label === label);
    assert.equal(offered.length, 1, label);
    await gestures.make(offered);
    player.settle();
  }
}

const OUTAGE = ['Cut the power', 'Turn the power on', 'Take an order'];

test('an order that is only in the buffer is lost, and its number is used again', async () => {
  const player = await open('power-cut');
  await press(player, 'Take an order');
  assert.ok(texts(player).includes('not on disk'));

  await press(player, ...OUTAGE);
  for (const word of ['lost', 'forgotten', 'duplicate!']) assert.ok(texts(player).includes(word));
  assert.ok(texts(player).includes('after 1 power cut'));
  assert.equal(player.finding.id, 'ID-DUPLICATE');
});

for (const [who, link, steps] of [
  ['the reader', 'power-cut', ['Take an order', 'Sync now']],
  ['the node', 'power-cut&set.sync=1', ['Take an order']],
]) {
  test(`an order survives if ${who} syncs it`, async () => {
    const player = await open(link);
    await press(player, ...steps, ...OUTAGE);

    assert.ok(texts(player).includes('1043') && !texts(player).includes('lost'));
    assert.equal(player.finding, null);
  });
}

test('each order follows the last one that is not drawn as lost', async () => {
  let losses = 0;

  for (const seed of SEEDS) {
    const player = await open('power-cut');
    await clickAtRandom(player, seed, 16);
    const orders = ordersOf(player.film, 'counter');

    for (const [nth, { number, writtenAt }] of [...orders.entries()].slice(1)) {
      const previous = orders.slice(0, nth).findLast(({ lostAt }) => lostAt > writtenAt);
      assert.equal(Number(number), Number(previous.number) + 1, `seed ${seed}`);
    }
    losses += orders.filter(({ lostAt }) => lostAt < Infinity).length;
  }

  assert.ok(losses > 0);
});

test('one vote each is stuck for as long as the third server is down', async () => {
  const player = await open('stuck-vote');
  assert.ok(!texts(player).includes('Stuck'));

  player.seek(Infinity);
  await player.goOn();
  player.seek(Infinity);
  assert.ok(texts(player).includes('Stuck'));
  assert.ok(!player.film.states.shape.has('chosen'));

  await player.move('start n2');
  player.seek(Infinity);
  const { text } = player.film.states.shape.get('chosen')[1].values.at(-1);
  assert.ok(texts(player).includes(`${text === 'x=1' ? 'Alice' : 'Bob'} wins`));
  assert.equal(votesOf(player.film).length, 3, 'learning the result is no vote');
});

test('a higher ballot breaks the same tie without the third server', async () => {
  const player = await open('second-ballot');
  player.reach(0);
  assert.ok(texts(player).includes('1 : 1'));

  player.reach(2);
  assert.ok(texts(player).includes('Bob wins'));
  assert.deepEqual(
    votesOf(player.film).map(({ node, ballot, candidate }) => [node, ballot.name, candidate]),
    [[0, '1.S1', 'Alice'], [2, '1.S3', 'Bob'], [2, '2.S3', 'Bob'], [0, '2.S3', 'Bob']],
  );
});

test('the duel outbids every ballot until one proposer is left alone', async () => {
  const player = await open('duel');
  player.reach(2);
  assert.ok(texts(player).includes('4 ballots, and no decision'));
  assert.equal(texts(player).filter(text => text === 'too low').length, 3);

  player.seek(Infinity);
  assert.ok(texts(player).includes('Ballot 3.S1 wins'));
});
