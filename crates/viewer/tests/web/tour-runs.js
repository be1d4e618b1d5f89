/**
 * `node tour-runs.js NODES_JS` prints what every figure and demo does with this module: with each
 * of its bugs, with each rule turned off, and under seeded random clicks. It also prints how each
 * listed answer fares in its rule's saved runs, and how the story's scenes end. `cargo xtask tour`
 * only replaces the tour's WebAssembly when this output changes.
 */
import { Attack, attempts } from '../../web/rules/attack.js';
import { parseRun } from '../../web/rules/runs.js';
import { filmed } from '../../web/stage/engine.js';
import { turnLength } from '../../web/stage/turns.js';
import { filmRule, filmScene } from '../../web/tickets/films.js';
import { SCENES } from '../../web/tickets/scenes.js';
import { snapshot } from '../../web/tickets/snapshot.js';
import { PIECES, clickAtRandom, headlessEngine, openLink } from './headless.js';
import { readAsset, readModule } from './tour-assets.js';

const engine = headlessEngine(process.argv[2]);
// Node.js 20 can deadlock if its event loop runs empty while V8 is compiling in the background.
setInterval(() => {}, 1000);

function describe({ error, film: { header, run } }) {
  if (error) throw new Error(error);
  const { digest, findings } = run.trace.about;
  console.log(JSON.stringify([header, digest, findings.map(it => [it.id, it.sentence])]));
}

for (const { id, bugs, plant } of PIECES) {
  const player = await openLink(engine, `piece=${id}`);
  for (const bug of [null, ...bugs.map(([name]) => name), plant]) {
    await player.change(() => ({}), bug);
    describe(player);
  }
  if (turnLength(player.film) > 0) await clickAtRandom(player, 1, 25);
  else await player.move('crash n1');
  describe(player);
  for (const { name, min } of player.film.header.sliders ?? []) {
    await player.change(() => ({ set: { [name]: min } }));
    describe(player);
  }
}

const module = readModule('nodes', process.argv[2]);
const kept = {};
for (const rule of Object.values(readAsset('rules'))) {
  for (const text of [...rule.right, ...rule.wrong]) {
    const attack = new Attack(order => filmed(module, order, kept), rule, text);
    for (const { run } of attempts(rule, 0)) console.log(JSON.stringify(await attack.trial(run)));
  }
}

const send = order => filmed(module, order, kept);
const describeEnd = film =>
  console.log(JSON.stringify([film.run.trace.about.digest, snapshot(film, film.header.end)]));
for (const plan of Object.values(SCENES)) {
  const rule = plan.rule && readAsset('rules')[plan.rule];
  if (!rule) describeEnd(await filmScene(send, plan));

  for (const text of rule ? [...rule.right, ...rule.wrong] : []) {
    describeEnd(await filmRule(send, rule, parseRun(rule.counterexamples[0]), text));
  }
}
process.stdout.write('', () => process.exit());
