/** Checks the gossip model against the theory and the lesson's numbers, and plays the figure. */
import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { test } from 'node:test';
import { FIRST_ORIGIN, SERVERS, lastRound, spread } from '../../../web/widgets/gossip/model.js';
import { onEachDevice } from './harness.js';

const LESSON = new URL('../../../../../guide/src/broadcast.md', import.meta.url);

/** The median length of the runs from all the servers that a reader can click. */
function medianRounds(lossPercent) {
  const all = [...Array(SERVERS).keys()].map(origin => lastRound(spread(origin, lossPercent)));
  return all.sort((a, b) => a - b)[SERVERS / 2];
}

test('a server only passes on what it heard in an earlier round, to one other server', () => {
  const { heardIn, messages, informed } = spread(7, 30);

  for (let round = 1; round < messages.length; round++) {
    const senders = messages[round].map(({ from }) => from).sort((a, b) => a - b);
    const knowers = [...heardIn.keys()].filter(server => heardIn[server] < round);
    assert.deepEqual(senders, knowers);
    assert.equal(informed[round - 1], knowers.length);
    assert.ok(messages[round].every(({ from, to }) => from !== to));
  }
});

test('a server hears the news from the first message that is not lost', () => {
  const { origin, heardIn, messages } = spread(7, 30);

  for (const [server, round] of heardIn.entries()) {
    const first = messages.findIndex(all => all.some(it => it.to === server && !it.isLost));
    assert.equal(round, server === origin ? 0 : first);
  }
});

test('the slider sets the share of messages that are lost', () => {
  for (const percent of [0, 20, 80]) {
    const all = spread(1, percent).messages.flat();
    const share = (100 * all.filter(({ isLost }) => isLost).length) / all.length;
    assert.ok(Math.abs(share - percent) < 2, `${share} for ${percent}`);
  }
});

test("a typical run takes just over Pittel's number of rounds", () => {
  const excess = medianRounds(0) - (Math.log2(SERVERS) + Math.log(SERVERS));
  assert.ok(excess > 0 && excess < 2, `${excess}`);
});

test("the lesson's numbers are those of the first run, which is a typical one", () => {
  const text = readFileSync(LESSON, 'utf8');
  const claims = [[0, /thousand, that's about (\d+)/], [50, /about (\d+) rounds/]];

  for (const [percent, claim] of claims) {
    const rounds = Number(claim.exec(text)[1]);
    assert.equal(lastRound(spread(FIRST_ORIGIN, percent)), rounds);
    assert.equal(medianRounds(percent), rounds);
  }
});

onEachDevice('gossip', widget => {
  test('the reader spreads the news, goes back a few rounds, and loses messages', async () => {
    await widget.press('Spread');
    await widget.shows('All 1,000 servers know after 18 rounds.', '.status');

    await widget.click('[name=round]', 0.28);
    await widget.shows('16 servers each told one other. It was news to 15.', '.status');

    await widget.click('[name=loss]', 0.62);
    await widget.shows('after 33 rounds, although 50%', '.status');
    await widget.checkAccessibility();
  });

  test('a click on a server starts the news there', async () => {
    await widget.click('.scene', 0.2);
    await widget.shows('All 1,000 servers know', '.status');

    await widget.click('[name=round]', 0.01);
    await widget.shows('Only this server knows');
    const share = await widget.page.run(`document.querySelector('.callout circle').cx.baseVal.value
      / document.querySelector('.scene').clientWidth`);
    assert.ok(Math.abs(share - 0.2) < 0.02, `${share}`);
  });
});
