/** The scenes in which the reader writes a line of the shop's code, and sees what it does. */
import { h } from '../dom.js';
import { saveAnswer, saveDraft, savedDraft } from '../rules/answers.js';
import { Attack } from '../rules/attack.js';
import { Editor } from '../rules/editor.js';
import { parseRun, settingOf } from '../rules/runs.js';
import { asset } from '../site/assets.js';
import { complaint } from '../stage/film.js';
import { marked } from '../stage/questions.js';
import { MS } from './cast.js';
import { placed } from './controls.js';
import { filmRule } from './films.js';
import { MIDDLE, edge, lineBetween } from './layout.js';

/** For each number of servers, an empty place in the drawing. */
const NOTE_PLACES = [
  { x: 76, y: 212 },
  { x: MIDDLE, y: 30 },
  { x: MIDDLE, y: 146 },
  { x: MIDDLE, y: 30 },
  { x: 56, y: 34 },
];

/** @type {(stage: SceneStage, plan: RulePlan) => Promise<void>} */
export async function writeRule(stage, { rule: name, poseMs }) {
  /** @type {RuleSpec} */
  const rule = (await asset('rules'))[name];
  const film = await filmRule(stage.send, rule, parseRun(rule.counterexamples[0]));
  stage.signal.throwIfAborted();

  stage.picture.show(film, film.begin + poseMs * MS);

  const form = new RuleForm(stage, rule);
  stage.offer(form.element);
  stage.assist(form.help);
}

class RuleForm {
  /** Cancels the attack that is running. @type {AbortController | undefined} */
  #attack;
  #hasHint = false;
  help = h('button', { type: 'button', onclick: () => this.#showHelp() }, 'Hint');

  /** @param {SceneStage} stage @param {RuleSpec} rule */
  constructor(stage, rule) {
    this.stage = stage;
    this.rule = rule;
    this.editor = new Editor(rule, { onChange: () => this.#edited(), onSubmit: () => this.#run() });
    this.editor.text = savedDraft(rule.name);
    this.editor.field.placeholder = 'your rule, in Rust';

    const run = h(
      'button',
      { type: 'button', className: 'primary', onclick: () => this.#run() },
      'Try it',
    );
    const pad = this.editor.pad([...rule.inputs.map(([name]) => name), ...rule.tokens]);
    pad.append(run);

    this.element = h(
      'div',
      { className: 'rule', role: 'group', 'aria-label': 'Write the rule' },
      h('div', { className: 'statement' }, h('code', null, rule.blank), this.editor.blank),
      pad,
    );
  }

  #edited() {
    this.#attack?.abort();
    this.stage.say('');
    saveDraft(this.rule.name, this.editor.text);
  }

  async #run() {
    // The page already shows the statement's semicolon, but fingers type it anyway.
    const answer = this.editor.text.trim().replace(/;$/, '');
    if (!answer) return this.stage.say('hint', 'Type a rule, or tap its pieces.');

    this.#attack?.abort();
    this.#attack = new AbortController();
    const signal = AbortSignal.any([this.#attack.signal, this.stage.signal]);
    this.stage.say('hint', 'Attacking your rule…');

    try {
      await this.#judge(answer, signal);
    } catch (error) {
      if (!signal.aborted) this.stage.fail(error);
    }
  }

  /** @param {string} answer @param {AbortSignal} signal */
  async #judge(answer, signal) {
    const { rule, stage } = this;
    const verdict = await new Attack(stage.send, rule, answer, signal).verdict();
    signal.throwIfAborted();

    if (verdict.kind === 'rejected') return this.#showError(answer, verdict.error);
    if (verdict.kind === 'survived') return this.#showWin(answer, verdict.runs, signal);
    return this.#showLoss(answer, verdict, signal);
  }

  /** @param {string} answer @param {RuleError} error */
  #showError(answer, error) {
    const corrected = withBorrow(answer, error);
    if (!corrected) {
      const lead = error.kind === 'invalid' ? 'Not valid Rust:' : 'Not supported here:';
      return this.stage.say('harm', lead, ' ', marked(error.message));
    }

    const onclick = () => {
      this.editor.text = corrected;
      this.#edited();
      this.stage.begin();
      void this.#run();
    };
    const button = h('button', { type: 'button', className: 'token', onclick }, corrected);
    this.stage.say('harm', marked('Rust needs a `&`. Try'), ' ', button);
  }

  /** @param {string} answer @param {number} runs @param {AbortSignal} signal */
  async #showWin(answer, runs, signal) {
    const { rule, stage } = this;
    saveAnswer(rule.name, answer);

    const film = await this.#start(parseRun(rule.counterexamples[0]), answer, signal);
    stage.say('hint', `✓ Survived ${runs} runs. Here's one of them.`);
    if ((await stage.picture.playTo(film.header.end)) && !signal.aborted) stage.finish();
  }

  /** @param {string} answer @param {RuleLoss} loss @param {AbortSignal} signal */
  async #showLoss(answer, loss, signal) {
    const { rule, stage } = this;
    const { picture } = stage;
    const { decision } = loss;

    const film = await this.#start(loss.run, answer, signal);
    // A run with a scene of its own differs from the shop that the task describes.
    const scene = settingOf(rule, loss.run, 'scene');
    const lead = scene === rule.scene ? '' : `${scene} `;
    stage.say('hint', lead, 'One run breaks it. Watch.');
    if (decision) {
      if (!(await picture.playTo(decision.at))) return;
      picture.offer(...decisionNote(picture, rule, decision));
      await picture.linger();
      signal.throwIfAborted();
    }

    // After a panic, the run goes on with the node's own line, which isn't the reader's doing.
    const isOver = Boolean(decision?.panic) || (await picture.playTo(film.header.end));
    if (isOver && !signal.aborted) stage.say('harm', '✗ ', lead, harmOf(film, loss));
  }

  /** @param {RuleRun} run @param {string} answer @param {AbortSignal} signal */
  async #start(run, answer, signal) {
    const { picture, send } = this.stage;
    const film = await filmRule(send, this.rule, run, answer);
    signal.throwIfAborted();

    picture.offer();
    picture.show(film, film.begin);
    return film;
  }

