// Adds each order to a set in Redis database 1.

const { logError } = require("../shared/log");
const { serve } = require("../shared/server");

/** @type {any} The type declarations of current releases don't describe this one. */
const Redis = require("ioredis");

const db = new Redis({
  host: process.env.REDIS_HOST,
  port: Number(process.env.REDIS_PORT),
  db: 1,
});
db.on("error", logError);

serve(async (order) => {
  await db.sadd("orders", order);
});
