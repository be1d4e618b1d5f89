// Carries each call's origin through the queues of database drivers.
//
// Intercepting `require` would miss ES modules and bundles. Instead, a driver's class is adapted
// when its first instance is created, which is visible because they are all event emitters.

"use strict";

const EventEmitter = require("node:events");
const { attempt } = require("./channel.cjs");
const { onOutgoing } = require("./http.cjs");
const nodeRedis = require("./node-redis.cjs");
const { NONE, current, originOf, remember, runAs } = require("./origin.cjs");
const { around, before } = require("./patch.cjs");
const postgresJs = require("./postgres-js.cjs");
const { writers } = require("./sockets.cjs");
const { caller } = require("./stack.cjs");
const waiting = require("./waiting.cjs");

/**
 * A class is recognized by its package and one of its methods.
 * @type {[string, string, (prototype: object, method: string) => void][]}
 */
const ADAPTERS = [
  ["pg", "submit", adaptQuery],
  ["pg-pool", "connect", adaptPool],
  ["mysql2", "start", adaptQuery],
  ["mysql2", "getConnection", adaptPool],
  ["ioredis", "sendCommand", adaptIoredis],
  ["@redis/client", "sendCommand", nodeRedis.adapt],
];

const seen = new WeakSet();
const queryClasses = new WeakSet();
/** The origin of the query that pg or mysql2 is writing. */
let submitted = NONE;
/**
 * The commands that ioredis has encoded since its last write.
 * @type {import("./sockets.cjs").Part[]}
 */
const encoded = [];

function install() {
  // This is undocumented, but `node:domain` also depends on it.
  around(EventEmitter, "init", (proceed, emitter) => {
    proceed();
    attempt(() => onEmitter(emitter));
  });
  for (const name of ["pg", "mysql2"]) {
    writers.set(name, (_, { length }) => [{ length, origin: submitted }]);
  }
  writers.set("ioredis", (_, { length }) => {
    const parts = encoded.splice(0);
    return parts.reduce((sum, it) => sum + it.length, 0) === length ? parts : [];
  });
  writers.set("@redis/client", nodeRedis.divide);
  writers.set("postgres", postgresJs.divide);
  postgresJs.install();
}

/** @param {any} emitter */
function onEmitter(emitter) {
  const prototype = Object.getPrototypeOf(emitter);
  if (isNew(prototype)) {
    for (const [owner, method, adapt] of ADAPTERS) {
      if (method in prototype && caller()?.owner === owner) adapt(prototype, method);
    }
  }
  if (queryClasses.has(prototype)) remember(emitter);
  if (emitter.constructor.name === "ClientRequest") onOutgoing(emitter);
}

/** @param {object} object */
function isNew(object) {
  return !seen.has(object) && Boolean(seen.add(object));
}

/**
 * A query writes itself once the previous one has finished.
 * @param {object} prototype
 * @param {string} method
 */
function adaptQuery(prototype, method) {
  queryClasses.add(prototype);
  around(prototype, method, (proceed, query) => {
    const previous = submitted;
    submitted = originOf(query);
    try {
      return runAs(submitted, proceed);
    } finally {
      submitted = previous;
    }
  });
}

/**
 * A pool runs a waiter's callback on the stack of whoever releases a connection.
 * @param {object} prototype
 * @param {string} method
 */
function adaptPool(prototype, method) {
  before(prototype, method, (_, args) => {
    const [callback] = args;
    if (typeof callback !== "function") return;
    const origin = current();
    waiting.begin(args, origin.frames, origin.request);
    args[0] = (/** @type {unknown[]} */ ...results) => {
      waiting.end(args);
      return runAs(origin, () => callback(...results));
    };
  });
}

/**
 * A command is encoded right before it is written, also in a pipeline or after a reconnect.
 * @param {object} prototype
 * @param {string} method
 */
function adaptIoredis(prototype, method) {
  before(prototype, method, (_, [command]) => {
    if (!isNew(command)) return;
    const origin = originOf(command.promise);
    around(command, "toWritable", (proceed) => {
      const data = proceed();
      attempt(() => encoded.push({ length: Buffer.byteLength(data), origin }));
      return data;
    });
  });
}

module.exports = { install };