  /** The first click gives a hint, and the second fills in an answer. */
  #showHelp() {
    if (this.#hasHint) {
      this.editor.text = this.rule.right[0];
      this.#edited();
      return;
    }

    this.#hasHint = true;
    this.help.textContent = 'Fill in an answer';
    this.stage.say('hint', marked(this.rule.hint));
  }
}

/**
 * The answer with a `&` before the name that lacks one, if that is the error.
 * @type {(answer: string, error: RuleError) => string | undefined}
 */
function withBorrow(answer, { message, place: [start, end] }) {
  const lacksBorrow = message.includes('borrow it with') && /^\w+$/.test(answer.slice(start, end));
  return lacksBorrow ? `${answer.slice(0, start)}&${answer.slice(start)}` : undefined;
}

/** @type {(film: Film, loss: RuleLoss) => string} */
function harmOf(film, { harm, decision }) {
  if (harm.kind === 'no progress') return harm.words;
  if (harm.kind === 'finding' && film.finding) return complaint(film, film.finding);

  return `Your rule panics: ${decision?.panic}.`;
}

/**
 * The values with which the rule made its mistake, and a line to the server that ran it.
 * @type {(picture: SceneStage['picture'], rule: RuleSpec, decision: Decision) => HTMLElement[]}
 */
function decisionNote(picture, rule, { node, inputs, result }) {
  const centre = NOTE_PLACES[(picture.state?.servers.length ?? 1) - 1];
  const line = lineBetween(centre, edge(picture.boxOf({ node }), centre));
  const values = rule.inputs.map(([name], index) => h('div', null, `${name} = ${inputs[index]}`));

  return [
    placed(h('div', { className: 'pointer' }), line),
    placed(
      h('div', { className: 'decision' }, values, h('b', null, `→ ${result ?? 'panic'}`)),
      centre,
    ),
  ];
}
