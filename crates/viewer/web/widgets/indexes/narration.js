/** Explains each kind of index, and the result of each request. */
import { FAST_MS, SLOW_MS, emailShard, problem, rowShard } from './model.js';

/** @import { Login, Mode, Result, SignUp } from './model.js' */
/** @typedef {[headline: string, detail: string]} Explanation */

export const GOALS = {
  'fan-out': 'Delay Ann’s login without slowing her own shard.',
  stale: 'Lock Fay out of her new account.',
  duplicate: 'Emails must be unique. Give Fay two accounts.',
};

/** @type {Record<Mode, Explanation>} */
export const INTRODUCTIONS = {
  local: ['Each shard indexes its own rows.',
    'The app knows which shard has an ID, but not which one has an email.'],
  async: ['The index is sharded by email.',
    'A sign-up saves the row, and the index entry follows in the background.'],
  transaction: ['The index is sharded by email.',
    'A sign-up saves the row and the index entry together, or neither of them.'],
};

/** @type {Explanation} */
export const CAUGHT_UP = ['The index has caught up.',
  'That usually takes a fraction of a second, but nothing guarantees it.'];

/** @type {(shard: number, isSlow: boolean) => Explanation} */
export const explainSpeed = (shard, isSlow) =>
  [`Shard ${shard + 1} takes ${isSlow ? SLOW_MS : FAST_MS} ms to respond.`, 'Send a request.'];

/** @param {string} email */
const nameOf = email => email[0].toUpperCase() + email.slice(1, -1);

/** @type {(result: Result, mode: Mode) => Explanation} */
export const explain = (result, mode) =>
  result.kind === 'login' ? explainLogin(result, mode) : explainSignUp(result, mode);

/** @type {(login: Login, mode: Mode) => Explanation} */
function explainLogin(login, mode) {
  const { email, found, stored, ms } = login;
  const name = nameOf(email);
  const owner = `shard ${emailShard(email) + 1}`;
  if (!stored.length) return ['No such user.', `That’s correct: ${name} hasn’t signed up yet.`];
  const home = `shard ${rowShard(stored[0].id) + 1}`;
  if (problem(login) === 'stale') {
    return [`“No such user”, but ${name} has signed up.`,
      `Her row is on ${home}, and her index entry hasn’t reached ${owner} yet.`];
  }
  if (problem(login) === 'fan-out') {
    return [`${name} waited ${ms} ms for a shard that had nothing.`,
      `Her row is on ${home}, but every login waits for all four.`];
  }
  if (found.length > 1) {
    return [`${name} has ${found.length} accounts.`, 'The app can’t tell which one she wants.'];
  }
  return [`Found ${name} in ${ms} ms.`, mode === 'local'
    ? `The app had to ask all four shards, although only ${home} had her.`
    : `Her email hashes to ${owner}, so the app asked no other shard for her ID.`];
}

/** @type {(signUp: SignUp, mode: Mode) => Explanation} */
function explainSignUp(signUp, mode) {
  const { email, created, stored, ms } = signUp;
  const name = nameOf(email);
  if (!created) return ['That email is taken.', 'A shard that already has it said no.'];
  const home = `Shard ${rowShard(created.id) + 1}`;
  if (problem(signUp) === 'duplicate') {
    return [`${name} has ${stored.length} accounts.`, mode === 'local'
      ? `${home} has a unique index on email, but that only covers its own rows.`
      : 'The app checked the index first, but her earlier entry is still on its way.'];
  }
  const details = {
    local: `${home} saved her row and her index entry in one local write.`,
    async: `The index had no such email. ${home} saved her row, and her entry is on its way.`,
    transaction: 'Two shards had to agree, and then commit. Either one can hold up a sign-up.',
  };
  return [`${name} signed up in ${ms} ms.`, details[mode]];
}
