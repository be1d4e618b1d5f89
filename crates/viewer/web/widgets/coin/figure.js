/** Steal a coin: the game's switches, messages and stars. */
import { fill, h } from '../../dom.js';
import { Status, button, card, redraw, row, toggle } from '../frame.js';
import { Goal } from '../goal.js';
import { Growth } from '../growth.js';
import { introduce } from '../intro.js';
import { drawChains } from './chains.js';
import { CHALLENGES, DEFENCES, RACE, findRemedy } from './defences.js';
import { describeEarlierWin, describeFinalWin, drawEnding } from './ending.js';
import { DEFAULT_LUCK, Game } from './game.js';
import { HISTORY, describeRace, describeTimeout, formatOdds, isHopeless } from './narration.js';
import { drawNodes } from './nodes.js';
import {
  earnStars, forgetGame, saveGame, saveRules, saveWin, savedGame, savedRules, starsOf, winningShare,
} from './progress.js';
import { assessRace } from './race.js';
import { drawWallets } from './wallets.js';

/**
 * @import { Options } from '../load.js'
 * @import { Move, Outcome, Settings } from './game.js'
 * @import { Broadcast } from './network.js'
 * @import { Race } from './race.js'
 * @import { Defence } from './validator.js'
 */

const SHARES_PERCENT = [10, 30, 45, 60];
const SCENE_MS = 2100;

/** A defence's switch arrives with the challenge after it. @param {Defence} id */
const sectionAfter = id => CHALLENGES[DEFENCES.findIndex(it => it.id === id) + 1].section;

/** @param {Options} options */
export async function mount({ autoplay }) {
  const { share, seed, moves } = savedGame() ?? { ...DEFAULT_LUCK, moves: [] };
  const settings = { rules: savedRules(), share, seed };
  const figure = new Figure(await Game.play(settings, moves));
  await figure.show(figure.game.outcomes.at(-1));

  if (autoplay && moves.length === 0) {
    const scenes = await Promise.all(HISTORY.map((_, index) => Game.begin(settings, index + 1)));
    introduce(figure.element, showHistory(figure, scenes));
  }
  return figure.element;
}

/**
 * Shows how the ledger came about. The scenes are only drawn, so a click acts on the whole game.
 * @param {Figure} figure @param {Game[]} scenes
 */
function* showHistory(figure, scenes) {
  for (const [index, scene] of scenes.entries()) {
    figure.status.show(HISTORY[index]);
    figure.draw(scene);
    yield SCENE_MS;
  }
  figure.show();
}

class Figure {
  goal = new Goal('coin', 'Your goal: take a coin that isn’t yours, or get a bike for free.');
  status = new Status();
  growth = new Growth(CHALLENGES.map(it => it.section));
  switches = h('div', { className: 'switches' });
  wallets = h('div', null);
  nodes = h('ul', { className: 'nodes', 'aria-label': 'The other nodes' });
  chains = h('div', { className: 'chains' });
  ending = h('div', { className: 'ending' });
  controls = row();
  element = card('coin', 'Steal a coin',
    this.goal,
    this.switches, this.status.element, this.wallets, this.nodes, this.chains, this.ending,
    this.controls);
  queue = Promise.resolve();
  /** A theft that an instruction finished earns nothing, even when a switch replays it. */
  isLastMoveOwn = true;
  /** What the nodes are shown receiving. @type {Broadcast | undefined} */
  broadcast;

  /** @param {Game} game */
  constructor(game) {
    this.game = game;
    this.firstGame = game;

    for (const { id } of DEFENCES) {
      if (game.rules[id] || starsOf(id) > 0) this.growth.reach(sectionAfter(id));
    }
    if (winningShare() > 0) this.growth.reach(RACE.section);
    this.growth.follow(this.element, () => this.enqueue(() => this.draw(this.game)));
    Object.assign(this.element, { perform: (/** @type {string} */ step) => this.perform(step) });
  }

  /** A lesson's step `Theft 3` starts again with the first two defences. @param {string} step */
  perform(step) {
    const number = Number(/^Theft (\d)$/.exec(step)?.[1]);
    if (!number) return false;

    const rules = Object.fromEntries(DEFENCES.map(({ id }, index) => [id, index + 1 < number]));
    this.growth.reach(CHALLENGES[number - 1].section);
    this.restart({ ...DEFAULT_LUCK, rules });
    return true;
  }

