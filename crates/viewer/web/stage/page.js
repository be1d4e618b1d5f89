/** The page of the stage. Its address says what is played; without one, it lists the pieces. */
import { get, refusal } from '../api.js';
import { fill, h } from '../dom.js';
import { isConversation } from '../links.js';
import { visible } from '../words.js';
import { engine } from './engine.js';
import { recorded } from './film.js';
import { playgroundFrame } from './panel.js';
import { Player } from './player.js';
import { loadViews } from './scenery.js';
import { staged } from './shell.js';
import { isChallenge } from './turns.js';

const from = engine(),
  main = h('main');

/**
 * A saved run that no program can repeat is still shown.
 * @type {(link: URLSearchParams) => Promise<any[]>}
 */
async function open(link) {
  const id = link.get('piece') ?? '',
    run = from.isInPage ? undefined : /^run\/([\w.-]+)$/.exec(id)?.[1];
  if (run && location.search === '?recording') return redirect(run);
  try {
    return played(await Player.open(from, link));
  } catch (why) {
    if (!run) throw why;
    const player = await recording(run, link);
    if (isConversation(player.film.run.trace)) return redirect(run);
    const reason = visible(String(/** @type {any} */ (why).message), 500);
    return [
      played(player),
      h('p', null, `You can watch this run but not change it, because ${reason}.`),
    ];
  }
}

/** A `system.toml` run has its own page. @param {string} run */
function redirect(run) {
  location.replace(`/runs/${run}`);
  return [];
}

/** @type {(run: string, link: URLSearchParams) => Promise<Player>} */
async function recording(run, link) {
  const film = recorded(await (await get(`/api/v1/runs/${run}/trace`)).arrayBuffer());
  const piece = { id: `run/${run}`, title: run, node: '', bugs: [], plant: null, source: null };
  const player = new Player(null, piece, null, { moves: [], until: 0 }, film);
  await loadViews(film);
  player.seek(Number(link.get('at')) || 0);
  return player;
}

async function list() {
  const all = await from.list();
  return [
    ['figure/', 'Figures from the guide'],
    ['demo/', 'Demos'],
  ].map(([kind, title]) => [
    h('h2', null, title),
    h(
      'ul',
      null,
      all
        .filter(([id]) => id.startsWith(kind))
        .map(([id, title]) => h('li', null, h('a', { href: `#piece=${id}` }, visible(title)))),
    ),
  ]);
}

/** @type {(player: Player) => any[] | Promise<any[]>} */
function played(player) {
  const [, run] = /^run\/(.+)/.exec(player.piece.id) ?? [];
  document.title = `${visible(player.piece.title, 80)} – splitbrain`;
  let shown = location.hash,
    timer = 0;
  // Browsers allow only a few changes of the address in a second.
  player.listeners.push(() => {
    clearTimeout(timer);
    timer = setTimeout(() => {
      if (location.hash === shown) history.replaceState(null, '', (shown = player.link()));
    }, 150);
  });
  if (isChallenge(player.film)) return replayed(player);
  return [
    staged(player, playgroundFrame(player, {})),
    run &&
      h(
        'p',
        null,
        h(
          'a',
          { href: `/runs/${run}/diagram` },
          'View every event of this run in a space-time diagram',
        ),
      ),
  ];
}

/** A challenge first replays the moves in its link. @type {(it: Player) => Promise<any[]>} */
async function replayed(player) {
  const { stage } = await import('./stage.js'),
    element = stage(player);
  if (player.play.moves.length) void player.replay();
  return [element, h('p', null, h('a', { href: from.chapter('raft') }, 'Learn how Raft works'))];
}

async function show() {
  const { hash } = location,
    link = new URLSearchParams(hash.slice(1));
  delete document.documentElement.dataset.ready;
  fill(main, h('p', { role: 'status' }, 'Loading…'));
  const content = await (link.has('piece') ? open(link) : list()).catch(why =>
    h('p', null, refusal(why)),
  );
  if (hash !== location.hash) return;
  fill(main, content);
  document.documentElement.dataset.ready = 'true';
}

fill(
  document.body,
  h(
    'header',
    null,
    h('h1', null, 'Playground'),
    h('a', { href: from.chapter('index') }, 'Guide'),
    h('a', { href: '#' }, 'All figures and demos'),
    !from.isInPage && h('a', { href: '/' }, 'Runs'),
  ),
  main,
);
addEventListener('hashchange', show);
void show();
