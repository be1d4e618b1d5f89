/**
 * The front page's story, which shows one scene at a time beside one drawing.
 * docs/internals/story.md explains the design.
 */
import { refusal } from '../api.js';
import { fill, h } from '../dom.js';
import { DoneTasks } from '../stage/done-tasks.js';
import { filmed, loadModule } from '../stage/engine.js';
import { Picture } from './picture.js';
import { playScene } from './play-scene.js';
import { openSandbox } from './sandbox.js';
import { SCENES } from './scenes.js';
import { readScenes } from './text.js';
import { writeRule } from './write-rule.js';

/** All scenes take turns with one instance of the module. */
const kept = {};
/** @type {SendOrder} */
const send = async order => filmed(await loadModule('nodes'), order, kept);

export function enableStory() {
  const source = document.querySelector('[data-story]');
  if (!source) return;

  const story = new Story(readScenes(source));
  source.replaceWith(story.element);
  story.start();
}

/** A scene is stored like a figure with one task. @param {SceneText} scene */
const progressOf = ({ id }) => new DoneTasks(`story/${id}`);
/** @param {SceneText} scene */
const skipOf = ({ id }) => new DoneTasks(`story/${id}/skipped`);

class Story {
  picture = new Picture();
  #index = -1;
  /** Ends whatever the last scene is still doing. */
  #visit = new AbortController();

  #title = h('h2', { tabIndex: -1 });
  #prompt = h('p');
  #work = h('div', { className: 'work' });
  #outcome = h('p', { className: 'outcome', role: 'status' });
  #count = h('span', { className: 'count' });
  #back = h('a', null, 'Back');
  #again = h('button', { type: 'button', onclick: () => this.#open(this.#index, true) }, 'Again');
  #assistance = h('span');
  #next = h('a', { className: 'next', onclick: () => this.#leave() });

  /** @param {SceneText[]} scenes */
  constructor(scenes) {
    this.scenes = scenes;
    this.element = h(
      'section',
      { className: 'tickets', 'aria-label': 'The story' },
      h('div', { className: 'telling' }, this.#count, this.#title, this.#prompt),
      this.picture.element,
      this.#work,
      this.#outcome,
      h('nav', { 'aria-label': 'Scenes' }, this.#back, this.#again, this.#assistance, this.#next),
    );
    Object.assign(this.element, { picture: this.picture });
  }

  /** Opens the scene in the address, or else the first that is neither finished nor skipped. */
  start() {
    const firstNew = this.scenes.findIndex(it => !progressOf(it).has() && !skipOf(it).has());
    const resumed = firstNew < 0 ? this.scenes.length - 1 : firstNew;
    const linked = () => this.scenes.findIndex(({ id }) => `#${id}` === location.hash);

    this.#open(linked() < 0 ? resumed : linked(), false);
    addEventListener('resize', () => this.#measure());
    addEventListener('hashchange', () => {
      const index = location.hash ? linked() : resumed;
      if (index < 0 || index === this.#index) return;

      scrollTo(0, 0);
      this.#open(index, true);
    });
  }

  /** @param {number} index @param {boolean} takesFocus */
  #open(index, takesFocus) {
    const text = this.scenes[index];
    const plan = SCENES[text.id];
    this.#index = index;
    this.#visit.abort();
    this.#visit = new AbortController();
    this.picture.stop();

    this.element.dataset.scene = text.id;
    this.element.dataset.kind = !plan ? 'sandbox' : 'rule' in plan ? 'rule' : 'play';
    this.element.style.setProperty('--progress', String(index / (this.scenes.length - 1)));
    fill(this.#count, `${index + 1} of ${this.scenes.length}`);
    fill(this.#title, text.title);
    fill(this.#prompt, text.prompt);
    fill(this.#work);
    fill(this.#assistance);
    this.#say('');
    this.#showLinks(false);
    this.#measure();
    if (takesFocus) this.#title.focus({ preventScroll: true });

    const stage = this.#stage(text, this.#visit.signal);
    const played = !plan
      ? openSandbox(stage)
      : 'rule' in plan
        ? writeRule(stage, plan)
        : playScene(stage, plan);
    played.catch(error => stage.signal.aborted || stage.fail(error));
  }

  /** The story fills what the page's title leaves of the first screen. */
  #measure() {
    this.element.style.setProperty('--top', `${this.element.offsetTop}px`);
  }

  /** @type {(text: SceneText, signal: AbortSignal) => SceneStage} */
  #stage(text, signal) {
    return {
      text,
      signal,
      send,
      picture: this.picture,
      offer: (...controls) => fill(this.#work, controls),
      assist: control => fill(this.#assistance, control),
      say: (tone, ...words) => this.#say(tone, ...words),
      fail: error => this.#fail(error),
      restart: () => this.#open(this.#index, true),
      // The control that had the focus is gone.
      begin: () => this.#title.focus({ preventScroll: true }),
      finish: () => this.#finish(text),
    };
  }

  /** @param {SceneText} text */
  #finish(text) {
    progressOf(text).add();
    this.#showLinks(true);
    if (!SCENES[text.id]) return;

    const { film, state } = this.picture;
    const isLetDown = state?.customers.some(({ hasGivenUp }) => hasGivenUp);
    this.#say(film?.finding || isLetDown ? 'harm' : 'result', text.outcome);
    if (this.element.contains(document.activeElement)) this.#next.focus({ preventScroll: true });
  }

  /** @param {unknown} error */
  #fail(error) {
    this.#say('harm', refusal(error));
    this.#again.hidden = false;
  }

  #leave() {
    const scene = this.scenes[this.#index];
    if (!progressOf(scene).has()) skipOf(scene).add();
  }

  /** @param {boolean} isDone */
  #showLinks(isDone) {
    const [previous, next] = [this.scenes[this.#index - 1], this.scenes[this.#index + 1]];
    this.element.classList.toggle('done', isDone);

    this.#back.href = `#${previous?.id}`;
    this.#back.hidden = !previous;
    this.#again.hidden = !isDone;
    this.#assistance.hidden = isDone;
    this.#next.href = `#${next?.id ?? 'the-map'}`;
    this.#next.hidden = !previous && !isDone;
    fill(this.#next, !next ? 'On to the map' : isDone ? 'Next' : 'Skip');
  }

  /** @type {SceneStage['say']} */
  #say(tone, ...words) {
    this.#outcome.dataset.tone = tone;
    fill(this.#outcome, words);
  }
}