  /** @param {Defence} id */
  offers(id) {
    return this.growth.has(sectionAfter(id));
  }

  get isDemonstrating() {
    return this.goal.progress.isDemonstrating;
  }

  get missing() {
    return DEFENCES.filter(it => !this.game.rules[it.id]);
  }

  get isComplete() {
    return this.game.isWon && this.missing.length === 0;
  }

  /** A reader who has won the final race comes back to the ending. */
  get hasWonBefore() {
    const isUntouched = this.game === this.firstGame && this.game.moves.length === 0;
    return isUntouched && this.missing.length === 0 && winningShare() > 0;
  }

  /** Hashing is asynchronous, so quick clicks wait their turn. @param {() => unknown} action */
  enqueue(action) {
    this.element.ariaBusy = 'true';
    const done = this.queue.then(action)
      .catch(error => this.status.show(`The game failed: ${error.message}`, 'bad'))
      .then(() => {
        if (this.queue === done) this.element.ariaBusy = 'false';
      });
    this.queue = done;
  }

  play = (/** @type {Move} */ move) => this.enqueue(async () => {
    if (this.game.isWon || this.game.isOutOfTime) return;
    this.isLastMoveOwn = !this.isDemonstrating;
    await this.game.apply(move);
    await this.show(this.game.outcomes.at(-1));
  });

  /** @param {Partial<Settings>} changes */
  restart(changes = {}) {
    this.enqueue(async () => {
      this.game = await Game.play({ ...this.game.settings, ...changes });
      await this.show();
    });
  }

  /** @param {Defence} id @param {boolean} isOn */
  setDefence(id, isOn) {
    this.enqueue(async () => {
      const { settings, rules, moves, outcomes: before, isWon: wasWon } = this.game,
        luck = moves.length ? settings : DEFAULT_LUCK;
      this.game = await Game.play({ ...luck, rules: { ...rules, [id]: isOn } }, moves);
      if (!this.isDemonstrating) saveRules(this.game.rules);
      const { outcomes } = this.game,
        stopped = outcomes.find((it, index) => it.isRejected && !before[index]?.isRejected);
      await this.show(stopped ?? outcomes.at(-1), wasWon || Boolean(stopped));
    });
  }

  /** @param {boolean} isReplay */
  save(isReplay) {
    const { game } = this;
    // After a replay that stops the theft, the next visit starts with the next challenge.
    const isOver = game.isWon || game.isOutOfTime || isReplay;
    if (isOver || game.moves.length === 0) forgetGame();
    else saveGame(game);
  }

  /** @param {Outcome} [outcome] */
  async show(outcome, isReplay = false) {
    const { game, status } = this;
    if (!this.isDemonstrating) this.save(isReplay);

    if (game.isWon) await this.showWin();
    else if (game.isOutOfTime) {
      status.show([h('b', null, 'Out of time. '), describeTimeout(game)], 'good');
    } else if (this.hasWonBefore) status.show(describeEarlierWin(winningShare()), 'good');
    else if (!outcome) status.show((this.missing[0] ?? RACE).challenge);
    else if (isReplay) {
      const next = button('Next challenge', () => this.startOver(), { className: 'primary' });
      status.show([h('b', null, 'Same moves, no theft. '), outcome.text, ' ', next], 'good');
    } else this.showOutcome(outcome);
    this.draw(game, outcome?.broadcast);
  }

  /** @param {Outcome} outcome */
  showOutcome({ text, isRejected }) {
    const race = assessRace(this.game);
    const outlook = race ? ` ${describeRace(race, this.game)}` : '';
    if (isRejected) {
      // A chain that was rejected although it is ahead can't be saved by more mining.
      this.status.show([h('b', null, 'Stopped. '), text, race?.needed ? outlook : ''], 'good');
    } else if (race && isHopeless(race)) {
      this.status.show([h('b', null, 'The race is as good as lost. '), text, outlook], 'good');
    } else this.status.show([text, outlook]);
  }

  showHint() {
    this.status.show((this.missing[0] ?? RACE).hint);
    // The hint may have cut the introduction short, which leaves an earlier scene on show.
    if (this.game.moves.length === 0) this.draw(this.game);
  }

