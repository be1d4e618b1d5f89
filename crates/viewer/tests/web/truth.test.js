/** A picture says nothing false: marks stand at their events, and only equal things are folded. */
import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { test } from 'node:test';
import { picture } from '../../web/bands.js';
import { throughput } from '../../web/charts.js';
import { linked } from '../../web/links.js';
import { legend, parts } from '../../web/poster.js';
import { State } from '../../web/state.js';
import { textWidth } from '../../web/text.js';
import { NOTE, readTrace } from '../../web/trace.js';
import { anyRun, opened } from './random.js';
import { RUNS } from './served.js';

function shown(run, kind = 'story', width = 1200) {
  const state = new State(run, () => {});
  state.resize(width);
  state.use(kind);
  const drawn = picture({ ...parts(state), width }), { left } = drawn.layout;
  const x = event => left + (state.axis.place(event) - state.from) / (state.to - state.from) * (width - 2 - left);
  return { state, drawn, x, texts: drawn.shapes.filter(({ op }) => op === 'text') };
}

/** Each picture of some runs that has one band. In the random ones, each note has a text of its own. */
function* pictures() {
  const random = Array.from({ length: 40 }, (_, seed) => {
    const run = anyRun(seed, 150);
    for (const event of run.events.filter(it => it.event === 'note')) {
      event.text = run.texts.push(`a rather long note with the number ${run.texts.length}`) - 1;
    }
    run.about.findings[0].events = [140, 141, 143, 146, 147, 149];
    return opened(run);
  });
  const files = RUNS.map(([, file]) => linked(readTrace(new Uint8Array(readFileSync(file)).buffer)));
  for (const [at, run] of [...files, ...random].entries()) {
    for (const [kind, width] of [['story', 1200], ['order', 900], ['time', 1200], ['time', 360]]) {
      const one = shown(run, kind, width);
      if (one.drawn.bands.length === 1) yield { ...one, run, where: `run ${at}, ${kind}, ${width} pixels` };
    }
  }
}

test('each number of a story covers the place of its event', () => {
  for (const { state, drawn: { shapes }, x, where } of pictures()) {
    shapes.forEach((shape, at) => {
      if (shape.op !== 'text' || shape.fill !== 'page') return;
      const half = (shapes[at - 1].w ?? 18) / 2;
      for (const part of shape.text.split(',')) {
        const [first, last = first] = part.split('–').map(Number);
        for (const event of state.numbered.slice(first - 1, last)) {
          assert.ok(Math.abs(x(event) - shape.x) <= half + 0.01, `${where}: ${shape.text}`);
        }
      }
    });
  }
});

test('a note stands at its event', () => {
  for (const { run: { trace: { events, texts: all } }, texts, x, where } of pictures()) {
    for (const { text, x: middle } of texts.filter(({ text }) => text.startsWith('“a rather'))) {
      const event = events.ref.findIndex((ref, id) => events.kind[id] === NOTE && `“${all.get(ref)}”` === text);
      assert.ok(Math.abs(x(event) - middle) <= textWidth(text) / 2 + 8, `${where}: ${text}`);
    }
  }
});

/** A run in which n1 sends these bodies to n2, and all are lost. A note may precede each. */
function losing(...sends) {
  const events = [], texts = ['the end'];
  sends.forEach(([, note], message) => {
    const here = { at: (message + 1) * 1e6, lane: 0, cause: -1 };
    if (note) events.push({ ...here, event: 'note', text: texts.push(note) - 1 });
    const cause = events.push({ ...here, event: 'send', to: 1, message, source: -1 }) - 1;
    events.push({ ...here, event: 'drop', cause, to: 1, message, reason: 0 });
  });
  const last = events.push({ event: 'note', at: 9e6, lane: 1, cause: -1, text: 0 }) - 1;
  return {
    about: { findings: [{ id: 'LOST', sentence: '', operations: [], events: [last] }] },
    lanes: [{ name: 'n1', kind: 0 }, { name: 'n2', kind: 0 }], texts, events, labels: ['Block'], operations: [],
    messages: sends.map(([body]) => ({ label: 0, body })),
  };
}

const labels = run => shown(opened(run)).texts.map(({ text }) => text).filter(it => it.startsWith('Block'));

test('only equal messages are folded, and not across a different one', () => {
  assert.deepEqual(labels(losing(['1'], ['1'], ['2'], ['1'])), ['Block ×2, lost', 'Block, lost', 'Block, lost']);
});

test('a lie looks different, and a message after one that was withheld does not', () => {
  const run = losing(['1', 'lies to n2: 1, in truth 2'], ['1', 'lies to n2: withholds 3']);
  assert.deepEqual(labels(run), ['Block, a lie, lost', 'Block, lost']);
  for (const kind of ['story', 'time']) {
    const { state, drawn } = shown(opened(run), kind), { dash } = legend(state).find(it => it.name === 'a lie');
    assert.equal(drawn.shapes.filter(shape => shape.dash === dash).length, 1);
  }
});

test('a message is not lost if its second copy arrives', () => {
  const run = losing(['1']);
  run.events.splice(2, 0, { event: 'deliver', at: 2e6, lane: 1, cause: 0, from: 0, message: 0 });
  run.about.findings[0].events = [3];
  assert.deepEqual(labels(run), ['Block']);
});

test('a column with several times names the first and the last', () => {
  const run = losing(['1']);
  run.events.unshift({ event: 'note', at: 0.9e6, lane: 1, cause: -1, text: 0 });
  run.events[2].cause = 1;
  run.about.findings[0].events = [3];
  assert.ok(shown(opened(run)).texts.some(({ text }) => text === '0.9–1ms'));
});

test('a role without a bar has no name', () => {
  const run = losing(['1']);
  const role = name => ({ event: 'role', at: 9e6, lane: 0, cause: -1, text: run.texts.push(name) - 1 });
  run.events.push(role('candidate'), role('leader'), { ...run.events[2], at: 20e6 });
  const names = shown(opened(run), 'time').texts.map(({ text }) => text);
  assert.ok(names.includes('leader') && !names.includes('candidate'));
});

test('each time of a story has its label', () => {
  const run = linked(readTrace(new Uint8Array(readFileSync(RUNS[2][1])).buffer));
  assert.ok(shown(run, 'story', 900).texts.some(({ text }) => text === '1201ms'));
});

test('the throughput of a history counts each operation once', () => {
  for (let seed = 0; seed < 20; seed++) {
    const run = opened(anyRun(seed, 300)), { completed } = run.trace.operations;
    const { edges, rates } = throughput(run, -Infinity, Infinity, 7e6);
    const sum = rates.flatMap(all => all.map((rate, at) => rate * (edges[at + 1] - edges[at]) / 1e9))
      .reduce((sum, part) => sum + part);
    assert.equal(Math.round(sum), completed.filter(at => at >= 0).length);
  }
});
