// Reads from a function's source what the stack does not say about it.

"use strict";

const { linesOf } = require("./sources.cjs");

const HEADER_LENGTH_MAX = 300;
/** Leaves out the statements that plainly return something other than a query builder. */
const RETURN = /\breturn\b(?! *(;|$|[\d"'`{]|\[\];?$|(await|null|undefined|true|false)\b))/;
const ROUTE = /\.(get|post|put|patch|delete|all)\(\s*["'`](\/[^"'`]*)["'`]\s*,/;
const DECLARATIONS = [
  /^(?:export |default |async )*function[ *]+([\w$]+)/,
  /^(?:export |const |let |var )*([\w$.]+) ?[=:] ?(?:async )?(?:function\b|\(.*=>|[\w$]+ =>)/,
  /^(?:[a-z]+ )*(?!(?:if|for|while|switch|catch|function|async)\()([\w$#]+)\([^()]*\)(?::.*)? \{$/,
];

/**
 * An anonymous or minified function is named after the declaration or route that it is indented
 * under, such as `placeOrder` or `PUT /orders/:id`.
 * @param {import("./sources.cjs").Place} start Where the function starts.
 * @param {string} runtimeName
 */
function functionName(start, runtimeName) {
  const lines = linesOf(start.file).slice(0, start.line).reverse();
  const isReadable = runtimeName.length > 2 && lines[0]?.split(/[^\w$#]+/).includes(runtimeName);
  if (isReadable) return runtimeName;
  let depth = Infinity;
  for (const line of lines) {
    const indent = line.search(/\S/);
    const header = line.trim().slice(0, HEADER_LENGTH_MAX);
    // A closing bracket continues a header that starts further up.
    if (indent < 0 || indent >= depth || /^[)}/]/.test(header)) continue;
    depth = indent;
    const name = DECLARATIONS.map((it) => it.exec(header)?.[1]).find(Boolean);
    if (name) return name;
    const route = ROUTE.exec(header);
    if (route) return `${route[1].toUpperCase()} ${route[2]}`;
    if (/\bcreateServer\(/.test(header)) return "request handler";
  }
  return "";
}

/**
 * The line at which a function can return a query builder, if there is only one.
 * @param {import("./sources.cjs").Place} start
 */
function returnLine(start) {
  const lines = linesOf(start.file).slice(start.line - 1);
  if (/\basync\b[^=]*=> *[\w$]/.test(lines[0])) return start.line;
  if (/=>$/.test(lines[0])) return start.line + 1;
  const depth = lines[0].search(/\S/);
  const end = lines.findIndex((it) => it.search(/\S/) <= depth && /^\s*\}[^{]*$/.test(it));
  const body = lines.slice(0, end + 1);
  const found = body.flatMap((it, at) => (RETURN.test(it) ? [start.line + at] : []));
  return found.length === 1 && /[{(]$/.test(lines[0]) ? found[0] : undefined;
}

module.exports = { functionName, returnLine };
