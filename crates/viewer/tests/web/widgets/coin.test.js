/** Steal a coin: wins the game once for each defence, in the model and in the browser. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { DEFENCES, findRemedy } from '../../../web/widgets/coin/defences.js';
import { DEFAULT_LUCK, Game, MAX_BLOCKS } from '../../../web/widgets/coin/game.js';
import {
  FIRST_COINS, createPayment, hashBlock, paymentsIn,
} from '../../../web/widgets/coin/ledger.js';
import { Network } from '../../../web/widgets/coin/network.js';
import { assessRace, winningOdds } from '../../../web/widgets/coin/race.js';
import { checkChain, checkPayment } from '../../../web/widgets/coin/validator.js';
import { countedOdds } from '../../../web/widgets/odds/model.js';
import { onEachDevice, part } from './harness.js';

const ALL = Object.fromEntries(DEFENCES.map(it => [it.id, true]));
const play = (moves, rules = ALL, luck) => Game.play({ ...DEFAULT_LUCK, ...luck, rules }, moves);
const times = (count, move) => Array(count).fill(move);
const spend = coin => ({ type: 'spend', coin });
const edit = payment => ({ type: 'edit', payment });
const mine = index => ({ type: 'mine', index });
const hash = index => ({ type: 'hash', index });
const [wait, publish, buy] = [{ type: 'wait' }, { type: 'publish' }, spend(FIRST_COINS[2])];
const { chain, mempool: [pending] } = await play([buy]);
const [purchase, gift] = paymentsIn(chain);

const THEFTS = {
  signatures: {
    moves: [spend(gift), wait],
    clicks: ['Take coin A', 'Wait'],
    reason: "doesn't match Alice's public key",
    verdict: 'bad signature',
  },
  spent: {
    moves: [buy, buy, ...times(3, wait)],
    clicks: ['Spend coin C', 'Spend coin C again'],
    reason: 'Coin C has already been spent',
    verdict: 'already spent',
  },
  links: {
    moves: [edit(purchase), mine(0), mine(), publish],
    clicks: ['Edit payment B', 'Add block', 'Publish'],
    reason: 'but block 1 now hashes to',
    verdict: 'broken link',
  },
  work: {
    moves: [edit(purchase), hash(1), hash(2), hash(), publish],
    clicks: ['Edit payment B', 'Re-hash block 2', 'Re-hash block 3', 'Add block', 'Publish'],
    reason: "doesn't start with 00",
    verdict: 'no work',
  },
  confirmations: {
    moves: [buy, edit(pending), mine(3), publish],
    clicks: ['Spend coin C', 'Edit payment C', 'Mine block 4', 'Publish'],
    reason: '0 of the 3 confirmations',
  },
};

for (const [id, { moves, reason }] of Object.entries(THEFTS)) {
  test(`a theft works when only "${id}" is off, and fails when it is on`, async () => {
    const [open, defended] = [await play(moves, { ...ALL, [id]: false }), await play(moves)];
    assert.deepEqual([open.isWon, defended.isWon], [true, false]);
    assert.equal((await findRemedy(open)).id, id);
    assert.match(defended.outcomes.find(it => it.isRejected).text, new RegExp(reason));
  });
}

test('an honest purchase ships at the third confirmation, and is not a theft', async () => {
  const game = await play([buy, wait, wait]);
  assert.deepEqual(game.orders, [2]);
  await game.apply(wait);
  assert.deepEqual([game.shipped.size, game.isWon], [2, false]);
});

test('a signature covers the recipient', async () => {
  const payment = await createPayment(gift, 'Bob', 'Alice', 1);
  assert.equal(await checkPayment(payment, [gift], ALL), null);
  const redirected = { ...payment, owner: 'You' };
  assert.equal((await checkPayment(redirected, [gift], ALL)).label, 'bad signature');
  assert.equal((await checkPayment(payment, [], ALL)).label, 'unknown coin');
});

test('a node recomputes hashes, and keeps its chain in a tie', async () => {
  assert.equal(await checkChain(chain, [], ALL), null);
  assert.equal((await checkChain(chain, chain, ALL)).label, 'not longer');
  const emptied = chain.with(0, { ...chain[0], payments: [] });
  assert.equal((await checkChain(emptied, [], ALL)).label, 'no work');
});

test('each node checks an offer against its own chain', async () => {
  const network = new Network(ALL);
  network.chains = [[], chain, chain.slice(0, 1)];
  const { rejections } = await network.sendChain(chain.slice(0, 2));
  assert.deepEqual(rejections.map(rejection => rejection?.label),
    [undefined, 'not longer', undefined]);
  assert.deepEqual(network.chains.map(copy => copy.length), [2, 3, 2]);
});

test('the nodes check each other’s blocks too', async () => {
  const network = new Network(ALL);
  const { rejections } = await network.sendBlock(await hashBlock({ ...chain[0], payments: [] }));
  assert.deepEqual(rejections.map(rejection => rejection.label), times(3, 'no work'));
  assert.deepEqual(network.chains, [[], [], []]);
});

test('a hash covers the previous hash only when links are on', async () => {
  const hashes = blocks => blocks.map(block => block.hash);
  const unlinked = await play([wait], {});
  const linked = await play([wait], { links: true });
  assert.equal(new Set(hashes([...unlinked.chain, ...linked.chain])).size, 8);
  assert.deepEqual(unlinked.chain.map(block => block.previous), times(4, null));
  const relinked = await hashBlock({ ...linked.chain[1], previous: unlinked.chain[0].hash });
  assert.notEqual(relinked.hash, linked.chain[1].hash);
});

test('the odds of a race match the gambler’s ruin formula, until time runs short', () => {
  for (const needed of [1, 2, 5]) {
    const odds = winningOdds(0.3, 6 - needed, 5, 0);
    assert.ok(Math.abs(odds - (0.3 / 0.7) ** needed) < 0.001, `${needed}: ${odds}`);
  }
  assert.equal(winningOdds(0.5, MAX_BLOCKS - 2, MAX_BLOCKS - 1, 0), 0.25);
  assert.equal(winningOdds(0.1, 7, 3, 6), 1);
});

test('the odds against a shop that waits match the lesson’s other figure', () => {
  for (const confirmations of [1, 3, 6]) {
    // That figure counts a tie as a win, which is the same as a head start of one block.
    const odds = winningOdds(0.3, 1, 0, confirmations);
    assert.ok(Math.abs(odds - countedOdds(0.3, confirmations)) < 0.001, String(confirmations));
  }
});

test('a race counts the blocks that have to be mined again', async () => {
  const needed = async (moves, rules) => assessRace(await play(moves, rules))?.needed;
  assert.equal(await needed([edit(purchase)], ALL), 4);
  assert.equal(await needed([buy, edit(pending)], { ...ALL, confirmations: false }), 1);
  assert.equal(await needed([buy, edit(pending)], ALL), 4);
  assert.equal(await needed([edit(purchase)], { ...ALL, links: false }), undefined);
  assert.equal(await needed([edit(purchase)], { ...ALL, work: false }), undefined);
});

test('no amount of work forges a signature', async () => {
  const game = await play([edit(gift), mine(1), mine(2), mine(), publish], ALL, { share: 1 });
  assert.match(game.outcomes.at(-1).text, /Bob's public key/);
});

test('a reorg returns abandoned payments to the mempool unless they conflict', async () => {
  const moves = [edit(purchase), hash(), hash(), buy, wait, publish],
    game = await play(moves, { spent: true });
  assert.deepEqual(game.mempool.map(it => it.letter), ['C']);
});

test('a hopeless race ends', async () => {
  const game = await play([edit(purchase), mine(0), wait], ALL, { share: 0 });
  assert.deepEqual([game.chain.length, game.isWon], [MAX_BLOCKS, false]);
});

onEachDevice('coin', widget => {
  async function press(...names) {
    for (const name of names) {
      await widget.press(name);
      await widget.page.until(`${part()}.ariaBusy !== 'true'`);
    }
  }

  const texts = selector => widget.page.run(
    `[...${part()}.querySelectorAll('${selector}')].map(element => element.textContent)`);

  /** The game has to fit a laptop's screen in a column of 760 pixels. */
  async function checkHeight() {
    const height = await widget.page.run(`innerWidth < 760 ? 0
      : (${part()}.style.width = '760px', ${part()}.offsetHeight)`);
    assert.ok(height <= 640, `it is ${height} pixels high`);
  }

  test('it starts with one coin, and a later visit keeps the earned defences', async () => {
    assert.deepEqual(await widget.controls(), ['Take coin A from Alice']);
    await widget.checkAccessibility();
    await press('Take coin A', 'Wait');

    await widget.load('coin');
    assert.deepEqual(await texts('[role=switch]'), ['Signatures★']);
  });

  test('a theft that the lesson demonstrates reveals its defence, but earns no star', async () => {
    await widget.instruct('Theft 2; Spend coin C; Spend coin C');
    await widget.shows('Turn on “Spent-coin checks”');
    assert.deepEqual(await texts('[role=switch]'), ['Signatures', 'Spent-coin checks']);

    await press('Start over', ...THEFTS.spent.clicks);
    await widget.shows('Spent-coin checks★');
  });

  test('after a demonstration, a replay earns no star, but the reader’s own theft does', async () => {
    await widget.instruct('Theft 1; Take; Wait');
    await press('Signatures', 'Signatures');
    await widget.shows('Stolen!', '.status');
    assert.deepEqual(await texts('[role=switch]'), ['Signatures']);

    await press('Signatures', ...THEFTS.spent.clicks);
    await widget.shows('Spent-coin checks★');
  });

  test('a demonstration leaves the saved defences and race alone', async () => {
    const saved = () => widget.page.run('({ ...localStorage })');
    await widget.reach('mining-in-secret');
    await press('Signatures', 'Spent-coin', 'Hash links', 'Work', 'Spend coin C');
    const before = await saved();

    await widget.instruct('Theft 1; Take; Wait');
    await widget.instruct('Theft 6; 60%; Spend coin C; Edit payment C');
    assert.deepEqual(await saved(), before);

    // A reader who takes over comes back to the same game.
    await press('Mine');
    const switches = await texts('[aria-checked=true]');
    await widget.load('coin');
    assert.equal(switches.length, 5);
    assert.deepEqual(await texts('[aria-checked=true]'), switches);
  });

  test('turning on hash links changes every hash on show', async () => {
    await widget.reach('mining-in-secret');
    const before = await texts('.public .payments + code');
    await press('Hash links');
    const after = await texts('.public .payments + code');
    assert.equal(new Set([...before, ...after]).size, 6);
  });

  test('a player who waits first sees the odds, hears of the loss and can try again', async () => {
    await widget.reach('mining-in-secret');
    await press('Signatures', 'Spent-coin', 'Hash links', 'Work');
    await press('Spend coin C', 'Wait', 'Edit payment C');
    await widget.shows('gain 2 blocks, and your odds of catching up are 18%', '.status');
    await checkHeight();
    await press('Mine block 4', 'Publish');
    await widget.shows('odds of catching up are 43%', '.status');
    assert.deepEqual(await texts('.decision'), times(3, '✕ Rejected: not longer'));
    await press(...times(3, 'Add block'));
    await widget.shows('The race is as good as lost', '.status');
    await widget.shows('under 0.1%', '.odds-gauge');
    await widget.checkAccessibility();
    await checkHeight();
    await press('New luck', 'Spend coin C', 'Edit payment C', 'Mine block 4');
    await widget.shows('but the others found', '.status');
  });

  test('an unrelated defence gets no credit for an unfinished theft', async () => {
    await widget.reach('mining-in-secret');
    await press('Take coin A', 'Hash links');
    assert.doesNotMatch(await widget.text('.status'), /no theft/);
    await press('Wait');
    await widget.shows('Stolen!');
  });

  test('each theft leads to the next defence, and then to a race and a summary', async () => {
    for (const [index, { id, name, hint }] of DEFENCES.entries()) {
      assert.equal((await texts('[role=switch]')).length, index);
      if (index > 0) {
        await press('Hint');
        await widget.shows(hint);
      }
      await press(...THEFTS[id].clicks);
      await widget.shows(`Turn on “${name}”`);
      assert.equal(await widget.text('.ending'), '');
      await press(name);
      await widget.shows(THEFTS[id].reason);
      await widget.shows(`${name}★`);
      const { verdict } = THEFTS[id];
      assert.deepEqual(await texts('.decision'),
        times(3, verdict ? `✕ Rejected: ${verdict}` : '✓ Accepted your chain'));
      if (id === 'work') await widget.checkAccessibility();
      await press('Next challenge');
    }
    await widget.shows('Work★Confirmations★★');
    const start = THEFTS.confirmations.clicks.slice(0, -1);
    await press(...start, 'Add block', 'Publish');
    await widget.shows('Nodes only switch to a longer chain');
    await press('60%', ...start, ...times(5, 'Add block'), 'Publish');
    await widget.shows('Stolen! Your chain was valid and longer');
    await widget.shows('every node dropped 3 blocks');
    await widget.shows('You’ve rebuilt Bitcoin', '.ending');
    await widget.shows('The elected leader', '.ending table');
    await widget.shows('Raft', '.ending [href="raft.html"]');
    assert.equal(await widget.page.run('document.activeElement.getAttribute("href")'),
      'byzantine.html');
    await widget.checkAccessibility();
    await checkHeight();

    await widget.load('coin');
    await widget.shows('You’ve won the final race with 60%');
    await widget.shows('You’ve rebuilt Bitcoin', '.ending');
    await press('New luck');
    await widget.shows('All five defences are on');
    assert.equal(await widget.text('.ending'), '');
  });
});
