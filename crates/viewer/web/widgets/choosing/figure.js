/** Lets the reader put four databases through the same situations. */
import { fill, h } from '../../dom.js';
import { Status, button, card, redraw, svg } from '../frame.js';
import { Goal } from '../goal.js';
import { Growth } from '../growth.js';
import { Playhead } from '../playhead.js';
import { HEIGHT, drawRun } from './drawing.js';
import { SITUATIONS, isWrong, simulate } from './model.js';
import { describeResponse, describeRun } from './narration.js';
import { DATABASES } from './setups.js';

/** @import { Run, Verdict } from './model.js' */

const PLAY_MS = 3500;

const READS = 'a-read-right-after-a-write';
const REGIONS = 'losing-a-region';
const OTHER_DATABASES = 'the-other-three';
/** The section that brings each situation, except for the first. */
const SITUATION_SECTIONS = [null, READS, REGIONS, REGIONS];

/** @param {{ autoplay: boolean }} options */
export function mount({ autoplay }) {
  const figure = new Figure();
  figure.run(autoplay);
  return figure.element;
}

/** @type {(verdict: Verdict) => '' | 'good' | 'bad'} */
function toneOf(verdict) {
  if (verdict === 'unavailable') return '';
  return isWrong(verdict) ? 'bad' : 'good';
}

class Figure {
  databases = h('div', { className: 'databases', role: 'group', 'aria-label': 'Database' });
  settings = h('select', { 'aria-label': 'Setting', onchange: () => this.run() });
  situations = h('div', { className: 'situations', role: 'group', 'aria-label': 'Situation' });
  picture = svg('svg', { height: HEIGHT, role: 'img' });
  goal = new Goal('choosing',
    'Find a setting that never gives a wrong response. What does it cost Bob?');
  status = new Status();
  #title = h('span');
  #summary = h('summary');
  #fold = h('details', null, this.#summary, this.settings);
  element = card('choosing', 'The last ticket',
    this.goal,
    this.databases,
    this.situations,
    this.picture,
    this.status.element,
    this.#fold,
    h('p', { className: 'muted' },
      'A model of documented behaviour, not the real products. It counts only network delays, ' +
      'with 90 ms to cross the Atlantic and back.'));
  #growth = new Growth([READS, REGIONS, OTHER_DATABASES]);
  #playhead = new Playhead(progress => this.#draw(progress));
  #database = 'PostgreSQL';
  #situation = 0;
  /** The current setup's run in each situation. @type {Run[]} */
  #runs = [];

  constructor() {
    this.element.querySelector('.title')?.append(this.#title);
    this.#listSettings();
    this.#growth.follow(this.element, () => this.#drawButtons());
  }

  run(isAnimated = !matchMedia('(prefers-reduced-motion: reduce)').matches) {
    const setup = DATABASES[this.#database][this.settings.selectedIndex];
    this.#runs = SITUATIONS.map(situation => simulate(setup, situation));
    this.#drawButtons();
    const { intro } = SITUATIONS[this.#situation];
    const responses = this.#runs[this.#situation].requests
      .map(request => `${request.buyer}: ${describeResponse(request)}.`);
    this.picture.setAttribute('aria-label', [intro, ...responses].join(' '));
    this.status.show(intro);
    if (isAnimated) this.#playhead.play(PLAY_MS);
    else this.#playhead.finish();
  }

  #listSettings() {
    fill(this.settings, DATABASES[this.#database].map(({ name }) => h('option', null, name)));
  }

  #drawButtons() {
    const growth = this.#growth;
    this.#fold.hidden = !growth.has(READS);
    this.goal.element.hidden = !growth.has(REGIONS);
    this.databases.hidden = !growth.has(OTHER_DATABASES);
    fill(this.#title, `, in ${this.#database}`);
    fill(this.#summary, 'Setting: ', h('b', null, this.settings.value));

    redraw(this.databases, Object.keys(DATABASES).map(name => button(name, () => {
      if (name !== this.#database) {
        this.#database = name;
        this.#listSettings();
      }
      this.run();
    }, { 'aria-pressed': name === this.#database })));
    redraw(this.situations, SITUATIONS.map(({ name }, index) => {
      const { verdict } = this.#runs[index];
      const section = SITUATION_SECTIONS[index];
      const hidden = section !== null && !growth.has(section);
      return button([name, ' ', h('b', { className: toneOf(verdict) }, verdict)], () => {
        this.#situation = index;
        this.run();
      }, { hidden, 'aria-pressed': index === this.#situation, 'data-key': name });
    }));
  }

  /** @param {number} progress */
  #draw(progress) {
    const run = this.#runs[this.#situation];
    fill(this.picture, drawRun(run, progress));
    const isNeverWrong = !this.#runs.some(({ verdict }) => isWrong(verdict));
    const isAlwaysRight = isNeverWrong && this.#growth.has(REGIONS);
    this.goal.check(isNeverWrong, { isShown: isAlwaysRight && progress >= 1 });
    if (progress < 1) return;

    const { headline, explanation } = describeRun(run);
    this.status.show([
      `${SITUATIONS[this.#situation].intro} `,
      h('b', null, headline),
      ` ${explanation}`,
      isAlwaysRight && h('b', null, ' No wrong response in any situation!'),
    ], toneOf(run.verdict));
  }
}
