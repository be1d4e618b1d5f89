/**
 * What happens in each scene, by the anchor of its heading in guide/src/preface.md. The scenes in
 * which the reader writes a rule get their runs from guide/rules. See docs/internals/story.md.
 */
import { ALICE, BOB, CROWD, LIMA, PARIS, REMEDY, TOKYO, nodeId, tell } from './cast.js';

/** @type {(customer: number, server: number) => string} */
const buys = (customer, server) => tell(customer, `buy 2 at ${nodeId(server)}`);

/** Only the script calls elections, and customers wait for as long as it takes. */
const STEERED = 'patience 1000; timeout-ms 100000';
/** Bob comes late enough for Tokyo to hear of Alice's ticket, unless the link is cut. */
const RACE = `${buys(ALICE, PARIS)}; wait 55ms; ${buys(BOB, TOKYO)}`;
const MISSED_SALE = `${buys(ALICE, PARIS)}; wait 30ms`;
const CRASH_BEFORE_REPAIR = 'crash n4; wait 30ms; expire Election of n6; wait 75ms';

/** @type {ScenePlan} */
const lostOrder = {
  servers: 1,
  remedies: REMEDY.none,
  lead: `${buys(ALICE, PARIS)}; wait 10ms`,
  cue: { message: [ALICE, PARIS] },
  steps: 'lose n1 n4; wait 165ms',
};

/** @type {ScenePlan} */
const lostServer = {
  servers: 1,
  remedies: REMEDY.requestId,
  setup: `${buys(ALICE, PARIS)}; wait 55ms`,
  cue: { node: PARIS },
  steps: `crash n4; wait 110ms; start n4; wait 50ms; ${tell(ALICE, 'look at n4')}; wait 55ms`,
};

/** @type {ScenePlan} */
const lostLink = {
  servers: 2,
  remedies: REMEDY.lamportClock,
  cue: { link: [PARIS, TOKYO] },
  steps: `cut n4 | n5; wait 40ms; ${RACE}; wait 100ms`,
};

/** @type {ScenePlan} */
const missedSale = {
  servers: 3,
  remedies: REMEDY.term,
  set: STEERED,
  setup: 'wait 30ms',
  lead: MISSED_SALE,
  cue: { message: [PARIS, LIMA] },
  steps: `lose n4 n6; wait 125ms; crash n4; wait 40ms; expire Election of n6; wait 75ms;
    ${buys(BOB, LIMA)}; wait 100ms`,
};

/** @type {ScenePlan} */
const staleLeader = {
  ...missedSale,
  remedies: REMEDY.log,
  lead: `${MISSED_SALE}; lose n4 n6; wait 60ms`,
  cue: { node: PARIS },
  steps: `${CRASH_BEFORE_REPAIR}; ${buys(BOB, LIMA)}; wait 130ms`,
};

/** @type {ScenePlan} */
const rush = {
  servers: 3,
  remedies: REMEDY.carefulVotes,
  set: 'patience 1000; work-ms 20; timeout-ms 200; tries 1',
  speed: 2.2,
  setup: 'wait 30ms',
  cue: { node: CROWD },
  steps: `${tell(CROWD, 'arrive')}; wait 230ms; ${buys(ALICE, PARIS)}; wait 265ms`,
};

/** The reader's button replays the same failure, with one more remedy. */
function remedy(/** @type {ScenePlan} */ failure, /** @type {number} */ remedies, changes = {}) {
  return { ...failure, cue: undefined, remedies, failure, ...changes };
}

/** @type {Record<string, ScenePlan | RulePlan>} */
export const SCENES = {
  'one-ticket': {
    servers: 1,
    remedies: REMEDY.none,
    cue: { node: ALICE },
    steps: `${buys(ALICE, PARIS)}; wait 50ms`,
  },
  silence: lostOrder,
  'try-again': remedy(lostOrder, REMEDY.retry),
  'another-silence': {
    servers: 1,
    remedies: REMEDY.retry,
    lead: `${buys(ALICE, PARIS)}; wait 30ms`,
    cue: { message: [PARIS, ALICE] },
    steps: 'lose n4 n1; wait 145ms',
  },
  'pay-once': { rule: 'tickets-repeat', poseMs: 130 },
  'one-server': lostServer,
  'two-servers': remedy(lostServer, REMEDY.copy, {
    servers: 2,
    hidesClocks: true,
    setup: '',
    lead: `wait 50ms; ${buys(ALICE, PARIS)}; wait 90ms`,
    steps: `crash n4; wait 80ms; ${tell(ALICE, 'look at n5')}; wait 55ms`,
  }),
  'two-clocks': {
    servers: 2,
    remedies: REMEDY.copy,
    cue: { clock: TOKYO },
    steps: `skew n5 -300ms; wait 60ms; ${buys(ALICE, PARIS)}; wait 80ms;
      ${tell(ALICE, 'refund 2 at n5')}; wait 55ms`,
  },
  'count-instead': { rule: 'tickets-clock', poseMs: 30 },
  'one-seat': lostLink,
  'one-seller': remedy(lostLink, REMEDY.leader),
  'is-paris-dead': {
    ...lostLink,
    remedies: REMEDY.takeover,
    lead: 'wait 86ms',
    steps: `cut n4 | n5; wait 330ms; ${RACE}; wait 55ms`,
  },
  'take-a-vote': { rule: 'tickets-majority', poseMs: 70 },
  'paris-returns': {
    servers: 3,
    remedies: REMEDY.majority,
    set: STEERED,
    setup: `cut n4 | n5 n6; ${buys(ALICE, PARIS)}; wait 60ms; expire Election of n5; wait 75ms;
      ${buys(BOB, TOKYO)}; wait 105ms`,
    cue: { link: [PARIS, LIMA] },
    steps: 'heal; cut n4 | n5; wait 10ms; expire Heartbeat of n4; wait 75ms',
  },
  'number-the-leaders': { rule: 'tickets-term', poseMs: 10 },
  'a-gap': missedSale,
  'number-the-sales': remedy(missedSale, REMEDY.log, { steps: `${missedSale.steps}; wait 40ms` }),
  'too-soon': staleLeader,
  'vote-carefully': remedy(staleLeader, REMEDY.carefulVotes, {
    setup: `wait 30ms; ${staleLeader.lead}`,
    showsOverlap: true,
    lead: 'wait 5ms',
    steps: `${CRASH_BEFORE_REPAIR}; expire Election of n5; wait 100ms; ${buys(BOB, TOKYO)};
      wait 130ms`,
  }),
  'look-what-you-built': {
    servers: 3,
    remedies: REMEDY.carefulVotes,
    seed: 1,
    speed: 1.3,
    setup: `${buys(ALICE, PARIS)}; wait 130ms`,
    cue: { node: PARIS },
    steps: `crash n4; wait 280ms; ${tell(BOB, 'buy 3 at n5')}; wait 110ms; start n4; wait 170ms`,
  },
  'a-crowd': rush,
  'say-no': remedy(rush, REMEDY.boundedQueue, { steps: `${rush.steps}; wait 40ms` }),
};

export const SANDBOX_START_MS = 150;

/** The last scene starts like this, and the reader makes all moves. @type {ScenePlan} */
export const SANDBOX = {
  servers: 3,
  remedies: REMEDY.boundedQueue,
  set: 'work-ms 20; timeout-ms 200',
  speed: 1.8,
  setup: `${tell(BOB, 'buy 4 at n4')}; wait ${SANDBOX_START_MS}ms`,
  steps: '',
};
