/** What the reader does with a piece: the time, the paragraph, the moves. It needs no screen. */
import { refusal } from '../api.js';
import { STEP, pace, readFilm } from './film.js';
import { Memory } from './memory.js';
import { migratedMove } from './migration.js';
import { loadViews } from './scenery.js';
import { playTurn, turnEnd, turnLength } from './turns.js';

/** How far a run is computed beyond the last move, in beats. */
const AHEAD = 50;
/** A run with more events goes no further. */
const EVENTS_MAX = 40000;
/** The time to read one character, in milliseconds. */
const READING = 22;
/** The first paragraph of a figure that plays by itself takes at least this many milliseconds. */
const OPENING_MIN = 1500;
/** The pause after each move when turns are replayed, in milliseconds. */
const REPLAY_PAUSE = 900;
/** Enough nanoseconds for all the moves of one instant to take effect. */
const INSTANT = 100;
const SETTINGS = /** @type {const} */ (['loss', 'latency', 'quorum']);
/** In a link, the beginning of the names of the script's own sliders. */
const OWN = 'set.';

export class Player {
  time = 0;
  /** The paragraph that is shown. */
  step = 0;
  speed = 1;
  isPlaying = false;
  /** Whether each of the reader's moves is followed by one turn: see turns.js. */
  isTurnBased = false;
  /** Whether the reader is working on a task that starts before the story does. */
  isInTask = false;
  /** Whether the reader has to guess the settings, so that links must not give them away. */
  isSecret = false;
  /** Whether it pauses at the end of the paragraph. */
  isStepping = false;
  /** The milliseconds that are left to read a new paragraph. */
  reading = 0;
  /** The milliseconds for which the paragraph stays on screen, even if it has played to its end. */
  lingering = 0;
  error = '';
  /** The drawing that the reader has chosen in place of the script's. */
  view = '';
  /** What the reader has chosen or dragged in the drawing. @type {Map<string, number>} */
  marks = new Map();
  /** The reader's answer to the prediction, or -1. */
  guess = -1;
  /** The number of films that are being made. */
  waiting = 0;
  /** Whether the film is only a first look, for which the judges are still at work. */
  isJudging = false;
  /** A film whose check failed to run, so it must not count as a pass. @type {Film | undefined} */
  #unchecked;
  /** @type {(() => void)[]} */
  listeners = [];
  /** Changes happen one after another. */
  queue = Promise.resolve();

  /**
   * Without an engine, the film is a recording, and cannot be changed.
   * @param {Engine | null} engine
   * @param {Piece} piece
   * @param {string | null} bug
   * @param {Play} play
   * @param {Film} film
   */
  constructor(engine, piece, bug, play, film) {
    this.engine = engine;
    this.piece = piece;
    this.bug = bug;
    this.play = play;
    this.film = film;
    this.time = film.begin;
    this.memory = new Memory().add(film);
    /** The whole narration, which a move cuts short. */
    this.narration = film.paragraphs;
  }

  /** Opens a piece, as a link describes it. @param {Engine} engine @param {URLSearchParams} link */
  static async open(engine, link) {
    const piece = await engine.piece(link.get('piece') ?? '');
    const bug = link.has('bug') ? link.get('bug') || null : piece.plant;
    /** @type {(text: string | null | undefined) => number} */
    const whole = text => Math.min(Math.max(0, Math.floor(Number(text)) || 0), 1e15);
    const time = whole(link.get('at'));
    /** @type {Play} */
    const play = {
      until: time,
      moves: link
        .getAll('move')
        .map(it => [whole(it.split(' ')[0]), migratedMove(piece, it.slice(it.indexOf(' ') + 1))]),
    };
    for (const name of SETTINGS)
      if (link.has(name)) play[name] = Math.min(whole(link.get(name)), 1000);
    for (const [name, value] of link)
      if (name.startsWith(OWN)) play.set = { ...play.set, [name.slice(OWN.length)]: whole(value) };
    const film = readFilm(await engine.film(piece, bug, play), play.set);
    await loadViews(film);
    const player = new Player(engine, piece, bug, play, film);
    player.seek(time);
    return player;
  }

