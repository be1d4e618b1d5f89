/**
 * Three servers vote on one of two people. A person's votes are stacked below them, and win by
 * reaching the line. With the argument `once`, there are no ballots, and a vote is final.
 */
import { textWidth } from '../../text.js';
import { STATES, identity } from '../../vocabulary.js';
import { flying, isGone, nameOf, progress } from '../film.js';
import { alike, chosenAmong, majority, promiseOf, votesOf } from './ballots.js';
import { NARROW, apart, arrow, centred, cross, person, pill, server, tear } from './marks.js';
import { entry } from './things.js';

/**
 * @typedef {import('./ballots.js').Vote} Vote
 * @typedef {{ name: string, x: number, tone: { stroke: string, fill: string } }} Candidate
 * @typedef {{ tone: string, title: string, note: string }} Headline
 * @typedef {object} Hall
 * @property {Film} film
 * @property {number} width
 * @property {boolean} isFinal Whether a server votes only once.
 * @property {Candidate[]} candidates
 * @property {number[][]} seats The centre of each server.
 */

const HEIGHT = 430;
/** The votes are stacked on this line. */
const FLOOR = 218;
const CARD = { w: 110, h: 50 };
const SERVER = { w: 72, h: 48 };
/** How long a vote takes to reach its stack. */
const CAST_BEATS = 0.3;

/** @type {(setting: Setting) => Drawing} */
export const votes = setting => centred(setting, 600, election);

/** @type {(setting: Setting) => Drawing} */
function election({ film, width, args }) {
  const margin = width < NARROW ? CARD.w / 2 + 2 : 100;
  const columns = [margin, width - margin];
  /** @type {Hall} */
  const hall = {
    film,
    width,
    isFinal: args.includes('once'),
    candidates: columns.map((x, nth) => ({
      name: film.lesson.words(`c${nth + 1}`),
      x,
      tone: identity(nth),
    })),
    seats: [[columns[0], 294], [width / 2, 380], [columns[1], 294]],
  };
  const all = votesOf(film);

  return {
    height: HEIGHT,
    draw(sheet, now) {
      const cast = all.filter(vote => vote.event <= now.event);
      const current = cast.filter(vote => cast.findLast(it => it.node === vote.node) === vote);
      const stacks = hall.candidates.map(candidate => stackOf(candidate, current));

      finishLine(sheet, hall);
      headline(sheet, hall, outcome(hall, now, cast));
      score(sheet, hall, stacks);
      hall.candidates.forEach((candidate, nth) => podium(sheet, hall, now, candidate, stacks[nth]));
      for (const node of hall.seats.keys()) voter(sheet, hall, now, node, current);
      links(sheet, hall, now);
      messages(sheet, hall, now);
    },
  };
}

/** @type {(sheet: Sheet, hall: Hall) => void} */
function finishLine(sheet, { film, width }) {
  const y = FLOOR - majority(film) * CARD.h;

  sheet.lines('back', [0, FLOOR + 1, width, FLOOR + 1], { stroke: 'rule', width: 2 });
  sheet.lines('back', [0, y, width, y], { stroke: 'ink', width: 1.5, dash: [7, 5] });
  pill(sheet, width / 2, y, `${majority(film)} votes to win`, { size: 13, bold: true });
}

/** @type {(hall: Hall, now: Now, cast: Vote[]) => Headline} */
function outcome({ film, isFinal, candidates, seats }, now, cast) {
  const chosen = chosenAmong(film, cast);
  if (chosen) return { tone: 'green', title: `${chosen.candidate} wins`, note: 'the username' };

  const counts = candidates.map(({ name }) => cast.filter(it => it.candidate === name).length);
  const toCome = [...seats.keys()]
    .filter(node => !now.isDown(node) && !cast.some(vote => vote.node === node));
  const isStuck = isFinal && Math.max(...counts) + toCome.length < majority(film);

  return isStuck
    ? { tone: 'bad', title: 'Stuck', note: 'Nobody gets the username' }
    : { tone: 'ink', title: 'Undecided', note: 'Who gets the username?' };
}

