/**
 * Reads every lesson's simulated figures without a browser: their stories, and what each request
 * in their menus leads to. figures.js applies the same rules to the results of their tasks.
 */
import assert from 'node:assert/strict';
import { after, test } from 'node:test';
import { complaint } from '../../web/stage/film.js';
import { Gestures } from '../../web/stage/gestures.js';
import { tools } from '../../web/stage/moves.js';
import { scenery } from '../../web/stage/scenery.js';
import { turnLength } from '../../web/stage/turns.js';
import { PIECES, headlessEngine, openLink } from './headless.js';
import { PAGES, figuresOf } from './tour-assets.js';
import { contradiction, internalNames } from './wording.js';

const ENGINE = headlessEngine();
const WIDTH = 683;
const MILLISECOND = 1e6;
/** How long a request is given to complete, in beats. */
const RESPONSE_TIME = 12;

// Node.js 20 can deadlock if its event loop runs empty while V8 is compiling in the background.
const keepAlive = setInterval(() => {}, 1000);
after(() => clearInterval(keepAlive));

const open = name => openLink(ENGINE, `piece=figure/${name}`);

const picture = ({ film, time, paragraph }) => scenery(film, WIDTH).draw(time, { paragraph });

/** The caption, the verdict and the texts in the picture. */
function shownTexts(player) {
  const { film, paragraph, finding } = player;
  return [
    film.lesson.words(paragraph?.text ?? ''),
    finding ? complaint(film, finding) : '',
    ...picture(player).shapes.flatMap(shape => shape.text ?? []),
  ];
}

/**
 * Clicks each server in the picture with a tool, going back through the story until one of them
 * accepts the request. Returns the texts that this shows, or nothing if none ever does.
 */
async function send(player, tool) {
  const gestures = Object.assign(new Gestures(player), { tool });
  const moments = [player.film.begin, ...player.narration.map(({ to }) => to)];
  const texts = [];

  for (const moment of moments.reverse()) {
    player.seek(moment);
    const servers = picture(player).places.filter(({ node }) => node !== undefined);
    const clicks = gestures.offered(servers);
    if (player.canMove) assert.equal(clicks.length, servers.length, 'a server ignores clicks');

    for (const click of clicks) {
      await gestures.make([click]);
      player.seek(moment + RESPONSE_TIME * player.film.beat);
      texts.push(...shownTexts(player));
      const isAccepted = isLastRequestAccepted(player.film);
      await player.undo();
      if (isAccepted) return texts;
    }
  }
  return undefined;
}

/** Whether the last request is shown, or at least its messages are, and wasn't rejected. */
function isLastRequestAccepted({ run, calls, flights, header }) {
  const { count, end, answer } = run.trace.operations;
  const last = count - 1;
  const isShown =
    calls.some(({ id }) => id === last) ||
    flights.some(({ sent, isHidden }) => sent >= header.moved && !isHidden);
  const hasFailed = end[last] === 1 && answer.get(last) !== 'key-does-not-exist';
  return isShown && !hasFailed;
}

const lessonFigures = new Set(PAGES.flatMap(figuresOf).map(name => `figure/${name}`));

for (const piece of PIECES.filter(({ id }) => lessonFigures.has(id))) {
  test(`${piece.id} uses the lesson's names, and each request in its menu works`, async () => {
    const player = await openLink(ENGINE, `piece=${piece.id}`);
    const { film } = player;
    const texts = film.lesson.tasks.flatMap(({ text, then }) => [text, then]);

    for (const step of film.paragraphs.keys()) {
      player.reach(step);
      texts.push(...shownTexts(player));
    }

    const hasServers = picture(player).places.some(({ node }) => node !== undefined);
    const menu = hasServers && turnLength(film) === 0 ? tools(player) : [];
    for (const [tool, { name, text }] of menu.entries()) {
      if (!name.startsWith('Ask: ')) continue;
      const shown = await send(player, tool);
      assert.ok(shown, `no server in the picture accepts: ${text}`);
      texts.push(text, ...shown);
    }

    assert.deepEqual(internalNames(texts, piece), []);
  });
}

/** Makes a move, and lets some milliseconds pass. */
async function play(player, move, milliseconds) {
  await player.move(move);
  const until = player.time + milliseconds * MILLISECOND;
  await player.change(() => ({ until }));
  player.seek(until);
}

test("the statement lists every charge, and the verdict is about the reader's own", async () => {
  const player = await open('duplicate');
  player.seek(Infinity);
  await play(player, 'ask n2: send x 8', 30);
  await play(player, 'lose n1 n2', 300);
  assert.match(complaint(player.film, player.finding), /^Alice paid 30 € once/);

  await play(player, 'ask n1: poll x 0', 10);
  assert.equal(player.film.calls.at(-1).answer, '30 €, 30 €, 12 €, 12 €');
  assert.match(complaint(player.film, player.finding), /^Alice paid 12 € once/);
});

test('a second core halves the utilisation', async () => {
  const player = await open('headroom');
  await player.change(() => ({ set: { 'backend.cores': 2 } }));
  player.seek(Infinity);

  // 190 requests a second, of 5 ms each, on two cores.
  assert.ok(shownTexts(player).includes('% busy: 48'), shownTexts(player).join());
});

test("the rules reject what readers have seen, and accept the lessons' own words", () => {
  const piece = { bugs: [['partitioned-log/forgets-names']], source: { script: '' } };
  const internal = [
    'c2', 'Alice to n1', 'T3 and T4', 'read z', 'milk:3', '0:7', 'Bug: forgets-names', '{1 2}',
    'You was told', 'it reports "value 3 is 4"', 'if `hedge-ms` is set', 'splitbrain demo eclipse',
  ];
  const fine = ['S1', 'C1 final', 'revision r3', '[1,2,0]', 'total: 10', '12:05', 'You were told'];
  assert.deepEqual(internalNames([...internal, ...fine], piece), internal);

  const check = (goal, result, verdict, isContradiction) => {
    const problem = contradiction({ goals: [goal], result, verdict }, piece);
    assert.equal(problem !== undefined, isContradiction, `${goal}: ${result} ${verdict}`);
  };
  const mostServed = 'In all, 98.7 % of 1,212 users are served';
  check('bug immortal-leases', '', '✓ The checker found nothing wrong.', true);
  check('bug none', '', '✓ The checker found nothing wrong.', false);
  check('end', '', '✗ A write was lost.', true);
  check('found', '', '✗ A write was lost.', false);
  check('end', 'Now everybody is served.', mostServed, true);
  check('end', 'Now nearly everybody is served.', mostServed, false);
});
