/** An exercise's failure in its lesson's figure, from `splitbrain check` to the browser. */
import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import { existsSync, readFileSync, readdirSync, realpathSync, writeFileSync } from 'node:fs';
import { basename, join } from 'node:path';
import { after, before, test } from 'node:test';
import { fileURLToPath } from 'node:url';
import { headed, listed } from '../../web/stage/lesson.js';
import { browser } from './browser.js';
import { PROGRAM, served } from './served.js';
import { violations } from './tour-reader.js';

const ROOT = fileURLToPath(new URL('../../../../', import.meta.url));
const LAMPORT = 'exercises/lamport/lamport.rs';
/** The arguments of a view that name no shape. */
const OPTIONS = ['numbers', 'once', 'role', 'tall'];

const source = path => readFileSync(join(ROOT, path), 'utf8');
const header = (text, name) =>
  [...text.matchAll(new RegExp(`^${name}: (.*)`, 'gm'))].map(it => it[1]);

const EXERCISES = readdirSync(join(ROOT, 'course')).filter(name =>
  existsSync(join(ROOT, 'course', name, 'figure.txt')),
);

let page, server, skeleton;
before(async () => {
  server = await served([]);
  assert.equal(splitbrain('init', '.').status, 0);
  skeleton = readFileSync(join(server.folder, LAMPORT), 'utf8');

  page = await browser();
  await page.size(1280, 800);
});
after(async () => {
  await page?.close();
  await server?.end();
});

const splitbrain = (...words) =>
  spawnSync(PROGRAM, words, { cwd: server.folder, encoding: 'utf8' });

