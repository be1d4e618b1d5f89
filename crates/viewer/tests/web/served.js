/** Starts `splitbrain view` on a folder with the example runs. */
import { spawn } from 'node:child_process';
import { copyFileSync, mkdirSync, mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join, resolve } from 'node:path';
import { fileURLToPath } from 'node:url';

const ROOT = fileURLToPath(new URL('../../../../', import.meta.url));
/** The program that `cargo xtask web` builds. */
export const PROGRAM = process.env.SPLITBRAIN_PROGRAM
  ?? resolve(ROOT, process.env.CARGO_TARGET_DIR ?? 'target', 'debug/splitbrain');

/** Each run with its trace file. */
export const RUNS = [
  ['0001-every-kind', join(ROOT, 'crates/viewer/tests/traces/every-kind.sbt')],
  ['0002-lost-write', join(ROOT, 'crates/viewer/tests/traces/lost-write.sbt')],
  ['0003-split-brain', join(ROOT, 'crates/viewer/tests/traces/split-brain.sbt')],
];

/** Returns the pages' address, and how to end the program. `words` are its arguments. */
export async function served(runs = RUNS, words = ['view', '--port', '0'], options = {}) {
  const { program = PROGRAM, env } = options;
  const folder = mkdtempSync(join(tmpdir(), 'splitbrain-view-'));
  for (const [name, file] of runs) {
    mkdirSync(join(folder, '.splitbrain/runs', name), { recursive: true });
    copyFileSync(file, join(folder, '.splitbrain/runs', name, 'trace.sbt'));
  }
  const environment = { ...process.env, BROWSER: 'true', ...env };
  const child = spawn(program, words,
    { cwd: folder, env: environment, stdio: ['ignore', 'pipe', 'inherit'] });
  process.on('exit', () => child.kill());
  const ended = new Promise(done => child.on('close', done));
  // The folder is removed only when the program can no longer write into it.
  const end = async () => {
    child.kill();
    await ended;
    rmSync(folder, { recursive: true });
  };
  const [address, first] = await new Promise((done, fail) => {
    child.on('error', why => fail(new Error(`${why.message}: cargo xtask web builds it`)));
    child.on('exit', status => fail(new Error(`${program} ended with ${status}`)));
    let text = '';
    child.stdout.setEncoding('utf8').on('data', part => {
      text += part;
      const found = /(http:\/\/[\d.]+:\d+)(.*)\n/.exec(text);
      if (found) done(found.slice(1));
    });
  }).catch(async why => {
    await end();
    throw why;
  });
  return { address, first, end, folder };
}
