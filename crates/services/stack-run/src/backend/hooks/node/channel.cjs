// The descriptor that leads to splitbrain. Using it takes no simulated time.

"use strict";

const { readSync, writeSync } = require("node:fs");

const DESCRIPTOR = 1999999;
const LINE_BYTES_MAX = 1 << 16;

let isFrozen = false;
let hasStopped = false;

/** Whether splitbrain has seen enough. */
const isStopped = () => hasStopped;

/** @param {{ type: string, [field: string]: unknown }} message */
function send(message) {
  hasStopped = writeSync(DESCRIPTOR, `${JSON.stringify(message)}\n`) === 0;
}

/** Finds out whether splitbrain wants to observe again. Without a freeze, a thaw does nothing. */
function checkForResume() {
  if (hasStopped && !isFrozen) send({ type: "thaw" });
}

/**
 * Runs `work` while the simulated clock stands still.
 * @template T
 * @param {() => T} work
 */
function frozen(work) {
  if (isFrozen || hasStopped) return work();
  send({ type: "freeze" });
  isFrozen = true;
  try {
    return work();
  } finally {
    isFrozen = false;
    send({ type: "thaw" });
  }
}

/** The next line that the user types, or nothing at the end of the input. */
function readLine() {
  const buffer = Buffer.alloc(LINE_BYTES_MAX);
  const length = readSync(DESCRIPTOR, buffer);
  return length ? buffer.toString("utf8", 0, length).trim() : undefined;
}

/**
 * Ignores errors, because an observer must never make the program fail.
 * @template T
 * @param {() => T} work
 */
function attempt(work) {
  try {
    return work();
  } catch {
    return undefined;
  }
}

module.exports = { attempt, checkForResume, frozen, isStopped, readLine, send };
