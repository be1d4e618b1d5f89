// Captures the synchronous stack, with source maps applied.

"use strict";

const { runInNewContext } = require("node:vm");
const { frozen } = require("./channel.cjs");
const { functionName } = require("./functions.cjs");
const { hashOf } = require("./inspector.cjs");
const { HOOK, NODE, PROJECT } = require("./packages.cjs");
const { locatorOf } = require("./sources.cjs");

/** @typedef {import("./sources.cjs").Place & { function: string, functionId: string }} Frame */

const FRAMES_MAX = 64;

/**
 * Another context has its own `Error`, so the program's settings are neither used nor changed.
 * @type {(above: Function) => NodeJS.CallSite[]}
 */
const callSites = runInNewContext(`
  const { captureStackTrace } = Error;
  Error.stackTraceLimit = ${FRAMES_MAX};
  Error.prepareStackTrace = (_, sites) => sites;
  (above) => {
    const holder = {};
    captureStackTrace(holder, above);
    return holder.stack;
  }`);
/** @type {Map<string, Map<number | string | null, Frame>>} */
const cache = new Map();

/** The frames since the last `detached`, innermost first and without the hook's own. */
function capture() {
  const frames = [];
  for (const site of callSites(capture)) {
    if (site.isAsync()) break;
    const frame = frameOf(site);
    if (frame.owner !== HOOK) frames.push(frame);
    else if (frame.function === detached.name) break;
  }
  return frames;
}

/**
 * Runs `work` as if the stack were empty.
 * @template T
 * @param {() => T} work
 */
function detached(work) {
  return work();
}

/** The innermost frame that does not belong to Node.js. */
function caller() {
  return capture().find((it) => it.owner !== NODE);
}

/** @param {NodeJS.CallSite} site */
function frameOf(site) {
  const script = site.getFileName() ?? "";
  const key = script ? site.getPosition() : site.getFunctionName();
  let frames = cache.get(script);
  if (!frames) cache.set(script, (frames = new Map()));
  let frame = frames.get(key);
  if (!frame) frames.set(key, (frame = frozen(() => describe(site, script))));
  return frame;
}

/**
 * @param {NodeJS.CallSite} site
 * @param {string} script
 * @returns {Frame}
 */
function describe(site, script) {
  const locate = locatorOf(script, () => site.getScriptHash?.() ?? hashOf(script));
  const place = locate(site.getLineNumber() ?? 0, site.getColumnNumber() ?? 0);
  const [line, column] = [site.getEnclosingLineNumber() ?? 0, site.getEnclosingColumnNumber() ?? 0];
  let name = site.getFunctionName() ?? "";
  const isTopLevel = !name && line === 1 && column === 1;
  if (place.owner === PROJECT && !isTopLevel) {
    const start = locate(line, column);
    name = functionName(start.file === place.file ? start : place, name);
  }
  return { ...place, function: name, functionId: `${script}:${line}:${column}` };
}

/**
 * The fields that splitbrain reads.
 * @param {Frame[]} frames
 */
function exported(frames) {
  return frames.map((it) => ({ file: it.file, line: it.line, function: it.function }));
}

module.exports = { FRAMES_MAX, caller, capture, detached, exported };
