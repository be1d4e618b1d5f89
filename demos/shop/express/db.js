// A PostgreSQL pool. Every call has a timeout, and a connection is discarded after an error.

import pg from "pg";

export const db = pool(process.env.DATABASE_URL);

/** @param {string | undefined} url */
export function pool(url) {
  const connections = new pg.Pool({
    connectionString: url,
    max: 4,
    connectionTimeoutMillis: 3000,
    query_timeout: 3000,
    // These server-side timeouts release an instance's row locks if it stops responding.
    statement_timeout: 2000,
    idle_in_transaction_session_timeout: 2000,
  });
  // An unhandled error event would crash the process. The pool only listens to idle connections, so
  // each one needs its own listener. The pool's error events are duplicates, and can be ignored.
  connections.on("connect", (client) => {
    client.on("error", (error) => console.error(`postgres: ${error.message}`));
  });
  return connections.on("error", () => {});
}

/**
 * Runs `work` in a transaction. If the commit throws, it may still have taken effect.
 * @template T
 * @param {(tx: pg.PoolClient) => Promise<T>} work
 * @param {pg.Pool} where
 */
export async function transaction(work, where = db) {
  const tx = await where.connect();
  try {
    await tx.query("begin");
    const result = await work(tx);
    await tx.query("commit");
    tx.release();
    return result;
  } catch (error) {
    // Closing the connection rolls back without waiting for a server that may be down.
    tx.release(true);
    throw error;
  }
}
