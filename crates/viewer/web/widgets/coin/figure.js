/** Steal a coin: the game's switches, messages and stars. */
import { h } from '../../dom.js';
import { remembered } from '../../stage/storage.js';
import { Status, button, card, goal, redraw, row, toggle } from '../frame.js';
import { drawChains } from './chains.js';
import { DEFENCES, RACE, findRemedy } from './defences.js';
import { DEFAULT_LUCK, Game, MAX_BLOCKS } from './game.js';
import { drawWallets } from './wallets.js';

/**
 * @import { Move, Outcome, Settings } from './game.js'
 * @import { Defence } from './validator.js'
 */

const SHARES_PERCENT = [10, 30, 45, 60];

/** @type {(id: Defence) => string} */
const starsKey = id => `splitbrain-coin-${id}`;

export async function mount() {
  const figure = new Figure(await Game.play({ rules: {}, ...DEFAULT_LUCK }));
  await figure.show();
  return figure.element;
}

class Figure {
  status = new Status();
  switches = h('div', { className: 'switches' });
  wallets = h('div', null);
  chains = h('div', { className: 'chains' });
  controls = row();
  element = card('coin', 'Steal a coin',
    goal('Your goal: take a coin that isn’t yours, or get a bike for free.'),
    this.switches, this.status.element, this.wallets, this.chains, this.controls);
  stars = new Map(DEFENCES.map(({ id }) => [id, remembered(starsKey(id)) ?? '']));
  queue = Promise.resolve();

  /** @param {Game} game */
  constructor(game) {
    this.game = game;
  }

  get missing() {
    return DEFENCES.filter(it => !this.game.rules[it.id]);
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
      const { outcomes } = this.game,
        stopped = outcomes.find((it, index) => it.isRejected && !before[index]?.isRejected);
      await this.show(stopped ?? outcomes.at(-1), wasWon || Boolean(stopped));
    });
  }

  /** @param {Outcome} [outcome] */
  async show(outcome, isReplay = false) {
    const { game, status } = this;
    if (game.isWon) await this.showWin();
    else if (game.isOutOfTime) {
      status.show(`The race ends at block ${MAX_BLOCKS}, and you've stolen nothing.`, 'good');
    } else if (!outcome) status.show((this.missing[0] ?? RACE).challenge);
    else if (isReplay) {
      const next = button('Next challenge', () => this.startOver(), { className: 'primary' });
      status.show([h('b', null, 'Same moves, no theft. '), outcome.text, ' ', next], 'good');
    } else if (outcome.isRejected) status.show([h('b', null, 'Stopped. '), outcome.text], 'good');
    else status.show(outcome.text);
    this.draw();
  }

  /** The hints assume the default luck, so only the final race varies it. */
  startOver() {
    this.restart(this.missing.length ? DEFAULT_LUCK : {});
    this.enqueue(() => this.wallets.querySelector('button')?.focus({ preventScroll: true }));
  }

  async showWin() {
    const remedy = await findRemedy(this.game);
    if (remedy) {
      const stars = this.missing.length === 1 ? '★★' : this.stars.get(remedy.id) || '★';
      this.stars.set(remedy.id, stars);
      remembered(starsKey(remedy.id), stars);
    }
    const text = remedy
      ? `${remedy.theft} Turn on “${remedy.name}” to ${remedy.purpose}.`
      : this.game.abandoned.length ? RACE.theft : 'It will take two defences to stop that.';
    this.status.show([h('b', null, 'Stolen! '), text], 'bad');
  }

  draw() {
    const { game, chains } = this;
    redraw(this.switches, DEFENCES.map(({ id, name }) => toggle(
      [name, h('span', { className: 'stars' }, this.stars.get(id))],
      !!game.rules[id],
      isOn => this.setDefence(id, isOn),
    )));
    redraw(this.wallets, drawWallets(game, this.play));
    redraw(chains, drawChains(game, this.play));
    redraw(this.controls,
      button('Hint', () => this.status.show((this.missing[0] ?? RACE).hint),
        { disabled: game.isWon || game.isOutOfTime }),
      button('Start over', () => this.startOver()),
      this.missing.length ? null : this.raceControls());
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

  raceControls() {
    const { share, seed } = this.game.settings;
    return [
      button('New luck', () => this.restart({ seed: seed + 1 })),
      row('Restart with a share of:', SHARES_PERCENT.map(percent =>
        button(`${percent}%`, () => this.restart({ share: percent / 100 }), {
          'aria-pressed': String(percent / 100 === share),
        }))),
    ];
  }
}