  /** The part of an address that leads back to a moment of this run. */
  link(time = this.time) {
    const { piece, bug, play } = this,
      link = new URLSearchParams({ piece: piece.id });
    if (this.isSecret) return `#piece=${piece.id}`;
    if (bug !== piece.plant) link.set('bug', bug ?? '');
    for (const name of SETTINGS) if (play[name] !== undefined) link.set(name, `${play[name]}`);
    for (const [name, value] of Object.entries(play.set ?? {})) link.set(OWN + name, `${value}`);
    for (const move of play.moves) link.append('move', move.join(' '));
    if (time > this.film.begin) link.set('at', `${Math.floor(time)}`);
    return `#${link.toString().replaceAll('%2F', '/')}`;
  }

  /** Whether the run at this moment is the reader's own. */
  get isOwn() {
    return this.time >= (this.play.moves[0]?.[0] ?? Infinity) - 1;
  }

  /** Whether the narration may be wrong, because the node or its cluster is another. */
  get isAltered() {
    const { play } = this,
      values = [...SETTINGS.map(name => play[name]), ...Object.values(play.set ?? {})];
    return this.bug !== this.piece.plant || values.some(value => value !== undefined);
  }

  /** The paragraph that is told. None is, where the reader's changes may have made it false. */
  get paragraph() {
    return this.isOwn || this.isAltered ? undefined : this.film.paragraphs[this.step];
  }

  /** Whether the script has been played to its end. */
  get isAtEnd() {
    const { header, paragraphs } = this.film;
    return (
      this.time >= Math.min(header.end, header.told ?? Infinity) &&
      (!this.paragraph || this.step + 1 >= paragraphs.length)
    );
  }

  /** How many paragraphs have been played to their end. */
  get stepsSeen() {
    const isFinished = this.time >= (this.film.paragraphs[this.step]?.to ?? Infinity);
    return this.step + Number(isFinished);
  }

  /** The first finding so far. One that follows the reader's moves replaces the script's. */
  get finding() {
    const known = this.film.findings.filter(({ at }) => at <= this.time);
    const firstMove = this.play.moves[0]?.[0] ?? Infinity;
    return known.find(({ at }) => at >= firstMove) ?? known.at(0) ?? null;
  }

  /** Whether the judge has seen all that it needs. */
  get isJudged() {
    const { header } = this.film,
      { time, isJudging } = this;
    return (
      !isJudging &&
      this.film !== this.#unchecked &&
      time >= header.end &&
      Boolean(header.load || time > (header.calm_from ?? Infinity))
    );
  }

  get canMove() {
    const { header, lesson } = this.film;
    if (!this.engine || lesson.isReadOnly) return false;
    return this.time < (header.calm_from ?? Infinity);
  }

  /** The turn being played, and the time of the move after it. */
  get turn() {
    const times = this.play.moves.map(([at]) => at);
    const start = times.findLast(at => at <= this.time + 1);
    if (!this.isTurnBased || start === undefined) return undefined;
    const next = times.find(at => at > start);
    return { start, next, end: next === undefined ? turnEnd(this.film, start) : next - 1 };
  }

  /** Plays the reader's turns from the first one. */
  async replay() {
    const [[first], [last]] = [this.play.moves[0], this.play.moves[this.play.moves.length - 1]];
    this.time = Math.min(this.time, first - 1);
    await this.change(() => ({ until: last + 2 * turnLength(this.film) }));
    this.seek(first + INSTANT);
    this.reading = REPLAY_PAUSE;
    this.start();
  }

  /** Pauses. A turn-based run skips to the end of its last turn. */
  settle() {
    const [at] = this.play.moves.at(-1) ?? [];
    if (this.isTurnBased && at !== undefined) this.seek(turnEnd(this.film, at));
    else this.pause();
  }

  /** Shows the end of the first step, so that the picture isn't empty before the first click. */
  preview() {
    const { paragraphs, lesson } = this.film;
    if (paragraphs.length > 1 || !lesson.predict) this.reach(0);
    else this.seek((paragraphs[0].from + paragraphs[0].to) / 2);
  }

  changed() {
    for (const listener of this.listeners) listener();
  }

