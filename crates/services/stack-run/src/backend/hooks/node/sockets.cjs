// Reports the origin of the bytes that are written to outgoing connections.

"use strict";

const { Socket } = require("node:net");
const { attempt, frozen, isStopped, send } = require("./channel.cjs");
const { current } = require("./origin.cjs");
const { PROJECT } = require("./packages.cjs");
const { before } = require("./patch.cjs");
const { capture, exported } = require("./stack.cjs");

/** @typedef {{ length: number, origin: import("./origin.cjs").Origin }} Part */
/** @typedef {(socket: Socket, bytes: Buffer) => Part[]} Writer Divides a write by origin. */

/**
 * By the owner of the code that writes. Drivers queue and batch their calls, so each one needs its
 * own way to tell whose bytes it is writing.
 * @type {Map<string, Writer>}
 */
const writers = new Map([[PROJECT, (_, { length }) => [{ length, origin: current() }]]]);
/** @type {WeakMap<Socket, (() => void)[]>} */
const postponed = new WeakMap();

function install() {
  before(Socket.prototype, "write", onWrite);
  before(Socket.prototype, "end", onWrite);
}

/**
 * @param {Socket & { server?: unknown }} socket
 * @param {any[]} args
 */
function onWrite(socket, [data, encoding]) {
  if (isStopped()) return;
  if (socket.server || !(typeof data === "string" || data instanceof Uint8Array)) return;
  if (!socket.connecting && !frozen(() => socket.localPort)) return;
  const writer = writers.get(capture()[0].owner);
  if (!writer) return;
  const bytes =
    typeof data === "string"
      ? Buffer.from(data, Buffer.isEncoding(encoding) ? encoding : "utf8")
      : Buffer.from(data.buffer, data.byteOffset, data.length);
  const [offset, parts] = [socket.bytesWritten, writer(socket, bytes)];
  whenConnected(socket, () => frozen(() => report(socket, offset, parts)));
}

/**
 * A socket accepts writes before it has a port.
 * @param {Socket} socket
 * @param {() => void} work
 */
function whenConnected(socket, work) {
  if (!socket.connecting) return work();
  const queue = postponed.get(socket) ?? [];
  postponed.set(socket, queue);
  if (queue.push(work) > 1) return;
  socket.prependOnceListener("connect", () => queue.splice(0).forEach(attempt));
}

/**
 * @param {Socket} socket
 * @param {number} offset
 * @param {Part[]} parts
 */
function report(socket, offset, parts) {
  const connection = { port: socket.localPort, is_plaintext: "encrypted" in socket };
  for (const { length, origin } of parts.filter((it) => it.length > 0)) {
    const isCertain = origin.isCertain && origin.frames[0]?.owner === PROJECT;
    const request = isCertain && !origin.request?.isFinished ? origin.request?.peer : undefined;
    send({ type: "send", ...connection, offset, length, frames: exported(origin.frames), request });
    offset += length;
  }
}

module.exports = { install, writers };
