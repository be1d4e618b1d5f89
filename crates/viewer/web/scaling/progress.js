/** Keeps each level's stars, designs, estimates, bad days and reasoning between visits. */
import { Stars } from '../stage/stars.js';
import { remembered } from '../stage/storage.js';

/** What doesn't belong to one level is stored under this name. */
const GAME = { id: 'game' };

export class Progress {
  /** Whether the browser has failed to store something. */
  isUnsaved = false;
  /** The values that the browser failed to store. @type {Map<string, string>} */
  #unsaved = new Map();

  /** @param {Scaling.Catalog} catalog */
  constructor({ levels, model }) {
    const rules = levels.map(({ id }) => ({ name: id }));
    this.stars = new Stars(`scaling-${model}`, rules);
    /** The stars from the first model, which had no bad days. */
    this.earlierStars = new Stars('scaling', rules);
  }

  /** @type {(level: { id: string }, name: string) => string} */
  get(level, name) {
    const key = storageKey(level, name);
    return (this.#unsaved.get(key) ?? remembered(key) ?? '').trim();
  }

  /** @type {(level: { id: string }, name: string, value: string) => void} */
  set(level, name, value) {
    // `remembered` ignores an empty string, so a space stands in for it.
    const key = storageKey(level, name),
      text = value || ' ';
    if (remembered(key, text) === text) this.#unsaved.delete(key);
    else this.#unsaved.set(key, text);
    this.isUnsaved = this.#unsaved.size > 0;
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
const storageKey = (level, name) => `splitbrain-scaling/${level.id}/${name}`;
