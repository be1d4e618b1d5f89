// Follows incoming HTTP requests, and the outgoing ones of `fetch` and `node:http`.

"use strict";

const diagnostics = require("node:diagnostics_channel");
const { Server } = require("node:net");
const { attempt, checkForResume, frozen } = require("./channel.cjs");
const { NONE, current, originOf, remember, runAs } = require("./origin.cjs");
const { NODE } = require("./packages.cjs");
const { around } = require("./patch.cjs");
const { writers } = require("./sockets.cjs");
const waiting = require("./waiting.cjs");

/**
 * The origin of the request that each connection is sending.
 * @type {WeakMap<object, import("./origin.cjs").Origin>}
 */
const senders = new WeakMap();

function install() {
  around(Server.prototype, "emit", (proceed, _, [event, request, response]) => {
    const origin = event === "request" && attempt(() => onIncoming(request, response));
    return origin ? runAs(origin, proceed) : proceed();
  });
  subscribe("undici:request:create", ({ request }) => request.upgrade || remember(request));
  subscribe("undici:client:sendHeaders", (it) => senders.set(it.socket, originOf(it.request)));
  writers.set(NODE, (socket, { length }) => [{ length, origin: senders.get(socket) ?? NONE }]);
}

/**
 * @param {string} name
 * @param {(message: any) => unknown} listener
 */
function subscribe(name, listener) {
  diagnostics.subscribe(name, (message) => attempt(() => listener(message)));
}

/**
 * @param {import("node:http").IncomingMessage} message
 * @param {import("node:http").ServerResponse} response
 */
function onIncoming(message, response) {
  checkForResume();
  const [address, port] = frozen(
    () => /** @type {const} */ ([message.socket.remoteAddress, message.socket.remotePort]),
  );
  /** @type {waiting.Request} */
  const request = { isFinished: false };
  if (address && port) request.peer = [address.replace(/^::ffff:/, ""), port];
  // In HTTP/2, the connection does not identify the request.
  const origin = { frames: [], request, isCertain: message.httpVersionMajor === 1 };
  around(message, "emit", (proceed) => runAs(origin, proceed));
  // There is no `finish` event if the client has already given up.
  around(response, "end", (proceed) => {
    waiting.finish(request);
    return proceed();
  });
  return origin;
}

/** @param {import("node:http").ClientRequest} request */
function onOutgoing(request) {
  const origin = current();
  request.once("socket", (socket) => {
    senders.set(socket, origin);
    request.once("finish", () => senders.get(socket) === origin && senders.delete(socket));
  });
}

module.exports = { install, onOutgoing };
