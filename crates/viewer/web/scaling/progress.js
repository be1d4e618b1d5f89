/** Keeps each level's stars, designs, estimates, bad days and reasoning between visits. */
import { Stars } from '../stage/stars.js';
import { store } from '../stage/storage.js';

/** What doesn't belong to one level is stored under this name. */
const GAME = { id: 'game' };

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

  /** The winning design with the most stars. @param {number} index */
  best(index) {
    const level = this.levels[index];
    const [stars, code] = this.get(level, 'best').split(' ');
    if (code) return { stars: Number(stars) || 0, code };

    // Up to version 0.5, the game kept the latest win, without its stars.
    const latest = this.get(level, 'win');
    return { stars: latest ? this.stars.of(index) : 0, code: latest };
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
