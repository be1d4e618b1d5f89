/**
 * A turn-based figure with a switch for each rule of a protocol, in which the reader tries to break
 * the cluster. Flipping a switch reruns the same moves. With one switch the figure is a guided
 * exercise, and with several it's a game. Task number N is the solution with rule N turned off,
 * and its number of clicks is that rule's par.
 */
import { fill, h, set } from '../dom.js';
import { parseRaftGame } from '../progress/games.js';
import { Coach } from './coach.js';
import { onlyWhen, optionalButton, toggle } from './controls.js';
import { DoneTasks, turnLabel } from './done-tasks.js';
import { complaint } from './film.js';
import { Gestures } from './gestures.js';
import { screen } from './screen.js';
import { shareLink } from './share.js';
import { progress } from './solution.js';
import { Stars } from './stars.js';
import { store } from './storage.js';
import { counted, lastMove } from './telling.js';
import { turnLength } from './turns.js';

/** @import { SavedRaftGame } from '../progress/games.js' */

/** How much help the reader has asked for. */
const NO_HELP = 0,
  CLUE = 1,
  STEPS = 2;

class Challenge {
  /** The rules that the reader has guessed in this mystery round. @type {number[]} */
  guesses = [];
  #lastSecret = -1;
  /** The run in which the reader gave up on a mystery round. @type {Play | undefined} */
  #givenUp;
  /** The moves of the latest win, and the rules that were off. */
  win = { moves: '', off: /** @type {number[]} */ ([]) };

  /** @param {Coach} coach */
  constructor(coach) {
    this.coach = coach;
    this.player = coach.gestures.player;
    this.rules = this.player.film.header.sliders ?? [];
    this.isGame = this.rules.length > 1;
    this.help = this.isGame ? NO_HELP : STEPS;
    this.stars = new Stars(this.player.piece.id, this.rules);
    /** A game has stars instead. */
    this.done = new DoneTasks(this.player.piece.id);
    /** The moves and the missing rules of the link that opened the game. */
    this.shared = { moves: this.player.play.moves.join(), off: this.off };
  }

  /** Whether the game shows the moves of a link, which have no labels. */
  get isReplay() {
    const isShared = this.player.play.moves.join() === this.shared.moves;
    return this.isGame && isShared && this.coach.gestures.made.includes('');
  }

  /** The indexes of the rules that are off. */
  get off() {
    const { set: values } = this.player.play;
    return this.rules.flatMap(({ name, usual }, nth) => ((values?.[name] ?? usual) ? [] : nth));
  }

  /** @returns {Task | undefined} */
  get task() {
    return this.player.isSecret ? undefined : this.player.film.lesson.tasks[this.off[0]];
  }

  get par() {
    return this.off.length === 1 ? this.task?.clicks.length : undefined;
  }

  /** The number of moves. Each link counts once, whether it was clicked or dragged across. */
  get score() {
    const { moves } = this.player.play,
      repairs = new Set(moves.filter(([, move]) => move === 'heal').map(([at]) => at));
    return repairs.size + moves.filter(([at]) => !repairs.has(at)).length;
  }

  /** Whether the current moves have won, with these rules or with others. */
  get hasWon() {
    const { moves } = this.player.play;
    return moves.length > 0 && this.win.moves === moves.join();
  }

  get isOver() {
    return Boolean(this.player.finding) || this.hasWon;
  }

  /** A mystery round goes on until its rule is named. @returns {SavedRaftGame | undefined} */
  get unfinished() {
    const { player, coach, help } = this;
    const { isSecret, play } = player;
    const isFinished = this.isOver && !isSecret;
    if (isFinished || play.moves.length === 0) return undefined;

    const labels = [...coach.gestures.labels].filter(([at]) => play.moves.some(it => it[0] === at));
    return { moves: play.moves, set: play.set ?? {}, labels, help, isSecret };
  }

