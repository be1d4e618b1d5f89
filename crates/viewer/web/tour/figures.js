/**
 * Replaces each static picture with a live figure as the reader gets near it. The figure that opens
 * a lesson starts playing by itself. xtask/src/tour/lesson.rs writes the elements that this reads.
 */
import { refusal } from '../api.js';
import { chatFigure } from '../chat/figure.js';
import { fill, h } from '../dom.js';
import { ruleCard } from '../rules/card.js';
import { mountGame } from '../scaling/figure.js';
import { engine } from '../stage/engine.js';
import { Player } from '../stage/player.js';
import { recorded } from '../stage/recorded.js';
import { stage } from '../stage/stage.js';
import { mountWidget } from '../widgets/load.js';
import { followSections, holdBackControls } from './sections.js';

/** @typedef {{ autoplay: boolean }} Options */

const REDUCED_MOTION = matchMedia('(prefers-reduced-motion: reduce)');
/** How close the reader gets before a figure is loaded. */
const NEAR = '600px';
const GAME = 'scaling/board';

/** What each placeholder is turning into. @type {Map<HTMLElement, Promise<HTMLElement?>>} */
const loading = new Map();

export function enableFigures() {
  for (const placeholder of document.querySelectorAll('div')) {
    if (!placeholder.dataset.figure) continue;
    // An opening is loaded in any case, because a link may point to a design in the scaling game.
    if (placeholder.closest('.opening')) void liveFigure(placeholder);
    else whenVisible(placeholder, NEAR, () => liveFigure(placeholder));
  }
}

export function enableRules() {
  for (const placeholder of document.querySelectorAll('div')) {
    if (placeholder.dataset.rule) whenVisible(placeholder, NEAR, () => load(placeholder));
  }
}

/** Loads a figure once. The result is null if that fails. @param {HTMLElement} placeholder */
export function liveFigure(placeholder) {
  if (!loading.has(placeholder)) loading.set(placeholder, load(placeholder));
  return loading.get(placeholder);
}

/** If a figure can't be loaded, its static picture stays. @param {HTMLElement} placeholder */
async function load(placeholder) {
  const name = placeholder.dataset.figure ?? '';
  const isOpening = Boolean(placeholder.closest('.opening'));
  const options = { autoplay: isOpening && !REDUCED_MOTION.matches };
  const status = placeholder.querySelector('[role=status]') ?? h('p', { role: 'status' });
  fill(status);
  placeholder.prepend(status);

  try {
    const figure = await mount(name, placeholder, options);
    if (isOpening) holdBackControls(figure);
    followSections(figure);
    return figure;
  } catch (error) {
    const onclick = () => loading.set(placeholder, load(placeholder));
    placeholder.classList.add('not-loaded');
    fill(status, refusal(error), ' ', h('button', { type: 'button', onclick }, 'Try again'));
    return null;
  }
}

/** @param {string} name @param {HTMLElement} placeholder @param {Options} options */
async function mount(name, placeholder, options) {
  // The game puts itself in place, because it may have to scroll to a linked design.
  if (name === GAME) {
    await mountGame(placeholder, options);
    return /** @type {HTMLElement} */ (document.querySelector('main .scaling'));
  }

  const figure = await create(name, placeholder, options);
  placeholder.replaceWith(figure);
  return figure;
}

/** @param {string} name @param {HTMLElement} placeholder @param {Options} options */
function create(name, placeholder, options) {
  // A recording or a chat is stored inside its picture.
  const picture = placeholder.querySelector('img')?.src ?? '';
  if (placeholder.dataset.rule) return ruleCard(placeholder.dataset.rule);
  if (name.startsWith('widgets/')) return mountWidget(name.slice('widgets/'.length), options);
  if (name.startsWith('chat/')) return chatFigure(name, picture, options);
  if (name.startsWith('recorded-')) return recorded(name, picture, options);
  return simulated(name, options);
}

/** @param {string} name @param {Options} options */
async function simulated(name, { autoplay }) {
  const player = await Player.open(engine(), new URLSearchParams({ piece: `figure/${name}` }));
  const element = stage(player, { keepsGame: true });
  if (!autoplay) return element;
  whenVisible(element, '0px', () => {
    if (!player.step && !player.isOwn) player.autoplay();
  });
  return element;
}

/** @param {Element} element @param {string} rootMargin @param {() => void} act */
function whenVisible(element, rootMargin, act) {
  const observer = new IntersectionObserver(entries => {
    if (!entries.some(entry => entry.isIntersecting)) return;
    observer.disconnect();
    act();
  }, { rootMargin });
  observer.observe(element);
}
