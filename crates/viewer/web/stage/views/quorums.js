/**
 * Quorums as outlines around the nodes that have answered, and where two of them overlap.
 *
 * IDEA   The messages of one type that an operation's node sends are a round. Its quorum is this
 *        node and all whose answers it has received before it goes on. A write is shown with its
 *        last round, and a read with its first.
 */
import { fitted, textWidth } from '../../text.js';
import { STATES, identity } from '../../vocabulary.js';
import { isWrong, origins } from '../calls.js';
import { linesOf, nameOf } from '../film.js';
import { traffic } from './captions.js';
import { NARROW, apart, centred, person, pill, server, stack, tear } from './marks.js';

/**
 * Each member counts from an event on.
 * @typedef {{ begin: number, members: Map<number, number> }} Round
 */
/** @typedef {{ call: Call, rounds: Round[], isRead: boolean }} Asked */

const TOP = 64,
  BOX = 86;

/** @type {(setting: Setting) => Drawing} */
export const quorums = setting =>
  stack([centred(setting, setting.film.states.nodes * 140, outlines), traffic(setting)], 2);

/** @type {(film: Film) => Asked[]} */
function asked({ run, calls, flights }) {
  const origin = origins(run),
    { cause } = run.trace.events;
  const arrivals = new Map(flights.map(it => [it.last, it]));
  return calls
    .map(call => {
      const own = flights.filter(({ first }) => origin[first] === call.id);
      const sent = own.filter(({ from }) => from === call.node);
      const firsts = sent.filter(
        it =>
          sent.find(({ label }) => label === it.label) === it &&
          (call.last < 0 || it.first < call.last),
      );
      const rounds = firsts.map(({ label, first }, nth) => {
        const end = firsts[nth + 1]?.first ?? (call.last < 0 ? Infinity : call.last);
        const answers = own.filter(
          it =>
            it.to === call.node &&
            !it.isLost &&
            it.last >= 0 &&
            it.last < end &&
            arrivals.get(cause[it.first])?.label === label,
        );
        const members = new Map(answers.reverse().map(it => [it.from, it.last]));
        return { begin: first, members: members.set(call.node, first) };
      });
      return { call, rounds, isRead: /^(read|get)\b/.test(call.asked) };
    })
    .filter(({ rounds }) => rounds.length);
}

/**
 * The order of the nodes in which most quorums are in one piece.
 * @type {(all: Asked[], count: number, writesBack: boolean) => number[]}
 */
function arranged(all, count, writesBack) {
  const sets = all
    .slice(0, 8)
    .flatMap(({ rounds, isRead }) =>
      (isRead ? rounds.slice(0, writesBack ? 2 : 1) : rounds.slice(-1)).map(it => it.members),
    );
  /** @type {(rest: number[]) => number[][]} */
  const orders = rest =>
    rest.length < 2 || count > 6
      ? [rest]
      : rest.flatMap(first => orders(rest.filter(it => it !== first)).map(it => [first, ...it]));
  /** @type {(order: number[]) => number} */
  const pieces = order =>
    sets.flatMap(set => order.filter((node, nth) => set?.has(node) && !set.has(order[nth - 1])))
      .length;
  return orders(Array.from({ length: count }, (_, node) => node)).reduce((best, order) =>
    pieces(order) < pieces(best) ? order : best,
  );
}

