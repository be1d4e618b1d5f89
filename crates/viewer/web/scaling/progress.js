/** Keeps each level's stars, designs, estimates, bad days and reasoning between visits. */
import { Stars } from '../stage/stars.js';
import { store } from '../stage/storage.js';

/** What doesn't belong to one level is stored under this name. */
const GAME = { id: 'game' };
/** A design that differs from a shown solution in so few controls is a copy of it. */
const COPY_CHANGES_MAX = 1;

export class Progress {
  /** @param {Scaling.Catalog} catalog */
  constructor({ levels, model }) {
    const rules = levels.map(({ id }) => ({ name: id }));
    this.levels = levels;
    this.stars = new Stars(`scaling-${model}`, rules);
    /** The stars from the first model, which had no bad days. */
    this.earlierStars = new Stars('scaling', rules);
  }

  /** @type {(level: { id: string }, name: string) => string} */
  get(level, name) {
    return store.get(storageKey(level, name));
  }

  /** @type {(level: { id: string }, name: string, value: string) => void} */
  set(level, name, value) {
    store.set(storageKey(level, name), value);
  }

  /** Whether the reader has anything stored for this level. @param {number} index */
  hasPlayed(index) {
    return this.#hasStars(index) || store.keys(storageKey(this.levels[index], '')).length > 0;
  }

  /** Whether the reader has won the first level, seen its solution or played a later one. */
  get isPastFirstLevel() {
    const [first, ...later] = this.levels;
    const hasSolved = this.#hasStars(0) || Boolean(this.get(first, 'solution-shown'));
    return hasSolved || later.some((_, position) => this.hasPlayed(position + 1));
  }

  /** The winning design with the most stars. @param {number} index */
  best(index) {
    const [stars, code = ''] = this.get(this.levels[index], 'best').split(' ');
    return { stars: Number(stars) || 0, code };
  }

  /** The designs that another has displaced, as in an import. @param {{ id: string }} level */
  spares(level) {
    return this.get(level, 'spares').split(' ').filter(Boolean);
  }

  /**
   * Keeps a design as a spare, in the place of the one that the reader takes out, if that is one.
   * @type {(level: { id: string }, taken: string, kept: string) => void}
   */
  swapSpare(level, taken, kept) {
    const codes = this.spares(level).map(code => (code === taken ? kept : code));
    this.set(level, 'spares', [...new Set([...codes, kept])].join(' '));
  }

  /** @type {(index: number, code: string) => boolean} */
  isOwn(index, code) {
    const level = this.levels[index];
    return [this.get(level, 'draft'), this.best(index).code, ...this.spares(level)].includes(code);
  }

  /** Also notes which designs the reader had found without it. @param {Scaling.Level} level */
  addShownSolution(level) {
    if (this.get(level, 'solution-shown')) return;

    const own = [this.get(level, 'draft'), ...this.spares(level)];
    this.set(level, 'solution-shown', 'yes');
    this.set(level, 'before-solution', own.join(' ').trim());
  }

  /** @type {(index: number, board: Scaling.Board) => boolean} */
  copiesSolution(index, { code, design }) {
    const level = this.levels[index];
    if (!this.get(level, 'solution-shown')) return false;

    const own = [this.best(index).code, ...this.get(level, 'before-solution').split(' ')];
    const [solution] = level.solutions;
    const changes = Object.entries(solution).filter(([id, value]) => design[id] !== value);
    return changes.length <= COPY_CHANGES_MAX && !own.includes(code);
  }

  /** Three stars from before the plan was asked for count too. @param {number} index */
  hasPlan(index) {
    return Boolean(this.get(this.levels[index], 'plan')) || this.stars.of(index) === 3;
  }

  /** @param {Scaling.Level} level */
  addPlan(level) {
    this.set(level, 'plan', 'yes');
  }

  /** @type {(index: number, code: string, stars: number) => void} */
  addWin(index, code, stars) {
    if (stars >= this.best(index).stars) this.set(this.levels[index], 'best', `${stars} ${code}`);
    this.stars.earn(index, stars);
  }

  /**
   * Each reader's seed picks the order, except that the day they lost last comes first.
   * @type {(level: Scaling.Level) => Scaling.BadDay[]}
   */
  badDays(level) {
    const { badDays } = level;
    const lost = badDays.findIndex(({ id }) => id === this.get(level, 'lost-day'));
    const first = lost >= 0 ? lost : (this.#seed() + level.title.length) % badDays.length;
    return [...badDays.slice(first), ...badDays.slice(0, first)];
  }

  /** @type {(level: Scaling.Level, day: Scaling.BadDay) => boolean} */
  hasSeen(level, day) {
    return Boolean(this.get(level, `seen-${day.id}`));
  }

  /** @type {(level: Scaling.Level, day: Scaling.BadDay, hasSurvived: boolean) => void} */
  addBadDay(level, day, hasSurvived) {
    this.set(level, `seen-${day.id}`, 'yes');
    if (!hasSurvived) this.set(level, 'lost-day', day.id);
  }

  get predictions() {
    return { right: this.#count('right-predictions'), total: this.#count('predictions') };
  }

  /** @param {boolean} isRight */
  addPrediction(isRight) {
    const { right, total } = this.predictions;
    this.set(GAME, 'right-predictions', `${right + Number(isRight)}`);
    this.set(GAME, 'predictions', `${total + 1}`);
  }

  /** @param {number} index */
  #hasStars(index) {
    return this.stars.of(index) > 0 || this.earlierStars.of(index) > 0;
  }

  #seed() {
    if (!this.#count('seed')) this.set(GAME, 'seed', `${1 + Math.floor(Math.random() * 6_000)}`);
    return this.#count('seed');
  }

  /** @param {string} name */
  #count(name) {
    return Math.max(0, parseInt(this.get(GAME, name)) || 0);
  }
}

/** @type {(level: { id: string }, name: string) => string} */
const storageKey = (level, name) => `scaling/${level.id}/${name}`;
