// Invoices: they are numbered consecutively from 1, without gaps or duplicates.

import { randomBytes } from "node:crypto";
import { setTimeout as sleep } from "node:timers/promises";
import { db } from "../db.js";
import { redis } from "../redis.js";
import { app, serve } from "../serve.js";

const EXPIRY_MS = 500;

app.put("/invoices/:id", async (request, response) => {
  const owner = await lock();
  const number = await issue(request.params.id).finally(() => unlock(owner));
  response.json({ number });
});

/**
 * Returns the invoice's number. A retry gets the same number.
 * @param {string} id
 */
async function issue(id) {
  //| // TODO: the lock may expire between any two lines.
  // Take a new fencing token before reading, so that earlier lock holders can't write. //<
  const claim = await db.query("update fence set latest = latest + 1 returning latest"); //<
  const { rows } = await db.query(
    `select max(number) filter (where id = $1) as issued, coalesce(max(number), 0) + 1 as next
     from invoices`,
    [id],
  );
  const { issued, next } = rows[0];
  if (issued !== null) return issued;
  //| await db.query("insert into invoices values ($1, $2)", [id, next]);
  //<
  // "for share" makes the next holder wait for this insert, so that it sees the number.
  const inserted = await db.query(
    "insert into invoices select $1, $2 from fence where latest = $3 for share",
    [id, next, claim.rows[0].latest],
  );
  if (inserted.rowCount === 0) throw new Error("the lock has expired");
  //>
  return next;
}

/** Acquires the lock, and returns a random ID that identifies its owner. */
async function lock() {
  const owner = randomBytes(6).toString("hex");
  for (let attempt = 0; attempt < 30; attempt++) {
    if (await redis.set("lock", owner, "PX", EXPIRY_MS, "NX")) return owner;
    await sleep(25);
  }
  throw new Error("the lock is busy");
}

/**
 * Releases the lock if we still own it. If this fails, the lock expires by itself.
 * @param {string} owner
 */
async function unlock(owner) {
  const script = "if redis.call('get', KEYS[1]) == ARGV[1] then redis.call('del', KEYS[1]) end";
  await redis.eval(script, 1, "lock", owner).catch(() => {});
}

serve();
