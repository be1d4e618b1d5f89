/** The story's one drawing. It shows any moment of a film, and plays from one to another. */
import { fill, h } from '../dom.js';
import { BOB, CROWD, MS, NAMES, PARIS, REMEDY } from './cast.js';
import { peopleParts } from './draw-people.js';
import { serverParts } from './draw-servers.js';
import { along, endsOf, layoutOf, lineBetween } from './layout.js';
import { lettersAt } from './messages.js';
import { draw, part } from './parts.js';
import { snapshot } from './snapshot.js';

const REDUCED_MOTION = matchMedia('(prefers-reduced-motion: reduce)');
/** How many times slower a run plays while there is a message to follow, and while there isn't. */
const SLOWDOWN = { busy: 40, idle: 11 };
/** After a slow frame, playback goes on from where it was. In milliseconds. */
const FRAME_MAX = 100;
const LINGER_MS = 1800;

export class Picture {
  /** @type {Film | undefined} */
  film;
  time = 0;
  /** @type {Snapshot | undefined} */
  state;
  /** Called after each frame. @type {(state: Snapshot) => void} */
  onDraw = () => {};

  #parts = h('div');
  #letters = h('div', { 'aria-hidden': 'true' });
  #controls = h('div');
  element = h(
    'div',
    { className: 'drawing', role: 'group', 'aria-label': 'The shop and its customers' },
    h('div', { className: 'canvas' }, this.#parts, this.#letters, this.#controls),
  );

  /** @type {ShopLook} */
  #look = {};
  /** @type {Footprint[]} */
  #boxes = [];
  /** @type {Letter[]} */
  #inFlight = [];
  /** Counts the calls that take over the picture, each of which ends an earlier playback. */
  #turn = 0;

  /** @type {(film: Film, time: number, look?: ShopLook) => void} */
  show(film, time, look = {}) {
    /** @param {number} node */
    const appears = node => film.flights.some(({ from }) => from === node);
    const serverCount = film.states.nodes - PARIS;

    this.#turn++;
    this.film = film;
    this.#look = { hasBob: appears(BOB) || serverCount > 2, hasCrowd: appears(CROWD), ...look };
    this.#look.hasHall = this.#look.hasBob && serverCount > 1;
    this.#boxes = layoutOf(serverCount, Boolean(this.#look.hasBob));
    this.#draw(film, time);
  }

  /** Returns whether it got there before something else was shown. @param {number} end */
  async playTo(end) {
    const turn = ++this.#turn;
    let last = await nextFrame();

    while (this.film && turn === this.#turn) {
      const now = await nextFrame();
      if (turn !== this.#turn) break;

      const isBusy = this.#inFlight.some(letter => letter.words && !letter.isPast);
      const hasFans = this.#inFlight.some(({ from, to }) => from === CROWD || to === CROWD);
      const slowdown = isBusy || hasFans ? SLOWDOWN.busy : SLOWDOWN.idle;
      const step = (Math.min(now - last, FRAME_MAX) * MS * (this.#look.speed ?? 1)) / slowdown;
      last = now;

      this.#draw(this.film, REDUCED_MOTION.matches ? end : Math.min(end, this.time + step));
      if (this.time === end) return true;
    }
    return false;
  }

  /** Gives the reader time to read what has just appeared. */
  async linger() {
    if (!REDUCED_MOTION.matches) await new Promise(resolve => setTimeout(resolve, LINGER_MS));
  }

  /** Ends any playback, and removes the controls. */
  stop() {
    this.#turn++;
    this.onDraw = () => {};
    this.offer();
  }

  /** Lays controls over the drawing. @param {HTMLElement[]} controls */
  offer(...controls) {
    fill(this.#controls, controls);
  }

  /** The box around a thing that the reader can touch. @type {(cue: Cue) => Footprint} */
  boxOf({ node, clock, link, message }) {
    const boxes = this.#boxes;
    if (node !== undefined) return boxes[node];
    if (link) return { ...lineBetween(...endsOf(boxes, ...link)), w: 36, h: 36, scale: 1 };
    if (clock !== undefined) {
      const { x, y, h: height } = boxes[clock];
      return { x, y: y - height / 2 - 10, w: 52, h: 22, scale: 1 };
    }

    const letter = this.#inFlight.find(
      ({ from, to }) => from === message?.[0] && to === message[1],
    );
    if (!letter) throw new Error('the message to touch is not under way');
    const w = 22 + letter.words.length * 7;
    return { ...along(boxes, letter), w, h: 30, scale: 1 };
  }

  /** @type {(film: Film, time: number) => void} */
  #draw(film, time) {
    const state = snapshot(film, time);
    const [boxes, look] = [this.#boxes, this.#look];
    this.time = time;
    this.state = state;
    this.#inFlight = lettersAt(film, time, state.remedies);

    draw(this.#parts, [...serverParts(state, boxes, look), ...peopleParts(state, boxes, look)]);
    draw(
      this.#letters,
      this.#inFlight.map(letter => letterPart(letter, boxes, state)),
    );
    this.onDraw(state);
  }
}

/** @type {(letter: Letter, boxes: Footprint[], state: Snapshot) => DrawnPart} */
function letterPart(letter, boxes, { remedies }) {
  const { key, from, to, words, isLost, isPast } = letter;
  const customer = Math.min(from, to) < PARIS && NAMES[Math.min(from, to)].toLowerCase();
  const isHeartbeat = !words && !customer && remedies >= REMEDY.takeover;

  return part(
    [
      'letter',
      customer,
      !words && 'small',
      isHeartbeat && 'heartbeat',
      isLost && 'lost',
      isPast && 'past',
    ],
    { key, ...along(boxes, letter) },
    isLost ? `✗ ${words && 'lost'}` : words,
  );
}

/** @returns {Promise<number>} */
const nextFrame = () => new Promise(requestAnimationFrame);
