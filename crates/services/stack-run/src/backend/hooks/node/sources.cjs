// Translates positions in running code to lines in source files.

"use strict";

const { existsSync, readFileSync, readdirSync } = require("node:fs");
const { SourceMap, findSourceMap } = require("node:module");
const { dirname, join, resolve } = require("node:path");
const { fileURLToPath } = require("node:url");
const { attempt } = require("./channel.cjs");
const { codeOf } = require("./inspector.cjs");
const { NODE, PROJECT, UNKNOWN, ownerOf } = require("./packages.cjs");

/** @typedef {{ owner: string, file: string, line: number }} Place */
/** @typedef {(line: number, column: number) => Place} Locator Both count from 1. */

const NOWHERE = { owner: UNKNOWN, file: "", line: 0 };
const BUNDLE_MARK = /^[ \t]*\/\/(#region)? \S*node_modules\/\S*$|__webpack_require__/m;
/** The namespace before the path is a package's name, which may have a scope. */
const BUNDLER_URL = /^(?:webpack|turbopack):\/\/(?:@[^/]+\/)?[^/]*\/+(?:\[project\]\/)?(.*)/;
const MINIFIED_LINE_LENGTH = 2000;
/** What compilers copy: `await`, a method's name, and the start of a string that is no enum. */
const COPIED = /\bawait\b|(?<=\.)\w+(?=\()|(?<=\()(?!"[^"]*" \/\*)["'`][\w ]+/g;

/** @type {Map<string, Locator>} */
const locators = new Map();
/** @type {Map<string, string[]>} */
const files = new Map();

/**
 * @param {string} script Its path or URL.
 * @param {() => string} hash Returns the SHA-256 of its code.
 */
function locatorOf(script, hash) {
  const locator = locators.get(script) ?? attempt(() => load(script, hash)) ?? (() => NOWHERE);
  locators.set(script, locator);
  return locator;
}

/**
 * Empty if the file cannot be read.
 * @param {string} file
 */
function linesOf(file) {
  const lines = files.get(file) ?? attempt(() => split(readFileSync(file, "utf8"))) ?? [];
  files.set(file, lines);
  return lines;
}

/**
 * @param {string} script
 * @param {() => string} hash
 * @returns {Locator | undefined}
 */
function load(script, hash) {
  if (/^(node:|wasm:|$)/.test(script)) return (line) => ({ owner: NODE, file: script, line });
  const file = pathOf(script, "/");
  const owner = ownerOf(file);
  /** @type {Locator} */
  const unmapped = (line) => ({ owner, file, line });
  if (owner !== PROJECT) return unmapped;
  // Node.js only has the map if the program enabled source maps. Enabling them here would change
  // the program's own stack traces.
  const known = findSourceMap(script);
  if (known) return mapped(known, dirname(file), linesOf(file), "");
  // A loader such as ts-node compiles in memory.
  const text = readFileSync(file, "utf8");
  const isUnchanged =
    require("node:crypto").createHash("sha256").update(text).digest("hex") === hash();
  const code = isUnchanged ? text : codeOf(hash());
  const url = [...code.matchAll(/^\/\/# sourceMappingURL=(.+)/gm)].at(-1)?.[1];
  const lines = split(code);
  if (url) return loadMap(url.trim(), dirname(file), lines);
  // Without a map, a bundle's libraries cannot be told from the user's code.
  if (BUNDLE_MARK.test(code) || lines.some(isMinified)) return undefined;
  // Node.js runs TypeScript by replacing the types with spaces.
  return split(text).every((it, at) => it.length === lines[at]?.length) ? unmapped : undefined;
}

/** @param {string} line */
function isMinified(line) {
  return line.length > MINIFIED_LINE_LENGTH && /[;{}]return\b/.test(line);
}

/**
 * @param {string} url
 * @param {string} directory
 * @param {string[]} code
 */
function loadMap(url, directory, code) {
  const file = url.startsWith("data:") ? undefined : pathOf(decodeURI(url), directory);
  const bytes = file ? readFileSync(file) : Buffer.from(url.slice(url.indexOf(",") + 1), "base64");
  const payload = JSON.parse(bytes.toString());
  const root = payload.sourceRoot ? `${payload.sourceRoot}/` : "";
  return mapped(new SourceMap(payload), file ? dirname(file) : directory, code, root);
}

/**
 * @param {SourceMap} map
 * @param {string} directory
 * @param {string[]} code The lines of the script.
 * @param {string} root The map's `sourceRoot`, unless Node.js has already applied it.
 * @returns {Locator}
 */
function mapped(map, directory, code, root) {
  const { sources, sourcesContent } = map.payload;
  /** @type {Map<string, string>} */
  const paths = new Map();
  /** @param {string} source */
  const fileOf = (source) => {
    const known = paths.get(source);
    if (known) return known;

    const claimed = sourcePath(root, source, directory);
    const copy = sourcesContent?.[sources.indexOf(source)];
    const path = copy ? locate(claimed, root ? source : claimed, directory, copy) : claimed;
    paths.set(source, path);
    return path;
  };
  /** @type {Set<string> | undefined} */
  let edited;
  return (line, column) => {
    const entry = map.findEntry(line - 1, column - 1);
    // The helpers that a compiler adds have no entries of their own.
    if (!("generatedLine" in entry) || entry.generatedLine !== line - 1) return NOWHERE;
    if (!entry.originalSource) return NOWHERE;
    const file = fileOf(entry.originalSource);
    const place = { owner: ownerOf(file), file, line: entry.originalLine + 1 };
    if (place.owner !== PROJECT) return place;
    const source = linesOf(file);
    // An image often has only the compiled code. splitbrain then looks in its build context.
    if (source.length === 0 && process.env.SPLITBRAIN_IMAGE) return place;
    const current = source[entry.originalLine];
    const compiled = sourcesContent?.[sources.indexOf(entry.originalSource)];
    // If the script is its own source, a loader has just compiled it.
    const isStale = compiled
      ? split(compiled)[entry.originalLine] !== current
      : code !== source && (edited ??= editedSources(map, fileOf, code)).has(file);
    return current === undefined || isStale ? NOWHERE : place;
  };
}

/**
 * The sources whose code is no longer where the map says. This is for maps without a copy of their
 * sources, such as those of tsc. File times cannot tell, because some of them are simulated.
 * @param {SourceMap} map
 * @param {(source: string) => string} fileOf
 * @param {string[]} code
 */
function editedSources(map, fileOf, code) {
  const edited = new Set();
  for (const [line, text] of code.entries()) {
    for (const { 0: copied, index = 0 } of text.matchAll(COPIED)) {
      const entry = map.findEntry(line, index);
      if (!("generatedLine" in entry) || !entry.originalSource) continue;
      if (entry.generatedLine !== line || entry.generatedColumn !== index) continue;
      const file = fileOf(entry.originalSource);
      if (file.includes("/node_modules/")) continue;
      if (!linesOf(file)[entry.originalLine]?.includes(copied.replace(/^\W/, ""))) edited.add(file);
    }
  }
  return edited;
}

/**
 * Bundlers name a source relative to the project, as in `webpack://shop/./src/app.js`, and some
 * tools set `sourceRoot` to `/`. The project is then one of the directories above the map.
 * @param {string} root
 * @param {string} source
 * @param {string} directory
 */
function sourcePath(root, source, directory) {
  const name = (/^[\w-]+:/.test(source) ? source : root + source).replace(/\?\w*$/, "");
  const inProject = BUNDLER_URL.exec(name)?.[1];
  const direct = pathOf(inProject ?? name, directory);
  if (inProject === undefined && (!root || existsSync(direct))) return direct;
  const relative = inProject ?? source;
  for (let parent = directory; ; parent = dirname(parent)) {
    if (existsSync(join(parent, relative))) return join(parent, relative);
    if (parent === dirname(parent)) return inProject ? resolve(relative) : direct;
  }
}

/**
 * A `sourceRoot` replaces the directory that all sources share, such as `src`. It is then a sibling
 * of one of the directories above the map, and the map's copy of the source tells which.
 * @param {string} claimed Where the map says the source is.
 * @param {string} source Its path below the shared directory.
 * @param {string} directory
 * @param {string} copy
 */
function locate(claimed, source, directory, copy) {
  const text = split(copy).join("\n");
  /** @param {string} file */
  const isOriginal = (file) => existsSync(file) && linesOf(file).join("\n") === text;
  if (ownerOf(claimed) !== PROJECT || isOriginal(claimed)) return claimed;

  for (let parent = directory; ; parent = dirname(parent)) {
    const names = attempt(() => readdirSync(parent)) ?? [];
    const found = names.map((name) => join(parent, name, source)).find(isOriginal);
    if (found || parent === dirname(parent)) return found ?? claimed;
  }
}

/**
 * @param {string} name
 * @param {string} directory
 */
function pathOf(name, directory) {
  return name.startsWith("file:") ? fileURLToPath(name) : resolve(directory, name);
}

/** @param {string} text */
function split(text) {
  return text.replace(/^\ufeff/, "").split(/\r?\n/);
}

module.exports = { linesOf, locatorOf };
