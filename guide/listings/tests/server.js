// Calls the JavaScript listings the way their lessons do. server.rs has the same routes.

import { randomUUID } from "node:crypto";
import { createServer } from "node:http";
import * as caching from "../caching.js";
import { db } from "../db.js";
import * as idempotency from "../idempotency.js";
import * as queues from "../queues.js";
import * as races from "../races.js";
import { redis } from "../redis.js";
import * as replicas from "../replicas.js";
import * as requests from "../requests.js";
import { Declined, step } from "../workflows.js";

const breaker = { failures: 0, nextTry: 0 };
const bank = { charge: (/** @type {string} */ key) => value("SELECT bank_charge($1)", key) };

/** @type {Record<string, (id: number) => Promise<unknown>>} */
const routes = {
  charge: async (id) => requireOutcome(await idempotency.chargeOnce(`${id}`, 1)),
  pay: async (id) => requireOutcome(await idempotency.pay(bank, `${id}`, 1)),

  async ticket(id) {
    const response = await idempotency.once(`${id}`, "ticket", async (tx) => {
      await tx.query("INSERT INTO tickets VALUES ($1)", [id]);
      return [201, "booked"];
    });
    requireOutcome(response);
  },

  // Requests that arrive together belong to the same buyer.
  buy: async () => requireOutcome(await races.orderWithRetries(`${Math.floor(Date.now() / 50)}`)),

  async move() {
    const user = await value("SELECT nextval('next_user')::int");
    const version = await replicas.saveCity(user, "Rome");
    await check((await replicas.loadCity(user, version)) === "Rome", "stale city");
  },

  order: queues.placeOrder,

  async deliver() {
    await queues.relay();
    // Unacknowledged entries come first, and then new ones.
    for (const from of ["0", ">"]) {
      const streams = /** @type {[string, [string, string[]][]][] | null} */ (
        await redis.xreadgroup("GROUP", "warehouse", "app", "STREAMS", "orders", from)
      );
      for (const [entry, fields] of streams?.[0][1] ?? []) await queues.ship(entry, +fields[1]);
    }
  },

  async invoice() {
    const owner = randomUUID();
    if (!(await redis.set("lock", owner, "PX", 100, "NX"))) return;
    await caching.issueInvoice(owner);
    await check(!(await caching.unlock("stranger")), "released another holder's lock");
    await caching.unlock(owner);
  },

  async raise() {
    const price = await value("UPDATE concerts SET price = price + 1 RETURNING price");
    await redis.del("price:7");
    await db.query("UPDATE concerts SET invalidated = greatest(invalidated, $1)", [price]);
  },

  async price() {
    const price = await value("SELECT invalidated FROM concerts");
    await check(Number(await caching.leasedPrice()) >= price, "stale price");
  },

  limit: (id) => requests.isAllowedAtomic(`calls:${id}`),

  async rating() {
    await db.query("SELECT name FROM concerts");
    const start = performance.now();
    const isOpen = breaker.failures >= 2 && start + 500 < breaker.nextTry;
    const rating = await requests.guardedRating(breaker, `http://${process.env.REVIEWS}/rating`);
    await check(performance.now() - start < 1500, "slow page");
    await check(!isOpen || rating === null, "called through an open breaker");
    // This makes splitbrain check that the breaker closes again.
    if (rating === null) throw new Error("no rating");
  },

  async checkout(id) {
    const run = (/** @type {number} */ position, /** @type {string} */ name) =>
      step(id, position, name, async () => {
        if (!(await value(`SELECT ${name}($1)`, id))) throw new Declined("sold out");
        return "ok";
      });
    await run(1, "charge");
    try {
      await run(2, "book");
    } catch (error) {
      if (!(error instanceof Declined)) throw error;
      return run(3, "refund");
    }
    return run(3, "confirm");
  },

  async browse(id) {
    await db.query("INSERT INTO orders (id, item) VALUES ($1, 'Tosca')", [id]);
    await db.query({ name: "prepared", text: "SELECT id, item FROM orders LIMIT 1" });
  },
};

/** Returns a query's only value. @param {string} text @param {unknown[]} values */
async function value(text, ...values) {
  return (await db.query({ text, values, rowMode: "array" })).rows[0][0];
}

/** Saves a broken promise for the checks. @param {boolean} holds @param {string} violation */
async function check(holds, violation) {
  if (!holds) await db.query("INSERT INTO violations VALUES ($1)", [violation]);
}

/** Makes the client retry if the outcome is still unknown. @param {unknown[]} response */
function requireOutcome([status, body]) {
  if (Number(status) >= 500) throw new Error(String(body));
}

createServer(async (request, response) => {
  const [, route, id] = String(request.url).split("/");
  try {
    await routes[route](Number(id));
  } catch (error) {
    console.error(String(error));
    response.statusCode = 500;
  }
  response.end();
}).listen(Number(process.env.PORT));
