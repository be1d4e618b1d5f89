/** What surrounds every figure's frame: its prediction, and the clock that plays it. */
import { h, set } from '../dom.js';
import { visible } from '../words.js';
import { prediction, skipOnInstruction } from './questions.js';

/**
 * @import { DoneTasks } from './done-tasks.js'
 * @typedef {HTMLElement & { done?: DoneTasks, perform?: unknown }} FigureFrame
 */

/** @type {(player: Player, frame: FigureFrame) => HTMLElement} */
export function staged(player, frame) {
  const play = async () => {
    frame.scrollIntoView({ block: 'nearest' });
    // The prediction is about the script's own run.
    if (player.isAltered || player.isOwn) await player.reset();
    if (player.step === 0 && player.isBetween) return player.toggle();
    player.seek(0);
    player.start(true);
  };
  const element = h(
    'section',
    { className: 'stage', 'aria-label': visible(player.piece.title) },
    prediction(player, play),
    frame,
  );
  frame.done?.follow(element, () => [player.link(0), [...player.marks]]);
  skipOnInstruction(element, player);
  animate(player, element);
  player.changed();
  return Object.assign(element, { player, perform: frame.perform });
}

/**
 * Lets the player's time pass while the stage is in view.
 * @type {(player: Player, element: HTMLElement) => void}
 */
export function animate(player, element) {
  let last = 0;
  /** @type {(now: number) => void} */
  const frame = now => {
    player.advance(Math.min(Math.max(0, now - last), 100));
    last = player.isPlaying ? now : 0;
    if (last) requestAnimationFrame(frame);
  };
  player.listeners.push(() => {
    set(element, 'ariaBusy', `${player.waiting > 0 || player.isJudging}`);
    if (!player.isPlaying || last) return;
    last = performance.now();
    requestAnimationFrame(frame);
  });
  new IntersectionObserver(all => {
    if (!all.at(-1)?.isIntersecting && player.isPlaying) player.settle();
  }).observe(element);
}
