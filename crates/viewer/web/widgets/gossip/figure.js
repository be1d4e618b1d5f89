/** A figure in which the reader gives news to one of a thousand servers, and watches it spread. */
import { fill, h, set } from '../../dom.js';
import { Status, button, card } from '../frame.js';
import { Goal } from '../goal.js';
import { Scene } from '../scene.js';
import { HEIGHT, drawSpread, serverAt } from './drawing.js';
import { FIRST_ORIGIN, lastRound, spread } from './model.js';
import { narrate } from './narration.js';

const ROUND_MS = 480;
const RUN_MAX_MS = 11_000;
const GOAL_LOSS_PERCENT = 50;
/** The anchor of the section that introduces the loss slider. */
const LOSS_SECTION = 'when-messages-get-lost';

class Figure {
  scene = new Scene(HEIGHT);
  status = new Status();
  goal = new Goal('gossip', 'Click any server to give it the new price.');
  roundInput = h('input', { type: 'range', name: 'round', value: 0, 'aria-label': 'Round' });
  lossInput = h('input', { type: 'range', name: 'loss', max: 80, step: 10, value: 0 });
  roundText = h('b', { className: 'round', 'aria-hidden': 'true' });
  lossText = h('b', { 'aria-hidden': 'true' }, '0%');
  run = spread(FIRST_ORIGIN, 0);
  /** What the status says, so that it is only announced once. */
  #told = '';

  /** Starts a new run, and plays it to its end. @param {number} [origin] */
  play(origin = this.run.origin) {
    this.run = spread(origin, this.lossInput.valueAsNumber);
    fill(this.lossText, `${this.lossInput.value}%`);

    const rounds = lastRound(this.run);
    this.#show(progress => progress * rounds, Math.min(RUN_MAX_MS, rounds * ROUND_MS));
  }

  /** @param {number} round */
  stopAt(round) {
    this.#show(() => round, 0);
  }

  /** @param {(progress: number) => number} timeAt @param {number} durationMs */
  #show(timeAt, durationMs) {
    const description = 'A thousand servers, and how many of them have the news after each round';

    this.scene.show(description, (width, progress) => {
      const time = timeAt(progress);
      this.#tell(Math.floor(time), progress < 1);
      return drawSpread(this.run, time, width);
    }, durationMs);
  }

  /** @param {number} round @param {boolean} isPlaying */
  #tell(round, isPlaying) {
    const { run, roundInput } = this;
    const lossPercent = this.lossInput.valueAsNumber;
    const isOver = round === lastRound(run);

    set(roundInput, 'max', String(lastRound(run)));
    set(roundInput, 'valueAsNumber', round);
    set(this.roundText, 'textContent', `Round ${round}`);

    // The rounds go by too quickly to read about each of them.
    const text = narrate(run, isPlaying ? 0 : round, lossPercent);
    if (text !== this.#told) this.status.show(text, isOver ? 'good' : '');
    this.#told = text;

    this.goal.check(lossPercent >= GOAL_LOSS_PERCENT, { isShown: isOver });
  }
}

export function mount() {
  const figure = new Figure();
  const { scene, goal, roundInput, lossInput } = figure;

  scene.element.addEventListener('click', ({ clientX, clientY }) => {
    const { left, top, width } = scene.element.getBoundingClientRect();
    const server = serverAt(width, clientX - left, clientY - top);
    if (server !== undefined) figure.play(server);
  });
  roundInput.addEventListener('input', () => figure.stopAt(roundInput.valueAsNumber));
  lossInput.addEventListener('input', () => figure.play());
  goal.element.append(
    h('span', { 'data-from': LOSS_SECTION }, ' Can losing half the messages stop it?'));

  figure.stopAt(0);
  return card('gossip', 'Gossip among a thousand servers',
    goal,
    scene.element,
    roundInput,
    h('div', { className: 'row controls' },
      button('Spread the news', () => figure.play(FIRST_ORIGIN), { className: 'primary' }),
      figure.roundText,
      h('label', { 'data-from': LOSS_SECTION }, 'Loss', lossInput, figure.lossText)),
    figure.status.element);
}