  /** @param {SavedRaftGame} game */
  async resume({ moves, set: values, labels, help, isSecret }) {
    const { player, coach } = this;
    coach.gestures.labels = new Map(labels);
    player.isSecret = isSecret;

    const [lastMoveAt] = moves[moves.length - 1];
    const until = lastMoveAt + 2 * turnLength(player.film);
    await player.change(() => ({ moves, set: values, until }));

    if (player.error) player.isSecret = false;
    else this.help = Math.min(help, STEPS);
    player.settle();
  }

  /** @type {(nth: number, isOn: boolean) => Promise<void>} */
  async flip(nth, isOn) {
    const { player } = this;
    this.guesses = [];
    // After a win, turning off a different rule starts a new round.
    if (this.isGame && !isOn && this.isOver && !this.win.off.includes(nth)) {
      return this.restart({ [this.rules[nth].name]: 0 });
    }
    await player.change(() => ({ set: { ...player.play.set, [this.rules[nth].name]: +isOn } }));
    player.settle();
  }

  /** @param {Play['set']} values */
  async restart(values = {}) {
    await this.player.change(() => ({ moves: [], until: 0, set: values }));
    if (this.isGame) this.help = NO_HELP;
    this.win = { moves: '', off: [] };
    this.guesses = [];
    this.player.seek(0);
  }

