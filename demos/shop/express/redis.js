// A Redis client. If the connection breaks or times out, pending commands fail and it reconnects.

import { Redis } from "ioredis";

export const redis = new Redis(process.env.REDIS_URL ?? "redis://localhost", {
  connectTimeout: 1000,
  commandTimeout: 1000,
  socketTimeout: 1000,
  maxRetriesPerRequest: 0,
  retryStrategy: () => 200,
});

redis.on("error", (error) => console.error(`redis: ${error.message}`));
