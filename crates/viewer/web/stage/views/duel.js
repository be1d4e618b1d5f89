/**
 * Two Paxos proposers bid for the promise of the server between them. Higher ballots are drawn
 * higher up, and that server stands on a wall that stops every ballot below its promise.
 */
import { STATES, identity } from '../../vocabulary.js';
import { body, nameOf, progress, timers } from '../film.js';
import { ballotIn, chosenAmong, promiseOf, votesOf } from './ballots.js';
import { NARROW, arrow, centred, cross, pill, server } from './marks.js';
import { entry } from './things.js';
import { alarmClock } from './triangle.js';

/**
 * @typedef {import('./ballots.js').Ballot} Ballot
 * @typedef {{ flight: Flight, ballot: Ballot }} Exchange
 * @typedef {{ film: Film, width: number, card: number, wall: number }} Arena
 */

const ACCEPTOR = 1;
const PROPOSERS = [0, 2];
const ROWS = 5;
const ROW = 46;
const FLOOR = ROWS * ROW + 36;
const HEIGHT = FLOOR + 58;

/** @type {(setting: Setting) => Drawing} */
export const duel = setting => centred(setting, 620, ladder);

/** @type {(setting: Setting) => Drawing} */
function ladder({ film, width }) {
  const sizes = width < NARROW ? { card: 74, wall: 46 } : { card: 116, wall: 96 };
  const arena = { film, width, ...sizes };
  const votes = votesOf(film);
  const exchanges = film.flights.flatMap(flight => {
    const ballot = ballotIn(film, body(film, flight));
    return ballot && [flight.from, flight.to].includes(ACCEPTOR) ? { flight, ballot } : [];
  });

  return {
    height: HEIGHT,
    draw(sheet, now) {
      const sent = exchanges.filter(({ flight }) => flight.sent <= now.time);
      const all = sent.flatMap(({ flight, ballot }) => (flight.label === 'Prepare' ? ballot : []));
      const ballots = all.toSorted((a, b) => a.rank - b.rank).slice(-ROWS);
      const promised = promiseOf(film, ACCEPTOR, now.event)?.rank ?? 0;
      const chosen = chosenAmong(film, votes.filter(vote => vote.event <= now.event));

      headline(sheet, width, all.length, chosen?.ballot);
      wall(sheet, arena, now, ballots.filter(({ rank }) => rank < promised).length);
      for (const node of PROPOSERS) proposer(sheet, arena, now, node);

      for (const [row, ballot] of ballots.entries()) {
        const y = FLOOR - (row + 0.5) * ROW;
        const fate = ballot.rank === chosen?.ballot.rank ? 'chosen' : fateOf(ballot, promised);
        const latest = sent.findLast(it => it.ballot.rank === ballot.rank);

        bid(sheet, arena, ballot, fate, y);
        if (latest) lane(sheet, arena, now, latest, fate, y);
      }
    },
  };
}

/** @type {(sheet: Sheet, width: number, count: number, chosen?: Ballot) => void} */
function headline(sheet, width, count, chosen) {
  const tried = `${count} ${count === 1 ? 'ballot' : 'ballots'}`;
  const text = chosen ? `Ballot ${chosen.name} wins` : `${tried}, and no decision`;
  const fill = chosen ? 'green' : 'ink';

  sheet.text('text', width / 2, 16, text, { fill, size: 20, bold: true, anchor: 'middle' });
}

/** @type {(ballot: Ballot, promised: number) => string} */
function fateOf({ rank }, promised) {
  if (rank < promised) return 'outbid';
  return rank === promised ? 'promised' : 'asking';
}

/** -1 on the left, and 1 on the right. @type {(node: number) => number} */
const sideOf = node => Math.sign(node - ACCEPTOR);

/** @type {(arena: Arena, node: number) => number} */
const columnOf = ({ width, card }, node) => width / 2 + sideOf(node) * ((width - card) / 2 - 5);

/** @type {(node: number) => { stroke: string, fill: string }} */
const toneOf = node => identity(PROPOSERS.indexOf(node));

