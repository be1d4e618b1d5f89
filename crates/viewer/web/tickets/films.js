/** Runs the story's scenes on the simulator, in the tour's WebAssembly module. */
import { answerOrder, storyScript } from '../rules/runs.js';
import { readFilm } from '../stage/film.js';
import { PARIS } from './cast.js';

const NODE = 'ticket-shop';

/**
 * The film has two paragraphs: one leads up to the reader's move, and the other follows it.
 * @type {(send: SendOrder, plan: ScenePlan) => Promise<Film>}
 */
export async function filmScene(send, plan) {
  const { servers, remedies, seed = 0, set, setup = '', lead = '', steps } = plan;
  const headers = [
    `node: ${NODE}`,
    `nodes: ${PARIS + servers}`,
    `seed: ${seed}`,
    'timeout: 600000ms',
    'deployment: none',
    `set: ${[`remedies ${remedies}`, set].filter(Boolean).join('; ')}`,
  ];
  /** @param {string} text */
  const indented = text => `  ${text.replaceAll('\n', ' ')}`;
  const blocks = [indented(setup), 'Before.', indented(lead), 'After.', indented(steps)];
  const script = ['A scene', headers.join('\n'), ...blocks].join('\n\n');

  return readFilm(await send({ node: NODE, source: { script }, play: {} }));
}

/**
 * Without an answer, the node runs its own line.
 * @type {(send: SendOrder, rule: RuleSpec, run: RuleRun, answer?: string) => Promise<Film>}
 */
export async function filmRule(send, rule, run, answer) {
  const order = {
    node: NODE,
    source: { script: storyScript(rule, run) },
    play: {},
    rule: answer ? answerOrder(rule, run, answer) : undefined,
  };
  return readFilm(await send(order));
}
