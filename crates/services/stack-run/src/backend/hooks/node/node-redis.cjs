// Attributes the commands of node-redis.
//
// Its queue is private, so each command on the wire is compared with the unfinished calls.

"use strict";

const { attempt } = require("./channel.cjs");
const { NONE, common, current } = require("./origin.cjs");
const { around } = require("./patch.cjs");

/** @typedef {{ name: string, words: string[], origin: import("./origin.cjs").Origin }} Command */

/** Keeps a huge pipeline from taking quadratic time. */
const PENDING_MAX = 1000;

/** @type {Set<Command>} */
const pending = new Set();
/**
 * A command with binary arguments takes several writes.
 * @type {WeakMap<object, Buffer>}
 */
const incomplete = new WeakMap();

/** @param {any} prototype */
function adapt(prototype) {
  /** @param {{ args: unknown[] }[]} commands */
  const batch = (commands) => commands.map((it) => it.args);
  /** @param {{ args: unknown[] }[]} commands */
  const transaction = (commands) => [["MULTI"], ...batch(commands), ["EXEC"]];
  track(prototype, "sendCommand", ([words]) => [words]);
  track(prototype, "_executePipeline", ([commands]) => batch(commands));
  track(prototype, "_executeMulti", ([commands]) => transaction(commands));
  if (!("multiExecutor" in prototype)) return;
  // In version 4, methods such as `HSET` and its alias `hSet` bypass `sendCommand`.
  track(prototype, "multiExecutor", ([commands, , id]) => (id ? transaction : batch)(commands));
  for (const method in prototype) {
    const names = [method, method.replace(/[A-Z]/g, "_$&")].map((it) => it.toUpperCase());
    const name = names.find((it) => it in prototype)?.split("_")[0];
    if (name) track(prototype, method, (args) => [[name, ...args]]);
  }
}

/**
 * @param {object} prototype
 * @param {string} method
 * @param {(args: any[]) => unknown[][]} commandsOf
 */
function track(prototype, method, commandsOf) {
  around(prototype, method, (proceed, _, args) => {
    const origin = current();
    /** @param {unknown[]} command */
    const describe = ([name, ...rest]) => {
      const words = rest.filter((it) => typeof it === "string");
      return { name: String(name).toUpperCase(), words, origin };
    };
    const commands = attempt(() => commandsOf(args).map(describe)) ?? [];
    commands.forEach((it) => pending.add(it));
    const forget = () => commands.forEach((it) => pending.delete(it));
    let result;
    try {
      result = proceed();
      // Returning the new promise keeps an unhandled rejection unhandled.
      return result instanceof Promise ? result.finally(forget) : result;
    } finally {
      if (!(result instanceof Promise)) forget();
    }
  });
}

/** @type {import("./sockets.cjs").Writer} */
function divide(socket, bytes) {
  const all = Buffer.concat([incomplete.get(socket) ?? Buffer.alloc(0), bytes]);
  const parts = [];
  let start = 0;
  for (let command; (command = parse(all, start)); start = command.end) {
    const length = command.end - Math.max(start, all.length - bytes.length);
    parts.push({ length, origin: match(command.words) });
  }
  incomplete.set(socket, all.subarray(start));
  return parts;
}

/**
 * Reads an array of bulk strings, if it is complete.
 * @param {Buffer} bytes
 * @param {number} at
 */
function parse(bytes, at) {
  const header = () => {
    const [start, end] = [at + 1, bytes.indexOf("\r\n", at)];
    at = end + 2;
    return end < 0 ? NaN : Number(bytes.toString("latin1", start, end));
  };
  const words = [];
  for (let count = header(); count > 0; count--) {
    const length = header();
    if (!(length >= 0 && at + length + 2 <= bytes.length)) return undefined;
    words.push(bytes.toString("utf8", at, at + length));
    at += length + 2;
  }
  return words.length ? { words, end: at } : undefined;
}

/** @param {string[]} command */
function match([name, ...rest]) {
  if (pending.size > PENDING_MAX) return NONE;
  const words = new Set(rest);
  const matches = [...pending].filter(
    (it) => it.name === name.toUpperCase() && it.words.every((word) => words.has(word)),
  );
  if (matches.length === 1) pending.delete(matches[0]);
  return common(matches.map((it) => it.origin));
}

module.exports = { adapt, divide };
