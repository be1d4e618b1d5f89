/**
 * What the colours of the guide's figures mean. See docs/internals/design/pictures.md.
 *
 * Blue, green, amber and red each stand for one state. Things that merely differ from each other,
 * such as terms, versions or people, take their colours from a separate set.
 */
import { LOOKS } from './looks.js';

/** @typedef {Stroke & { fill: string, stroke: string, ink: string }} StateLook */

const DASHED = [4, 3];

/**
 * How a box looks in each state. `ink` is the colour of the text on it.
 * @satisfies {Record<string, StateLook>}
 */
export const STATES = {
  plain: { fill: 'panel', stroke: 'edge', width: 1.5, ink: 'ink' },
  changed: { fill: 'page', stroke: 'ink', width: 1.5, ink: 'ink' },
  leader: { fill: 'blue', stroke: 'blue', width: 1.5, ink: 'page' },
  waiting: { fill: 'band-1', stroke: 'amber', width: 1.5, dash: DASHED, ink: 'ink' },
  confirmed: { fill: 'band-2', stroke: 'green', width: 1.5, ink: 'ink' },
  paused: { fill: 'grid', stroke: 'edge', width: 2, dash: DASHED, ink: 'muted' },
  down: { fill: 'grid', stroke: 'bad', width: 2, dash: DASHED, ink: 'muted' },
  harm: { fill: 'bad-band', stroke: 'bad', width: 2, ink: 'ink' },
};

/** The colours that stand for no state: a strong `stroke`, and a pale `fill` to write on. */
export const IDENTITIES = [
  { stroke: 'plum', fill: 'band-3' },
  { stroke: 'cyan', fill: 'band-4' },
  { stroke: 'olive', fill: 'band-5' },
  { stroke: 'violet', fill: 'band-6' },
];

/**
 * The colours of the nth of several things, from 0. They repeat, so label each thing, too.
 * @type {(nth: number) => { stroke: string, fill: string }}
 */
export function identity(nth) {
  const count = IDENTITIES.length;

  return IDENTITIES[((nth % count) + count) % count];
}

/** The labels that name a state. @type {[RegExp, StateLook][]} */
const STATE_WORDS = [
  [/(^|: )alive$/, STATES.plain],
  [/(^|: )(starting|suspected|prepared|recovering|unknown)$/, STATES.waiting],
  [/(^|: )committed$/, STATES.confirmed],
  [/^paused$/, STATES.paused],
  [/^down$/, STATES.down],
  [/\b(dead|failed)\b/, STATES.harm],
];

/** The states of roles, by their colours in the trace viewer. @type {Record<string, StateLook>} */
const ROLE_STATES = {
  [LOOKS.roles.follower]: STATES.plain,
  [LOOKS.roles.leader]: STATES.leader,
  [LOOKS.roles.candidate]: STATES.waiting,
};

/**
 * The state that a role or a label names, such as "primary" or "Cairo: suspected", if any.
 * @type {(label: string) => StateLook | undefined}
 */
export function stateNamed(label) {
  if (Object.hasOwn(LOOKS.roles, label)) return ROLE_STATES[LOOKS.roles[label]];

  return STATE_WORDS.find(([words]) => words.test(label))?.[1];
}
