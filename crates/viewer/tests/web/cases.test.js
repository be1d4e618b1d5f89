/** The rules of "What broke?": its codes, its reviews and its flashcards. */
import assert from 'node:assert/strict';
import { it } from 'node:test';
import { ankiFile } from '../../web/cases/anki.js';
import { encode, newCode, roundOf } from '../../web/cases/code.js';
import { DAY, dueCases, standings } from '../../web/cases/review.js';
import { TOPICS } from '../../web/cases/topics.js';
import { numbers as randomBelow } from './random.js';
import { readAsset } from './tour-assets.js';

const CASES = readAsset('cases');
const CODE = encode(1234, 46);
const numbers = (code, cases = CASES) => roundOf(code, cases).cases.map(item => item.number);
const seeded = seed => {
  const below = randomBelow(seed);
  return () => below(2 ** 30) / 2 ** 30;
};

it('gives a code the same ten cases in every version', () => {
  const expected = ['016J-1ENE', 30, 3, 17, 42, 29, 2, 38, 9, 14, 40];
  const later = [...CASES, { ...CASES[0], number: 500 }];
  assert.deepEqual([CODE, ...numbers(CODE)], expected);
  assert.deepEqual([CODE, ...numbers(CODE, later)], expected);
});

it('covers every topic in a round, and prefers new cases', () => {
  const random = seeded(1);
  const attempts = [];
  for (let round = 0; round < 3; round++) {
    const { cases } = roundOf(newCode(CASES, attempts, random), CASES);
    assert.deepEqual(new Set(cases.map(item => item.topic)), new Set(Object.keys(TOPICS)));
    attempts.push(...cases);
  }
  assert.ok(new Set(attempts).size >= 28);
});

it('accepts any spelling of a code, and no typo', () => {
  const spellings = [
    CODE.toLowerCase(),
    ` ${CODE.replace('-', ' – ')}\n`,
    `file:///a?b=c#round=${CODE}`,
    `splitbrain · Try the same ten with the code ${CODE}`,
    `try ${CODE}, it's good`,
  ];
  for (const text of [...spellings, CODE.replaceAll('0', 'O').replaceAll('1', 'l')]) {
    assert.equal(roundOf(text, CASES).code, CODE);
  }
  for (const index of [0, 1, 2, 3, 5, 6, 7, 8]) {
    for (const typo of '0123456789ABCDEFGHJKMNPQRSTVWXYZ'.replace(CODE[index], '')) {
      assert.throws(() => numbers([...CODE].with(index, typo).join('')), /typo/);
    }
  }
  assert.throws(() => numbers(CODE.slice(1)), /eight letters and digits/);
  assert.throws(() => numbers(encode(1, 900)), /newer version/);
  assert.throws(() => numbers(encode(1, 3)), /any round/);
});

it('brings a missed idea back as another case after 2, 7 and 30 days', () => {
  const [missed] = CASES;
  const attempts = [{ number: missed.number, minute: 0, isSolved: false }];
  const standing = () => standings(CASES, attempts).find(({ topic }) => topic === missed.topic);
  let minute = 0;
  for (const days of [2, 7, 30]) {
    minute += days * DAY;
    assert.deepEqual(dueCases(CASES, attempts, minute - 1), []);
    const [due, ...others] = dueCases(CASES, attempts, minute);
    assert.deepEqual([due.topic, others, standing().isMastered], [missed.topic, [], false]);
    assert.ok(attempts.every(attempt => attempt.number !== due.number));
    attempts.push({ number: due.number, minute, isSolved: true });
  }
  assert.equal(standing().isMastered, true);
  attempts.push({ number: missed.number, minute, isSolved: false });
  // Neither an early answer nor the same case counts as the review.
  attempts.push({ number: attempts[1].number, minute: minute + DAY, isSolved: true });
  attempts.push({ number: missed.number, minute: minute + 3 * DAY, isSolved: true });
  assert.deepEqual([standing().isMastered, standing().due], [false, minute + 2 * DAY]);
});

it('never offers the missed case as its own review', () => {
  const own = CASES.filter(item => item.topic === CASES[0].topic);
  const attempts = own.map(({ number }, minute) => ({ number, minute, isSolved: minute > 0 }));
  assert.deepEqual(dueCases(CASES, attempts, 2 * DAY), [own[1]]);
});

it('quotes the fields of a flashcard', () => {
  const file = ankiFile([{ lesson: 'a', question: 'Say "hi"\tnow', answer: '<p>1</p>\n<p>2</p>' }]);
  assert.ok(file.endsWith('#tags column:3\n"Say ""hi""\tnow"\t"<p>1</p>\n<p>2</p>"\ta\n'), file);
});
