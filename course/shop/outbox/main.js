// Orders and their events: the warehouse sends one parcel for each order.

import { setTimeout as sleep } from "node:timers/promises";
//| import { pool, transaction } from "../db.js";
import { db, pool, transaction } from "../db.js"; //<
import { redis } from "../redis.js";
import { app, serve } from "../serve.js";

// The shop's side: its database, and the stream "orders" in Redis.

app.put("/orders/:id", async (request, response) => {
  const { id } = request.params;
  //| const isNew = await transaction(async (tx) => {
  await transaction(async (tx) => { //<
    const inserted = await tx.query("insert into orders values ($1) on conflict do nothing", [id]);
    //| return inserted.rowCount === 1;
    if (inserted.rowCount === 1) await tx.query("insert into outbox values ($1)", [id]); //<
  });
  //| // TODO: the process may crash here.
  //| if (isNew) await publish(id);
  response.json({});
});

/** Runs four times a second on each instance. */
async function relay() {
  //| // TODO: publish any pending events. "../db.js" exports the shop's pool as `db`.
  //<
  const { rows } = await db.query("select order_id from outbox limit 100");
  for (const { order_id } of rows) {
    await publish(order_id);
    // An event leaves the outbox only after Redis has confirmed it.
    await db.query("delete from outbox where order_id = $1", [order_id]);
  }
  //>
}

/** @param {string} order */
async function publish(order) {
  await redis.xadd("orders", "*", "order", order);
}

// The warehouse's side. It only learns about orders from the stream.

const warehouse = pool(process.env.WAREHOUSE_URL);

/** Runs four times a second on each instance. */
async function consume() {
  for (const { event, order } of await receive()) {
    //| // TODO: the process may crash at any point, and an order may be delivered twice.
    //| await acknowledge(event);
    //| await warehouse.query("insert into parcels values ($1)", [order]);
    await warehouse.query("insert into parcels values ($1) on conflict do nothing", [order]); //<
    await acknowledge(event); //<
  }
}

/** Returns this instance's unacknowledged events, or new events if there are none. */
async function receive() {
  for (const from of ["0", ">"]) {
    const name = String(process.env.NAME);
    const streams = /** @type {[string, [string, string[]][]][] | null} */ (
      await redis.xreadgroup("GROUP", "warehouse", name, "STREAMS", "orders", from)
    );
    const events = streams?.[0][1] ?? [];
    if (events.length > 0) return events.map(([event, fields]) => ({ event, order: fields[1] }));
  }
  return [];
}

/** @param {string} event */
async function acknowledge(event) {
  await redis.xack("orders", "warehouse", event);
}

/** @param {() => Promise<void>} work */
async function repeat(work) {
  for (;;) {
    await sleep(250);
    await work().catch((error) => console.log(error.message));
  }
}

serve();
repeat(relay);
repeat(consume);
