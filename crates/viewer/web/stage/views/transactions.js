/**
 * Two transactions as SQL, statement by statement, and the graph of what each must come after
 * [adya1999]. The graph follows from what the transactions have read and written.
 */
import { fitted, textWidth, wrapped } from '../../text.js';
import { identity } from '../../vocabulary.js';
import { origins } from '../calls.js';
import { NARROW, arrow, centred, person, pill, stack, through } from './marks.js';

/**
 * A read with its result, or a write.
 * @typedef {{ verb: string, key: string, value: string }} Step
 */
/**
 * @typedef {{ at: number, sql: string, result?: string, known?: number, isBad?: boolean }}
 * Statement
 */
/** @typedef {{ call: Call, steps: Step[], statements: Statement[] }} Transaction */

const LINE = 15;

/** @type {(setting: Setting) => Drawing} */
export function transactions(setting) {
  const { film } = setting,
    origin = origins(film.run);
  const all = film.calls
    .filter(({ begin }) => begin >= film.begin)
    .map(call => read(film, call, origin));
  const pairs = all.flatMap((later, nth) => {
    const overlapping = all
      .slice(0, nth)
      .filter(({ call }) => call.end + film.beat / 4 > later.call.begin);
    const earlier = overlapping.findLast(it => isRival(it, later)) ?? overlapping.at(-1);
    return earlier ? [[earlier, later]] : [];
  });
  /** The pair that this moment belongs to. @type {(time: number) => Transaction[]} */
  const pairAt = time =>
    pairs.findLast(([first]) => first.call.begin <= time) ?? pairs[0] ?? all.slice(0, 2);
  return centred(setting, 680, own => {
    const statements = columns(own, pairs.length ? pairs : [all.slice(0, 2)], pairAt);
    return own.args.includes('without graph') ? statements : stack([statements, graph(own, pairAt)]);
  });
}

/** Whether both change the same row. @type {(...pair: Transaction[]) => boolean} */
function isRival(one, other) {
  /** @param {Transaction} transaction */
  const changedKeys = ({ steps }) => steps.filter(({ verb }) => verb !== 'r').map(({ key }) => key);

  return changedKeys(one).some(key => changedKeys(other).includes(key));
}

/** @type {(film: Film, call: Call, origin: Int32Array) => Transaction} */
function read({ flights, lesson }, call, origin) {
  const results = (call.raw.split(' → ')[1] ?? '').split(', ');
  const messages = flights.filter(
    ({ first, from }) => origin[first] === call.id && from === call.node,
  );
  let at = call.begin;
  /**
   * A statement happens when the next message of its kind leaves.
   * @type {(kind: string) => number}
   */
  const when = kind =>
    (at = messages.find(({ label, sent }) => label === kind && sent > at)?.sent ?? at);
  const steps = call.asked.split(', ').map(text => {
    const [verb, key, value] = text.split(' ');
    return {
      verb,
      key,
      value: verb === 'r' ? (results.shift()?.slice(key.length + 1) ?? '') : value,
    };
  });
  const statements = steps.map(({ verb, key, value }) => {
    const usual =
      verb === 'r'
        ? `SELECT value FROM t WHERE key = '${key}'`
        : `UPDATE t SET value = ${verb === 'w' ? '' : 'value || '}${value} WHERE key = '${key}'`;
    const sql = lesson.say(`sql ${verb} ${key}${verb === 'r' ? '' : ` ${value}`}`) ?? usual;
    const result = verb === 'r' && value ? (lesson.say(`result ${key} ${value}`) ?? value) : '';
    return { at: when(verb === 'r' ? 'Read' : 'Write'), sql, result };
  });
  const result = {
    ok: 'ok',
    failed: lesson.say('result aborted') ?? 'aborted',
    unknown: 'no answer',
  }[call.outcome];
  const commit = {
    at: when('Commit'),
    sql: 'COMMIT',
    result,
    known: call.end,
    isBad: call.outcome !== 'ok',
  };
  return { call, steps, statements: [{ at: call.begin, sql: 'BEGIN' }, ...statements, commit] };
}

/**
 * @type {(setting: Setting, pairs: Transaction[][], pairAt: (time: number) => Transaction[]) =>
 * Drawing}
 */