  /** The hints assume the default luck, so only the final race varies it. */
  startOver() {
    this.restart(this.missing.length ? DEFAULT_LUCK : {});
    this.enqueue(() => this.wallets.querySelector('button')?.focus({ preventScroll: true }));
  }

  async showWin() {
    if (this.isComplete) {
      if (this.isLastMoveOwn) {
        saveWin(this.game.settings.share);
        this.goal.check(true);
      }
      this.status.show([h('b', null, 'Stolen! '), describeFinalWin(this.game)], 'bad');
      return;
    }
    const remedy = await findRemedy(this.game);
    if (remedy && this.isLastMoveOwn) earnStars(remedy.id, this.missing.length === 1 ? 2 : 1);
    this.growth.reach(remedy ? sectionAfter(remedy.id) : RACE.section);

    const text = remedy
      ? `${remedy.theft} Turn on “${remedy.name}” to ${remedy.purpose}.`
      : this.game.abandoned.length ? RACE.theft : 'It will take two defences to stop that.';
    this.status.show([h('b', null, 'Stolen! '), text], 'bad');
  }

  /** @param {Game} game @param {Broadcast} [broadcast] */
  draw(game, broadcast = game.broadcast) {
    const { chains, isComplete } = this;
    const race = assessRace(game);
    const canSpend = this.offers('signatures');
    const canEdit = this.offers('spent') || game.secret.length > 0;
    const hasBegun = canSpend || game.moves.length > 0;
    const offered = DEFENCES.filter(({ id }) => this.offers(id));

    this.switches.hidden = offered.length === 0;
    this.controls.hidden = !hasBegun;
    this.element.classList.toggle('first-theft', !canSpend);
    redraw(this.switches, offered.map(({ id, name }) => toggle(
      [name, h('span', { className: 'stars' }, '★'.repeat(starsOf(id)))],
      !!game.rules[id],
      isOn => this.setDefence(id, isOn),
    )));
    redraw(this.wallets, drawWallets(game, this.play, canSpend));
    // Drawing the nodes again would send the same message again.
    if (broadcast && broadcast !== this.broadcast) {
      fill(this.nodes, drawNodes(game.network, broadcast));
    }
    this.broadcast = broadcast;
    const hadFocus = chains.contains(document.activeElement);
    redraw(chains, drawChains(game, this.play, { canEdit, canWait: hasBegun }));
    this.wallets.hidden = isComplete;
    this.element.classList.toggle('complete', isComplete);
    fill(this.ending, isComplete || this.hasWonBefore ? drawEnding() : null);
    if (hadFocus) this.ending.querySelector('a')?.focus({ preventScroll: true });
    redraw(this.controls,
      button('Hint', () => this.showHint(), { disabled: game.isWon || game.isOutOfTime }),
      button('Start over', () => this.startOver()),
      game.rules.work ? this.luckButton(race) : null,
      this.missing.length ? null : this.shareButtons(),
      race ? drawOdds(race) : null);
    this.scrollChains();
  }

  /** Shows the block that needs the next move, or after a win, the one that the player edited. */
  scrollChains() {
    const { game, chains } = this,
      wanted = game.isWon ? '.block.yours' : '.block:has(.repair), .secret .next',
      block = chains.querySelector(wanted) ?? chains.querySelector('.next');
    if (!(block instanceof HTMLElement)) return;
    // The end of a chain goes on the right, which leaves the most blocks of both chains in view.
    const position = block.matches('.next') ? 1 : 0.5;
    chains.scrollLeft = block.offsetLeft + (block.offsetWidth - chains.clientWidth) * position;
  }

  /** @param {Race | null} race */
  luckButton(race) {
    const isLost = race !== null && isHopeless(race);
    const seed = this.game.settings.seed + 1;
    return button('New luck', () => this.restart({ seed }), { className: isLost ? 'primary' : '' });
  }

  shareButtons() {
    const { share } = this.game.settings;
    return row('Your share:', SHARES_PERCENT.map(percent =>
      button(`${percent}%`, () => this.restart({ share: percent / 100 }), {
        className: 'share',
        title: `Restart with ${percent}% of the work`,
        'aria-pressed': String(percent / 100 === share),
      })));
  }
}

/** @param {Race} race */
function drawOdds({ odds }) {
  return h('label', { className: 'odds-gauge' },
    h('span', null, 'Your odds: ', h('b', null, formatOdds(odds))),
    h('meter', { value: odds }));
}
