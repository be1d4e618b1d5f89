/**
 * "Write the rule": a real function with one line left blank, beside the figure that runs it.
 * docs/internals/rules.md explains the design.
 */
import { refusal } from '../api.js';
import { fill, h } from '../dom.js';
import { asset } from '../site/assets.js';
import { filmed, loadModule } from '../stage/engine.js';
import { marked } from '../stage/questions.js';
import { saveAnswer, saveDraft, savedAnswer, savedDraft } from './answers.js';
import { Attack } from './attack.js';
import { downloadPanel } from './download.js';
import { Editor } from './editor.js';
import { listing } from './listing.js';
import { parseRun } from './runs.js';
import { tellStory } from './story.js';
import { Theater } from './theater.js';
import { defeat, earlierSurvival, note, rejection, survival } from './verdict.js';

const RUN = 'Attack it';
const RESTORE = 'Back to the answer that survived';

/** The cards of a page take turns with one instance of the module. */
const kept = {};

/** @param {string} name */
export async function ruleCard(name) {
  /** @type {[Record<string, RuleSpec>, WebAssembly.Module]} */
  const [rules, module] = await Promise.all([asset('rules'), loadModule('nodes')]);
  /** @type {SendOrder} */
  const send = order => filmed(module, order, kept);

  const rule = rules[name];
  const scene = await tellStory(send, rule, { headers: [], steps: [] });
  const { frame } = new Card(send, rule, scene);
  if (rule.download) frame.append(downloadPanel(rule.download, rules, send));

  return h('section', { className: 'stage rule', id: `rule-${name}`, 'aria-label': rule.title }, frame);
}

class Card {
  /** Cancels the attack that is running. @type {AbortController | undefined} */
  #attack;
  /** The run that beat the reader last. @type {RuleRun | undefined} */
  #lastLoss;
  #verdict = h('div', { className: 'outcome', role: 'status' });
  #help = h('div', { 'aria-live': 'polite' });
  #runButton = h('button', { type: 'button', className: 'play', onclick: () => this.#run() }, RUN);
  #helpButton = h('button', { type: 'button', onclick: () => this.#showHelp() }, 'Hint');
  #restoreButton = h('button', { type: 'button', onclick: () => this.#restore() }, RESTORE);

  /** @param {SendOrder} send @param {RuleSpec} rule @param {RuleStory} scene */
  constructor(send, rule, scene) {
    this.send = send;
    this.rule = rule;
    this.scene = scene;
    this.theater = new Theater(rule, scene);
    this.editor = new Editor(rule, { onChange: () => this.#edited(), onSubmit: () => this.#run() });

    this.editor.text = savedDraft(rule.name);
    this.#compareWithSaved();

    this.frame = h(
      'div',
      { className: 'frame' },
      h('p', { className: 'title' }, `Write the rule · ${rule.title}`),
      h(
        'div',
        { className: 'writing' },
        h('p', { className: 'ask' }, marked(rule.task)),
        listing(rule, this.editor.blank),
        this.editor.names(),
        this.editor.pad(),
        h('div', { className: 'bar' }, this.#runButton, this.#helpButton, this.#restoreButton),
        this.#help,
        this.#verdict,
      ),
      this.theater.element,
    );
  }

  /** The last story stays, because the reader is fixing it, but its verdict no longer applies. */
  #edited() {
    this.#attack?.abort();
    this.#verdict.ariaBusy = 'false';
    fill(this.#verdict);

    this.theater.element.classList.toggle('outdated', this.theater.story !== this.scene);
    saveDraft(this.rule.name, this.editor.text);
    this.#compareWithSaved();
  }

  #compareWithSaved() {
    const saved = savedAnswer(this.rule.name);

    this.#restoreButton.hidden = !saved || saved === this.editor.text;
    if (saved && saved === this.editor.text) fill(this.#verdict, earlierSurvival(this.rule));
  }

  #restore() {
    this.editor.text = savedAnswer(this.rule.name);
    this.#runButton.focus({ preventScroll: true });
    this.#edited();
  }

  async #run() {
    // The page already shows the statement's semicolon, but fingers type it anyway.
    const text = this.editor.text.trimEnd();
    if (text.endsWith(';')) this.editor.text = text.slice(0, -1);

    this.#attack?.abort();
    const { signal } = (this.#attack = new AbortController());
    this.#verdict.ariaBusy = 'true';
    fill(this.#verdict, note('', 'Attacking your rule…'));

    try {
      await this.#judge(this.editor.text, signal);
    } catch (error) {
      if (!signal.aborted) fill(this.#verdict, note('bad', 'No verdict.', refusal(error)));
    }
    if (!signal.aborted) this.#verdict.ariaBusy = 'false';
  }

  /** @param {string} text @param {AbortSignal} signal */
  async #judge(text, signal) {
    const { send, rule } = this;
    const verdict = await new Attack(send, rule, text, signal).verdict({ previous: this.#lastLoss });

    if (verdict.kind === 'rejected') {
      signal.throwIfAborted();
      this.editor.moveCaret(verdict.error.place[1]);
      fill(this.#verdict, rejection(text, verdict.error));
      this.#verdict.scrollIntoView({ block: 'nearest' });
      return;
    }

    // A win is shown on the run that beat the reader before, or else on one that beats others.
    const loss = verdict.kind === 'lost' ? verdict : undefined;
    const run = loss?.run ?? this.#lastLoss ?? parseRun(rule.counterexamples[0]);
    const story = await tellStory(send, rule, run, { text, loss });
    signal.throwIfAborted();

    if (verdict.kind === 'survived') {
      saveAnswer(rule.name, text);
      this.#restoreButton.hidden = true;
      fill(this.#verdict, survival(rule, verdict.runs));
    } else {
      this.#lastLoss = run;
      fill(this.#verdict, defeat(story.harm, text, this.editor.blank));
    }
    this.#present(story, loss?.decision);
  }

  /** @type {(story: RuleStory, decision?: Decision | null) => void} */
  #present(story, decision) {
    const { theater } = this;
    theater.element.classList.remove('outdated');
    theater.show(story, decision);

    // On a phone, the figure is below the verdict.
    const isBelow = theater.element.offsetTop > this.#verdict.offsetTop;
    this.#verdict.scrollIntoView({ block: isBelow ? 'start' : 'nearest' });
    theater.play();
  }

  /** The first click gives a hint, and the second an answer. */
  #showHelp() {
    if (!this.#help.hasChildNodes()) {
      fill(this.#help, note('', 'Hint.', this.rule.hint));
      this.#helpButton.textContent = 'Show an answer';
      return;
    }

    const answer = note('', 'One answer:', `\`${this.rule.right[0]}\``);
    answer.tabIndex = -1;
    this.#help.append(answer);
    answer.focus({ preventScroll: true });
    this.#helpButton.remove();
  }
}
