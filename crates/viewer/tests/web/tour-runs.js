/**
 * `node tour-runs.js SITE FIGURE...` prints what these figures do in a built site: with each of
 * their bugs, with each rule turned off, and under seeded random clicks. `cargo xtask tour` only
 * replaces a page's WebAssembly when this output changes.
 */
import { turnLength } from '../../web/stage/turns.js';
import { clickAtRandom, openLink } from './headless.js';

const [site, ...figures] = process.argv.slice(2);
// Node.js 20 can deadlock if its event loop runs empty while V8 is compiling in the background.
setInterval(() => {}, 1000);

function describe({ error, film: { header, run } }) {
  if (error) throw new Error(error);
  const { digest, findings } = run.trace.about;
  console.log(JSON.stringify([header, digest, findings.map(it => [it.id, it.sentence])]));
}

for (const figure of new Set(figures)) {
  const player = await openLink(site, `piece=figure/${figure}`),
    { bugs, plant } = player.piece;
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
process.stdout.write('', () => process.exit());
