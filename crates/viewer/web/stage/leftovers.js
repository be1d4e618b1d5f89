/**
 * What the reader has changed that a task doesn't ask for. A task's result describes the run with
 * only its own change, so it may be false while any of these remain.
 */
import { networkSettings, sliderWords } from './controls.js';
import { headed } from './lesson.js';
import { solution } from './solution.js';

/**
 * How to take back each of them, such as "put Shards back to 8".
 * @type {(player: Player, task: Task) => string[]}
 */
export function leftovers(player, task) {
  const { bug, film, piece, play } = player;
  const goals = task.goals.map(headed);

  const wanted = goals.filter(([kind]) => kind === 'set').map(([, words]) => headed(words)[0]);
  const steps = movedSliders(player)
    .filter(({ name }) => !wanted.includes(name))
    .map(slider => `put ${slider.label} back to ${sliderWords(film, slider, slider.usual)}`);

  const isAboutBug = goals.some(([kind]) => kind === 'bug');
  if (bug !== piece.plant && !isAboutBug) steps.push('put the bug switch back');

  // Under load, a result is about the whole run's numbers, which any fault changes.
  const hasMovesUnderLoad = Boolean(film.header.load) && play.moves.length > 0;
  if (hasMovesUnderLoad && !needsMoves(film, task)) steps.push('take back your moves');

  return steps;
}

/** @type {(player: Player) => Slider[]} */
function movedSliders({ film, play }) {
  const own = (film.header.sliders ?? []).filter(({ name }) => play.set?.[name] !== undefined);
  const network = networkSettings(film).filter(({ name }) => play[name] !== undefined);

  return [...own, ...network];
}

/** @type {(film: Film, task: Task) => boolean} */
const needsMoves = (film, task) =>
  solution(film, task).some(({ kind }) => ['tool', 'target', 'button'].includes(kind));
