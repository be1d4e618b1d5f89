// The HTTP server that all shop exercises share.

import express from "express";
import { Refusal } from "./refusal.js";

export const app = express().set("etag", false).use(express.json());

/** Serves the routes of `app` on $PORT. */
export function serve() {
  app.use(handleError).listen(Number(process.env.PORT), "127.0.0.1", (error) => {
    if (error) throw error;
  });
}

/**
 * Any error except a `Refusal` becomes a 503, and the request may or may not have taken effect.
 * @param {Error} error
 * @param {express.Request} _request
 * @param {express.Response} response
 * @param {express.NextFunction} _next
 */
function handleError(error, _request, response, _next) {
  response.status(error instanceof Refusal ? error.status : 503).json({ error: error.message });
}
