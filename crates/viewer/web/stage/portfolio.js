/**
 * The stage on the page of an exported store. The page contains the scripts, and either the store
 * as WebAssembly or the films of these scripts: see crates/teaching/course/src/commands/portfolio/demo.rs.
 */
import { refusal } from '../api.js';
import { decodeBase64 } from '../site/assets.js';
import { fill, h } from '../dom.js';
import { filmed } from './engine.js';
import { readFilm } from './film.js';
import { playgroundFrame } from './panel.js';
import { Player } from './player.js';
import { loadViews } from './scenery.js';
import { staged } from './shell.js';

/** @type {{ node: string, scripts: string[], module?: string, films?: string[] }} */
const store = JSON.parse(document.querySelector('#store')?.textContent ?? '');

const module = store.module === undefined ? null : WebAssembly.compile(decodeBase64(store.module));

/** @type {Engine | null} */
const engine = module && {
  isInPage: true,
  list: async () => [],
  piece: async id => piece(Number(id)),
  film: async ({ node, source }, _, play) => filmed(await module, { node, source, play }),
  findings: async () => ({}),
  chapter: () => '',
};

/** @type {(at: number) => Piece} */
function piece(at) {
  const script = store.scripts[at],
    [title] = script.split('\n');
  return { id: `${at}`, title, node: store.node, bugs: [], plant: null, source: { script } };
}

/** @type {(at: number) => Promise<Player>} */
async function open(at) {
  if (engine) return Player.open(engine, new URLSearchParams({ piece: `${at}` }));
  const film = readFilm(decodeBase64(store.films?.[at] ?? '').buffer);
  await loadViews(film);
  return new Player(null, piece(at), null, { moves: [], until: 0 }, film);
}

const about = engine
  ? "This repository's code runs here in a simulator. Play a scenario, or press Experiment: " +
    'crash a machine, cut the network, and send your own requests.'
  : "These are recorded simulator runs of this repository's code.";
const stages = store.scripts.map((_, at) =>
  open(at).then(
    player => staged(player, playgroundFrame(player, { isFolded: true })),
    why => h('p', null, refusal(why)),
  ),
);
const place = /** @type {HTMLElement} */ (document.querySelector('#play'));
fill(place, h('p', null, about), await Promise.all(stages));
document.documentElement.dataset.ready = 'true';
