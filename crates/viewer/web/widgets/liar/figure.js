/** "Play the liar": the reader is a PBFT primary who tries to sell one ticket twice. */
import { fill, h } from '../../dom.js';
import { Status, button, card, redraw, row, toggle } from '../frame.js';
import { Goal } from '../goal.js';
import { Growth } from '../growth.js';
import { PHASES, animate, drawing } from './drawing.js';
import { CHOICES, play } from './model.js';
import { CAPTIONS, INTRODUCTION, PROMPT, verdict } from './narration.js';

/** @import { Options } from '../load.js' */
/** @import { Buyer } from './model.js' */

const STEP_BY_STEP = { pace: { delay: 600, duration: 1100 }, captions: CAPTIONS };
/** The introduction is too quick for a caption per phase. */
const OVERVIEW = { pace: { delay: 100, duration: 1050 }, captions: PHASES.map(() => INTRODUCTION) };

const FOURTH_SERVER = 'outvote-the-liar';
const CLIENT = 'the-rules';

/** @param {Options} options */
export function mount({ autoplay }) {
  const game = new Game();
  if (autoplay) game.show(true, OVERVIEW);
  return game.element;
}

class Game {
  /** What the reader tells each participant. @type {Record<string, Buyer>} */
  told = { S2: 'Alice', S3: 'Alice', S4: 'Alice', Alice: 'Alice' };
  hasFourServers = false;
  trustsFirst = false;
  isSent = false;
  growth = new Growth([FOURTH_SERVER, CLIENT]);
  goal = new Goal('liar', 'Your goal: sell the last ticket twice.');
  status = new Status();
  fourthServer = this.setting('Add a fourth server', 'hasFourServers');
  trust = this.setting('Alice trusts the first reply', 'trustsFirst');
  choices = h('div', { className: 'choices' });
  board = h('div');
  element = card('liar', 'Play the liar',
    this.goal,
    row(this.fourthServer, this.trust,
      button('Send messages', () => this.show(true), { className: 'primary' })),
    this.status.element,
    h('div', null, this.choices, this.board));

  constructor() {
    this.growth.follow(this.element, () => this.drawControls());
    this.show(false);
  }

  get backups() {
    return this.hasFourServers ? ['S2', 'S3', 'S4'] : ['S2', 'S3'];
  }

  /** A switch that replays the lies. @param {string} label
   * @param {'hasFourServers' | 'trustsFirst'} key @returns {HTMLElement} */
  setting(label, key) {
    return toggle(label, this[key], isOn => {
      this[key] = isOn;
      this.show(this.isSent);
    });
  }

  /** @param {string} name */
  picker(name) {
    const option = (/** @type {Buyer} */ buyer) => button(buyer ?? 'Silence', () => {
      this.told[name] = buyer;
      this.show(false);
    }, {
      className: buyer,
      'aria-label': `Tell ${name}: ${buyer ?? 'Silence'}`,
      'aria-pressed': this.told[name] === buyer,
    });
    const choices = this.choicesFor(name);
    return h('div', { className: 'picker' },
      h('b', null, `Tell ${name}`),
      choices.map(option),
      choices.length === 0 && h('span', { className: 'fixed' }, `“${this.told[name]}”`));
  }

  /** One lie is enough to split three servers. @param {string} name @returns {Buyer[]} */
  choicesFor(name) {
    if (this.growth.has(name === 'Alice' ? CLIENT : FOURTH_SERVER)) return CHOICES;
    return name === 'S3' ? ['Alice', 'Bob'] : [];
  }

  drawControls() {
    this.fourthServer.hidden = !this.growth.has(FOURTH_SERVER);
    this.trust.hidden = !this.growth.has(CLIENT);
    redraw(this.choices, h('b', { className: 'you' }, 'You', h('br'), 'S1'),
      [...this.backups, 'Alice'].map(name => this.picker(name)));
  }

  /**
   * Shows the choices, and plays the round if they have been sent.
   * @param {boolean} isSent
   */
  async show(isSent, { pace, captions } = STEP_BY_STEP) {
    this.isSent = isSent;
    const { told, trustsFirst, backups, board, status } = this,
      plan = { proposals: backups.map(name => told[name]), reply: told.Alice, trustsFirst },
      round = play(plan);
    this.goal.check(round.outcome === 'split', { isShown: false });
    this.drawControls();
    if (!isSent) {
      fill(board, drawing(round, 0));
      return status.show(PROMPT);
    }
    const isAnimated = !matchMedia('(prefers-reduced-motion: reduce)').matches;
    for (const phase of isAnimated ? PHASES.keys() : []) {
      const picture = drawing(round, phase);
      fill(board, picture);
      if (captions[phase] !== status.element.textContent) status.show(captions[phase]);
      await animate(picture, round, phase, pace);
      if (!board.contains(picture)) return; // The reader changed something in the meantime.
    }
    const [headline, detail] = verdict(plan, round),
      isBroken = round.outcome === 'split' || round.outcome === 'deceived';
    fill(board, drawing(round, PHASES.length));
    status.show([h('b', null, headline), ' ', detail], isBroken ? 'bad' : 'good');
    this.goal.check(round.outcome === 'split');

    if (isBroken) this.growth.reach(FOURTH_SERVER);
    if (this.hasFourServers) this.growth.reach(CLIENT);
    this.drawControls();
  }
}