/** Tests an exercise, which must fail, and returns the address of the saved run. */
function fail(exercise) {
  const { status, stdout, stderr } = splitbrain('check', exercise);
  assert.equal(status, 1, stdout + stderr);
  assert.match(stdout, /splitbrain view latest +see this run in the lesson's figure/);

  const run = basename(realpathSync(join(server.folder, '.splitbrain/runs/latest')));
  return `${server.address}/runs/${run}`;
}

/** Saves the `lamport` skeleton with these replacements. */
function writeLamport(...edits) {
  const code = edits.reduce((text, [old, replacement]) => {
    assert.ok(text.includes(old), old);
    return text.replace(old, replacement);
  }, skeleton);
  writeFileSync(join(server.folder, LAMPORT), code);
}

const COUNTER = [
  ['struct Chat {', 'struct Chat { clock: u64,'],
  ['Self { posts, unacked }', 'Self { clock: 0, posts, unacked }'],
  ['cx.wall().as_millis()', '{ self.clock += 1; self.clock }'],
];
const LISTENS = ['// TODO 2:', 'self.clock = self.clock.max(post.time); //'];
const RESTORES = ['clock: 0,', 'clock: posts.last().map_or(0, |post| post.time),'];

const PICTURE = `document.querySelector('.screen').picture`;
const text = selector => page.run(`document.querySelector('${selector}').textContent`);
const link = label => `[...document.links].find(it => it.text.startsWith('${label}'))`;

async function open(address) {
  await page.open(address);
  await page.until(PICTURE);
}

/** The texts in the picture, each with its place. */
const labels = () => page.run(`${PICTURE}.shapes.filter(it => it.op === 'text' && it.text)`);
const words = async () => (await labels()).map(it => it.text).join(' ');

test("a clock that ignores what it receives is drawn in the time lesson's chat", async () => {
  writeLamport(...COUNTER);
  const address = fail('lamport');

  // The page must show the saved run, whatever has happened to the code since.
  writeLamport(['fn main', 'this does not compile']);
  await open(address);

  assert.match(await text('.finding'), /^✗ A reply appears above a post that its author had/);
  assert.match(
    await words(),
    /Paris had seen “Lunch\?” when it posted “Sure!”\. Both are stamped 1/,
  );
  assert.doesNotMatch(await words(), /\b[nc]\d+\b/);
  assert.match(await words(), /are readings of your node's clock\./);

  const glossary = await text('.glossary');
  for (const [index, city] of ['Paris', 'Tokyo', 'Lima', 'Oslo', 'Cairo'].entries()) {
    assert.equal(glossary.includes(`n${index + 1} is ${city}`), (await words()).includes(city));
  }
  assert.match(glossary, /Names such as c\d+ are the clients/);

  const all = await labels();
  const top = wanted => all.find(it => it.text === wanted).y;
  assert.ok(top('Lunch? 1') < top('0'), 'the arrival leaves the clock at 0');
  assert.ok(top('0') < top('Sure! 1'), 'time runs downwards');
  assert.ok(top('✗ Sure!') < top('Lunch?'), 'the window has the reply on top');

  await page.run(`document.querySelector('.stage').player.seek(0)`);
  assert.doesNotMatch(await words(), /✗|Sure! 1/);

  await page.follow(() => page.run(`${link('Full diagram')}.click()`));
  assert.equal(await page.run('location.href'), `${address}/diagram`);

  await page.open(`${address}#5`, `location.pathname.endsWith('/diagram')`);
  assert.equal(await page.run('location.hash'), '#5');
});

test('each of the other mistakes in lamport shows its cause, on a phone too', async () => {
  const noShapes = ['shapes.table(', 'let _ = (shapes, '];
  const mistakes = [
    [[], /Lunch\? …\d{3} .*“Sure!” is stamped …\d+, and “Lunch\?” is stamped …\d+/],
    [[...COUNTER, noShapes], /✗ Sure!.*Both are stamped 1/],
    [[...COUNTER, LISTENS], /crash .*restart: 0/],
    [[...COUNTER, LISTENS, RESTORES], /says that “\S+” happened \w+ “\S+”, but \w+ hadn't seen/],
  ];

  await page.size(390, 844);
  for (const [edits, cause] of mistakes) {
    writeLamport(...edits);
    await open(fail('lamport'));

    assert.match(await words(), cause);
    assert.ok(await page.run('document.documentElement.scrollWidth <= innerWidth'));
  }
  assert.deepEqual(await violations(page), []);
  await page.size(1280, 800);
});

for (const exercise of EXERCISES) {
  const script = source(`course/${exercise}/figure.txt`);
  const [figure] = header(script, 'figure');
  const views = header(script, 'view').map(headed);

  test(`${exercise} has the view of its lesson's figure, and the shapes that it draws`, () => {
    const [usual] = figure.startsWith('chat/')
      ? ['chat']
      : headed(header(source(`guide/src/figures/${figure}.txt`), 'view')[0]);
    assert.equal(views[0][0], usual);

    const shapes = views
      .flatMap(([, args]) => listed(args, ','))
      .filter(it => !OPTIONS.includes(it));
    const solution = source(`course/${exercise}/solution.rs`);
    for (const shape of shapes) {
      assert.match(solution, new RegExp(`shapes\\s*\\.\\w+\\(\\s*"${shape.split('@')[0]}"`));
    }
  });

  test(`${exercise} draws its skeleton's failure in plain words, and links to its lesson`, async () => {
    writeLamport();
    await open(fail(exercise));

    const finding = await text('.finding');
    const rules = header(script, 'say').map(rule => rule.split(' ')[0]);
    const [, id] = /reports (\S+):/.exec(await text('.glossary'));
    assert.ok(rules.includes(id), `figure.txt has no words for ${id}`);
    assert.doesNotMatch(`${finding} ${await words()}`, /\b[nc]\d+\b|undefined|NaN/);

    const lesson = new URL(await page.run(`${link('Lesson')}.href`));
    const chapter = basename(lesson.pathname);
    assert.ok(source(`course/${exercise}/README.md`).includes(`splitbrain view ${chapter}`));
    assert.ok((await (await fetch(lesson)).text()).includes(`id="${lesson.hash.slice(1)}"`));
    assert.deepEqual(page.problems, []);
  });
}
