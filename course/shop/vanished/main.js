// Orders and shopping carts.

import pg from "pg";
import { Refusal } from "../refusal.js";
import { app, serve } from "../serve.js";

const reads = createPool();
const writes = createPool();
//<
// These commits wait for the standby. They have their own pool, so that they can't use up the
// carts' connections while it is unreachable.
const durableWrites = createPool({ options: "-c synchronous_commit=on" });
//>

app.put("/orders/:id", async (request, response) => {
  //| const insert = "insert into orders (id, item) values ($1, $2) on conflict do nothing";
  //<
  // A retry has to write too, because a commit without a write doesn't wait for the standby. After
  // a restart, the primary can show an order that the standby never received.
  const insert = `insert into orders (id, item) values ($1, $2)
                  on conflict (id) do update set item = orders.item`;
  //>
  //| await query(writes, insert, [request.params.id, request.body.item]);
  await query(durableWrites, insert, [request.params.id, request.body.item]); //<
  response.json({});
});

app.delete("/orders/:id", async (request, response) => {
  const update = "update orders set status = 'cancelled' where id = $1 returning status";
  //| response.json(found(await query(writes, update, [request.params.id])));
  response.json(found(await query(durableWrites, update, [request.params.id]))); //<
});

app.get("/orders/:id", async (request, response) => {
  const select = "select status from orders where id = $1";
  response.json(found(await query(reads, select, [request.params.id])));
});

app.put("/carts/:id", async (request, response) => {
  const upsert = "insert into carts values ($1, $2) on conflict (id) do update set item = $2";
  await query(writes, upsert, [request.params.id, request.body.item]);
  response.json({});
});

app.get("/carts/:id", async (request, response) => {
  const select = "select item from carts where id = $1";
  response.json(found(await query(reads, select, [request.params.id])));
});

/** @param {pg.PoolConfig} settings See https://node-postgres.com/apis/pool. */
function createPool(settings = {}) {
  const pool = new pg.Pool({
    connectionString: process.env.DATABASE_URL,
    max: 4,
    connectionTimeoutMillis: 2000,
    query_timeout: 2000,
    // A connection to a former primary may never report an error, so replace them all regularly. //<
    maxLifetimeSeconds: 5, //<
    ...settings,
  });
  pool.on("connect", (client) => client.on("error", (error) => console.log(error.message)));
  return pool.on("error", () => {});
}

/**
 * @param {pg.Pool} pool
 * @param {string} sql
 * @param {unknown[]} values
 */
async function query(pool, sql, values) {
  //| const client = await pool.connect();
  //| try {
  //|   return (await client.query(sql, values)).rows;
  //| } finally {
  //|   client.release();
  //| }
  // pool.query closes the connection after an error. //<
  return (await pool.query(sql, values)).rows; //<
}

/** @param {object[]} rows */
function found(rows) {
  if (rows.length === 0) throw new Refusal(404, "not found");
  return rows[0];
}

serve();
