/**
 * For authors of rules. Run `cargo xtask tour` first.
 *
 *   node try.js NAME                   the verdict on each listed answer
 *   node try.js NAME --story ANSWER    the story that a reader would see
 *   node try.js NAME --find ANSWER     a longer search, which prints a counterexample to save
 *   node try.js NAME --mutants         the slips that survive, and whether a longer search beats them
 */
import { attempts } from '../../../web/rules/attack.js';
import { formatRun } from '../../../web/rules/runs.js';
import { RULES, attack, storyOf } from './headless.js';
import { mutantsOf } from './mutants.js';

const LONGER = 10;
const [name, mode, answer] = process.argv.slice(2);
const rule = RULES[name];
if (!rule) throw new Error(`there is no rule ${name}`);
const longSearch = (rule.runs ?? 300) * LONGER;

// Node.js 20 can deadlock if its event loop runs empty while V8 is compiling in the background.
const keepAlive = setInterval(() => {}, 1000);

async function summary(text, verdict) {
  if (verdict.kind === 'rejected') return `${verdict.error.kind}: ${verdict.error.message}`;
  if (verdict.kind === 'survived') return `survived ${verdict.runs} runs`;

  const { film, harm } = await storyOf(rule, text, verdict);
  return `lost in ${film.paragraphs.length} steps: ${harm}`;
}

async function listAnswers() {
  for (const expected of ['right', 'wrong']) {
    for (const text of rule[expected]) {
      const start = process.cpuUsage();
      const verdict = await attack(rule, text).verdict();
      const words = await summary(text, verdict);

      const { user, system } = process.cpuUsage(start);
      const isExpected = verdict.kind === (expected === 'right' ? 'survived' : 'lost');
      console.log(`${isExpected ? 'ok ' : 'BAD'} ${expected} ${text}`);
      console.log(`      ${words} (${Math.round((user + system) / 1000)} CPU ms)`);
    }
  }
}

async function printStory(runsWanted) {
  const verdict = await attack(rule, answer).verdict({ runsWanted });
  console.log(await summary(answer, verdict));
  if (verdict.kind !== 'lost') return;

  const { film } = await storyOf(rule, answer, verdict);
  for (const { text } of film.paragraphs) console.log(`  - ${text}`);
  console.log(verdict.decision, `\n\n${formatRun(verdict.run)}`);
}

/** Whether an answer ever decides otherwise than the node's own line. */
async function differs(text) {
  for (const { run } of attempts(rule, 50)) {
    if ((await attack(rule, text).trial(run)).rule.firstDifference !== null) return true;
  }
  return false;
}

async function listSurvivors() {
  for (const text of mutantsOf(rule)) {
    if ((await attack(rule, text).verdict()).kind !== 'survived') continue;
    if (!(await differs(text))) {
      console.log(`same in 50 runs   ${text}`);
      continue;
    }

    const verdict = await attack(rule, text).verdict({ runsWanted: longSearch });
    if (verdict.kind === 'lost') console.log(`MISSED            ${text}\n${formatRun(verdict.run)}`);
    else console.log(`differs, survives ${text}`);
  }
}

if (mode === '--story') await printStory();
else if (mode === '--find') await printStory(longSearch);
else if (mode === '--mutants') await listSurvivors();
else await listAnswers();
clearInterval(keepAlive);