/** @type {(setting: Setting) => Drawing} */
function outlines({ film, width, args, memory }) {
  const all = asked(film).filter(({ call }) => call.begin >= film.begin),
    count = film.states.nodes,
    pitch = (width - 8) / count;
  const order = memory.first(`quorums ${count}`, arranged(all, count, args.includes('write-back'))),
    w = pitch - (width < NARROW ? 14 : 34);
  /** @type {(node: number) => number} */
  const x = node => 4 + (order.indexOf(node) + 0.5) * pitch;
  return {
    height: 2 * TOP + BOX + 24,
    draw(sheet, now) {
      const begun = all.filter(({ call }) => call.first <= now.event);
      const latest = begun.at(-1),
        isApart = apart(film, now.event);
      const earlier = begun.slice(0, -1).findLast(it => !it.isRead || args.includes('write-back'));
      const pair = latest?.isRead
        ? [earlier, latest]
        : earlier && args.includes('writes')
          ? [earlier, latest]
          : [latest];
      const sets = pair.map((it, side) => {
        const round = it?.rounds.at(side && it.isRead ? 0 : -1);
        const members = order.filter(node => (round?.members.get(node) ?? Infinity) <= now.event);
        if (it)
          outline(
            sheet,
            { film, width, now, side, x, half: w / 2 + 5 + side * 1.5, order },
            it,
            members,
          );
        return members;
      });
      const both = sets[0].filter(node => sets[1]?.includes(node));
      order.forEach((node, nth) => {
        const box = { x: x(node) - w / 2, y: TOP, w, h: BOX };
        sheet.rect('bars', box.x, TOP, w, BOX, {
          fill: both.includes(node) ? STATES.confirmed.fill : 'page',
          stroke: 'rule',
          r: 6,
        });
        const { word, wordInk } = server(sheet, film, node, now, { ...box, h: 26 });
        linesOf(film, node, now.event, args)
          .slice(0, 2)
          .forEach((text, row) =>
            sheet.text('text', x(node), TOP + 41 + row * 17, fitted(text, w + 6, 12, !row), {
              anchor: 'middle',
              bold: !row,
            }),
          );
        sheet.text('text', x(node), TOP + 76, fitted(word, w + 6), {
          anchor: 'middle',
          fill: wordInk,
        });
        if (nth && isApart(node, order[nth - 1]))
          tear(sheet, [x(node) - pitch / 2, TOP - 16, x(node) - pitch / 2, TOP + BOX + 16]);
      });
      if (
        !sets[0].length ||
        !sets[1]?.length ||
        (!both.length && (latest?.call.end ?? 0) > now.time)
      )
        return;
      const text = both.length
        ? `in both quorums: ${both.map(it => nameOf(film, it)).join(', ')}`
        : 'no server is in both quorums';
      pill(sheet, width / 2, 2 * TOP + BOX + 12, text, {
        bold: true,
        within: width,
        ...(both.length ? STATES.confirmed : STATES.harm),
      });
    },
  };
}

/**
 * The outline of one quorum, which opens upwards or downwards to its person.
 * @type {(sheet: Sheet, place: { film: Film, width: number, now: Now, side: number, half: number,
 * x: (node: number) => number, order: number[] }, asked: Asked, members: number[]) => void}
 */
function outline(sheet, { film, width, now, side, x, half, order }, { call, isRead }, members) {
  const isOver = call.end <= now.time,
    { stroke, fill } = identity(side);
  const [top, height] = [side ? TOP - 6 : TOP - 34, BOX + 40],
    edge = side ? top + height : top;
  const starts = members.filter(node => !members.includes(order[order.indexOf(node) - 1]));
  const ends = members.filter(node => !members.includes(order[order.indexOf(node) + 1]));
  starts.forEach((node, nth) => {
    const [left, w] = [x(node) - half, x(ends[nth]) - x(node) + 2 * half];
    sheet.rect('back', left, top, w, height, { fill, r: 14 });
    sheet.rect('lines', left, top, w, height, {
      stroke,
      width: 2.5,
      r: 14,
      dash: isOver && call.outcome !== 'unknown' ? [] : [6, 4],
    });
    if (nth) sheet.lines('lines', [x(ends[nth - 1]), edge, x(node), edge], { stroke, width: 2.5 });
  });
  const middle = members.length
    ? (x(members[0]) + x(members[members.length - 1])) / 2
    : x(call.node);
  const kind = !isRead ? 'write' : side ? 'read' : 'write-back';
  if (members.length) {
    pill(
      sheet,
      middle,
      edge + (side ? -17 : 17),
      isOver && call.outcome !== 'unknown' ? `${kind} quorum` : `${kind}, unfinished`,
      { fill, bold: true, within: width },
    );
  }
  const isBad = isWrong(film, call, now.time);
  const text = fitted(
    `${call.who}: ${call.request} → ${isOver ? call.answer : 'waits …'}`,
    width - 32,
    13,
    isBad,
  );
  const own = textWidth(text, 13, isBad) + 30,
    left = Math.min(Math.max(0, middle - own / 2), width - own);
  const y = edge + (side ? 17 : -17);
  person(sheet, left + 9, y - 1, stroke);
  pill(sheet, left + 11 + own / 2, y, text, {
    size: 13,
    ...(isBad && { fill: 'bad-band', stroke: 'bad', bold: true }),
  });
}
