/** The reader causes duplicate IDs and a hot shard, one challenge at a time. */
import { fill, h } from '../../dom.js';
import { Challenges, EXPLORING } from '../challenges.js';
import { Status, button, card, redraw, toggle } from '../frame.js';
import { animate, drawing } from './drawing.js';
import { Shop } from './model.js';
import { GOALS, STEPPED_BACK, explain, goalsMet, introduce } from './narration.js';
import { SCHEMES, hasClock } from './schemes.js';

/** @import { Parts } from './drawing.js' */
/** @import { Order, Settings } from './model.js' */
/** @import { Explanation } from './narration.js' */
/** @import { SchemeKey } from './schemes.js' */

const SCHEME_KEYS = /** @type {SchemeKey[]} */ (Object.keys(SCHEMES));
const SERVER_B = 1;

/**
 * What each challenge draws, and the kinds of ID that it offers. It starts with the first.
 * @type {Record<string, Parts & { schemes: SchemeKey[] }>}
 */
const STAGES = {
  duplicate: { schemes: ['serial'], hasBits: false, hasShards: false },
  hot: { schemes: ['uuid4', 'uuid7'], hasBits: true, hasShards: true },
  snowflake: { schemes: ['snowflake'], hasBits: true, hasShards: false },
  [EXPLORING]: { schemes: SCHEME_KEYS, hasBits: true, hasShards: true },
};

export function mount() {
  const { element, challenges } = new Figure();
  return Object.assign(element, { perform: challenges.perform.bind(challenges) });
}

class Figure {
  shop = new Shop({ scheme: 'serial', isHashed: false, checksClock: false });
  challenges = new Challenges('ids', GOALS, () => this.open());
  status = new Status();
  schemes = h('div', { className: 'row schemes', role: 'group', 'aria-label': 'Kind of ID' });
  actions = h('div', { className: 'actions' });
  board = h('div');
  element = card('ids', 'Break order IDs', this.challenges,
    this.schemes,
    this.board,
    h('div', { className: 'row' }, this.actions, this.challenges.next),
    this.status.element);

  constructor() {
    this.open();
  }

  get stage() {
    return STAGES[this.challenges.current];
  }

  open() {
    this.start({ scheme: this.stage.schemes[0], isHashed: false, checksClock: false });
  }

  /** Any change to the settings starts over. @param {Partial<Settings>} change */
  start(change) {
    const settings = { ...this.shop.settings, ...change };
    settings.checksClock &&= settings.scheme === 'snowflake';
    this.shop = new Shop(settings);
    this.challenges.lose(...Object.keys(GOALS));

    const { schemes, hasShards } = this.stage;
    this.schemes.hidden = schemes.length === 1;
    redraw(this.schemes, schemes.map(scheme => button(SCHEMES[scheme].name,
      () => this.start({ scheme }), { 'aria-pressed': scheme === settings.scheme })));
    this.show(introduce(settings, hasShards));
  }

  /** A remedy appears once the reader has caused its problem. */
  controls() {
    const { settings, scheme } = this.shop;
    const { current, isMet } = this.challenges;
    /** @type {(goal: string) => boolean} */
    const isAbout = goal => current === goal || current === EXPLORING;
    /** @type {(goal: string) => boolean} */
    const hasRemedy = goal => (current === goal && isMet) || current === EXPLORING;

    return [
      button('Take 8 orders', () => this.takeOrders(), { className: 'primary' }),
      isAbout('snowflake') && hasClock(scheme) &&
        button('Set B’s clock back', () => this.stepClockBack()),
      hasRemedy('hot') &&
        toggle('Shard by hash', settings.isHashed, isHashed => this.start({ isHashed })),
      hasRemedy('snowflake') && settings.scheme === 'snowflake' &&
        toggle('Check the clock', settings.checksClock, checksClock => this.start({ checksClock })),
    ];
  }

  takeOrders() {
    const batch = this.shop.takeOrders();
    for (const goal of goalsMet(this.shop, batch)) this.challenges.meet(goal);

    this.show(explain(this.shop, batch, this.stage.hasShards), batch.orders);
  }

  stepClockBack() {
    this.shop.stepClockBack(SERVER_B);
    this.show(STEPPED_BACK);
  }

  /** @param {Explanation} explanation @param {Order[]} orders The orders to animate. */
  show([headline, detail, tone], orders = []) {
    const picture = drawing(this.shop, this.stage);
    const isStill = matchMedia('(prefers-reduced-motion: reduce)').matches;
    fill(this.board, picture);
    if (this.stage.hasShards && !isStill) animate(picture, orders);

    this.challenges.show();
    redraw(this.actions, this.controls(), this.challenges.again);
    this.status.show([h('b', null, headline), ' ', detail], tone);
  }
}
