// Tracks on behalf of which line and which request the current code runs.
//
// By the time that a driver writes a query, the user's code has usually left the stack. So each
// promise and timer remembers its origin, and its callback inherits that. Sockets do not, because
// requests share them. An untested package ends the chain: its own frames become the origin, and
// splitbrain drops them unless that package is the application.

"use strict";

const { createHook, executionAsyncResource } = require("node:async_hooks");
const { promiseHooks } = require("node:v8");
const { attempt, checkForResume, frozen, isStopped } = require("./channel.cjs");
const { returnLine } = require("./functions.cjs");
const { PROJECT, UNKNOWN, isTransparent } = require("./packages.cjs");
const { FRAMES_MAX, capture, detached } = require("./stack.cjs");
const waiting = require("./waiting.cjs");

/** @typedef {import("./stack.cjs").Frame} Frame */
/**
 * @typedef {object} Origin
 * @property {Frame[]} frames They all have the same owner.
 * @property {waiting.Request} [request]
 * @property {boolean} [isCertain] Whether no untested package can have mixed up the requests.
 */

/** @type {Origin} */
const NONE = { frames: [] };
const CALLBACKS = new Set(["Immediate", "Microtask", "TickObject", "Timeout"]);

/** @type {WeakMap<object, Origin>} */
const origins = new WeakMap();
/** @type {Map<Frame, Frame | undefined>} */
const returns = new Map();
/** @type {Origin | undefined} */
let bound;
let isBusy = false;

function install() {
  createHook({
    init(_id, type, _trigger, resource) {
      if (CALLBACKS.has(type)) observe(() => remember(resource));
    },
  }).enable();
  promiseHooks.createHook({
    init: (promise, parent) => observe(() => onPromise(promise, parent)),
    before: (promise) => observe(() => waiting.end(promise)),
    settled: (promise) => observe(() => waiting.end(promise)),
  });
}

/**
 * Ignores the promises and callbacks that the hook itself creates.
 * @param {() => void} work
 */
function observe(work) {
  if (isBusy || isStopped()) return;
  isBusy = true;
  try {
    work();
  } catch {
    // An error in an async hook would end the process.
  }
  isBusy = false;
}

/**
 * @param {Promise<unknown>} promise
 * @param {Promise<unknown> | undefined} parent Is set for `await` and `then`.
 */
function onPromise(promise, parent) {
  const stack = capture();
  const origin = derive(stack);
  const creator = stack.find((it) => !/^node:internal\/|^then$/.test(it.file || it.function));
  const isDirect = creator && creator === origin.frames[0];
  origins.set(promise, isDirect && !parent ? atReturn(origin) : origin);
  if (isDirect && parent) waiting.begin(promise, origin.frames, origin.request);
}

/**
 * If an async function returns a query builder, the query runs on behalf of the function's own
 * promise. That is created in the function's header, and no hook is called at the `return`.
 * @param {Origin} origin
 * @returns {Origin}
 */
function atReturn(origin) {
  const [header, ...callers] = origin.frames;
  if (!returns.has(header)) {
    const line = header.owner === PROJECT && frozen(() => returnLine(header));
    returns.set(header, line ? { ...header, line } : undefined);
  }
  const frame = returns.get(header);
  return { ...origin, frames: frame ? [frame, ...callers] : [] };
}

/** @param {object} object */
function remember(object) {
  origins.set(object, current());
}

/** @param {object} object A promise, or something that was passed to `remember`. */
function originOf(object) {
  return origins.get(object) ?? NONE;
}

function current() {
  attempt(checkForResume);
  if (isStopped()) return NONE;
  return attempt(() => derive(capture())) ?? NONE;
}

/**
 * @param {Frame[]} stack
 * @returns {Origin}
 */
function derive(stack) {
  const inherited = bound ?? originOf(executionAsyncResource());
  const frames = stack.filter((it) => !isTransparent(it.owner));
  if (frames.length === 0) return inherited;
  const { owner } = frames[0];
  const isResumed = inherited.frames[0]?.functionId === frames.at(-1)?.functionId;
  const all = [...frames, ...inherited.frames.slice(isResumed ? 1 : 0)];
  // A framework may call the user's code, but what that code calls could be a queue.
  const called = all.slice(0, all.findLastIndex((it) => it.owner === PROJECT) + 1);
  const isDirect = frames.every((it) => it.owner === owner);
  const kept = (isDirect ? all : frames).filter((it) => it.owner === owner && owner !== UNKNOWN);
  return {
    // A function that keeps scheduling itself would otherwise fill the stack.
    frames: [...new Set(kept)].slice(0, FRAMES_MAX),
    request: inherited.request,
    isCertain: inherited.isCertain && called.every((it) => it.owner === PROJECT),
  };
}

/**
 * Runs `work` on behalf of `origin`, whoever is on the stack.
 * @template T
 * @param {Origin} origin
 * @param {() => T} work
 */
function runAs(origin, work) {
  const previous = bound;
  bound = origin;
  try {
    return detached(work);
  } finally {
    bound = previous;
  }
}

/**
 * What is known about a call that has one of these origins.
 * @param {Origin[]} candidates
 * @returns {Origin}
 */
function common(candidates) {
  const [first = NONE, ...others] = candidates;
  const end = first.frames.findIndex((frame, at) => others.some((it) => it.frames[at] !== frame));
  return {
    frames: end < 0 ? first.frames : first.frames.slice(0, end),
    request: first.request,
    isCertain: candidates.every((it) => it.isCertain && it.request === first.request),
  };
}

module.exports = { NONE, common, current, install, originOf, remember, runAs };
