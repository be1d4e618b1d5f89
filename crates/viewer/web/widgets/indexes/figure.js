/** The reader breaks a local index, and then a global one. */
import { fill, h } from '../../dom.js';
import { Checklist } from '../checklist.js';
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

export const mount = () => new Figure().element;

const isAnimated = () => !matchMedia('(prefers-reduced-motion: reduce)').matches;

class Figure {
  /** @type {Set<number>} */
  slow = new Set();
  database = new Database('local', this.slow);
  checklist = new Checklist('indexes', GOALS);
  status = new Status();
  modes = h('div', { className: 'row modes', role: 'group', 'aria-label': 'Kind of index' });
  actions = h('div', { className: 'row actions' });
  board = h('div');
  element = card('indexes', 'Break login by email in three ways',
    this.checklist,
    this.modes,
    this.board,
    h('div', { className: 'switches' }, SHARDS.map(shard => this.slowSwitch(shard))),
    this.actions,
    this.status.element);

  constructor() {
    this.start('local');
  }

  /** @param {Mode} mode */
  start(mode) {
    this.database = new Database(mode, this.slow);
    redraw(this.modes, MODES.map(([choice, label]) =>
      button(label, () => this.start(choice), { 'aria-pressed': choice === mode })));
    this.show(INTRODUCTIONS[mode]);
  }

  /** @param {number} shard @returns {HTMLElement} */
  slowSwitch(shard) {
    const element = toggle('Slow', false, isSlow => {
      if (isSlow) this.slow.add(shard);
      else this.slow.delete(shard);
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
    if (goal) this.checklist.meet(goal);
    fill(this.board, picture);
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
    this.checklist.show();
    this.status.show([h('b', null, headline), ' ', detail], result && problem(result) ? 'bad' : '');
    redraw(this.actions,
      button('Log in Ann', () => this.send('logIn', REGULAR)),
      button('Sign up Fay', () => this.send('signUp', NEWCOMER)),
      button('Log in Fay', () => this.send('logIn', NEWCOMER)),
      database.mode === 'async' && button('Update the index', () => this.catchUp(),
        { disabled: !database.pending.length }),
      button('Start over', () => this.start(database.mode), { className: 'reset' }));
  }
}