  /** Starts a round with a random rule turned off, but never the same one twice in a row. */
  startMystery() {
    const choices = [...this.rules.keys()].filter(nth => nth !== this.#lastSecret);
    this.#lastSecret = choices[Math.floor(Math.random() * choices.length)];
    this.player.isSecret = true;
    return this.restart({ [this.rules[this.#lastSecret].name]: 0 });
  }

  /** @param {number} nth */
  guess(nth) {
    this.guesses.push(nth);
    if (this.off.includes(nth)) this.player.isSecret = false;
    this.player.changed();
  }

  reveal() {
    this.#givenUp = this.player.play;
    this.player.isSecret = false;
    this.player.changed();
  }

  async hint() {
    const { task, coach } = this;
    if (!task) return;
    this.#givenUp = undefined;
    if (this.help === STEPS) return coach.step(task);
    if (++this.help === STEPS) await coach.backtrack(task);
    this.player.changed();
  }

  /** Records a win, and returns what to tell the reader. @returns {[tone: string, text: string]} */
  update() {
    const { player, coach, task, off, isGame } = this,
      { film, finding, error } = player,
      { made } = coach.gestures;
    const advice = coach.advise(this.help === STEPS && !this.isOver ? task : undefined);
    if (error) return ['bad', error];
    if (finding) {
      this.win = { moves: player.play.moves.join(), off };
      const harm = `${complaint(film, finding).replace(/\.$/, '')}.`;
      if (player.isSecret) return ['bad', `${harm} ${this.#askForRule()}`];
      // The moves of a shared link have no labels, and they earn nothing.
      if (!made.includes('')) this.#reward();
      const opening = this.guesses.length ? `Yes, it was rule ${off[0] + 1}.` : harm;
      return ['bad', [opening, this.#explanation(), this.#whatNext()].filter(Boolean).join(' ')];
    }
    if (player.isSecret) return ['', MYSTERY];
    if (task && player.play === this.#givenUp)
      return ['', `It was rule ${off[0] + 1}. ${task.text}`];
    if (this.hasWon && !film.finding) {
      const [breaking, fixing] = film.lesson.tasks;
      const why = !isGame && progress(breaking, made) === 'done' ? fixing.then : '';
      return ['done', why || 'The rule holds. Can you find a way around it?'];
    }
    if (player.isPlaying && made.includes('')) return ['', `Replay: ${lastMove(player)}.`];
    if (this.isReplay && !film.finding && !player.waiting) return ['', NO_WIN];
    if (advice) return ['', advice];
    if (task) return ['', this.help === CLUE ? task.text : HOW_TO_PLAY];
    if (isGame && !made.length) return ['', WELCOME];
    return ['', 'Every rule is on. You can stall this cluster, but can you make it lose data?'];
  }

  #reward() {
    const { par, score, help, off } = this;
    if (this.done.isDemonstrating) return;

    if (!this.isGame) this.done.add();
    else if (par) this.stars.earn(off[0], score <= par && help !== STEPS ? 2 : 1);
  }

  #askForRule() {
    const wrong = this.guesses.at(-1);
    if (wrong === undefined) return 'Which rule was missing?';
    return `But rule ${wrong + 1} was on the whole time. Guess again.`;
  }

  /** Why the moves won. With only one rule off, that rule is to blame whatever the moves were. */
  #explanation() {
    const { task, coach, player } = this;
    if (!task) return '';
    if (progress(task, coach.gestures.made) === 'done') return task.then;
    if (this.off.length > 1) return '';
    return this.isGame ? task.then : player.film.lesson.say('another win');
  }

  #whatNext() {
    const { stars, rules, player } = this;
    if (!this.isGame) return player.film.lesson.tasks[1].text;
    if (this.isReplay) return 'Press Your turn to try it yourself.';
    if (this.off.length > 1) return 'Can you do it with only one rule off?';
    if (rules.every((_, nth) => stars.of(nth)))
      return "That's every rule! Start over for a mystery round.";
    return 'Now turn the rule back on, or pick another.';
  }
}

const WELCOME =
  'Turn off a rule and break the cluster to earn a star. For two, match par in a round where ' +
  "you don't ask for the steps. In a mystery round, you have to find out which rule is off.";
const NO_WIN =
  "The moves in this link don't break the cluster. If you expected a win, part of the link may " +
  'be missing. Press Your turn to play.';
const MYSTERY =
  'One rule is secretly off. Watch for a server doing something that it should refuse to do, ' +
  'and use that to break the cluster. Then name the rule.';
const HOW_TO_PLAY =
  'Click a server to crash it, a link to cut it, or a message to drop it. An alarm clock starts ' +
  'an election, and + sends a write.';

/** @type {(player: Player, options: { keepsGame: boolean }) => HTMLElement} */
export function challenge(player, { keepsGame }) {
  const gestures = new Gestures(player);
  const state = new Challenge(new Coach(gestures, () => picture.picture?.places ?? []));
  // The message comes first, because it decides which targets the picture highlights.
  const text = message(state),
    picture = screen(player, gestures),
    rules = onlyWhen(player, switches(state), () => !player.isSecret);
  if (keepsGame && state.isGame) void keepGame(state);

  const frame = h(
    'div',
    { className: 'frame challenge' },
    state.isGame
      ? h('p', { className: 'title' }, player.piece.title, scoreboard(state))
      : h('p', { className: 'title' }, turnLabel(state.done, player, ':'), ' ', player.piece.title),
    state.isGame && h('p', { className: 'goal' }, player.narration[0]?.text),
    // A game starts with a switch, and an exercise ends with one.
    state.isGame ? [rules, text, picture] : [text, picture, rules],
    state.isGame &&
      onlyWhen(player, suspects(state), () => player.isSecret && Boolean(player.finding)),
    h('div', { className: 'bar' }, buttons(state)),
  );
  return Object.assign(frame, { done: state.done });
}

/** Resumes the saved game, and then saves each change. @param {Challenge} state */
async function keepGame(state) {
  const { player, coach } = state;
  const key = `game/${player.piece.id}`;
  const serialize = () => JSON.stringify(state.unfinished) ?? '';

  const game = parseRaftGame(store.get(key));
  if (game) await state.resume(game);

  // Only a change on this page is saved, so an idle tab doesn't undo the moves of another.
  let saved = store.get(key);
  player.listeners.push(() => {
    if (player.waiting || coach.gestures.pending || serialize() === saved) return;
    saved = serialize();
    store.set(key, saved);
  });
}

/** @type {(state: Challenge) => HTMLElement} */
function scoreboard(state) {
  const it = h('span', { className: 'score' });
  state.player.listeners.push(() =>
    set(it, 'textContent', `Moves: ${state.score}${state.par ? ` · Par: ${state.par}` : ''}`),
  );
  return it;
}

/** @type {(state: Challenge) => HTMLElement} */
function switches(state) {
  const { player } = state;
  const all = state.rules.map(({ label }, nth) => {
    const it = toggle(player, label, () => !state.off.includes(nth), on => state.flip(nth, on));
    player.listeners.push(() => {
      it.classList.toggle('beaten', state.stars.of(nth) > 0);
      it.classList.toggle('at-par', state.stars.of(nth) === 2);
      it.classList.toggle('suggested', !state.isGame && Boolean(player.finding));
    });
    // A replay only shows the rules that it turned off, which leaves room for it on a phone.
    return onlyWhen(player, it, () => !state.isReplay || state.shared.off.includes(nth));
  });
  if (state.isGame) {
    const play = optionalButton(player, 'Your turn', () => state.restart(), () => state.isReplay);
    player.listeners.push(() => play.classList.toggle('suggested', state.isReplay && state.isOver));
    all.push(play);
  }
  return h('div', { className: 'rules', role: 'group', 'aria-label': 'Rules' }, all);
}

/** The buttons for naming the secret rule. @type {(state: Challenge) => HTMLElement} */
function suspects(state) {
  const all = state.rules.map(({ label }, nth) => {
    const it = h('button', { type: 'button', onclick: () => state.guess(nth) }, label);
    state.player.listeners.push(() => set(it, 'ariaDisabled', `${state.guesses.includes(nth)}`));
    return it;
  });
  return h('div', { className: 'rules', role: 'group', 'aria-label': 'The missing rule' }, all);
}

/** @type {(state: Challenge) => HTMLElement} */
function message(state) {
  const { player } = state,
    box = h('div', { role: 'status' });
  let shown = '';
  player.listeners.push(() => {
    const [tone, text] = state.update();
    const won = state.isGame ? `Broken in ${state.score} moves! ` : 'You broke it. ';
    const lead = player.error || !tone ? '' : tone === 'bad' ? won : 'Same moves, no harm. ';
    if (lead + text === shown) return;
    shown = lead + text;
    box.className = `task guided ${tone}`;
    fill(box, h('p', null, h('b', null, lead), counted(text)));
  });
  return box;
}

/** @type {(state: Challenge) => HTMLElement[]} */
function buttons(state) {
  const { player, isGame } = state;
  const canHint = () => Boolean(state.task) && !state.isOver && !state.isReplay,
    isWon = () => isGame && Boolean(player.finding),
    canShare = () => isWon() && !player.isSecret && !state.isReplay,
    hasMoves = () => player.play.moves.length > 0;
  const hint = () => ['Hint', 'Show me the steps', 'Do it for me'][state.help];
  const canRestart = () => !canHint() && hasMoves(),
    canReveal = () => player.isSecret && !isWon(),
    isFresh = () => isGame && !hasMoves() && !player.isSecret;
  const startOver = () => state.restart(player.isSecret ? player.play.set : {});
  const restart = optionalButton(player, 'Start over', startOver, canRestart);
  // It stays away from the hint button, so that one click too many doesn't discard a win.
  restart.className = 'onward';
  return [
    optionalButton(player, hint, () => state.hint(), canHint),
    onlyWhen(player, shareLink(player), canShare),
    optionalButton(player, 'Undo', () => player.undo(), () => hasMoves() && !isWon()),
    optionalButton(player, 'Mystery round', () => state.startMystery(), isFresh),
    optionalButton(player, 'Reveal the rule', () => state.reveal(), canReveal),
    restart,
  ];
}
