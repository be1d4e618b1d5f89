/** Starts `splitbrain view` on a folder with the example runs. */
import { spawn } from 'node:child_process';
import { copyFileSync, mkdirSync, mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';

const ROOT = fileURLToPath(new URL('../../../../', import.meta.url));
export const PROGRAM = process.env.SPLITBRAIN_PROGRAM
  ?? join(ROOT, 'target/debug/examples/splitbrain-nodes');

/** Each run with its trace file. */
export const RUNS = [
  ['0001-every-kind', join(ROOT, 'crates/viewer/tests/traces/every-kind.sbt')],
  ['0002-lost-write', join(ROOT, 'crates/viewer/tests/traces/lost-write.sbt')],
  ['0003-split-brain', join(ROOT, 'crates/viewer/tests/traces/split-brain.sbt')],
];

/** The address of the pages, and how to end the program. `words` are its arguments. */
export async function served(runs = RUNS, words = ['view', '--port', '0']) {
  const folder = mkdtempSync(join(tmpdir(), 'splitbrain-view-'));
  for (const [name, file] of runs) {
    mkdirSync(join(folder, '.splitbrain/runs', name), { recursive: true });
    copyFileSync(file, join(folder, '.splitbrain/runs', name, 'trace.sbt'));
  }
  const environment = { ...process.env, DISPLAY: '', WAYLAND_DISPLAY: '' };
  const child = spawn(PROGRAM, words,
    { cwd: folder, env: environment, stdio: ['ignore', 'pipe', 'inherit'] });
  process.on('exit', () => child.kill());
  const [address, first] = await new Promise((resolve, reject) => {
    child.on('error', reject);
    child.on('exit', status => reject(new Error(`${PROGRAM} ended with ${status}`)));
    let text = '';
    child.stdout.setEncoding('utf8').on('data', part => {
      text += part;
      const found = /(http:\/\/[\d.]+:\d+)(.*)\n/.exec(text);
      if (found) resolve(found.slice(1));
    });
  });
  const end = () => {
    child.removeAllListeners('exit');
    child.kill();
    rmSync(folder, { recursive: true });
  };
  return { address, first, end, folder };
}
