/** What the coin game keeps between visits: stars, defences, moves and the final race. */
import { parseCoinGame } from '../../progress/games.js';
import { Stars } from '../../stage/stars.js';
import { store } from '../../stage/storage.js';
import { DEFENCES } from './defences.js';

/**
 * @import { Game } from './game.js'
 * @import { Defence, Rules } from './validator.js'
 */

const RULES_KEY = 'coin/defences';
const GAME_KEY = 'coin/game';
const WIN_KEY = 'coin/winning-share';
const IDS = DEFENCES.map(defence => defence.id);
const stars = new Stars('coin', IDS.map(name => ({ name })));

/** @param {Defence} id */
export const starsOf = id => stars.of(IDS.indexOf(id));

/** @type {(id: Defence, count: number) => void} */
export const earnStars = (id, count) => stars.earn(IDS.indexOf(id), count);

/** @returns {Rules} */
export function savedRules() {
  const saved = store.get(RULES_KEY).split(' ');
  return Object.fromEntries(IDS.map(id => [id, saved.includes(id)]));
}

/** @param {Rules} rules */
export const saveRules = rules => store.set(RULES_KEY, IDS.filter(id => rules[id]).join(' '));

export const savedGame = () => parseCoinGame(store.get(GAME_KEY));

/** The moves need their defences, which an instruction may have changed. @param {Game} game */
export function saveGame({ settings: { share, seed }, rules, moves }) {
  saveRules(rules);
  store.set(GAME_KEY, JSON.stringify({ share, seed, moves }));
}

export const forgetGame = () => store.set(GAME_KEY, '');

/** The percentage of the work with which the reader has won the final race, or 0. */
export const winningShare = () => Number(store.get(WIN_KEY)) || 0;

/** @param {number} share */
export const saveWin = share => store.set(WIN_KEY, String(Math.round(share * 100)));
