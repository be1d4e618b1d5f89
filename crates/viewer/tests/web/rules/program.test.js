/** The Raft that a reader downloads is a real program, which the page's command tests. */
import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import { rmSync, writeFileSync } from 'node:fs';
import { test } from 'node:test';

import { PROGRAM, programOf } from '../../../web/rules/program.js';
import { readAsset } from '../tour-assets.js';

const RULES = readAsset('rules');
const ROOT = new URL('../../../../../', import.meta.url);
const FILE = new URL(`crates/splitbrain/examples/${PROGRAM}.rs`, ROOT);

function testProgram(answerTo) {
  const { download } = Object.values(RULES).find(rule => rule.download);
  // This fails instead of replacing someone's own download.
  writeFileSync(FILE, programOf(download, answerTo), { flag: 'wx' });

  try {
    const command = ['example', PROGRAM, '--', '--runs', '200'];
    return spawnSync('cargo', command, { cwd: ROOT, encoding: 'utf8' });
  } finally {
    rmSync(FILE);
  }
}

test('right answers compile without a warning, and pass', () => {
  const { status, stdout, stderr } = testProgram(name => `${RULES[name].right[2]} // mine`);

  assert.equal(status, 0, stdout + stderr);
  assert.match(stdout, /✓ my-raft {2}200 runs passed/);
  assert.doesNotMatch(stderr, /warning/);
});

test('a wrong answer fails', () => {
  const answerTo = name => (name === 'raft-up-to-date' ? 'true' : RULES[name].right[0]);
  const { status, stdout, stderr } = testProgram(answerTo);

  assert.equal(status, 1, stdout + stderr);
  assert.match(stdout, /✗ my-raft/);
});
