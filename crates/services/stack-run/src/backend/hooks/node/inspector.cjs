// A session with V8's inspector. It slows the program down, so it is only opened on demand.

"use strict";

/** @type {Map<string, import("node:inspector").Debugger.ScriptParsedEventDataType>} */
const scripts = new Map();
/** @type {import("node:inspector").Session | undefined} */
let opened;

function session() {
  if (opened) return opened;
  opened = new (require("node:inspector").Session)();
  opened.connect();
  opened.on("Debugger.scriptParsed", ({ params }) => scripts.set(params.scriptId, params));
  opened.post("Debugger.enable");
  return opened;
}

/**
 * Calls a method of the DevTools protocol. Within one thread, the response arrives at once.
 * @param {string} method
 * @returns {any}
 */
function post(method, parameters = {}) {
  let failure, response;
  session().post(method, parameters, (error, result) => ([failure, response] = [error, result]));
  if (failure) throw failure;
  return response;
}

/**
 * The code that V8 has compiled.
 * @param {string} hash
 * @returns {string}
 */
function codeOf(hash) {
  session();
  const scriptId = [...scripts.values()].find((it) => it.hash === hash)?.scriptId;
  return post("Debugger.getScriptSource", { scriptId }).scriptSource;
}

/**
 * Before Node.js 20, only the inspector knows a script's hash.
 * @param {string} script Its path or URL.
 */
function hashOf(script) {
  session();
  const urls = [script, require("node:url").pathToFileURL(script).href];
  return [...scripts.values()].findLast(({ url }) => urls.includes(url))?.hash ?? "";
}

module.exports = { codeOf, hashOf, post, scripts, session };
