/** Lets the reader trade how soon a dashboard shows each minute against how right it is. */
import { fill, h } from '../../dom.js';
import { Status, button, card, row, svg, toggle } from '../frame.js';
import { Goal } from '../goal.js';
import { Growth } from '../growth.js';
import { Playhead } from '../playhead.js';
import { HEIGHT, drawStream } from './drawing.js';
import { countSales, minuteOf } from './model.js';
import { MAX_WAIT, describeMoment, describeResult } from './narration.js';
import { END, TUNNELS, listSales } from './sales.js';

/** @import { Dashboard } from './model.js' */

const INTRO_MS = 5000;
const REPLAY_MS = 10_000;

const EVENT_TIME = 'two-clocks';
const WATERMARK = 'when-is-a-minute-over';
const LATENESS = 'publish-then-correct';
const LONG_TUNNEL = 'after the goal';

/** @param {{ autoplay: boolean }} options */
export function mount({ autoplay }) {
  const figure = new Figure();
  if (autoplay) figure.playhead.play(INTRO_MS);
  else figure.playhead.finish();
  return figure.element;
}

class Figure {
  picture = svg('svg', { height: HEIGHT, role: 'img' });
  goal = new Goal('windows',
    `Get every count right, and show each minute within ${MAX_WAIT} seconds of its end.`);
  status = new Status();
  playhead = new Playhead(progress => this.#draw(progress * END));
  #settings = { usesEventTime: false, delay: 0, lateness: 0 };
  #tunnel = TUNNELS.short;
  #announced = '';
  #growth = new Growth([EVENT_TIME, WATERMARK, LATENESS, LONG_TUNNEL]);
  #delay = this.#slider('Watermark delay', 'delay', 120);
  #lateness = this.#slider('Allowed lateness', 'lateness', 240);
  #sliders = h('fieldset', { disabled: true, 'aria-label': 'Event time settings' },
    this.#delay, this.#lateness);
  #eventTime = toggle('Event time', false, isOn => {
    this.#settings.usesEventTime = isOn;
    this.#sliders.disabled = !isOn;
    this.playhead.finish();
  });
  #longTunnel = toggle('Long tunnel', false, isOn => {
    this.#tunnel = isOn ? TUNNELS.long : TUNNELS.short;
    this.#growth.reach(LONG_TUNNEL);
    this.playhead.finish();
  });
  element = card('windows', 'Train tickets sold per minute',
    this.goal,
    this.picture,
    row(button('Replay', () => this.playhead.play(REPLAY_MS)), this.#eventTime, this.#longTunnel),
    this.#sliders,
    this.status.element);

  constructor() {
    this.#growth.follow(this.element, () => this.playhead.finish());
  }

  #showControls() {
    const growth = this.#growth;
    this.#eventTime.hidden = !growth.has(EVENT_TIME);
    this.#sliders.hidden = !growth.has(WATERMARK);
    this.picture.classList.toggle('has-watermark', growth.has(WATERMARK));
    this.#lateness.hidden = !growth.has(LATENESS);
    this.goal.element.hidden = !growth.has(LATENESS);
    this.#longTunnel.hidden = !growth.has(LONG_TUNNEL);
  }

  /** @param {string} label @param {'delay' | 'lateness'} name @param {number} max */
  #slider(label, name, max) {
    const value = h('b', null, '0 s');
    const input = h('input', { type: 'range', name, max, step: 10, value: 0 });
    input.addEventListener('input', () => {
      this.#settings[name] = input.valueAsNumber;
      fill(value, `${input.value} s`);
      this.playhead.finish();
    });
    return h('label', null, `${label}: `, value, input);
  }

  /** @param {number} now */
  #draw(now) {
    const sales = listSales(this.#tunnel);
    const dashboard = countSales(sales, this.#settings, now);
    fill(this.picture, drawStream(sales, this.#tunnel, dashboard, now));
    this.picture.setAttribute('aria-label', describeBars(dashboard));
    const { headline, detail, tone } = now < END
      ? describeMoment(this.#tunnel, now)
      : describeResult(dashboard, this.#settings);
    if (now >= END) this.goal.check(tone === 'good');
    if (tone === 'good') this.#growth.reach(LONG_TUNNEL);
    this.#showControls();

    // A screen reader would repeat the status on every frame.
    if (headline + detail === this.#announced) return;
    this.#announced = headline + detail;
    this.status.show([h('b', null, headline), ` ${detail}`], tone);
  }
}

/** @param {Dashboard} dashboard */
function describeBars({ windows }) {
  return windows.map(({ start, counted, actual, publishedAt }) => {
    const result = `${counted.length} counted, ${actual.length} sold`;
    return `12:0${minuteOf(start)}: ${publishedAt === null ? 'waiting' : result}.`;
  }).join(' ');
}
