// Attributes the queries of postgres.js.
//
// Its connections are closures that batch their writes, so each statement on the wire is compared
// with the unfinished queries. A query is a promise, and gets its connection's `state` when sent.

"use strict";

const { promiseHooks } = require("node:v8");
const { attempt } = require("./channel.cjs");
const { NONE, common, originOf } = require("./origin.cjs");
const { before } = require("./patch.cjs");
const { caller } = require("./stack.cjs");

/**
 * Version 3 has `string`, and version 4 has `built`.
 * @typedef {object} Query
 * @property {string[]} strings
 * @property {unknown[]} args
 * @property {object | null} state
 * @property {string} [string]
 * @property {{ text: string } | null} [built]
 */
/** @typedef {{ statements: Map<string, string>, state?: object | null }} Connection */

/** Keeps a huge pipeline from taking quadratic time. */
const PENDING_MAX = 1000;

/** @type {Set<Query>} */
const pending = new Set();
/** @type {WeakMap<object, Connection>} */
const connections = new WeakMap();

function install() {
  const seen = new WeakSet([Promise.prototype]);
  /** @param {any} prototype */
  const adapt = (prototype) => {
    if (seen.has(prototype)) return;
    seen.add(prototype);
    if (caller()?.owner !== "postgres") return;
    before(prototype, "handle", (query) => query.executed || pending.add(query));
  };
  promiseHooks.createHook({
    init: (promise) => attempt(() => adapt(Object.getPrototypeOf(promise))),
    settled: (/** @type {any} */ promise) => pending.delete(promise),
  });
}

/** @type {import("./sockets.cjs").Writer} */
function divide(socket, bytes) {
  const connection = connections.get(socket) ?? { statements: new Map() };
  connections.set(socket, connection);
  const parts = [];
  let origin = NONE;
  // The startup message has no type, and begins with a zero.
  for (let rest = bytes; rest[0];) {
    const [type, length] = [String.fromCharCode(rest[0]), rest.readUInt32BE(1) + 1];
    const body = rest.toString("utf8", 5, length);
    const [first, second] = body.split("\0", 2);
    if (type === "Q") origin = match(connection, first);
    if (type === "B") origin = match(connection, connection.statements.get(second), body);
    if (type === "P") {
      connection.statements.set(first, second);
      origin = match(connection, second);
    }
    parts.push({ length, origin });
    rest = rest.subarray(length);
  }
  return parts;
}

/**
 * @param {Connection} connection
 * @param {string | undefined} text
 * @param {string} [parameters] The body of a Bind message.
 */
function match(connection, text, parameters) {
  if (pending.size > PENDING_MAX) return NONE;
  const matches = [...pending].filter((it) => {
    const isHere = it.state && it.state === (connection.state ?? it.state);
    return isHere && (it.string ?? it.built?.text ?? it.strings[0]) === text;
  });
  if (matches.length === 1) connection.state = matches[0].state;
  // Escapes, times and the like may be rewritten on their way, so they rule nothing out.
  /** @param {unknown} value */
  const isAbsent = (value) =>
    typeof value === "string" && /^[a-z_][\w @.:-]*$/i.test(value) && !parameters?.includes(value);
  const remaining = matches.filter((it) => !parameters || !it.args.some(isAbsent));
  return common((remaining.length ? remaining : matches).map(originOf));
}

module.exports = { divide, install };
