/** A simulated figure as a lesson shows it: either a story with tasks, or a challenge. */
import { challenge } from './challenge.js';
import { lessonFrame } from './lesson-frame.js';
import { staged } from './shell.js';
import { isChallenge, turnLength } from './turns.js';

/**
 * With `keepsGame`, an unfinished game is saved and resumed. Only a lesson's own figure asks for
 * that, so that a link never replaces the reader's game.
 * @type {(player: Player, options?: { keepsGame?: boolean }) => HTMLElement}
 */
export function stage(player, { keepsGame = false } = {}) {
  player.isTurnBased = turnLength(player.film) > 0;
  player.preview();
  const frame = isChallenge(player.film) ? challenge(player, { keepsGame }) : lessonFrame(player);
  return staged(player, frame);
}
