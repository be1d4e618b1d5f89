/** The store's records, and the file that holds them. */
import assert from 'node:assert/strict';
import { beforeEach, it } from 'node:test';
import { progressFile, readProgress, withKnownCases } from '../../web/progress/file.js';
import { importRecords } from '../../web/progress/import.js';
import { migrateEntry } from '../../web/progress/migration.js';
import { allPages } from '../../web/progress/open.js';
import { addRecord, allRecords, isRecord } from '../../web/progress/records.js';
import { store } from '../../web/stage/storage.js';
import { numbers as randomBelow } from './random.js';
import { RELEASED_FILE } from './released-progress.js';
import { PAGES, readAsset } from './tour-assets.js';

const CASES = readAsset('cases');
const ENTRIES = new Map([['lesson/raft.html', 'finished'], ['cases', '3+h9kjk']]);
const read = text => readProgress(Buffer.from(text), CASES);
const round = (position, ...marks) => JSON.stringify({ playedAt: 1, position, marks });
const importAll = records => importRecords(new Map(Object.entries(records)));

beforeEach(() => {
  for (const key of store.keys('')) store.set(key, '');
});

it('merges records without losing what the reader has earned', () => {
  for (const [key, own, other, expected] of [
    ['lesson/raft.html', 'path', 'started', 'path'],
    ['lesson/raft.html', 'path', 'finished', 'finished'],
    ['sections/raft.html', 'a b', 'b c', 'a b c'],
    ['stars/coin/work', '2', '1', '2'],
    ['stars/coin/work', 'damaged', '1', '1'],
    ['task/chat/lamport/2', '', 'done', 'done'],
    ['task/chat/lamport/2', 'done', 'damaged', 'done'],
    ['cases', '1+a', '2-b.1+a', '1+a.2-b'],
    ['cases', '1+a.oops', '2-b', '1+a.2-b'],
    ['cases', '1+a', 'oops.2-b', '1+a.2-b'],
    ['scaling/photos/reasoning', 'Mine.', 'Theirs.', 'Mine.\n\nTheirs.'],
    ['scaling/photos/reasoning', 'Mine.', 'Mine. And more.', 'Mine. And more.'],
    ['round/016J-1ENE', round(0, false), round(1, true, true), round(1, true, true)],
    ['round/016J-1ENE', round(1, false), round(1, true), round(1, false)],
    ['scaling/photos/draft', 'mine', 'theirs', 'mine'],
    ['scaling/photos/best', '2 mine', '3 theirs', '3 theirs'],
    ['scaling/photos/best', '3 mine', '3 theirs', '3 mine'],
  ]) {
    store.set(key, own);
    addRecord(key, other);
    assert.equal(store.get(key), expected, key);
  }
});

it('keeps every design and both reasonings in an import, and adds them only once', () => {
  const level = (draft, best, reasoning) => ({
    'scaling/photos/best': best,
    'scaling/photos/draft': draft,
    'scaling/photos/reasoning': reasoning,
  });
  importAll(level('a', '2 b', 'Mine.'));

  const file = level('c', '3 d', 'Theirs.');
  assert.match(importAll(file), /^Imported your designs and reasoning\. .* offers both\.$/);
  assert.match(importAll(file), /^This file adds nothing/);

  const expected = { ...level('a', '3 d', 'Mine.\n\nTheirs.'), 'scaling/photos/spares': 'b c' };
  assert.deepEqual(Object.fromEntries(allRecords()), expected);
});

it('says what an import could not merge', () => {
  const games = seed => ({
    'coin/game': JSON.stringify({ share: 0.3, seed, moves: [{ type: 'wait' }] }),
    'game/figure/raft-game':
      JSON.stringify({ moves: [[seed, 'heal']], set: {}, labels: [], help: 0, isSecret: false }),
  });

  assert.equal(importAll(games(1)), 'Imported your Raft game and coin game.');
  assert.match(importAll(games(2)), /^Where .* kept its own Raft game and coin game\.$/);
  assert.deepEqual(Object.fromEntries(allRecords()), games(1));
});

it("keeps 0.5.0's win as the best design when a one-star design is imported", () => {
  importRecords(new Map(migrateEntry('scaling/photos/win', 'old')));
  importAll({ 'scaling/photos/best': '1 new' });

  assert.equal(store.get('scaling/photos/best'), '1 old');
  assert.equal(store.get('scaling/photos/spares'), 'old new');
});

it('leaves only the damaged and unknown answers and rounds out of an export', () => {
  const unknownRound = { playedAt: 1, position: 0, marks: [], cases: [999] };
  store.set('lesson/raft.html', 'finished');
  store.set('cases', `oops.3+h9kjk.${(999).toString(36)}-h9kjk`);
  store.set('round/016J-1ENE', JSON.stringify(unknownRound));

  assert.deepEqual(read(progressFile(withKnownCases(allRecords(), CASES))), ENTRIES);
});

it('finds every page for the migration in Firefox', () => {
  assert.deepEqual(allPages(CASES), new Set([...PAGES, 'stage.html']));
});

it('reads a progress file however an editor has saved it', () => {
  const text = progressFile(ENTRIES).replaceAll('\n', '\r\n');
  const utf16 = Buffer.from(`\ufeff${text}`, 'utf16le');
  for (const content of [text, `\ufeff${text}`, utf16, Buffer.from(utf16).swap16()]) {
    assert.deepEqual(read(content), ENTRIES);
  }
});

it('reads the file that 0.5.0 exported', () => {
  assert.deepEqual(read(RELEASED_FILE), ENTRIES);
});

it('names what is wrong with a damaged file', () => {
  const text = progressFile(ENTRIES);
  const withEntry = (key, value) => progressFile(new Map([[key, value]]));

  for (const [damaged, cause] of [
    [text.slice(0, -9), /incomplete/],
    ['null', /not a progress file/],
    [text.replace('"version": 2', '"version": 3'), /newer version/],
    [text.replace('entries', 'other'), /missing/],
    [withEntry('stars/coin/work', 2), /stars\/coin\/work” is damaged/],
    [withEntry('round/016J-1ENE', round(4, true)), /016J-1ENE” is damaged/],
    [withEntry('coin/game', '{"share":0.3,"seed":1,"moves":[{"type":"spend"}]}'), /game” is damaged/],
    [withEntry('game/figure/raft-game', '{"moves":[[1,"heal"]]}'), /raft-game” is damaged/],
    [withEntry('unknown', 'value'), /unknown” is damaged/],
    [RELEASED_FILE.replace('true', '"yes"'), /answer 1 is damaged/],
    [RELEASED_FILE.replace('"case":3', '"case":999'), /case 999/],
    [RELEASED_FILE.replace('finished', 'finishd'), /raft.html” is damaged/],
  ]) {
    assert.throws(() => read(damaged), cause);
  }
});

it('reads a file with random damage correctly, or explains why not', () => {
  const below = randomBelow(2);
  for (let trial = 0; trial < 5000; trial++) {
    const original = Buffer.from(trial % 2 ? RELEASED_FILE : progressFile(ENTRIES));
    const damaged = original.map(byte => (below(100) === 0 ? below(256) : byte));

    try {
      assert.ok([...read(damaged)].every(([key, value]) => isRecord(key, value)));
    } catch (error) {
      assert.equal(error.constructor, Error);
    }
  }
});
