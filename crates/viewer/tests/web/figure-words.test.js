/**
 * Reads every lesson's simulated figures without a browser: their stories, and what each request
 * in their menus leads to. figures.js applies the same rules to the results of their tasks.
 */
import assert from 'node:assert/strict';
import { after, test } from 'node:test';
import { body, complaint } from '../../web/stage/film.js';
import { Gestures } from '../../web/stage/gestures.js';
import { tools } from '../../web/stage/moves.js';
import { scenery } from '../../web/stage/scenery.js';
import { turnLength } from '../../web/stage/turns.js';
import { lines, rows } from '../../web/stage/views/sequence-rows.js';
import { PIECES, headlessEngine, openLink } from './headless.js';
import { PAGES, figuresOf } from './tour-assets.js';
import { contradiction, internalNames } from './wording.js';

const ENGINE = headlessEngine();
const WIDTH = 683;
const MILLISECOND = 1e6;
/** How long a request is given to complete, in beats. */
const RESPONSE_TIME = 12;
/** How long a run is watched after the reader's moves, in beats. */
const WATCH_TIME = 40;

// Node.js 20 can deadlock if its event loop runs empty while V8 is compiling in the background.
const keepAlive = setInterval(() => {}, 1000);
after(() => clearInterval(keepAlive));

const open = name => openLink(ENGINE, `piece=figure/${name}`);

const hasMenu = film => turnLength(film) === 0 && !film.lesson.isReadOnly;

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

/** The moves of each request in the menu, for a click on each of these servers. */
function requestMoves(player, servers) {
  const requests = tools(player).filter(({ name }) => name.startsWith('Ask: '));
  return [...new Set(requests.flatMap(tool => servers.flatMap(node => tool.moves(node))))];
}

/**
 * Makes moves at the end of the first step. Returns the texts that are shown while each message
 * with a new label is on its way, and at the end.
 */
async function textsAfter(player, moves, knownLabels) {
  const at = player.narration[0].to + 1;
  const until = at + WATCH_TIME * player.film.beat;
  await player.change(() => ({ moves: moves.map(move => [at, move]), until }));
  assert.equal(player.error, '', moves.join());

  const { film } = player;
  const times = [until];
  for (const flight of film.flights) {
    const hasRule = film.lesson.say(body(film, flight)) !== undefined;
    if (!hasRule && !flight.isHidden) assert.equal(flight.text, film.lesson.words(flight.label));

    if (!knownLabels.has(flight.text)) times.push(flight.sent + film.beat / 4);
    knownLabels.add(flight.text);
  }

  return times.flatMap(time => {
    player.seek(time);
    return shownTexts(player);
  });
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
    const menu = hasServers && hasMenu(film) ? tools(player) : [];
    for (const [tool, { name, text }] of menu.entries()) {
      if (!name.startsWith('Ask: ')) continue;
      const shown = await send(player, tool);
      assert.ok(shown, `no server in the picture accepts: ${text}`);
      texts.push(text, ...shown);
    }

    assert.deepEqual(internalNames(texts, piece), []);
  });

  test(`${piece.id} keeps to them with any request to any server, also after a crash`, async () => {
    const player = await openLink(ENGINE, `piece=${piece.id}`);
    player.reach(0);
    if (player.film.header.load || !player.canMove || !hasMenu(player.film)) return;

    const servers = [...new Set(picture(player).places.flatMap(({ node }) => node ?? []))];
    const faults = [[], ...servers.map(node => [`crash n${node + 1}`])];
    const requests = [[], ...requestMoves(player, servers).map(move => [move])];
    const knownLabels = new Set();
    const texts = [];

    for (const moves of faults.flatMap(fault => requests.map(ask => [...fault, ...ask]))) {
      texts.push(...(await textsAfter(player, moves, knownLabels)));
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

test('the snapshot offers no move, because its node would go on to invent money', async () => {
  const player = await open('snapshot-in-transit');

  for (const step of player.narration.keys()) {
    player.reach(step);
    assert.deepEqual(new Gestures(player).offered(picture(player).places), []);
  }
});

test('pods do not go down with the API server', async () => {
  const player = await open('deleted-pod');
  player.reach(0);
  await play(player, 'crash n1', 1000);

  const count = wanted => shownTexts(player).filter(text => text === wanted).length;
  // The legend has each word once more.
  assert.equal(count('down') - 1, 1);
  assert.equal(count('unknown') - 1, 3);
});

test('a message that is lost to a crash does not end above that crash', async () => {
  const player = await open('late-write');
  player.seek(player.narration[1].from + MILLISECOND);
  await play(player, 'crash n1', 200);

  const { film } = player;
  const all = lines(film, []);
  const placed = rows(film, all, () => 0, WIDTH).flat();
  const crash = placed.find(({ text }) => text === 'crashes');
  const lost = placed.filter(({ to, isLost }) => to === 'lock' && isLost);

  assert.deepEqual(lost.map(({ row }) => row > crash.row), [false, true]);
  assert.ok(lost.every(({ lands }) => lands >= crash.row));
});

test('a slider is only called "Load" if the load stays at its value', () => {
  for (const { id, source } of PIECES.filter(it => it.source.script?.includes('slider: Load ='))) {
    const [, phases] = /^load: (.*)/m.exec(source.script);
    const rates = phases.split(';').map(phase => phase.split(' ').at(-1));
    assert.equal(new Set(rates).size, 1, id);
  }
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
    'Ask: id 11, from 1, to 101, value 400', 'has -8596 €', 'transfer 517446 €',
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
