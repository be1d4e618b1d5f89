// Listings for "Sagas and durable execution".

import { db } from "./db.js";

/** A definite "no", such as a sold-out concert. A timeout is not one. */
export class Declined extends Error {}

/**
 * @param {number} run @param {number} position @param {string} name
 * @param {() => Promise<string>} action
 */
export async function step(run, position, name, action) {
  const find = `SELECT name, result, status FROM history
                WHERE run = $1 AND step = $2`;
  let [saved] = (await db.query(find, [run, position])).rows;
  if (saved) {
    if (saved.name !== name) throw new Error("the workflow has changed");
  } else {
    try {
      saved = { result: await action(), status: "done" };
    } catch (error) {
      if (!(error instanceof Declined)) throw error; // We don't know yet.
      saved = { result: error.message, status: "declined" };
    }
    const save = "INSERT INTO history VALUES ($1, $2, $3, $4, $5)";
    await db.query(save, [run, position, name, saved.result, saved.status]);
  }
  if (saved.status === "declined") throw new Declined(saved.result);
  return saved.result;
}
