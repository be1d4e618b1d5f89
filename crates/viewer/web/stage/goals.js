/** Whether the reader has reached the goal of a task. docs/internals/figures.md lists the goals. */
import { eventAt, status } from './film.js';
import { headed, pattern } from './lesson.js';

/** @typedef {(player: Player, words: string, texts: () => string[]) => boolean} Goal */

/** @type {(words: string, all: string[]) => boolean} */
const fits = (words, all) => all.some(text => pattern(words).test(text));

/** @type {(player: Player) => Call[]} */
const asked = ({ film, play: { moves }, time }) =>
  film.calls.filter(({ begin, end }) => begin >= (moves[0]?.[0] ?? 0) && end <= time);

/** @type {Record<string, (value: number, bound: number) => boolean>} */
const COMPARISONS = {
  '<=': (value, bound) => value <= bound,
  '=': (value, bound) => value === bound,
  '>=': (value, bound) => value >= bound,
};

/** @type {Record<string, Goal>} */
const GOALS = {
  found: ({ finding }, id) => Boolean(finding && pattern(id || '*').test(finding.id)),
  unharmed: ({ finding }) => !finding,
  judged: ({ isJudged }) => isJudged,
  end: ({ isAtEnd }) => isAtEnd,
  bug: ({ bug }, name) => (bug?.split('/').at(-1) ?? 'none') === name,
  moved: ({ play, time }, words) =>
    fits(
      words,
      play.moves.flatMap(([at, text]) => (at <= time ? text : [])),
    ),
  answer: (player, words) =>
    fits(
      words,
      asked(player).map(({ raw }) => raw),
    ),
  shows: (_, words, texts) => fits(words, texts()),
  marked: ({ marks }) => marks.size > 0,
  set: ({ play }, words) => {
    const [name, sign, number] = words.split(' ');
    const value = /** @type {Record<string, unknown>} */ ({ ...play, ...play.set })[name];
    return value !== undefined && COMPARISONS[sign](Number(value), Number(number));
  },
  role: ({ film, time }, words) => {
    const [nodes, role] = headed(words),
      event = eventAt(film, time);
    return nodes.split(',').some(it => status(film, Number(it.slice(1)) - 1, event).role === role);
  },
  waited: ({ play, time }, ms) => time >= (play.moves.at(-1)?.[0] ?? Infinity) + Number(ms) * 1e6,
  down: ({ film, time }, count) =>
    film.run.gaps.filter((_, node) => status(film, node, eventAt(film, time)).isDown).length >=
    Number(count),
};

/**
 * `texts` are those of the picture.
 * @type {(player: Player, task: Task, texts: () => string[]) => boolean}
 */
export const isDone = (player, { goals }, texts) =>
  (player.isOwn || player.isAltered || player.marks.size > 0) &&
  goals.every(goal => {
    const [name, words] = headed(goal);
    if (!Object.hasOwn(GOALS, name)) throw new Error(`there is no goal "${name}"`);
    return GOALS[name](player, words, texts);
  });
