// A client for third-party JSON APIs.

import http from "node:http";
import { json } from "node:stream/consumers";

/**
 * Returns the response whatever its status. Throws if none arrives within two seconds.
 * @param {string} method
 * @param {string} url
 * @param {object} [body]
 * @param {Record<string, string>} [headers]
 * @returns {Promise<{ status: number, body: any }>}
 */
export function call(method, url, body, headers = {}) {
  return new Promise((resolve, reject) => {
    const options = { method, headers: { "Content-Type": "application/json", ...headers } };
    const request = http.request(url, { ...options, timeout: 2000 }, (response) => {
      json(response).then((body) => resolve({ status: response.statusCode ?? 0, body }), reject);
    });
    request.on("timeout", () => request.destroy(new Error("the request timed out")));
    request.on("error", reject).end(JSON.stringify(body));
  });
}
