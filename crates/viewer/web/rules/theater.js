/** Plays a run beside the reader's rule: the picture, and below it the steps of the story. */
import { fill, h, set } from '../dom.js';
import { pace } from '../stage/film.js';
import { Gestures } from '../stage/gestures.js';
import { Memory } from '../stage/memory.js';
import { Player } from '../stage/player.js';
import { screen } from '../stage/screen.js';
import { animate } from '../stage/shell.js';
import { FORMATS } from './formats.js';

const REDUCED_MOTION = matchMedia('(prefers-reduced-motion: reduce)');
/** A story plays faster if its steps would take longer than this on average, in milliseconds. */
const STEP_TIME = 1300;
const SPEED_MIN = 1.5;
/** The precision with which a story's duration is estimated, in milliseconds. */
const TICK = 50;
/** A struct as Rust prints it, whose fields may be structs too. */
const STRUCT = /\w+ \{(?:[^{}]|\{[^{}]*\})*\}/g;
/** An input such as `State::Dead`, which is the same in every decision. */
const CONSTANT = /^\w+::\w+$/;

export class Theater {
  /** Whether playback will pause at the reader's decision. */
  #stopsAtDecision = false;
  #steps = h('ol', { className: 'steps', 'aria-label': 'What happens in this run' });
  #play = h('button', { type: 'button', className: 'play', onclick: () => this.#toggle() });

  /** @param {RuleSpec} rule @param {RuleStory} scene What to show before the first answer. */
  constructor(rule, scene) {
    const { title, node } = rule;
    const piece = { id: `rule/${rule.name}`, title, node, bugs: [], plant: null, source: null };

    this.rule = rule;
    this.story = scene;
    this.player = new Player(null, piece, null, { moves: [], until: 0 }, scene.film);
    this.element = h(
      'div',
      { className: 'theater' },
      screen(this.player, new Gestures(this.player)),
      h('div', { className: 'bar' }, this.#play),
      this.#steps,
    );

    this.player.listeners.push(() => this.#update());
    animate(this.player, this.element);
    this.show(scene);
  }

  /** Shows the start of a story. @param {RuleStory} story @param {Decision | null} [decision] */
  show(story, decision) {
    const { film } = story;
    const memory = new Memory().add(film);

    this.story = story;
    this.#stopsAtDecision = false;
    Object.assign(this.player, { film, memory, narration: film.paragraphs, speed: speedOf(film) });

    fill(this.#steps, film.paragraphs.map((_, step) => this.#item(step, decision)));
    this.player.seek(0, 0);
  }

  /** Plays the story from its start, up to the reader's decision if it has one. */
  play() {
    const { player, story } = this;
    const hasDecision = story.decisionStep >= 0;
    if (REDUCED_MOTION.matches) {
      return this.#goTo(hasDecision ? story.decisionStep : story.film.paragraphs.length - 1);
    }

    player.seek(0, 0);
    this.#stopsAtDecision = hasDecision;
    player.start();
  }

  #toggle() {
    const { player } = this;

    if (player.isPlaying) player.pause();
    else if (player.isAtEnd) this.play();
    else player.start();
  }

  /** Shows the moment of the decision, or else the end of the step. @param {number} step */
  #goTo(step) {
    const { from, to } = this.story.film.paragraphs[step];

    this.#stopsAtDecision = step < this.story.decisionStep;
    this.player.seek(step === this.story.decisionStep ? from : to, step);
  }

  #update() {
    const { player, story } = this;
    if (this.#stopsAtDecision && player.step >= story.decisionStep) this.#goTo(story.decisionStep);

    [...this.#steps.children].forEach((item, step) => {
      set(item, 'ariaCurrent', step === player.step ? 'step' : null);
    });

    const { paragraphs, begin } = story.film;
    const hasMotion = paragraphs.length > 1 || paragraphs[0].to > begin;
    set(this.#play, 'hidden', !hasMotion);
    set(this.#play, 'textContent', this.#playLabel());
  }

  #playLabel() {
    const { player, story } = this;
    if (player.isPlaying) return 'Pause';
    if (player.isAtEnd) return 'Play again';
    return player.step === story.decisionStep ? 'Show the harm' : 'Play';
  }

  /** @type {(step: number, decision?: Decision | null) => HTMLElement} */
  #item(step, decision) {
    const { film, decisionStep, harm } = this.story;
    const { text } = film.paragraphs[step];
    const isHarm = Boolean(harm) && step + 1 === film.paragraphs.length;
    const onclick = () => this.#goTo(step);
    const button = h('button', { type: 'button', onclick }, isHarm ? `✗ ${text}` : text);

    if (decision && step === decisionStep) {
      return h('li', { className: 'decision' }, button, this.#values(decision));
    }
    return h('li', { className: isHarm ? 'harm' : '' }, button);
  }

  /** What the reader's line was given, and what it made of that. @param {Decision} decision */
  #values({ inputs, result, panic }) {
    const { rule, story } = this;
    const { say } = story.film.lesson;

    /** @type {(name: string, value: string, className?: string) => HTMLElement} */
    const row = (name, value, className) => {
      const format = /^\d+$/.test(value) ? say(`format of ${name}`) : undefined;
      const text = FORMATS.get(format)?.(Number(value)) ?? inWords(story.film, value);
      const label = h('dt', null, say(`label ${name}`) ?? name);

      return h('div', { className }, label, h('dd', { className: format }, text));
    };

    const target = rule.blank.replace(/^let (mut )?|(:.*)? =$/g, '');
    return h(
      'dl',
      null,
      rule.inputs.flatMap(([text], index) => (CONSTANT.test(text) ? [] : row(text, inputs[index]))),
      panic ? row(target, '(panic)', 'result') : row(target, result ?? '', 'result'),
    );
  }
}

/**
 * A `say: value` line can shorten each struct in a value.
 * @type {(film: Film, value: string) => string}
 */
function inWords({ lesson: { say, words } }, value) {
  return words(value.replace(STRUCT, struct => say(`value ${struct}`) ?? struct));
}

/** @param {Film} film */
function speedOf(film) {
  const end = film.header.told ?? film.header.end;
  const budget = Math.max(4, film.paragraphs.length) * STEP_TIME;

  let duration = 0;
  for (let time = film.begin; time < end; time += TICK * pace(film, time)) duration += TICK;
  return Math.max(SPEED_MIN, duration / budget);
}