  /** Goes to a time, and pauses. @param {number} time @param {number} [step] */
  seek(time, step) {
    const { header, paragraphs, begin } = this.film;
    this.time = Math.min(Math.max(begin, time), header.end);
    const found = paragraphs.findIndex(({ to }) => this.time <= to);
    this.step = step ?? (found < 0 ? Math.max(0, paragraphs.length - 1) : found);
    this.pause();
  }

  pause() {
    [this.isPlaying, this.reading, this.lingering] = [false, 0, 0];
    this.changed();
  }

  /** Plays on. At the end, the reader's own run goes on, and any other begins again. */
  start(isStepping = false) {
    const isOver = this.isOwn ? this.time >= this.film.header.end : this.isAtEnd;
    if (isOver && this.isOwn && this.canGoOn) void this.goOn();
    else if (isOver) this.seek(0);
    Object.assign(this, { isPlaying: true, isStepping });
    this.changed();
  }

  /** Plays from the start, and leaves time to read the first paragraph. */
  autoplay() {
    this.seek(0);
    this.lingering = (this.paragraph?.text.length ?? 0) * READING * 1.5;
    this.start();
  }

  get canGoOn() {
    return Boolean(this.film.header.goes_on) && this.film.run.trace.events.count < EVENTS_MAX;
  }

  goOn() {
    return this.change(() => ({ until: this.film.header.end + this.film.beat * AHEAD }));
  }

  /** Whether it stands between two paragraphs. */
  get isBetween() {
    return !this.isAtEnd && this.time >= (this.paragraph?.to ?? Infinity);
  }

  /** Pauses, or plays up to the end of a paragraph. */
  toggle() {
    if (this.isPlaying) return this.pause();
    if (!this.isBetween) return this.start(true);
    this.step++;
    // In some paragraphs nothing happens.
    if (this.isBetween || this.isAtEnd) this.changed();
    else this.start(true);
  }

  /** Goes to the end of a paragraph. @param {number} step */
  reach(step) {
    this.seek(this.narration[step]?.to ?? 0, Math.max(0, step));
  }

  /** Goes to the next or the previous event. @param {1 | -1} way */
  nudge(way) {
    const { at, count } = this.film.run.trace.events,
      times = at.subarray(0, count);
    this.seek(
      way > 0
        ? (times.find(it => it > this.time) ?? Infinity)
        : (times.findLast(it => it < this.time - 1) ?? 0),
    );
  }

  /** Lets milliseconds of the reader's time pass. @param {number} passed */
  advance(passed) {
    if (!this.isPlaying || this.waiting) return;
    const { paragraphs, header } = this.film,
      before = this.time;
    this.reading = Math.max(0, this.reading - passed * this.speed);
    this.lingering = Math.max(0, this.lingering - passed * this.speed);
    if (this.reading) return;
    if (this.turn) return this.#advanceTurn(this.turn, passed * this.speed);
    const now = this.paragraph,
      next = now && paragraphs[this.step + 1];
    const stop = next
      ? now.to
      : this.isOwn
        ? header.end
        : Math.min(header.end, header.told ?? Infinity);
    // An opening that is over in a flash would stand still while the reader reads its caption.
    const isOpening = now && this.lingering && now.to > now.from;
    const fastest = isOpening ? (now.to - now.from) / OPENING_MIN : Infinity;
    const rate = Math.min(fastest, pace(this.film, before));
    this.time = Math.min(stop, before + passed * this.speed * rate);
    const { finding } = this;
    const isNews = finding && before < finding.at && (this.isOwn || this.isAltered);
    if (isNews) return this.seek(finding.at, this.step);
    if (!now && !this.isOwn)
      this.step = Math.max(
        0,
        paragraphs.findLastIndex(it => it.from < this.time),
      );
    if (this.time < stop || (next && this.lingering)) return this.changed();
    if (next && !this.isStepping) {
      this.step++;
      this.reading = next.text.length * READING * (next.to > next.from ? 1 : 2);
    } else if (this.isOwn && this.canGoOn) void this.goOn();
    else this.isPlaying = false;
    this.changed();
  }

