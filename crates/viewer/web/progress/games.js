/** The records of unfinished games. Each parser returns nothing if its text is damaged. */

/**
 * @import { Move } from '../widgets/coin/game.js'
 *
 * @typedef {object} SavedRaftGame
 * @property {Play['moves']} moves
 * @property {Record<string, number>} set The rules' switches.
 * @property {[number, string[]][]} labels The gestures that made the moves, by their time.
 * @property {number} help How much help the reader has asked for, which limits the stars.
 * @property {boolean} isSecret Whether it is a mystery round.
 *
 * @typedef {{ share: number, seed: number, moves: Move[] }} SavedCoinGame
 */

/** @type {(text: string) => SavedRaftGame | undefined} */
export const parseRaftGame = text => parse(text, isRaftGame);

/** @type {(text: string) => SavedCoinGame | undefined} */
export const parseCoinGame = text => parse(text, isCoinGame);

/**
 * The check may throw if a part is missing.
 * @type {(text: string, check: (game: any) => boolean) => any}
 */
function parse(text, check) {
  try {
    const game = JSON.parse(text);
    return game.moves.length > 0 && check(game) ? game : undefined;
  } catch {
    return undefined;
  }
}

/** @param {unknown} value */
const isText = value => typeof value === 'string';

/** @param {number} value */
const isCount = value => Number.isSafeInteger(value) && value >= 0;

/** @param {SavedRaftGame} game */
function isRaftGame({ moves, set, labels, help, isSecret }) {
  const hasMoves = moves.every(([at, move]) => isCount(at) && isText(move));
  const hasLabels = labels.every(([at, texts]) => isCount(at) && texts.every(isText));
  const hasSettings = [help, ...Object.values(set)].every(isCount) && typeof isSecret === 'boolean';
  return hasMoves && hasLabels && hasSettings;
}

/** @param {SavedCoinGame} game */
function isCoinGame({ share, seed, moves }) {
  return share > 0 && share < 1 && isCount(seed) && moves.every(isCoinMove);
}

/** @param {Move} move */
function isCoinMove(move) {
  switch (move.type) {
    case 'spend': return isCoin(move.coin);
    case 'edit': return isCoin(move.payment) && isCoin(move.payment.input);
    case 'hash':
    case 'mine': return isCount(move.index ?? 0);
    default: return ['wait', 'publish'].includes(move.type);
  }
}

/** @param {{ id: string, letter: string, owner: string }} coin */
const isCoin = ({ id, letter, owner }) => [id, letter, owner].every(isText);