function columns({ width }, pairs, pairAt) {
  const room = width < NARROW ? width * 0.8 : width / 2 - 8;
  /**
   * @type {(pair: Transaction[]) => (Statement & { side: number, lines: string[], top: number, h:
   * number })[]}
   */
  const rows = pair => {
    const tops = [34, 34];
    return pair
      .flatMap(({ statements }, side) => statements.map((it, nth) => ({ ...it, side, nth })))
      .sort((a, b) => Math.round((a.at - b.at) / 1e3) || a.nth - b.nth)
      .map(it => {
        const lines = wrapped(it.sql, room - 12, 12);
        const fits = textWidth(`${lines.at(-1)}  → ${it.result}`, 12, true) < room - 12;
        const h = (lines.length + (it.result && !fits ? 1 : 0)) * LINE + 7;
        // On a wide page, the two columns have room beside each other, so they only need to be
        // staggered.
        const top = Math.max(tops[it.side], tops[1 - it.side] - (width < NARROW ? 0 : 10));
        tops[it.side] = top + h + 3;
        return { ...it, lines, top, h };
      });
  };
  return {
    height: Math.max(60, ...pairs.flatMap(rows).map(({ top, h }) => top + h)),
    draw(sheet, { time }) {
      const pair = pairAt(time);
      pair.forEach(({ call }, side) => {
        const left = side ? width - textWidth(call.who, 14, true) - 24 : 0;
        person(sheet, left + 10, 14, identity(side).stroke);
        sheet.text('text', left + 23, 16, call.who, { bold: true, size: 14 });
      });
      for (const { at, side, lines, top, h, result, known = 0, isBad } of rows(pair)) {
        if (at > time) continue;
        const said = result && known <= time ? fitted(`→ ${result}`, room - 12, 12, true) : '';
        const isBelow = h > lines.length * LINE + 7,
          after = isBelow ? 0 : textWidth(lines.at(-1) ?? '') + 8;
        const w =
          width >= NARROW
            ? room
            : Math.max(
                ...lines.map(it => textWidth(it)),
                said ? after + textWidth(said, 12, true) : 0,
              ) + 12;
        const left = side ? width - w : 0;
        sheet.rect('bars', left, top, w, h, {
          fill: isBad && said ? 'bad-band' : identity(side).fill,
          r: 5,
        });
        lines.forEach((text, nth) =>
          sheet.text('text', left + 6, top + 11 + nth * LINE, fitted(text, room - 8)),
        );
        sheet.text('text', left + 6 + after, top + h - 11, said, { bold: true });
      }
    },
  };
}

/** Whether both replace the value of one row. @type {(...pair: Transaction[]) => boolean} */
const isSameRow = (one, other) =>
  one.steps.some(a => a.verb === 'w' && other.steps.some(b => b.verb === 'w' && a.key === b.key));

/**
 * Why `one` must come before `other`, if it must: the kind of the edge, and its reason.
 * @type {(one: Transaction, other: Transaction) => string[]}
 */
function edge(one, other) {
  /** @type {(reader: Transaction, writer: Transaction, sees: boolean) => boolean} */
  const reads = (reader, writer, sees) =>
    reader.steps.some(
      ({ verb, key, value }) =>
        verb === 'r' &&
        writer.steps.some(
          it => it.verb !== 'r' && it.key === key && value.split(/\W+/).includes(it.value) === sees,
        ),
    );
  if (reads(other, one, true)) return ['wr', `${other.call.who} read ${one.call.who}'s write`];
  if (isSameRow(one, other) && one.call.last < other.call.last) {
    return ['ww', `${other.call.who} overwrote ${one.call.who}'s write`];
  }
  return reads(one, other, false) ? ['rw', `${one.call.who} missed ${other.call.who}'s write`] : [];
}

/** @type {(setting: Setting, pairAt: (time: number) => Transaction[]) => Drawing} */
function graph({ width }, pairAt) {
  const reach = Math.min(150, width / 2 - 34),
    middle = width / 2;
  return {
    height: 128,
    draw(sheet, { time }) {
      const pair = pairAt(time);
      if (pair.length < 2 || pair.some(({ call }) => call.end > time)) return;
      const loser = pair.find(({ call }) => call.outcome !== 'ok');
      const edges = loser ? [] : [edge(pair[0], pair[1]), edge(pair[1], pair[0])];
      const isCycle = edges.filter(it => it.length).length === 2,
        stroke = isCycle ? 'bad' : 'ink';
      pair.forEach(({ call }, side) => {
        const x = middle + (side ? reach : -reach),
          way = side ? -1 : 1,
          [kind, why] = edges[side] ?? [];
        person(sheet, x, 48, call === loser?.call ? 'edge' : identity(side).stroke, 1.6);
        sheet.text('front', x, 76, fitted(call.who, 50, 12, true), {
          bold: true,
          anchor: 'middle',
        });
        if (!kind) return;
        arrow(
          sheet,
          through(
            Array.from({ length: 21 }, (_, nth) => [
              x + way * (24 + (nth / 20) * (2 * reach - 48)),
              52 - way * (14 + Math.sin((nth / 20) * Math.PI) * 18),
            ]),
          ),
          { stroke, width: 2 },
        );
        pill(sheet, middle, 52 - way * 43, `${kind}: ${why}`, { within: width });
      });
      const first = pair[edges.findIndex(it => it.length)]?.call.who;
      const text = isCycle
        ? 'a cycle: each must come before the other'
        : loser
          ? `no cycle: ${loser.call.who} did not commit`
          : first
            ? `no cycle: as if ${first} had run first`
            : 'either order works';
      pill(sheet, middle, 118, text, {
        within: width,
        bold: true,
        fill: isCycle ? 'bad-band' : 'band-2',
      });
    },
  };
}
