// Decides whose code a file is, and which packages a call can be traced through.

"use strict";

const { existsSync } = require("node:fs");

// Any other owner is the name of a package.
const PROJECT = "(project)";
const NODE = "(node)";
const HOOK = "(hook)";
const UNKNOWN = "(unknown)";

// A pool may do one caller's work on the stack of another. These packages either never do that,
// or have an adapter in drivers.cjs. Add a package only together with a test. The pools of Knex and
// Sequelize are left out on purpose: they set up connections on nobody's behalf.
const TESTED = new Set([
  ...["pg", "pg-pool", "postgres", "mysql2", "ioredis", "@redis/client"],
  ...["drizzle-orm", "knex", "kysely", "sequelize", "retry-as-promised", "typeorm"],
  ...["axios", "follow-redirects", "stripe", "express", "router", "body-parser", "raw-body"],
]);

/** @param {string} file */
function ownerOf(file) {
  if (file.startsWith(`${__dirname}/`)) return HOOK;
  const name = /^.*\/node_modules\/((?:@.+?\/)?.+?)\//.exec(file)?.[1];
  // The source maps of Drizzle and TypeORM point outside their packages, and bundlers follow them.
  const [, parent, module] = /^(.*)\/src\/(.*)\.ts$/.exec(file) ?? [];
  if (!module || (name ? name !== "src" : existsSync(file))) return name ?? PROJECT;
  const directory = name ? parent : `${parent}/node_modules`;
  return [...TESTED].find((it) => existsSync(`${directory}/${it}/${module}.js.map`)) ?? UNKNOWN;
}

/**
 * Whether the owner's code only acts on behalf of its caller.
 * @param {string} owner
 */
function isTransparent(owner) {
  return owner === NODE || owner === HOOK || TESTED.has(owner);
}

module.exports = { HOOK, NODE, PROJECT, UNKNOWN, isTransparent, ownerOf };
