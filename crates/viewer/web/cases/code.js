/**
 * A round's code, and the ten cases that it stands for. A code holds a seed and the number of the
 * newest case, so adding cases doesn't change what an old code means.
 */
import { TOPICS } from './topics.js';

const ROUND_LENGTH = 10;
/** Crockford's Base32, which has no letters that look like digits. */
const ALPHABET = '0123456789ABCDEFGHJKMNPQRSTVWXYZ';
const BASE = ALPHABET.length;
const SEEDS = BASE ** 4;
/** A prime below 32², so that the checksum catches every single typo and swap. */
const MODULUS = 1021;
const CODE_LENGTH = 8;
/** A new round is the best of this many. */
const CANDIDATES = 200;

/** @type {(value: number, length: number) => string} */
function digits(value, length) {
  const padded = value.toString(BASE).padStart(length, '0');
  return [...padded].map(digit => ALPHABET[parseInt(digit, BASE)]).join('');
}

/** @param {string} text */
const valueOf = text => [...text].reduce((sum, digit) => sum * BASE + ALPHABET.indexOf(digit), 0);

/** @type {(seed: number, newest: number) => string} */
export function encode(seed, newest) {
  const body = digits(seed, 4) + digits(newest, 2);
  const code = body + digits((valueOf(body) + 1) % MODULUS, 2);
  return `${code.slice(0, 4)}-${code.slice(4)}`;
}

/** Accepts any spelling of a code, or a link or sentence that has one. @param {string} text */
function decode(text) {
  const upper = text.normalize('NFKC').toUpperCase();
  const words = upper.replace(/O/g, '0').replace(/[IL]/g, '1').match(/[0-9A-Z]+/g) ?? [];
  const halves = words.flatMap((word, index) => (word.length === 4 ? word + words[index + 1] : []));
  const candidates = [words.join(''), ...words, ...halves].filter(
    plain => plain.length === CODE_LENGTH && [...plain].every(digit => ALPHABET.includes(digit)),
  );
  if (candidates.length === 0) {
    throw new Error('A code has eight letters and digits, such as 016J-1ENE.');
  }

  // Ordinary words can look like a code too, but fail the checksum.
  const round = candidates.map(readDigits).findLast(Boolean);
  if (!round) throw new Error('This code has a typo. Check each character.');
  return round;
}

/** Returns nothing if the checksum is wrong. @param {string} plain */
function readDigits(plain) {
  const seed = valueOf(plain.slice(0, 4));
  const newest = valueOf(plain.slice(4, 6));
  const code = encode(seed, newest);
  return code.replace('-', '') === plain ? { code, seed, newest } : undefined;
}

/**
 * The round has a case of each topic, and two more.
 * @type {(text: string, cases: Case[]) => { code: string, cases: Case[] }}
 */
export function roundOf(text, cases) {
  const { code, seed, newest } = decode(text);
  if (!cases.some(item => item.number >= newest)) {
    throw new Error(
      'This code comes from a newer version of the guide. Update your copy to use it.',
    );
  }
  const shuffled = shuffler(seed);
  const known = cases.filter(item => item.number <= newest);
  const pool = shuffled(known.sort((left, right) => left.number - right.number));
  const byTopic = Object.keys(TOPICS).map(topic => pool.filter(item => item.topic === topic));
  const firsts = byTopic.flatMap(group => group.slice(0, 1));
  const seconds = shuffled(byTopic.flatMap(group => group.slice(1, 2)));
  const drawn = shuffled([...firsts, ...seconds].slice(0, ROUND_LENGTH));
  if (drawn.length < ROUND_LENGTH) throw new Error('This code does not stand for any round.');
  return { code, cases: drawn };
}

/**
 * A round with as few cases as possible that the reader has already answered. Among equals, it
 * prefers one whose first case is a good start.
 * @param {Case[]} cases @param {Attempt[]} attempts @param {() => number} random
 * @param {(item: Case) => boolean} [isGoodStart]
 */
export function newCode(cases, attempts, random, isGoodStart = () => true) {
  const newest = Math.max(...cases.map(item => item.number));
  const seen = new Set(attempts.map(attempt => attempt.number));
  const candidates = Array.from({ length: CANDIDATES }, () => {
    const code = encode(Math.floor(random() * SEEDS), newest);
    const round = roundOf(code, cases).cases;
    const repeats = round.filter(item => seen.has(item.number)).length;
    return { code, cost: 2 * repeats + Number(!isGoodStart(round[0])) };
  });
  return candidates.reduce((best, next) => (next.cost < best.cost ? next : best)).code;
}

/** Shuffles with the MINSTD generator. @type {(seed: number) => <T>(items: T[]) => T[]} */
function shuffler(seed) {
  let state = seed + 1;
  const next = () => (state = (state * 48271) % 0x7fffffff);
  return items => {
    const result = [...items];
    for (let last = result.length - 1; last > 0; last--) {
      const other = next() % (last + 1);
      [result[last], result[other]] = [result[other], result[last]];
    }
    return result;
  };
}
