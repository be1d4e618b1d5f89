/** Every rule in guide/rules beats its mistakes with a readable story, and spares right answers. */
import assert from 'node:assert/strict';
import { after, describe, test } from 'node:test';

import { attempts } from '../../../web/rules/attack.js';
import { parseRun } from '../../../web/rules/runs.js';
import { tellStory } from '../../../web/rules/story.js';
import { append, tokensOf } from '../../../web/rules/tokens.js';
import { scenery } from '../../../web/stage/scenery.js';
import { PAGES, readAsset, readPage } from '../tour-assets.js';
import { internalNames } from '../wording.js';
import { RULES, attack, send, storyOf } from './headless.js';

/** The widths of the picture on a phone and on a laptop. */
const WIDTHS = [366, 540];
const STEPS_MAX = 16;

// Node.js 20 can deadlock if its event loop runs empty while V8 is compiling in the background.
const keepAlive = setInterval(() => {}, 1000);
after(() => clearInterval(keepAlive));

/** The story's sentences, and the words in its picture at the end of each step. */
function wordsOf(film) {
  const scenes = WIDTHS.map(width => scenery(film, width));
  const pictures = film.paragraphs.flatMap(paragraph =>
    scenes.flatMap(scene => scene.draw(paragraph.to, { paragraph }).shapes),
  );

  const labels = pictures.filter(shape => shape.op === 'text');
  return [...film.paragraphs, ...labels].map(({ text }) => text);
}

/** What the blank holds after tapping out this answer, or nothing if a token is missing. */
function tapped(rule, answer) {
  const tokens = [...rule.inputs.map(([text]) => text), ...tokensOf(rule)];
  tokens.sort((left, right) => right.length - left.length);

  let text = '';
  for (let rest = answer; rest;) {
    const token = tokens.find(it => rest.startsWith(it));
    if (!token) return undefined;

    text = append(text, token);
    rest = rest.slice(token.length).trimStart();
  }
  return text;
}

test('thirty rules are spread over at least fifteen lessons', () => {
  const shown = PAGES.map(page => [...readPage(page).matchAll(/<div data-rule="([^"]+)"/g)]);

  assert.deepEqual(shown.flat().map(([, name]) => name).sort(), Object.keys(RULES).sort());
  assert.ok(shown.flat().length >= 30);
  assert.ok(shown.filter(rules => rules.length > 0).length >= 15);
});

test('the blame goes to the leader that commits too early, not to the one that replaces it', async () => {
  const { decision } = await attack(RULES['raft-own-term'], 'true').verdict();

  assert.deepEqual([decision.node, ...decision.inputs.slice(0, 2)], [0, '1', '3']);
});

test('a write that hangs is blamed on the response that would have been enough', async () => {
  const { decision } = await attack(RULES['quorum-size'], 'cx.node_count()').verdict();

  assert.deepEqual([...decision.inputs, decision.result], ['3', '2', '3']);
});

test("a bug's diff doesn't give away a rule", () => {
  const lines = Object.values(readAsset('pieces')).flatMap(({ node, bugs }) =>
    bugs.flatMap(([, , diff]) => diff.hunks.flat().map(([sign, text]) => ({ node, sign, text }))),
  );
  const isBlank = ({ node, sign, text }) =>
    sign !== '+' &&
    Object.values(RULES).some(rule => rule.node.startsWith(node) && text.includes(rule.blank));
  const blanks = lines.filter(isBlank);

  assert.ok(blanks.length > 0);
  for (const { text } of blanks) assert.match(text, /= \/\*.*\*\/;$/);
});

for (const rule of Object.values(RULES)) {
  // The front page draws its own rules, and tour-story.js checks those pictures.
  const hasTheater = rule.node !== 'ticket-shop';

  describe(rule.name, () => {
    test('three right answers survive every run', async () => {
      assert.ok(new Set(rule.right).size >= 3);

      for (const text of rule.right) {
        const verdict = await attack(rule, text).verdict();
        assert.deepEqual(verdict, { kind: 'survived', runs: rule.runs ?? 300 }, text);
      }
    });

    test('five mistakes lose, each with a short story that stops at a decision', async () => {
      assert.ok(new Set(rule.wrong).size >= 5);
      const constants = rule.gives === 'bool' ? ['true', 'false'] : [];

      for (const text of new Set([...rule.wrong, ...constants])) {
        const verdict = await attack(rule, text).verdict();
        assert.equal(verdict.kind, 'lost', text);
        assert.equal(verdict.decision?.inputs.length, rule.inputs.length, text);
        if (!hasTheater) continue;

        const { film, decisionStep } = await storyOf(rule, text, verdict);
        assert.ok(verdict.decision.at >= film.begin, text);
        assert.ok(decisionStep > 0 && film.paragraphs.length <= STEPS_MAX, text);
        assert.deepEqual(internalNames(wordsOf(film)), [], text);
      }
    });

    test("the node's own line passes the saved runs, and a win has a story", async () => {
      for (const { run, goal } of attempts(rule, 0)) {
        const { findings, successes } = await attack(rule, rule.right[0]).trial(run, { until: 0 });
        assert.deepEqual(findings, []);
        assert.ok(!goal || goal.traffic || successes > 0, 'a progress run needs a success');
      }

      if (!hasTheater) return;

      const run = parseRun(rule.counterexamples[0]);
      const { film } = await tellStory(send, rule, run, { text: rule.right[0] });
      assert.deepEqual(internalNames(wordsOf(film)), []);
    });

    test('a right answer can be tapped on a phone', async () => {
      const [text] = rule.right.flatMap(answer => tapped(rule, answer) ?? []);

      assert.ok(text, 'add the missing `tokens`');
      assert.equal((await attack(rule, text).verdict()).kind, 'survived', text);
    });
  });
}
