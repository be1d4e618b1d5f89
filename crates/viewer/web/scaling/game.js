/** The state of the game, and everything that the reader can do to it. */
import { refusal } from '../api.js';
import { asksForPlan } from './capacity-plan.js';
import { judgePrediction } from './prediction.js';
import { Progress } from './progress.js';
import { chosenIndex, controlsOf } from './tiers.js';

/**
 * @import { Shared } from './links.js'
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
  /** A shared design or a solution earns no stars and is never saved, however it is changed. */
  isBorrowed = false;
  losses = 0;
  /** The bad day that the latest loss was on, if any. @type {Scaling.BadDay | null} */
  lostDay = null;
  /** What would have saved that day. @type {Scaling.Remedy | null} */
  remedy = null;
  hintsShown = 0;
  /** The estimate that the reader has just made. @type {number | null} */
  answered = null;
  /** How often the reader has missed the question in capacity-plan.js. */
  missedPlans = 0;
  notice = '';
  /** A newcomer sees one server to click, until their first move. */
  isFirstLook = true;
  /** The other levels wait for a win, stored progress or a link. */
  showsLevels = false;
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

  /** A shown solution earns nothing, even if the reader enters it by hand. */
  get earnsStars() {
    return !this.isBorrowed && !this.progress.copiesSolution(this.index, this.board);
  }

  /** Whether the last star still needs the calculation in capacity-plan.js. */
  get lacksPlan() {
    return this.earnsStars && asksForPlan(this.level) && !this.progress.hasPlan(this.index);
  }

  get stars() {
    return this.win ? this.starsFor(this.win, this.hasSurvived) : 0;
  }

  /** @type {(win: { isSimple: boolean }, hasSurvived: boolean) => number} */
  starsFor({ isSimple }, hasSurvived) {
    return 1 + Number(isSimple) + Number(hasSurvived && !this.lacksPlan);
  }

  acceptPlan() {
    this.progress.addPlan(this.level);
    this.progress.addWin(this.index, this.board.code, this.stars);
    this.update();
  }

  /** @param {Partial<Game>} [changes] */
  update(changes) {
    Object.assign(this, changes);

    const { progress } = this;
    this.showsLevels ||= this.index > 0 || this.isBorrowed || progress.isPastFirstLevel;
    const hasMoved = this.tier !== null || this.step !== 'design';
    this.isFirstLook &&= !hasMoved && !this.showsLevels && !progress.hasPlayed(0);

    for (const listener of this.listeners) listener();
  }

  /** @param {number} index */
  openLevel(index) {
    return this.#enqueue(async () => {
      const level = this.catalog.levels[index];
      const draft = await this.#savedBoard(level, this.progress.get(level, 'draft'));
      this.#enter(draft ?? (await this.#startingBoard(index)));
      if (!draft) void this.#showOpening();
    });
  }

  /** Opens and runs a shared design. Throws if it is invalid. @param {Shared} shared */
  async openShared({ code, day: dayId }) {
    const board = await this.model.open(code);
    const index = this.catalog.levels.findIndex(({ id }) => id === board.level);
    // A code without settings is how the guide links to a level.
    if (code.endsWith('/')) return this.openLevel(index);

    const day = this.catalog.levels[index].badDays.find(({ id }) => id === dayId);
    if (dayId !== undefined && !day) throw new Error(`this level has no bad day "${dayId}"`);

    this.#enterShared(board);
    void this.#runShared(day);
  }

  /** Returns to a shared design without running it. @param {string} code */
  resumeShared(code) {
    return this.#enqueue(async () => this.#enterShared(await this.model.open(code)));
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
    return this.#replace(() => this.#startingBoard(this.index));
  }

  /** Goes back to one of the reader's earlier designs for this level. @param {string} code */
  restore(code) {
    return this.#replace(async () => (await this.#savedBoard(this.level, code)) ?? this.board);
  }

  /** Opens a spare design, and keeps the current one in its place. @param {string} code */
  switchTo(code) {
    return this.#enqueue(async () => {
      const board = await this.#savedBoard(this.level, code);
      if (board) this.#switchDraft(board);
    });
  }

  showSolution() {
    return this.#enqueue(async () => {
      this.#setBoard(await this.model.describe(this.level.id, this.level.solutions[0]));
      Object.assign(this, { tier: null, isBorrowed: true });
      this.progress.addShownSolution(this.level);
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

  /** A bad day only comes after a win. @param {Scaling.BadDay} [day] */
  async #runShared(day) {
    this.#simulate(null);
    await this.#reveal(null);
    if (!day || !this.win) return;

    this.#simulate(day);
    await this.#reveal(null);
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
    if (!report.won) this.#addLoss(day, report.failure?.remedy ?? null);
    if (guess) {
      this.prediction = judgePrediction(report, guess);
      progress.addPrediction(this.prediction.isRight);
    }
    if (this.isBorrowed) return;
    if (day) progress.addBadDay(level, day, report.won);
    if (this.win && this.earnsStars) progress.addWin(this.index, board.code, this.stars);
  }

  /** @param {Scaling.BadDay | null} day @param {Scaling.Remedy | null} remedy */
  #addLoss(day, remedy) {
    const hasSameHints = remedy?.hints.join() === this.remedy?.hints.join();
    if (!hasSameHints) this.hintsShown = 0;
    this.losses++;
    Object.assign(this, { lostDay: day, remedy });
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
      this.#saveDraft('');
    });
  }

  /** An edit that can be undone. @param {() => Promise<Scaling.Board>} describe */
  #replace(describe) {
    return this.#enqueue(async () => {
      const { code } = this.board;
      this.#setBoard(await describe());
      if (code !== this.board.code) this.#saveDraft(code);
    });
  }

  /** @param {string} replaced The code that Undo brings back, if any. */
  #saveDraft(replaced) {
    if (this.isBorrowed) return;
    this.progress.set(this.level, 'draft', this.board.code);
    this.progress.set(this.level, 'replaced', replaced);
  }

  /** @param {Scaling.Board} board */
  #setBoard(board) {
    this.#simulation = null;
    this.days.clear();
    Object.assign(this, { board, step: 'design', isRunning: false });
    Object.assign(this, { day: null, report: null, prediction: null, win: null, opening: null });
  }

  /** @param {Scaling.Board} board */
  #enter(board) {
    this.#setBoard(board);
    Object.assign(this, { tier: null, answered: null, isBorrowed: false });
    Object.assign(this, { losses: 0, lostDay: null, remedy: null, hintsShown: 0 });
  }

  /** The reader may well open a link to their own design. @param {Scaling.Board} board */
  #enterShared(board) {
    this.#enter(board);
    this.notice = '';
    this.isBorrowed = !this.progress.isOwn(this.index, board.code);
    if (!this.isBorrowed) this.#switchDraft(board);
  }

  /** Makes this the level's draft, and keeps the former one. @param {Scaling.Board} board */
  #switchDraft(board) {
    const { level, progress } = this;
    const draft = progress.get(level, 'draft');

    // If the best design is also a spare, that is what protects it from a later win.
    const taken = board.code === progress.best(this.index).code ? '' : board.code;
    if (draft && draft !== board.code) progress.swapSpare(level, taken, draft);

    this.#setBoard(board);
    progress.set(level, 'draft', board.code);
  }

  /** @param {number} index */
  async #startingBoard(index) {
    const { levels } = this.catalog;
    const { id, open, start } = levels[index];
    const best = index && !open ? this.progress.best(index - 1).code : '';
    const won = await this.#savedBoard(levels[index - 1], best);
    return won ? this.model.start(id, won.design) : this.model.describe(id, start);
  }

  /** @type {(level: Scaling.Level, code: string) => Promise<Scaling.Board | null>} */
  async #savedBoard(level, code) {
    if (!code) return null;
    const board = await this.model.open(code).catch(() => null);
    if (board?.level === level.id) return board;
    this.notice = 'Your saved design couldn’t be read.';
    return null;
  }
}
