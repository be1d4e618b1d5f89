// Reports where each request and background task waits.
//
// A request has a pending `await` in each function of its call chain, and the innermost one is
// reported. Nothing can be asked once the program hangs, so every change is sent.

"use strict";

const { threadId } = require("node:worker_threads");
const { attempt, send } = require("./channel.cjs");
const { PROJECT } = require("./packages.cjs");
const { exported } = require("./stack.cjs");

/** @typedef {import("./stack.cjs").Frame} Frame */
/** @typedef {{ peer?: [string, number], isFinished: boolean }} Request */
/** @typedef {{ key: string, frames: Frame[], count: number }} Wait */
/**
 * The waits of one request, or of everything outside requests.
 * @typedef {{ request: Request, waits: Map<string, Wait>, sent: Map<string, string> }} Group
 */

const { nextTick } = process;
/** @type {Request} */
const BACKGROUND = { isFinished: true };

/** @type {WeakMap<Request, Group>} */
const groups = new WeakMap();
/** @type {WeakMap<object, { group: Group, wait: Wait }>} */
const pending = new WeakMap();
/** @type {Set<Group>} */
const changed = new Set();
let lastId = 0;

/**
 * @param {object} token Identifies the wait until its `end`.
 * @param {Frame[]} frames
 */
function begin(token, frames, request = BACKGROUND) {
  if (frames.length === 0) return;
  const group = groups.get(request) ?? { request, waits: new Map(), sent: new Map() };
  groups.set(request, group);
  // The key of a caller is a suffix of its callee's key.
  const key = frames.map((it) => `\n${it.file}:${it.line}`).join("");
  const wait = group.waits.get(key) ?? { key, frames, count: 0 };
  group.waits.set(key, wait);
  wait.count += 1;
  pending.set(token, { group, wait });
  schedule(group);
}

/** @param {object} token */
function end(token) {
  const { group, wait } = pending.get(token) ?? {};
  if (!group || !wait) return;
  pending.delete(token);
  if (--wait.count === 0) group.waits.delete(wait.key);
  schedule(group);
}

/**
 * Whatever outlasts the response becomes a background task.
 * @param {Request} request
 */
function finish(request) {
  request.isFinished = true;
  const group = groups.get(request);
  if (group) schedule(group);
}

/** @param {Group} group */
function schedule(group) {
  if (changed.size === 0) nextTick(flush);
  changed.add(group);
}

function flush() {
  for (const group of changed) attempt(() => report(group));
  changed.clear();
}

/** @param {Group} group */
function report({ request, waits, sent }) {
  const is_request = !request.isFinished;
  const all = [...waits.values()];
  const shown = is_request ? innermost(mainChain(all)).slice(-1) : innermost(all);
  const wanted = new Map(shown.map((it) => [`${is_request}${it.key}`, it.frames]));
  for (const [key, id] of sent) {
    if (wanted.delete(key)) continue;
    send({ type: "waiting", id, frames: [], is_request });
    sent.delete(key);
  }
  for (const [key, frames] of wanted) {
    const id = `${threadId}.${++lastId}`;
    send({ type: "waiting", id, frames: exported(frames), is_request });
    sent.set(key, id);
  }
}

/**
 * Leaves out the work that a request has started but does not wait for.
 * @param {Wait[]} all
 */
function mainChain(all) {
  const own = all.filter((it) => it.frames[0].owner === PROJECT);
  const waits = own.length ? own : all;
  const depth = Math.min(...waits.map((it) => it.frames.length));
  const outermost = waits.findLast((it) => it.frames.length === depth);
  return waits.filter((it) => outermost && it.key.endsWith(outermost.key));
}

/** @param {Wait[]} waits */
function innermost(waits) {
  return waits.filter((wait) => !waits.some((it) => it !== wait && it.key.endsWith(wait.key)));
}

module.exports = { begin, end, finish };
