/** Does a figure's tasks by following their solutions: see docs/internals/figures.md. */
import assert from 'node:assert/strict';
import { CLICK, PATIENCE } from './reader.js';
import { contradiction, internalNames } from './wording.js';

const tasksOf = ({ page, stage }) => page.run(`${stage}.player.film.lesson.tasks`);
const isDone = ({ stage }) => `${stage}.querySelector('.task.done') !== null`;

/** Evaluates an expression with the figure's `player`, and the scripts that read solutions. */
const inPage = ({ page, stage }, expression) =>
  page.run(`Promise.all(['solution', 'moves'].map(it => import('./web/stage/' + it + '.js')))
    .then(([{ solution, toolFor }, { tools }], { player } = ${stage}) => ${expression})`);

/** Rejects an internal name in anything that the figure shows, except for a bug's code. */
async function checkNames({ page, stage }) {
  const [texts, piece] = await page.run(`(({ player }, frame) => [[
    ...[...frame.querySelectorAll(':scope > :not(.diff, [hidden])')].flatMap(it => it.innerText.split('\\n')),
    ...frame.querySelector('.screen').picture.shapes.flatMap(shape => shape.text ?? []),
  ], player.piece])(${stage}, ${stage}.querySelector('.frame'))`);
  assert.deepEqual(internalNames(texts, piece), []);
}

/** Checks that a finished task shows its result, and that the verdict agrees with it. */
async function checkResult(reader, task) {
  const piece = await reader.page.run(`${reader.stage}.player.piece`);
  const verdict = await reader.text('.verdict');
  assert.equal(await reader.text('.task'), `✓ Done. ${task.then}`);
  const problem = contradiction({ goals: task.goals, result: task.then, verdict }, piece);
  assert.equal(problem, undefined, `${problem}: ${task.then} ${verdict}`);
}

export async function doTasks(reader) {
  const tasks = await tasksOf(reader);
  if (!tasks.length) return;
  await reader.scrollTo('.invitation', 'center');
  await reader.press('Try it');
  for (const task of tasks) {
    assert.ok(!(await reader.page.run(isDone(reader))), `done before it began: ${task.text}`);
    const actions = await inPage(reader, `solution(player.film, ${JSON.stringify(task)})`);
    for (const action of actions) {
      await ACTIONS[action.kind](reader, action);
      await checkNames(reader);
    }
    assert.ok(await reader.page.run(isDone(reader)), `not done: ${task.text}`);
    await checkResult(reader, task);
    await reader.press(task === tasks.at(-1) ? 'Close' : 'Next task');
  }
}

const ACTIONS = {
  button: (reader, { name }) => reader.press(name),
  target: (reader, { name }) => reader.click(reader.find('.target', name)),
  bug: reader => reader.press('Bug: '),
  mark: (reader, { name, value }) =>
    reader.click(reader.find('.mark', name.replace(/^\w+ /, '')), { left: 0.02, right: 0.98 }[value]),
  slider: (reader, { name, value }) => reader.slide(name, value),
  async tool(reader, action) {
    const index = await inPage(reader, `toolFor(tools(player), ${JSON.stringify(action)})`);
    assert.ok(index >= 0, `there is no tool for "${action.name}"`);
    // The browser draws an open menu outside the page, where a test cannot click.
    await reader.page.run(`(it => (it.value = ${index}, it.dispatchEvent(new Event('change'))))(
      ${reader.find('select')})`);
    await reader.click(reader.find(`[name="node ${action.node}"]`));
  },
  /** Plays for a number of seconds, or until the task is done, and then pauses. */
  async play(reader, { name }) {
    const [seconds] = /\d+/.exec(name) ?? [];
    if (name !== 'Watch') await reader.click(reader.find('.play'));
    await (seconds ? reader.wait(seconds * 1000 - CLICK) : reader.wait(PATIENCE, isDone(reader)));
    if (await reader.page.run(`${reader.stage}.player.isPlaying`)) await reader.press('Pause');
  },
};

/** Breaks the cluster once for each rule, at par, and checks that the rule defeats those moves. */
export async function winChallenge(reader) {
  const rules = await reader.page.run(`${reader.stage}.player.film.header.sliders`),
    tasks = await tasksOf(reader);
  // Stars from an earlier test would hide a missing one.
  await reader.page.run('localStorage.clear()');
  await reader.scrollTo('.frame');
  for (const [nth, { label, usual }] of rules.entries()) {
    if (usual) await reader.press(label);
    for (const { clicks } of tasks[nth].steps) {
      assert.equal(await reader.page.run(`${reader.stage}.player.finding`), null, label);
      if (clicks.length === 2 && !reader.usesKeys && !usual) await reader.slice(...clicks);
      else for (const name of clicks) await reader.press(name);
    }
    const won = await reader.text('.task');
    assert.ok(won.includes(tasks[nth].then), `${label}: ${won}`);
    await checkNames(reader);
    if (rules.length > 1) {
      assert.match(await reader.text('.score'), /^Moves: (\d+) · Par: \1$/, label);
      assert.match(await reader.page.run(`${reader.find('.goal')}.textContent`), /^Your goal/);
    }
    await reader.press(label);
    assert.match(await reader.text('.task'), /^Same moves, no harm/, label);
  }
  const stars = await reader.page.run(`${reader.stage}.querySelectorAll('.beaten.at-par').length`);
  assert.equal(stars, rules.length > 1 ? rules.length : 0);
}
