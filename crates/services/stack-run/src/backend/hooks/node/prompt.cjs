// The prompt that `replay --debug` shows at a `debugger` statement, while the clock stands still.

"use strict";

const { relative } = require("node:path");
const { inspect } = require("node:util");
const { attempt, frozen, readLine, send } = require("./channel.cjs");
const { post, scripts, session } = require("./inspector.cjs");
const { functionName } = require("./functions.cjs");
const { current } = require("./origin.cjs");
const { PROJECT } = require("./packages.cjs");
const { linesOf, locatorOf } = require("./sources.cjs");

/** @typedef {import("node:inspector").Debugger.CallFrame} CallFrame */
/** @typedef {import("./sources.cjs").Place} Place */

const HELP = `\
n, next        run to the next statement
s, step        step into a function
o, out         run until this function returns
c, continue    run to the next debugger statement
q, quit        finish the run without stopping again
v, vars        show the local variables
l, list        show the code
bt, backtrace  show the callers
p EXPRESSION   evaluate an expression (the p is optional)`;
/** @type {[RegExp, string][]} */
const STEPS = [
  [/^(n|next)$/, "Debugger.stepOver"],
  [/^(s|step)$/, "Debugger.stepInto"],
  [/^(o|out)$/, "Debugger.stepOut"],
];

let isStepping = false;
/** The inspector's ID for `util.inspect`. */
let inspectId = "";

function install() {
  Reflect.set(globalThis, "splitbrainInspect", inspect);
  inspectId = post("Runtime.evaluate", { expression: "splitbrainInspect" }).result.objectId;
  Reflect.deleteProperty(globalThis, "splitbrainInspect");
  post("Debugger.setBlackboxPatterns", {
    patterns: ["^node:", "^evalmachine", "/node_modules/", __dirname],
  });
  session().on("Debugger.paused", ({ params }) => {
    attempt(() => frozen(() => onPause(params.callFrames[0])));
  });
}

/** @param {CallFrame} frame */
function onPause(frame) {
  const place = placeOf(frame.location);
  // The libraries in a bundle cannot be skipped by their file names.
  if (isStepping && place.owner !== PROJECT && place.file) return post("Debugger.stepOut");
  const name = functionName(placeOf(frame.functionLocation ?? frame.location), frame.functionName);
  print(`stopped at ${describe({ ...place, function: name })}${isStepping ? "" : " (h for help)"}`);
  list(place, isStepping ? 0 : 2);
  isStepping = false;
  for (;;) {
    send({ type: "print", text: "(debug) " });
    const line = readLine();
    if (line === undefined) print("");
    if (/^(q|quit)$/.test(line ?? "quit")) return quit();
    if (!line) continue;
    if (/^(c|cont|continue)$/.test(line)) return post("Debugger.resume");
    const step = STEPS.find(([pattern]) => pattern.test(line));
    isStepping = step !== undefined;
    if (step) return post(step[1]);
    try {
      execute(line, frame);
    } catch (error) {
      print(String(error));
    }
  }
}

function quit() {
  send({ type: "quit" });
  post("Debugger.setSkipAllPauses", { skip: true });
}

/**
 * @param {string} line
 * @param {CallFrame} frame
 */
function execute(line, frame) {
  if (/^(h|help|\?)$/.test(line)) return print(HELP);
  if (/^(v|vars)$/.test(line)) return printVariables(frame);
  if (/^(l|list)$/.test(line)) return list(placeOf(frame.location), 5);
  if (/^(bt|backtrace)$/.test(line)) return print(current().frames.map(describe).join("\n"));
  const { result, exceptionDetails } = post("Debugger.evaluateOnCallFrame", {
    callFrameId: frame.callFrameId,
    expression: line.replace(/^p\s+/, "").replace(/^\{.*\}$/, "($&)"),
  });
  const text = format(result, { depth: 2 });
  print(exceptionDetails ? text.split("\n")[0] : text);
}

/** @param {CallFrame} frame */
function printVariables({ scopeChain }) {
  const names = new Set();
  // The outermost scope has the imports and functions of the whole file.
  const scopes = scopeChain.filter((it) => !["global", "script"].includes(it.type));
  const isLocal = scopes.length === 1 || scopes.at(-1)?.type === "local";
  for (const { object } of isLocal ? scopes : scopes.slice(0, -1)) {
    const { result } = post("Runtime.getProperties", { objectId: object.objectId });
    for (const { name, value } of result) {
      if (!value || names.has(name)) continue;
      names.add(name);
      const forms = [2, 0, -1].map((depth) =>
        format(value, { depth, compact: true, breakLength: 1000, maxStringLength: 60 }),
      );
      print(
        `${name} = ${forms.find((it) => it.length + name.length < 77) ?? forms[2].split("\n")[0]}`,
      );
    }
  }
}

/**
 * @param {import("node:inspector").Runtime.RemoteObject} object
 * @param {import("node:util").InspectOptions} options
 * @returns {string}
 */
function format({ objectId, value, unserializableValue }, options) {
  const { result } = post("Runtime.callFunctionOn", {
    objectId: inspectId,
    functionDeclaration: "function (value, options) { return this(value, options); }",
    arguments: [{ objectId, value, unserializableValue }, { value: options }],
  });
  return result.value ?? result.description;
}

/** @param {import("node:inspector").Debugger.Location} location */
function placeOf({ scriptId, lineNumber, columnNumber = 0 }) {
  const { url = "", hash = "" } = scripts.get(scriptId) ?? {};
  return locatorOf(url, () => hash)(lineNumber + 1, columnNumber + 1);
}

/** @param {Place & { function: string }} frame */
function describe({ file, line, function: name }) {
  if (!file) return "generated code without a source map";
  return `${relative(".", file)}:${line}${name && ` in ${name}`}`;
}

/**
 * @param {Place} place
 * @param {number} margin The number of lines on each side.
 */
function list({ file, line }, margin) {
  const lines = linesOf(file);
  for (let at = Math.max(1, line - margin); at <= Math.min(lines.length, line + margin); at++) {
    print(`${at === line ? ">" : " "} ${String(at).padStart(3)}  ${lines[at - 1]}`);
  }
}

/** @param {string} text */
function print(text) {
  send({ type: "print", text: `${text}\n` });
}

module.exports = { install };