/** @type {(sheet: Sheet, arena: Arena, now: Now, rows: number) => void} */
function wall(sheet, { film, width, wall: wide }, now, rows) {
  const left = (width - wide) / 2;
  const top = FLOOR - rows * ROW;
  const course = ROW / 2;

  for (let nth = 0; nth < rows * 2; nth++) {
    const joints = nth % 2 ? [0, 0.25, 0.75, 1] : [0, 0.5, 1];
    for (const [at, joint] of joints.slice(1).entries()) {
      const look = { fill: 'grid', stroke: 'rule', width: 1.5 };
      const w = (joint - joints[at]) * wide;
      sheet.rect('back', left + joints[at] * wide, FLOOR - (nth + 1) * course, w, course, look);
    }
  }

  sheet.lines('back', [0, FLOOR + 1, width, FLOOR + 1], { stroke: 'rule', width: 2 });
  server(sheet, film, ACCEPTOR, now, { x: left, y: top - ROW + 4, w: wide, h: ROW - 5 });

  const promise = promiseOf(film, ACCEPTOR, now.event);
  const lines = promise ? [`${nameOf(film, ACCEPTOR)} rejects all`, `below ${promise.name}`] : [];
  for (const [nth, line] of lines.entries()) {
    sheet.text('text', width / 2, FLOOR + 22 + nth * 17, line, { size: 13, anchor: 'middle' });
  }
}

/** @type {(sheet: Sheet, arena: Arena, now: Now, node: number) => void} */
function proposer(sheet, arena, now, node) {
  const { film, card } = arena;
  const x = columnOf(arena, node);
  server(sheet, film, node, now, { x: x - card / 2, y: FLOOR + 10, w: card, h: 42 });

  const [timer] = timers(film, node, now.time);
  if (!timer) return;

  const beside = x - sideOf(node) * (card / 2 + 20);
  alarmClock(sheet, beside, FLOOR + 32);
  const box = { x: beside - 18, y: FLOOR + 13, w: 36, h: 36 };
  now.places.push({ ...box, timer: { node, kind: timer.name } });
}

/** @type {(sheet: Sheet, arena: Arena, ballot: Ballot, fate: string, y: number) => void} */
function bid(sheet, arena, ballot, fate, y) {
  const { card, width } = arena;
  const x = columnOf(arena, ballot.proposer);
  const look = fate === 'chosen' ? STATES.confirmed : toneOf(ballot.proposer);
  const name = width < NARROW ? ballot.name : `ballot ${ballot.name}`;
  const fill = fate === 'outbid' ? 'bad' : 'ink';

  const box = { x: x - card / 2, y: y - ROW / 2 + 2, w: card, h: ROW - 4 };
  entry(sheet, box, '', { ...look, width: 2 });
  sheet.text('text', x, y - 8, name, { size: 15, bold: true, anchor: 'middle' });
  sheet.text('text', x, y + 10, fate, { fill, size: 13, anchor: 'middle' });
}

/**
 * The way from a ballot to the acceptor, with its latest message.
 * @type {(sheet: Sheet, arena: Arena, now: Now, latest: Exchange, fate: string, y: number) => void}
 */
function lane(sheet, arena, now, { flight, ballot }, fate, y) {
  const { film, width, card, wall: wide } = arena;
  const side = sideOf(ballot.proposer);
  const start = columnOf(arena, ballot.proposer) - (side * card) / 2;
  const end = width / 2 + side * (wide / 2 + 3);
  const middle = (start + end) / 2;
  const stroke = toneOf(ballot.proposer).stroke;

  if (fate === 'outbid' && flight.ends <= now.time) {
    sheet.lines('lines', [start, y, end + side * 16, y], { stroke, width: 2, dash: [5, 4] });
    cross(sheet, end + side * 8, y);
    sheet.text('text', middle, y - 15, 'too low', { fill: 'bad', size: 13, anchor: 'middle' });
    return;
  }

  arrow(sheet, [start, y, end, y], { stroke, width: 2 });
  if (flight.ends <= now.time || fate === 'chosen') return;

  const room = Math.max(0, Math.abs(end - start) - 84);
  const way = (progress(film, flight, now.time) - 0.5) * (flight.to === ACCEPTOR ? -side : side);
  pill(sheet, middle + way * room, y, flight.text, { fill: 'ink', ink: 'page', bold: true });
}
