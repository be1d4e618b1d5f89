/** The reader breaks a local index, and then a global one, one challenge at a time. */
import { fill, h } from '../../dom.js';
import { Challenges, EXPLORING } from '../challenges.js';
import { Status, button, card, redraw, toggle } from '../frame.js';
import { animateRound, animateUpdates, drawing } from './drawing.js';
import { Database, SHARDS, problem } from './model.js';
import { CAUGHT_UP, GOALS, INTRODUCTIONS, explain, explainSpeed } from './narration.js';

/** @import { Mode, Result } from './model.js' */
/** @import { Explanation } from './narration.js' */

/** @type {[Mode, string][]} */
const MODES = [
  ['local', 'Local index'],
  ['async', 'Global, updated later'],
  ['transaction', 'Global, in a transaction'],
];
const REGULAR = 'ann@';
const NEWCOMER = 'fay@';

export function mount() {
  const { element, challenges } = new Figure();
  return Object.assign(element, { perform: challenges.perform.bind(challenges) });
}

const isAnimated = () => !matchMedia('(prefers-reduced-motion: reduce)').matches;

class Figure {
  /** @type {Set<number>} */
  slow = new Set();
  database = new Database('local', this.slow);
  challenges = new Challenges('indexes', GOALS, () => this.open());
  status = new Status();
  modes = h('div', { className: 'row modes', role: 'group', 'aria-label': 'Kind of index' });
  switches = h('div', { className: 'switches' });
  actions = h('div', { className: 'actions' });
  board = h('div');
  element = card('indexes', 'Break login by email', this.challenges,
    this.modes,
    h('div', { className: 'board' }, this.board, this.switches),
    h('div', { className: 'row' }, this.actions, this.challenges.next),
    this.status.element);

  constructor() {
    this.open();
  }

  open() {
    const { current } = this.challenges;
    const isLocal = current === 'fan-out' || current === EXPLORING;

    this.slow.clear();
    this.modes.hidden = current !== EXPLORING;
    fill(this.switches, isLocal && SHARDS.map(shard => this.slowSwitch(shard)));
    this.start(isLocal ? 'local' : 'async');
  }

  /** @param {Mode} mode */
  start(mode) {
    this.database = new Database(mode, this.slow);
    // A slow shard stays slow.
    this.challenges.lose('stale', 'duplicate');
    redraw(this.modes, MODES.map(([choice, label]) =>
      button(label, () => this.start(choice), { 'aria-pressed': choice === mode })));
    this.show(INTRODUCTIONS[mode]);
  }

  /** A remedy appears once the reader has caused its problem. */
  controls() {
    const { mode, pending } = this.database;
    const { current, isMet } = this.challenges;
    /** @type {(label: string, remedy: Mode, usual: Mode) => HTMLElement} */
    const modeSwitch = (label, remedy, usual) =>
      toggle(label, mode === remedy, isOn => this.start(isOn ? remedy : usual));

    const primary = current === EXPLORING ? {} : { className: 'primary' };
    const logInAnn = button('Log in Ann', () => this.send('logIn', REGULAR), primary);
    const signUp = button('Sign up Fay', () => this.send('signUp', NEWCOMER), primary);
    const logInFay = button('Log in Fay', () => this.send('logIn', NEWCOMER));
    const update = button('Update the index', () => this.catchUp(), { disabled: !pending.length });
    const reset = button('Start over', () => this.start(mode));

    return {
      'fan-out': [logInAnn, isMet && modeSwitch('Global index', 'async', 'local')],
      stale: [signUp, logInFay, isMet && update],
      duplicate: [signUp, isMet && modeSwitch('Use a transaction', 'transaction', 'async')],
      [EXPLORING]: [logInAnn, signUp, logInFay, mode === 'async' && update, reset],
    }[current];
  }

  /** @param {number} shard @returns {HTMLElement} */
  slowSwitch(shard) {
    const element = toggle('Slow', false, isSlow => {
      if (isSlow) this.slow.add(shard);
      else this.slow.delete(shard);
      if (!isSlow) this.challenges.lose('fan-out');
      this.show(explainSpeed(shard, isSlow));
    });
    element.ariaLabel = `Slow shard ${shard + 1}`;
    return element;
  }

  /** @param {'logIn' | 'signUp'} action @param {string} email */
  async send(action, email) {
    const { database } = this;
    const picture = drawing(database, `${action === 'logIn' ? 'Finding' : 'Adding'} ${email}…`);
    const result = database[action](email);
    const goal = problem(result);
    if (goal) this.challenges.meet(goal);
    fill(this.board, picture);
    this.element.ariaBusy = 'true';
    this.status.show('The app is waiting for the shards…');
    for (const round of isAnimated() ? result.rounds : []) await animateRound(picture, round);
    // The picture is gone if the reader has done something else in the meantime.
    if (picture.isConnected) this.show(explain(result, database.mode), result);
  }

  async catchUp() {
    const picture = drawing(this.database, 'Your app');
    this.database.catchUp();
    fill(this.board, picture);
    if (isAnimated()) await animateUpdates(picture);
    if (picture.isConnected) this.show(CAUGHT_UP);
  }

  /** @param {Explanation} explanation @param {Result} [result] */
  show([headline, detail], result) {
    const { database } = this;
    fill(this.board, drawing(database, result ? `App waited ${result.ms} ms` : 'Your app', result));
    this.element.ariaBusy = 'false';

    this.challenges.show();
    this.status.show([h('b', null, headline), ' ', detail], result && problem(result) ? 'bad' : '');
    redraw(this.actions, this.controls(), this.challenges.again);
  }
}
