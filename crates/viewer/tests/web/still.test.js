/** The pictures without scripts, which the program draws, have the shapes of the viewer's. */
import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { after, test } from 'node:test';
import { linked } from '../../web/links.js';
import { poster } from '../../web/poster.js';
import { State } from '../../web/state.js';
import { svg } from '../../web/svg.js';
import { readTrace } from '../../web/trace.js';
import { anyRun } from './random.js';
import { PROGRAM, RUNS } from './served.js';
import { written } from './write.js';

const folder = mkdtempSync(join(tmpdir(), 'splitbrain-still-'));
after(() => rmSync(folder, { recursive: true }));

/** The shapes of an SVG, without the texts that only a pointer shows. */
const shapes = text => text.slice(text.indexOf('<rect')).split('\n').map(line => line
  .replace(/<g><title>.*<\/title>|<\/g>/g, '')
  .replace(/&(\w+);/g, (_, name) => `&#${{ amp: 38, lt: 60, gt: 62, quot: 34 }[name]};`));

const NUMBER = /-?\d+(?:\.\d+)?/g;

/** Compares the viewer's story of a trace file with an SVG. Only the rounding may differ. */
function check(file, still = execFileSync(PROGRAM, ['convert', file, '--to', 'svg']).toString()) {
  const state = new State(linked(readTrace(new Uint8Array(readFileSync(file)).buffer)), () => {});
  state.resize(1000);
  const names = new Proxy({}, { get: (_, name) => `var(--${name})` });
  const [wanted, found] = [svg(poster(state, 1000), names), still].map(shapes);
  wanted.forEach((shape, at) => {
    const [one, other] = [shape, found[at] ?? ''].map(line => line.match(NUMBER) ?? []);
    const isSame = shape.replace(NUMBER, '') === found[at]?.replace(NUMBER, '')
      && one.every((value, at) => Math.abs(value - other[at]) < 0.11);
    if (!isSame) assert.equal(found[at], shape, `${file}, shape ${at}:\n${found[at]}\n${shape}`);
  });
  assert.equal(found.length, wanted.length);
}

test('convert draws the example runs as the viewer does', () => {
  for (const [, file] of RUNS) check(file);
});

test('diagram.svg of a failing run is the picture of the viewer', () => {
  const run = join(folder, '.splitbrain/runs/latest');
  assert.throws(() => execFileSync(PROGRAM, ['sim', 'primary-backup'], { cwd: folder }), { status: 1 });
  check(join(run, 'trace.sbt'), readFileSync(join(run, 'diagram.svg'), 'utf8'));
});

test('so are the pictures of random runs', () => {
  for (let seed = 0; seed < 100; seed++) {
    const run = anyRun(seed, 40 + seed), file = join(folder, `${seed}.sbt`), faults = new Map();
    // The program lists the types of messages in the order of their first appearance.
    const types = [...new Set(run.messages.map(({ label }) => label))];
    for (const message of run.messages) message.label = types.indexOf(message.label);
    // The notes of these runs begin lies, and their files list their faults.
    run.texts[0] = 'lies to l1: yes';
    run.events.forEach(({ event, injection, at }, begin) => {
      if (event !== 'fault_begin') return;
      faults.set(injection, { injection, text: 'partition', begin, at_ns: at, lasts_ns: 9e6, cut: [[0, 3]] });
    });
    const story = [3, 4, 20, 21, 22, 39].map(event => ({ event, at_ns: 0, sentence: 'at 7ms' }));
    Object.assign(run.about, { time: seed % 2 ? 'none' : 'virtual', story, faults: [...faults.values()] });
    writeFileSync(file, new Uint8Array(written(run, { isShort: false })));
    check(file);
  }
});