  /** @param {NonNullable<Player['turn']>} turn @param {number} passed */
  #advanceTurn(turn, passed) {
    if (!passed) return;
    this.time = playTurn(this.film, turn, this.time, passed);
    if (this.time >= turn.end && turn.next === undefined) this.isPlaying = false;
    else if (this.time >= turn.end) [this.time, this.reading] = [turn.end + INSTANT, REPLAY_PAUSE];
    this.changed();
  }

  /**
   * Makes moves at one instant, and discards any later moves and the rest of the script. A paused
   * run stays paused unless it's turn-based, and `finish` jumps to the end.
   * @param {string[]} texts
   */
  async move(...texts) {
    await this.change(() => {
      const { film, turn } = this;
      // A message must be dropped before it arrives. Other moves wait for the turn to end.
      const waits = turn && turn.next === undefined && !texts[0].startsWith('lose ');
      const time = waits ? Math.max(this.time, turn.end) : this.time;
      const at = film.isStepped ? Math.floor(time / STEP) * STEP + 1 : Math.floor(time) + 1;
      const moves = this.play.moves.filter(([it]) => it <= at);
      for (const text of texts) moves.push([at, text]);
      return { moves, until: at + turnLength(film) + film.beat * AHEAD };
    });
    if (this.error) return;
    const { header } = this.film;
    if (texts[0] === 'finish') return this.seek(Infinity);
    const goesOn = this.isPlaying || this.isTurnBased;
    this.time = Math.min(header.end, Math.max(this.time, header.moved ?? 0));
    if (!goesOn || this.time >= header.end) return this.seek(this.time);
    this.reading = 0;
    this.start();
  }

  /** Takes back the last move, along with any others that were made at the same instant. */
  async undo() {
    let at = 0;
    await this.change(() => {
      [at = 0] = this.play.moves.at(-1) ?? [];
      const moves = this.play.moves.filter(([it]) => it !== at);
      return { moves, until: at + 2 * turnLength(this.film) };
    });
    this.seek(at - 1);
    if (this.turn) this.settle();
  }

  async reset() {
    // A mark that outlived the change could meet the goal of the next task.
    this.marks.clear();
    await this.change(
      () => ({
        moves: [],
        until: 0,
        set: {},
        ...Object.fromEntries(SETTINGS.map(name => [name, undefined])),
      }),
      this.piece.plant,
    );
    this.view = '';
    this.seek(0);
  }

  /**
   * Makes the film of a changed play. If that fails, everything stays as it was.
   * @param {() => Partial<Play>} changes @param {string | null} [bug]
   */
  change(changes, bug) {
    return this.#enqueue(async () => {
      const play = { ...this.play, ...changes() },
        planted = bug === undefined ? this.bug : bug;
      if (!this.engine) throw new Error('this run is a recording');
      // Under a load, the judges may need seconds. The picture does not wait for them.
      const isJudging = Boolean(this.film.header.load && this.piece.modules && this.engine.later),
        first = isJudging ? { ...play, unjudged: true } : play;
      const film = readFilm(await this.engine.film(this.piece, planted, first), play.set);
      Object.assign(this, { play, film, bug: planted, error: '', isJudging });
      if (isJudging) setTimeout(() => this.#judge(play));
      this.memory.add(film);
      if (film.paragraphs.length > this.narration.length) this.narration = film.paragraphs;
      this.time = Math.min(this.time, film.header.end);
      this.step = Math.max(0, Math.min(this.step, film.paragraphs.length - 1));
    });
  }

  /** Draws the run in a view, or as its script says if that is empty. @param {string} view */
  show(view) {
    return this.#enqueue(async () => {
      await loadViews(this.film, view);
      this.view = view;
    });
  }

  /** Does work after all earlier work, and shows its error. @param {() => Promise<void>} work */
  #enqueue(work) {
    this.waiting++;
    this.changed();
    this.queue = this.queue
      .then(work)
      .catch(why => {
        this.error = refusal(why);
      })
      .finally(() => {
        this.waiting--;
        this.changed();
      });
    return this.queue;
  }

  /** Replaces a first look by the film with its verdict. @param {Play} play */
  async #judge(play) {
    if (play !== this.play) return;
    try {
      const bytes = await this.engine?.later?.(this.piece, this.bug, play);
      if (!bytes || play !== this.play) return;
      this.film = readFilm(bytes, play.set);
    } catch (why) {
      if (play !== this.play) return;
      this.#unchecked = this.film;
      this.error = refusal(why);
    }
    this.isJudging = false;
    this.changed();
  }
}
