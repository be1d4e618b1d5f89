/** The story's claims about its shop: the reader causes each failure, and the last shop is safe. */
import assert from 'node:assert/strict';
import { after, test } from 'node:test';

import { generateRun } from '../../web/rules/generate.js';
import { trialScript } from '../../web/rules/runs.js';
import { ALICE, BOB, CROWD, REMEDY, tell } from '../../web/tickets/cast.js';
import { filmScene } from '../../web/tickets/films.js';
import { SANDBOX, SCENES } from '../../web/tickets/scenes.js';
import { snapshot } from '../../web/tickets/snapshot.js';
import { send } from './rules/headless.js';

const RUNS = 400;
const HEADERS = ['node: ticket-shop', 'nodes: 6', 'timeout: 600000ms', 'deployment: none'];

// Node.js 20 can deadlock if its event loop runs empty while V8 is compiling in the background.
const keepAlive = setInterval(() => {}, 1000);
after(() => clearInterval(keepAlive));

const PAUSE = 'wait [10ms / 50ms / 110ms / 300ms]';
const ORDERS = [ALICE, BOB].map(who => tell(who, '[buy / buy / refund] [1 / 2] at {node}'));
const FAULTS = [
  'cut {node} | [{other} / {rest}]',
  'heal',
  'crash {node}; wait 30ms; start {node}',
  'expire Election of {node}',
  'lose {node} [{other} / n1 / n2]',
];
const LOOKS = [ALICE, BOB].map(who => tell(who, 'look at {node}'));

/** The outcomes of random runs, each of which ends with both customers checking their tickets. */
async function* trials(remedies) {
  const steps = [...ORDERS, ...FAULTS].map(step => `${step}; ${PAUSE}`);
  const last = ['heal', 'wait 3000ms', ...LOOKS, 'wait 1000ms'].join('; ');
  const shop = {
    title: 'Random faults',
    headers: [...HEADERS, `set: remedies ${remedies}`].join('\n'),
    setup: '',
    counterexamples: [],
    search: [{ servers: 'n4 n5 n6', first: 'seed: {1..999}', length: 16, steps, last }],
  };

  for (let number = 0; number < RUNS; number++) {
    const run = generateRun(shop, number);
    const response = await send({ node: 'ticket-shop', trial: trialScript(shop, run) });
    yield { run, ...JSON.parse(new TextDecoder().decode(response)) };
  }
}

test('the finished shop harms nobody, and serves every order once the faults end', async () => {
  for await (const { run, findings, successes } of trials(REMEDY.boundedQueue)) {
    const orders = run.steps.filter(step => step.startsWith('ask ')).length;
    assert.deepEqual(
      { findings, successes },
      { findings: [], successes: orders },
      run.steps.join('; '),
    );
  }
});

test('the same runs harm somebody if the shop lacks the last of the rules of Raft', async () => {
  for await (const { findings } of trials(REMEDY.log)) {
    if (findings.includes('ALWAYS-VIOLATED')) return;
  }
  assert.fail('no run found any harm');
});

/** How the sandbox ends after these moves. */
async function sandboxAfter(...moves) {
  const film = await filmScene(send, { ...SANDBOX, steps: [...moves, 'wait 900ms'].join('; ') });
  assert.equal(film.finding, null);
  return snapshot(film, film.header.end);
}

test('a customer who orders a seat twice pays for it once', async () => {
  const order = tell(ALICE, 'buy 2 at n4');
  const { customers } = await sandboxAfter(order, 'wait 5ms', order);
  const outcomes = customers[ALICE].lines.map(({ outcome }) => outcome);

  assert.deepEqual(outcomes, ['paid', 'owned']);
});

test('the crowd finds the new leader after a crash', async () => {
  const arrival = tell(CROWD, 'arrive');
  const crash = ['crash n4', 'wait 900ms', arrival];

  assert.ok((await sandboxAfter(...crash)).crowd.served > 0);
  assert.equal((await sandboxAfter(...crash, 'wait 900ms', arrival)).crowd.gone, 0);
});

test("no scene has a finding without the reader's move", async () => {
  const harmful = [];
  for (const [scene, plan] of Object.entries(SCENES).filter(([, { cue }]) => cue)) {
    if (!(await filmScene(send, plan)).finding) continue;

    const steps = plan.steps.slice(plan.steps.indexOf(';'));
    assert.equal((await filmScene(send, { ...plan, steps })).finding, null, scene);
    harmful.push(scene);
  }
  assert.equal(harmful.length, 8);
});
