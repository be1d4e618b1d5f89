/** Compares the model of four databases with their documented guarantees. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { SITUATIONS, gotTicket, isWrong, simulate } from '../../../web/widgets/choosing/model.js';
import { DATABASES } from '../../../web/widgets/choosing/setups.js';
import { onEachDevice, part } from './harness.js';

const SETUPS = Object.values(DATABASES).flat();
const [RACE, , CUT_OFF] = SITUATIONS;

const setupNamed = name => SETUPS.find(setup => setup.name === name);
const runsOf = setup => SITUATIONS.map(situation => simulate(setup, situation));
const isAlwaysRight = setup => !runsOf(setup).some(run => isWrong(run.verdict));

function latency({ requests }, buyer) {
  const { startMs, response } = requests.find(request => request.buyer === buyer);
  return response.atMs - startMs;
}

test('each setting has its documented behaviour in each situation', () => {
  const local = 'sold twice, stale read, sold twice, sold twice';
  const oneRegion = 'sold once, fresh read, unavailable, unavailable';
  const strong = 'sold once, fresh read, unavailable, sold once';
  const staleReads = 'sold once, stale read, unavailable, sold once';
  const verdicts = setup => runsOf(setup).map(run => run.verdict).join(', ');
  assert.deepEqual(Object.fromEntries(SETUPS.map(setup => [setup.name, verdicts(setup)])), {
    'Asynchronous, read a replica': 'sold once, stale read, unavailable, sold twice',
    'Synchronous, read a replica': staleReads,
    'Synchronous, read the primary': strong,
    'Global table, eventual (MREC)': local,
    'Global table, strong (MRSC)': strong,
    'One region': oneRegion,
    'Read, then write: LOCAL_QUORUM': local,
    'Read, then write: QUORUM': 'sold twice, fresh read, unavailable, sold once',
    'UPDATE … IF: LOCAL_SERIAL': local,
    'UPDATE … IF: SERIAL': strong,
    'Multi-region, strong reads': strong,
    'Multi-region, stale reads': staleReads,
    Regional: oneRegion,
  });
});

test('a safe setting sells exactly one ticket, however the race is timed', () => {
  for (const setup of SETUPS.filter(isAlwaysRight)) {
    const winners = new Set();
    for (let headStartMs = 0; headStartMs <= 400; headStartMs++) {
      const { requests, changes } = simulate(setup, { begin: shop => shop.race(headStartMs) });
      const context = `${setup.name}, ${headStartMs} ms`;
      const buyers = requests.filter(gotTicket).map(request => request.buyer);
      assert.equal(buyers.length, 1, context);
      assert.ok(requests.every(request => request.response?.owner === buyers[0]), context);
      assert.ok(changes.every(change => change.owner === buyers[0]), context);
      winners.add(buyers[0]);
    }
    assert.equal(winners.size, 2, setup.name);
  }
});

test('replicas converge after a race, even if the ticket was sold twice', () => {
  for (const setup of SETUPS) {
    const { sites, changes } = simulate(setup, RACE);
    const latest = sites.map(site => changes.findLast(({ region }) => region === site.region));
    assert.equal(new Set(latest.map(change => change.owner)).size, 1, setup.name);
  }
});

test('serving Bob while he is cut off always sells the ticket twice', () => {
  for (const setup of SETUPS) {
    assert.match(simulate(setup, CUT_OFF).verdict, /sold twice|unavailable/, setup.name);
  }
});

test('every database can be always right, and it always costs Bob 90 ms', () => {
  for (const setups of Object.values(DATABASES)) assert.ok(setups.some(isAlwaysRight));
  for (const setup of SETUPS.filter(isAlwaysRight)) {
    for (const run of runsOf(setup).filter(({ verdict }) => verdict !== 'unavailable')) {
      assert.ok(latency(run, 'Bob') >= 90, setup.name);
    }
  }
});

test('a synchronous commit takes one round trip to Ohio, and Paxos takes four', () => {
  const alone = { begin: shop => shop.ask('Alice', 'buy') };
  const cost = name => latency(simulate(setupNamed(name), alone), 'Alice');
  const base = cost('Asynchronous, read a replica');
  assert.equal(cost('Synchronous, read a replica'), base + 12);
  assert.equal(cost('UPDATE … IF: SERIAL'), base + 4 * 12);
});

onEachDevice('choosing', widget => {
  test('the reader loses a sale in a failover, and then finds a safe setting', async () => {
    assert.deepEqual(await widget.controls(), ['Two buyers sold once']);
    await widget.reach('losing-a-region');
    await widget.press('Virginia lost');
    await widget.shows('Both buyers got the ticket.', '.status');
    await widget.checkAccessibility();
    await widget.click('summary');
    await widget.page.run(`${part('select')}.focus()`);
    await widget.page.press('ArrowDown');
    await widget.shows('The ticket was sold once.', '.status');
    assert.doesNotMatch(await widget.text('.status'), /No wrong response/);
    await widget.page.press('ArrowDown');
    await widget.shows('No wrong response in any situation', '.status');
    await widget.checkAccessibility();
  });

  test('another database keeps the situation', async () => {
    await widget.reach('losing-a-region');
    await widget.press('Frankfurt cut off');
    await widget.shows('Request fails', 'svg');
    assert.ok(!(await widget.controls()).includes('DynamoDB'));
    await widget.reach('the-other-three');
    await widget.press('DynamoDB');
    await widget.shows('The sale in Frankfurt never left that region.', '.status');
  });

  test('the introduction plays by itself', async () => {
    await widget.open('choosing', { autoplay: true });
    await widget.shows('The ticket was sold once.', '.status');
  });

  test("the reader's first action ends the introduction", async () => {
    const url = `${widget.server.address}web/widgets/choosing/figure.js`;
    // One script mounts and clicks, so that a slow machine cannot miss the introduction.
    const before = await widget.page.run(`import('${url}').then(figure => {
      const element = figure.mount({ autoplay: true });
      const text = element.textContent;
      document.querySelector('.widget').replaceWith(element);
      element.querySelector('.situations button:nth-child(2)').click();
      return text;
    })`);
    await widget.page.frame();
    assert.match(before, /Buying…/);
    assert.match(await widget.text('.status'), /already sold/);
    assert.doesNotMatch(await widget.text(), /Loading…/);
  });
});
