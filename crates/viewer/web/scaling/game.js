/** The state of the game, and everything that the reader can do to it. */
import { refusal } from '../api.js';
import { judgePrediction } from './prediction.js';
import { Progress } from './progress.js';
import { chosenIndex, controlsOf } from './tiers.js';

/**
 * @import { Model } from './model.js'
 * @import { Part, Prediction } from './prediction.js'
 * @typedef {'design' | 'predict' | 'result'} Step
 */

export class Game {
  /** @type {(() => void)[]} */
  listeners = [];
  /** @type {Step} */
  step = 'design';
  /** The tier whose controls are open. @type {Scaling.Tier | null} */
  tier = null;
  /** The bad day that is being predicted, run or shown. @type {Scaling.BadDay | null} */
  day = null;
  /** The result that is shown. @type {Scaling.Report | null} */
  report = null;
  /** What the reader expected of it. @type {Prediction | null} */
  prediction = null;
  /** The current board's win, if it has one. @type {Scaling.Report | null} */
  win = null;
  /** Its results on the bad days so far, by ID. @type {Map<string, Scaling.Report>} */
  days = new Map();
  /** How a level's first design fails, until the reader changes it. @type {Scaling.Opening | null} */
  opening = null;
  isRunning = false;
  /** A shared design or a solution earns no stars, and isn't saved until the reader changes it. */
  isBorrowed = false;
  losses = 0;
  /** The bad day that the latest loss was on, if any. @type {Scaling.BadDay | null} */
  lostDay = null;
  hintsShown = 0;
  /** The estimate that the reader has just made. @type {number | null} */
  answered = null;
  notice = '';
  #pending = Promise.resolve();
  /** The latest simulation. @type {Promise<Scaling.Report | null> | null} */
  #simulation = null;

  /** @param {Model} model @param {Scaling.Catalog} catalog @param {Scaling.Board} board */
  constructor(model, catalog, board) {
    this.model = model;
    this.catalog = catalog;
    this.board = board;
    this.progress = new Progress(catalog);
  }

  get index() {
    return this.catalog.levels.findIndex(level => level.id === this.board.level);
  }

  get level() {
    return this.catalog.levels[this.index];
  }

  get controls() {
    return this.catalog.controls.filter(({ id }) => this.level.controls.includes(id));
  }

  /** The controls that no earlier level has. */
  get newControls() {
    const known = this.catalog.levels.slice(0, this.index).flatMap(level => level.controls);
    return this.controls.filter(({ id }) => !known.includes(id));
  }

  /** The bad days that the current board has not faced yet, in the order in which they come. */
  get remainingDays() {
    return this.progress.badDays(this.level).filter(({ id }) => !this.days.has(id));
  }

  get hasSurvived() {
    return this.level.badDays.every(({ id }) => this.days.get(id)?.won);
  }

  get stars() {
    if (!this.win) return 0;
    return 1 + Number(this.win.isSimple) + Number(this.hasSurvived);
  }

  /** @param {Partial<Game>} [changes] */
  update(changes) {
    Object.assign(this, changes);
    for (const listener of this.listeners) listener();
  }