/** @type {(sheet: Sheet, hall: Hall, words: Headline) => void} */
function headline(sheet, { width }, { tone, title, note }) {
  const style = /** @type {const} */ ({ fill: tone, anchor: 'middle' });

  sheet.text('text', width / 2, 20, title, { ...style, size: 26, bold: true });
  sheet.text('text', width / 2, 47, note, { ...style, size: 15 });
}

/** @type {(sheet: Sheet, hall: Hall, stacks: Vote[][]) => void} */
function score(sheet, { width }, stacks) {
  const text = stacks.map(stack => stack.length).join(' : ');
  sheet.text('text', width / 2, FLOOR - CARD.h, text, { size: 34, bold: true, anchor: 'middle' });
}

/**
 * Only the votes of one ballot add up, so a candidate's stack has those of their best one.
 * @type {(candidate: Candidate, current: Vote[]) => Vote[]}
 */
function stackOf({ name }, current) {
  const ballots = current.filter(vote => vote.candidate === name).map(it => alike(current, it));
  return ballots.sort((a, b) => b.length - a.length)[0] ?? [];
}

/** @type {(sheet: Sheet, hall: Hall, now: Now, candidate: Candidate, stack: Vote[]) => void} */
function podium(sheet, hall, now, candidate, stack) {
  const { film, seats } = hall;
  let height = 0;

  for (const [nth, vote] of stack.entries()) {
    const age = now.time - film.run.trace.events.at[vote.event];
    const part = Math.min(1, age / (CAST_BEATS * film.beat));
    const [x0, y0] = seats[vote.node];
    const [x, y] = [candidate.x, FLOOR - (nth + 0.5) * CARD.h];
    height += part * CARD.h;

    if (part < 1) {
      const box = { x: x0 + (x - x0) * part - 24, y: y0 + (y - y0) * part - 14, w: 48, h: 28 };
      entry(sheet, box, '', { ...candidate.tone, width: 2 });
    } else {
      card(sheet, hall, vote, candidate, y);
    }
  }
  for (let nth = stack.length; nth < majority(film); nth++) missingVote(sheet, candidate, nth);

  // Below the line, a head would seem to count towards it.
  const feet = FLOOR - Math.max(height, majority(film) * CARD.h + 10) - 1;
  person(sheet, candidate.x - 28, feet - 20, candidate.tone.stroke, 2);
  sheet.text('text', candidate.x - 6, feet - 16, candidate.name, { size: 17, bold: true });
}

/** @type {(sheet: Sheet, candidate: Candidate, nth: number) => void} */
function missingVote(sheet, { x }, nth) {
  const y = FLOOR - (nth + 0.5) * CARD.h;
  const look = { stroke: 'rule', width: 1.5, dash: [4, 3] };

  sheet.rect('back', x - CARD.w / 2 + 1, y - CARD.h / 2 + 4, CARD.w - 2, CARD.h - 8, look);
  sheet.text('back', x, y, 'no vote', { size: 13, fill: 'muted', anchor: 'middle' });
}

/** @type {(sheet: Sheet, hall: Hall, vote: Vote, candidate: Candidate, y: number) => void} */
function card(sheet, { film, isFinal, seats }, vote, { x, tone }, y) {
  const box = { x: x - CARD.w / 2, y: y - CARD.h / 2, ...CARD };
  const style = /** @type {const} */ ({ anchor: 'middle' });

  entry(sheet, box, '', { ...tone, width: 2 });
  const title = `${nameOf(film, vote.node)}’s vote`;
  sheet.text('text', x, y - 8, title, { ...style, size: 15, bold: true });
  if (isFinal) {
    padlock(sheet, x - 43, y + 12, tone.stroke);
    sheet.text('text', x - 33, y + 12, 'can’t change');
  } else {
    sheet.text('text', x, y + 12, `ballot ${vote.ballot.name}`, { ...style, size: 13 });
  }

  const [x0, y0] = seats[vote.node];
  const end = x + Math.sign(x0 - x) * (CARD.w / 2 - 8);
  arrow(sheet, [x0, y0 - SERVER.h / 2, end, FLOOR + 4], { stroke: tone.stroke, width: 2.5 });
}

