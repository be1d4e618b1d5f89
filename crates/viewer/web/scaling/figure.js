/**
 * The entry point of "Grow a site". game.js holds the state, picture.js draws it, and design.js,
 * predict.js and result.js are the three steps of a level.
 */
import { asset } from '../site/assets.js';
import { h } from '../dom.js';
import { compile } from '../stage/engine.js';
import { embeddedFragment } from '../stage/share.js';
import { store } from '../stage/storage.js';
import { boardView } from './board.js';
import { keepForTab, keptForTab } from './borrowed.js';
import { brief, goals, levelPicker, messages, runBar, stepPanel, stepPicker } from './frame.js';
import { Game } from './game.js';
import { FRAGMENT, readShared, sharedText } from './links.js';
import { Model } from './model.js';
import { Playback } from './playback.js';
import { invalidLink } from './sharing.js';
import { timeline } from './timeline.js';

const LEVEL_KEY = 'scaling/level';

/**
 * Replaces the static picture with the game.
 * @param {HTMLElement} still @param {{ autoplay: boolean }} options
 */
export async function mountGame(still, { autoplay }) {
  const model = new Model(await compile('scaling')),
    { theme } = await asset('styles'),
    catalog = await model.catalog(),
    { levels } = catalog,
    game = new Game(model, catalog, await model.describe(levels[0].id, levels[0].start));
  await game.openLevel(Math.max(0, levels.findIndex(({ id }) => id === store.get(LEVEL_KEY))));

  const kept = keptForTab();
  if (kept && !location.hash.startsWith(FRAGMENT)) await game.resumeShared(kept);

  const element = assemble(game, theme, autoplay);
  still.replaceWith(element);
  game.update();
  game.listeners.push(() => game.isBorrowed || store.set(LEVEL_KEY, game.level.id));
  keepInView(game, element);
  await followLinks(game, element);
}

/** @type {(game: Game, theme: string, autoplay: boolean) => HTMLElement} */
function assemble(game, theme, autoplay) {
  const playback = new Playback(),
    element = h('section', { className: 'scaling', 'aria-label': 'Grow a site: the game' });
  game.listeners.push(() => {
    const { step, board, report } = game;
    Object.assign(element.dataset, { step, code: board.code, regions: board.regions.length });
    element.classList.toggle('has-report', Boolean(report));
    element.classList.toggle('first-look', game.isFirstLook);
    element.classList.toggle('one-level', !game.showsLevels);
    if (game.opening) playback.loadOpening(game.opening, autoplay);
    else playback.load(report);
  });
  element.append(h('div', { className: 'game' },
    levelPicker(game),
    messages(game),
    brief(game),
    goals(game),
    h('div', { className: 'workspace' },
      boardView(game, playback, theme),
      timeline(game, playback, theme),
      stepPicker(game),
      stepPanel(game, playback),
      runBar(game))));
  return element;
}

/** Scrolls to what each step needs. @type {(game: Game, element: HTMLElement) => void} */
function keepInView(game, element) {
  let { index, step, tier } = game;
  game.listeners.push(() => {
    const workspace = element.querySelector('.workspace'),
      fits = element.offsetHeight <= innerHeight;
    if (index !== game.index) element.scrollIntoView({ block: fits ? 'nearest' : 'start' });
    else if (step !== game.step || tier !== game.tier) {
      (workspace?.clientHeight ? workspace : element).scrollIntoView({ block: 'nearest' });
    }
    ({ index, step, tier } = game);
  });
}

/** Opens the design in the address or in a shared page. @param {Game} game @param {Element} view */
async function followLinks(game, view) {
  /** @param {string} fragment */
  const open = async fragment => {
    if (!fragment.startsWith(FRAGMENT)) return;
    await game.openShared(readShared(fragment)).catch(error => {
      game.update({ notice: invalidLink(error) });
    });
    view.scrollIntoView();
  };

  const hasMovedOn = game.isBorrowed || history.state?.hasLeftLink;
  const embedded = hasMovedOn ? '' : embeddedFragment();
  game.listeners.push(() => updateAddress(game), () => keepForTab(game));
  addEventListener('hashchange', ({ newURL }) => open(new URL(newURL).hash));
  await open(location.hash || embedded);

  // If the page's design is the reader's own, a reload shows their latest draft instead.
  if (embedded && !location.hash) history.replaceState({ ...history.state, hasLeftLink: true }, '');
}

/**
 * The address follows a borrowed design and its bad day, so that a reload runs them again. Once the
 * reader moves on, a reload shows their own design.
 * @param {Game} game
 */
function updateAddress({ isBorrowed, board, day }) {
  const fragment = isBorrowed ? FRAGMENT + sharedText(board, day) : '';
  const current = location.hash.startsWith(FRAGMENT) ? location.hash : '';
  if (fragment === current) return;

  const [page] = location.href.split('#');
  history.replaceState({ ...history.state, hasLeftLink: true }, '', page + fragment);
}
