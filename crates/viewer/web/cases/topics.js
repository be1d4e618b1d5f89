/** The topics of the cases. A round's code depends on their order, so it must never change. */

/** @type {Record<string, string>} */
export const TOPICS = {
  timeouts: 'A timeout proves nothing',
  'request-ids': 'Give each request an ID',
  'old-numbers': 'Reject old numbers',
  majorities: 'Majorities overlap',
  log: 'Agree on one log',
  queues: 'Bound every queue',
  load: 'High load',
  decentralized: 'Decentralized systems',
};