  /** @param {number} index */
  openLevel(index) {
    return this.#enqueue(async () => {
      const draft = await this.#savedBoard(this.catalog.levels[index], 'draft');
      this.#enter(draft ?? (await this.#startingBoard(index)));
      if (!draft) void this.#showOpening();
    });
  }

  /** Opens and runs someone else's design. Throws if the code is invalid. @param {string} code */
  async openShared(code) {
    const board = await this.model.open(code);
    const index = this.catalog.levels.findIndex(({ id }) => id === board.level);
    // A code without settings is how the guide links to a level.
    if (code.endsWith('/')) return this.openLevel(index);
    this.#enter(board);
    Object.assign(this, { isBorrowed: true, notice: '' });
    void this.run();
  }

  /** @param {Scaling.Tier | null} tier */
  select(tier) {
    this.update({ tier, step: 'design', answered: null });
  }

  /** Adds a missing tier if it can, and opens its controls. @param {Scaling.Tier} tier */
  add(tier) {
    const [control] = controlsOf(this.controls, tier);
    this.select(tier);
    if (this.board.disabled[control.id] || chosenIndex(control, this.board.design)) return;
    const value = this.level.sizes?.[control.id] ?? control.options[1].value;
    void this.change({ [control.id]: value });
  }

  /** @param {Scaling.Design} changes */
  change(changes) {
    return this.#edit(() =>
      this.model.describe(this.level.id, { ...this.board.design, ...changes }));
  }

  startOver() {
    return this.#edit(() => this.#startingBoard(this.index));
  }

  showSolution() {
    return this.#enqueue(async () => {
      this.#setBoard(await this.model.describe(this.level.id, this.level.solutions[0]));
      Object.assign(this, { tier: null, isBorrowed: true });
    });
  }

  /** Runs the usual peak. The reader predicts the result first, unless they have seen it. */
  async run() {
    await this.#pending;
    if (this.isRunning) return;
    const isKnown = this.isBorrowed || Boolean(this.win ?? this.report);
    this.#simulate(null);
    if (isKnown) await this.#reveal(null);
    else this.update({ step: 'predict' });
  }

  /** Goes through the remaining bad days. It stops at one that is new, lost, or was lost before. */
  async faceBadDays() {
    if (this.isRunning) return;
    for (const day of this.remainingDays) {
      this.#simulate(day);
      if (!this.isBorrowed && !this.progress.hasSeen(this.level, day)) {
        return this.update({ step: 'predict' });
      }
      const report = await this.#reveal(null);
      if (!report?.won || day === this.lostDay) return;
    }
  }

  /** @param {Part} guess */
  predict(guess) {
    return this.#reveal(guess);
  }

  /** Returns to a result that the current board already has. @param {Scaling.BadDay | null} day */
  review(day) {
    const report = day ? this.days.get(day.id) : this.win;
    this.#simulation = null;
    this.update({ day, report, prediction: null, isRunning: false, step: 'result' });
  }

  /** Starts a run, which goes on while the reader thinks. @param {Scaling.BadDay | null} day */
  #simulate(day) {
    Object.assign(this, { day, report: null, prediction: null, opening: null });
    this.#simulation = this.model.run(this.board.code, day?.id).catch(error => {
      this.notice = `The simulation failed. ${refusal(error)}`;
      return null;
    });
  }

  /** Returns null if the reader has moved on. @param {Part | null} guess */
  async #reveal(guess) {
    const simulation = this.#simulation;
    this.update({ isRunning: true, step: 'result' });
    const report = await simulation;
    if (simulation !== this.#simulation) return null;
    if (report) this.#record(report, guess);
    this.update({ isRunning: false, report, step: report ? 'result' : 'design' });
    return report;
  }

  /** @param {Scaling.Report} report @param {Part | null} guess */
  #record(report, guess) {
    const { board, day, level, progress } = this;
    if (day) this.days.set(day.id, report);
    else if (report.won) this.win = report;
    if (!report.won) this.#addLoss(day);
    if (guess) {
      this.prediction = judgePrediction(report, guess);
      progress.addPrediction(this.prediction.isRight);
    }
    if (this.isBorrowed) return;
    if (day) progress.addBadDay(level, day, report.won);
    if (this.win) {
      progress.stars.earn(this.index, this.stars);
      progress.set(level, 'win', board.code);
    }
  }

  /** @param {Scaling.BadDay | null} day */
  #addLoss(day) {
    this.losses++;
    if (day !== this.lostDay) this.hintsShown = 0;
    this.lostDay = day;
  }

  /** This is a real run, but it earns nothing, and doesn't name the part at fault. */
  async #showOpening() {
    const simulation = this.model.run(this.board.code).catch(() => null);
    this.#simulation = simulation;
    const report = await simulation;
    if (!report?.failure?.request || simulation !== this.#simulation) return;
    const { headline, request } = report.failure;
    this.update({ opening: { headline, at: request.start, report: { ...report, failure: null } } });
  }

  /** Applies changes in the order of the reader's clicks. @param {() => Promise<void>} change */
  #enqueue(change) {
    return (this.#pending = this.#pending
      .then(() => {
        this.notice = '';
        return change();
      })
      .then(() => this.update())
      .catch(error => this.update({ notice: refusal(error) })));
  }

  /** @param {() => Promise<Scaling.Board>} describe */
  #edit(describe) {
    return this.#enqueue(async () => {
      this.#setBoard(await describe());
      this.progress.set(this.level, 'draft', this.board.code);
    });
  }

  /** @param {Scaling.Board} board */
  #setBoard(board) {
    this.#simulation = null;
    this.days.clear();
    Object.assign(this, { board, step: 'design', isRunning: false, isBorrowed: false });
    Object.assign(this, { day: null, report: null, prediction: null, win: null, opening: null });
  }

  /** @param {Scaling.Board} board */
  #enter(board) {
    this.#setBoard(board);
    Object.assign(this, { tier: null, losses: 0, lostDay: null, hintsShown: 0, answered: null });
  }

  /** @param {number} index */
  async #startingBoard(index) {
    const { levels } = this.catalog;
    const { id, open, start } = levels[index];
    const won = index && !open ? await this.#savedBoard(levels[index - 1], 'win') : null;
    return won ? this.model.start(id, won.design) : this.model.describe(id, start);
  }

  /** @type {(level: Scaling.Level, name: string) => Promise<Scaling.Board | null>} */
  async #savedBoard(level, name) {
    const code = this.progress.get(level, name);
    if (!code) return null;
    const board = await this.model.open(code).catch(() => null);
    if (board?.level === level.id) return board;
    this.notice = 'Your saved design couldn’t be read, so this level starts from its default.';
    return null;
  }
}
