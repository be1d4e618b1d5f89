/** A figure's tasks. The reader works on one at a time, with only the controls that it needs. */
import { fill, h } from '../dom.js';
import { Coach } from './coach.js';
import { DoneTasks, doneEarlier } from './done-tasks.js';
import { nameOf } from './film.js';
import { isDone } from './goals.js';
import { leftovers } from './leftovers.js';
import { tools } from './moves.js';
import { marked } from './questions.js';
import { solution, startOf, toolFor } from './solution.js';
import { counted } from './telling.js';

const LIST = new Intl.ListFormat('en');

export class Tasks {
  /** The index of the task in progress, or of the one that is offered next. */
  index = 0;
  isActive = false;
  /** Whether the reader has completed the task in this attempt. */
  isDone = false;
  hasHint = false;
  /** The solution of the task in progress. @type {Action[]} */
  actions = [];
  /** The situation in which the goals last held. */
  #solved = '';
  /** The same, if an instruction in the text has met them. */
  #demonstrated = '';

  /** @param {Gestures} gestures @param {() => Frame | undefined} frame */
  constructor(gestures, frame) {
    this.gestures = gestures;
    this.player = gestures.player;
    this.all = this.player.film.lesson.tasks;
    this.done = new DoneTasks(this.player.piece.id, this.all.length);
    this.frame = frame;
    this.coach = new Coach(gestures, () => frame()?.places ?? []);
  }

  get current() {
    return this.all[this.index];
  }

  /** Whether the reader has ever completed the task, also on an earlier visit. */
  get wasDone() {
    return this.done.has(this.index);
  }

  get isGuided() {
    return this.isActive && this.current.steps.length > 0;
  }

  /** Whether the task's `then` is true of what the figure shows, which a later move can change. */
  get showsResult() {
    return this.isDone && this.#solved === this.#situation;
  }

  /** Whether the task's `then` is true, but not thanks to the reader. */
  get showsDemonstration() {
    return this.isActive && this.#demonstrated === this.#situation;
  }

  /** What the reader has to put back before the task can be done. It is empty if nothing is. */
  get reminder() {
    const steps = leftovers(this.player, this.current);
    return steps.length > 0 ? ` For this task, ${LIST.format(steps)}.` : '';
  }

  /** Everything that the reader has changed, and the verdict on it. */
  get #situation() {
    const { player } = this;
    return JSON.stringify([player.link(0), [...player.marks], player.finding?.id]);
  }

  /** Whether the reader has set everything up, and now has to press Play to see the result. */
  get awaitsPlay() {
    const { isPlaying, isAltered } = this.player,
      setup = this.actions.findIndex(it => it.kind === 'play');
    const changes = this.gestures.made.length + Number(isAltered);
    return setup >= 0 && changes >= setup && !isPlaying && !this.isDone;
  }

  /** @type {(kind: Action['kind'], fits?: (name: string) => boolean) => boolean} */
  needs(kind, fits = () => true) {
    return this.actions.some(it => it.kind === kind && fits(it.name));
  }

  /** Whether the task flips this bug's switch. @param {string} bug */
  needsSwitch(bug) {
    const position = bug === this.player.piece.plant ? 'none' : bug.split('/').at(-1);
    return this.needs('bug', name => name === position);
  }

  async begin() {
    const { player, gestures, current } = this;
    await player.reset();
    this.actions = solution(player.film, current);
    [this.isActive, this.isDone, this.hasHint] = [true, false, false];
    this.#demonstrated = '';
    player.isInTask = startOf(current) < 0 && !player.isTurnBased;
    const first = this.actions.find(it => it.kind === 'tool');
    gestures.tool = first ? Math.max(0, toolFor(tools(player), first)) : 0;
    gestures.resumes = this.needs('play', name => name === 'Watch');
    // In a load figure, the whole chart is the baseline for the reader's change.
    if (player.film.header.load && startOf(current) < 0) player.seek(Infinity);
    else player.reach(startOf(current));
  }

  /** Starts the next task, or returns to the story after the last one. */
  async next() {
    this.index = (this.index + 1) % this.all.length;
    [this.isActive, this.actions] = [false, []];
    return this.index ? this.begin() : this.close();
  }

  /** Returns to the start of the story. */
  async close() {
    [this.isActive, this.actions] = [false, []];
    this.player.isInTask = false;
    Object.assign(this.gestures, { tool: 0, resumes: true });
    await this.player.reset();
    this.isDone = false;
    this.player.preview();
  }

  /**
   * Marks the task as done once its goals hold, even if the reader never pressed Try it. Call this
   * after the picture is drawn.
   */
  check() {
    const { player } = this;
    if (!this.current || this.showsResult || player.waiting || player.isJudging) return;
    const texts = () => this.frame()?.shapes.flatMap(it => (it.op === 'text' ? it.text : [])) ?? [];
    const isMet = !this.reminder && isDone(player, this.current, texts);
    if (this.done.check(this.index, isMet)) {
      this.isDone = true;
      [this.#solved, this.#demonstrated] = [this.#situation, ''];
      player.changed();
    } else if (isMet && this.#demonstrated !== this.#situation) {
      this.#demonstrated = this.#situation;
      player.changed();
    }
  }
}

/** The text of the task in progress. @type {(tasks: Tasks) => HTMLElement} */
export function taskText(tasks) {
  const box = h('div', { className: 'task', role: 'status' });
  let shown = '';
  tasks.player.listeners.push(() => {
    const { isActive, isDone, wasDone, showsResult, isGuided, hasHint, current, index } = tasks;
    const advice = tasks.coach.advise(isGuided && !isDone ? current : undefined);
    const reminder = isActive ? tasks.reminder : '';
    const results = [isDone, wasDone, showsResult, tasks.showsDemonstration];
    const state = [isActive, ...results, hasHint, index, advice, reminder].join();
    if (state === shown) return;
    shown = state;
    box.hidden = !isActive;
    box.classList.toggle('done', isActive && showsResult);
    box.classList.toggle('guided', isGuided);
    if (!isActive) return;
    if (showsResult) return fill(box, h('p', null, h('b', null, '✓ Done. '), marked(current.then)));
    if (tasks.showsDemonstration) return fill(box, h('p', null, marked(current.then)));

    const lead = wasDone && h('b', null, doneEarlier());
    const hints = hasHint && !isDone ? tasks.actions.map(it => describe(tasks.player, it)) : [];
    fill(
      box,
      h('p', null, lead, advice ? counted(advice) : marked(current.text), reminder),
      hints.length > 0 && h('ol', null, hints.map(hint => h('li', null, hint))),
    );
  });
  return box;
}

/** @type {(player: Player, action: Action) => string} */
function describe(player, action) {
  const { kind, name, value, node = 0 } = action;
  if (kind === 'bug') return `Turn the bug ${name === 'none' ? 'off' : 'on'}`;
  if (kind === 'slider')
    return `Set ${name} to ${player.film.lesson.say(`slider ${name} ${value}`) ?? value}`;
  if (kind !== 'tool') return value ? `${name} to the ${value}` : name;
  const all = tools(player);
  return `${nameOf(player.film, node)}: ${all[toolFor(all, action)]?.text ?? name}`;
}