/** @type {(sheet: Sheet, x: number, y: number, tone: string) => void} */
function padlock(sheet, x, y, tone) {
  sheet.disc('front', x, y - 3, 3.5, { stroke: tone, width: 2 });
  sheet.rect('front', x - 6, y - 2, 12, 9, { fill: tone, r: 2 });
}

/** @type {(sheet: Sheet, hall: Hall, now: Now, node: number, current: Vote[]) => void} */
function voter(sheet, { film, isFinal, seats }, now, node, current) {
  const [x, y] = seats[node];
  const vote = current.find(it => it.node === node);
  const promise = promiseOf(film, node, now.event);
  server(sheet, film, node, now, { x: x - SERVER.w / 2, y: y - SERVER.h / 2, ...SERVER });

  const hasNewPromise = !isFinal && promise && promise.rank > (vote?.ballot.rank ?? 0);
  let note = vote ? `voted for ${vote.candidate}` : 'hasn’t voted';
  if (hasNewPromise) note = `promised ${promise.name}`;
  if (now.isDown(node)) note = vote ? 'down' : 'down, and hasn’t voted';

  const ink = now.isDown(node) ? STATES.down.stroke : 'ink';
  pill(sheet, x, y + SERVER.h / 2 + 14, note, { size: 13, ink, bold: now.isDown(node) });
}

/** @type {(sheet: Sheet, hall: Hall, now: Now) => void} */
function links(sheet, { film, seats }, now) {
  const isCut = apart(film, now.event);

  for (const [a, b] of [[0, 1], [0, 2], [1, 2]]) {
    const isDead = isCut(a, b) || now.isDown(a) || now.isDown(b);
    const [x, y] = seats[a].map((value, axis) => (value + seats[b][axis]) / 2);
    const look = isDead ? { width: 2, dash: [2, 7] } : { width: 3 };

    sheet.lines('back', [...seats[a], ...seats[b]], { stroke: 'rule', ...look });
    if (isCut(a, b)) tear(sheet, [x, y - 16, x, y + 16]);
  }
}

/**
 * A message carries its label, unless that would cover another one.
 * @type {(sheet: Sheet, hall: Hall, now: Now) => void}
 */
function messages(sheet, { film, seats }, now) {
  const taken = seats.flatMap(([x, y]) => [[x, y, SERVER.w, 30], [x, y + 38, 130, 18]]);

  for (const flight of flying(film, now.time)) {
    const [from, to] = [seats[flight.from], seats[flight.to]];
    const part = 0.22 + 0.56 * progress(film, flight, now.time);
    // The two directions keep to their own sides of a link.
    const side = flight.from < flight.to ? -11 : 11;
    const [x, y] = [from[0] + (to[0] - from[0]) * part, from[1] + (to[1] - from[1]) * part + side];
    const w = textWidth(flight.text, 12, true) + 8;
    const isCrowded = taken.some(([left, top, wide, high]) =>
      Math.abs(left - x) < (w + wide) / 2 && Math.abs(top - y) < high);

    if (isGone(film, flight, now.time)) cross(sheet, x, y);
    else if (isCrowded) sheet.disc('lines', x, y, 6, { fill: 'ink', stroke: 'page' });
    else pill(sheet, x, y, flight.text, { fill: 'ink', ink: 'page', bold: true });

    if (!isCrowded) taken.push([x, y, w, 18]);
    now.places.push({ x: x - 16, y: y - 16, w: 32, h: 32, flight });
  }
}
