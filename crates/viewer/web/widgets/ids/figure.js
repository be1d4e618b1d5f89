/** The reader causes duplicate IDs and a hot shard. */
import { fill, h } from '../../dom.js';
import { Checklist } from '../checklist.js';
import { Status, button, card, redraw, toggle } from '../frame.js';
import { animate, drawing } from './drawing.js';
import { Shop } from './model.js';
import { GOALS, STEPPED_BACK, explain, goalsMet, introduce } from './narration.js';
import { SCHEMES, hasClock } from './schemes.js';

/** @import { Order, Settings } from './model.js' */
/** @import { Explanation } from './narration.js' */
/** @import { SchemeKey } from './schemes.js' */

const SCHEME_KEYS = /** @type {SchemeKey[]} */ (Object.keys(SCHEMES));
const SERVER_B = 1;

export const mount = () => new Figure().element;

class Figure {
  shop = new Shop({ scheme: 'serial', isHashed: false, checksClock: false });
  checklist = new Checklist('ids', GOALS);
  status = new Status();
  schemes = h('div', { className: 'row schemes', role: 'group', 'aria-label': 'Kind of ID' });
  actions = h('div', { className: 'row actions' });
  board = h('div');
  element = card('ids', 'Break order IDs in three ways',
    this.checklist, this.schemes, this.board, this.actions, this.status.element);

  constructor() {
    this.start({});
  }

  /** Any change to the settings starts over. @param {Partial<Settings>} change */
  start(change) {
    const settings = { ...this.shop.settings, ...change };
    settings.checksClock &&= settings.scheme === 'snowflake';
    this.shop = new Shop(settings);
    redraw(this.schemes, SCHEME_KEYS.map(scheme => button(SCHEMES[scheme].name,
      () => this.start({ scheme }), { 'aria-pressed': scheme === settings.scheme })));
    redraw(this.actions, this.controls());
    this.show(introduce(settings));
  }

  /** @returns {HTMLElement[]} */
  controls() {
    const { settings, scheme } = this.shop;
    const guard = toggle('Check the clock', settings.checksClock,
      checksClock => this.start({ checksClock }));
    guard.disabled = settings.scheme !== 'snowflake';
    return [
      button('Take 8 orders', () => this.takeOrders(), { className: 'primary' }),
      button('Set B’s clock back', () => this.stepClockBack(), { disabled: !hasClock(scheme) }),
      toggle('Shard by hash', settings.isHashed, isHashed => this.start({ isHashed })),
      guard,
    ];
  }

  takeOrders() {
    const batch = this.shop.takeOrders();
    for (const goal of goalsMet(this.shop, batch)) this.checklist.meet(goal);
    this.show(explain(this.shop, batch), batch.orders);
  }

  stepClockBack() {
    this.shop.stepClockBack(SERVER_B);
    this.show(STEPPED_BACK);
  }

  /** @param {Explanation} explanation @param {Order[]} orders The orders to animate. */
  show([headline, detail, tone], orders = []) {
    const picture = drawing(this.shop);
    fill(this.board, picture);
    if (!matchMedia('(prefers-reduced-motion: reduce)').matches) animate(picture, orders);
    this.checklist.show();
    this.status.show([h('b', null, headline), ' ', detail], tone);
  }
}
