/**
 * How a value changes in time, as a band for each node or key, and when people got their answers.
 * An argument is `role`, a value (`task`), one key of a table on all nodes (`claims/n5`), or all
 * keys of a table on one node (`pods@n1`).
 */
import { fitted, textWidth } from '../../text.js';
import { identity, stateNamed } from '../../vocabulary.js';
import { clock } from '../../words.js';
import { isWrong } from '../calls.js';
import { during, eventAt, linesOf, nameOf, status } from '../film.js';
import { NARROW, outcomeFill, person, pill, server, tear } from './marks.js';

/**
 * @typedef {{ title: string, node?: number, spans: { from: number, to: number, text: string }[] }}
 * Band
 */
/** @typedef {Stroke & { fill: string, ink?: string }} Look */

const ROW = 34,
  ASKED = 64,
  BANDS_MAX = 12;
/** What is true now reaches so far beyond the present, so that a new span can be seen. */
const ONWARD = 20;
const LEGEND_MAX = 6;

/** @type {(setting: Setting) => Drawing} */
export function timeline({ film, width, args, memory }) {
  const all = (args.length ? args : ['role']).flatMap(it => bands(film, it)).slice(0, BANDS_MAX);
  const left = Math.min(120, Math.max(44, ...all.map(({ title }) => textWidth(title) + 18)));
  const calls = film.calls.filter(({ begin }) => begin >= film.begin);
  const end = Math.max(
    film.begin + 1,
    Math.min(film.header.end, (film.header.calm_from ?? Infinity) + 5 * film.beat),
  );
  /** @type {(time: number) => number} */
  const x = time =>
    left +
    ((Math.min(Math.max(time, film.begin), end) - film.begin) / (end - film.begin)) *
      (width - left - 4 - ONWARD);
  const kinds = [...new Set(all.flatMap(({ spans }) => spans.map(it => kindOf(it.text))))];
  const looks = looksOf(kinds);
  const top = memory.first('asked', calls.length) ? ASKED : 6,
    bottom = top + all.length * ROW;
  const entries = legend(looks, width);
  return {
    height: bottom + 26 + (entries.at(-1)?.y ?? 0) + 20,
    draw(sheet, now) {
      all.forEach(({ title, node, spans }, row) => {
        const y = top + row * ROW;
        if (node === undefined)
          sheet.text('text', left - 8, y + 14, fitted(title, left - 8), { anchor: 'end' });
        else server(sheet, film, node, now, { x: 4, y: y + 1, w: left - 12, h: 26 });
        sheet.rect('back', left, y + 1, width - left - 4, 26, { fill: 'panel' });
        for (const { from, to, text } of spans.filter(
          it => it.from <= now.time && it.to > film.begin,
        )) {
          const w = (to > now.time ? x(now.time) + ONWARD : x(to)) - x(from);
          const look = looks.get(kindOf(text));
          sheet.rect('bars', x(from), y + 1, w, 26, { ...look, width: 1, r: 3 });
          // The legend explains the colour, so a narrow span only needs its number.
          const label = [text, text.replace(/^\w+ (\d+)$/, '$1')].find(
            it => textWidth(it) <= w - 2,
          );
          sheet.text('text', x(from) + w / 2, y + 14, label ?? '', {
            fill: look?.ink,
            anchor: 'middle',
          });
        }
        for (const { begin, end: over, cut } of film.run.troubles.filter(
          it => it.begin <= now.event,
        )) {
          const pair = [node, all[row - 1]?.node],
            { at } = film.run.trace.events;
          if (cut.has(pair.join(' ')) || cut.has(pair.reverse().join(' '))) {
            tear(sheet, [x(at[begin]), y - 3, x(Math.min(now.time, at[over] ?? Infinity)), y - 3]);
          }
        }
      });
      axis(sheet, film, x, end, bottom + 2, width);
      sheet.lines('back', [x(now.time), top - 2, x(now.time), bottom + 2], { stroke: 'ink' });
      for (const { text, look, x: at, y } of entries) {
        sheet.rect('text', at, bottom + 30 + y, 12, 12, { ...look, width: 1, r: 2 });
        sheet.text('text', at + 17, bottom + 36 + y, text, { fill: 'muted' });
      }
      if (top === ASKED) answers(sheet, film, calls, now, x, width);
    },
  };
}

/** Texts that differ only in a last number have one colour. @type {(text: string) => string} */
const kindOf = text => text.replace(/ \d+$/, '');

/**
 * A state looks the same in every figure, and so does a version such as "v2". Other texts take the
 * identities that are left.
 * @type {(kinds: string[]) => Map<string, Look>}
 */
function looksOf(kinds) {
  /** @type {(kind: string) => number} */
  const versionOf = kind => Number(/^v(\d+)$/.exec(kind)?.[1] ?? 0);
  let next = Math.max(0, ...kinds.map(versionOf));

  /** @type {(kind: string) => Look} */
  const lookOf = kind => stateNamed(kind) ?? identity((versionOf(kind) || ++next) - 1);
  return new Map(kinds.map(kind => [kind, lookOf(kind)]));
}

/**
 * Texts that look alike share an entry.
 * @type {(looks: Map<string, Look>, width: number) =>
 * { text: string, look: Look, x: number, y: number }[]}
 */
function legend(looks, width) {
  let [x, y] = [4, 0];
  return [...new Set(looks.values())].slice(0, LEGEND_MAX).map(look => {
    const kinds = [...looks.keys()].filter(kind => looks.get(kind) === look);
    const text = fitted(kinds.join(', '), width - 24),
      w = textWidth(text) + 30;
    if (x + w - 12 > width) [x, y] = [4, y + 18];
    return { text, look, x: (x += w) - w, y };
  });
}

/** @type {(film: Film, spec: string) => Band[]} */
function bands(film, spec) {
  const {
    states,
    lesson,
    run: {
      gaps,
      roles,
      trace: { events },
    },
  } = film;
  const [, name = '', sign, other = ''] = /^([^/@]+)([/@]?)(.*)$/.exec(spec) ?? [];
  const parts = states.shape.get(name) ?? [];
  /** @type {(node: number, event: number) => Map<string, string>} */
  const table = (node, event) => new Map(/** @type {any} */ (parts[node]?.at(event))?.rows ?? []);
  /** @type {(node: number, event: number, key: string) => string} */
  const cell = (node, event, key) => {
    const value = table(node, event).get(key);
    return value === undefined
      ? ''
      : (lesson.say(`${name} ${key}: ${value}`) ?? lesson.words(value));
  };

  /** @type {(node: number, event: number) => string} */
  const nodeState = (node, event) => {
    const { isDown, isPaused, role } = status(film, node, event);
    if (isDown) return 'down';
    if (isPaused) return 'paused';
    if (name === 'role') return lesson.words(role);
    return sign ? cell(node, event, other) : linesOf(film, node, event, [name]).join(', ');
  };

  /**
   * What a key stands for, such as a pod, doesn't go down with the node that keeps track of it.
   * @type {(node: number, event: number, key: string) => string}
   */
  const keyState = (node, event, key) => {
    const [gap] = during(gaps[node], event);
    if (!gap || gap.isPause) return cell(node, event, key);
    return cell(node, gap.begin - 1, key) ? 'unknown' : '';
  };

  /** @type {(node: number, read: (event: number) => string) => Band['spans']} */
  const spans = (node, read) => {
    const changes = [
      ...(parts[node]?.events ?? []),
      ...[...gaps[node], ...roles[node]].flatMap(it => [it.begin, it.end]),
    ];
    const times = [...new Set([film.begin, ...changes.flatMap(it => events.at[it] ?? [])])].sort(
      (a, b) => a - b,
    );
    return times
      .map(from => ({ from, text: read(eventAt(film, from)) }))
      .filter((it, nth, all) => it.text !== all[nth - 1]?.text)
      .map((it, nth, all) => ({ ...it, to: all[nth + 1]?.from ?? Infinity }))
      .filter(({ text }) => text);
  };
  if (sign === '@') {
    const node = Number(other.slice(1)) - 1;
    const keys = new Set(parts[node]?.events.flatMap(event => [...table(node, event).keys()]));
    return [...keys].map(key => ({
      title: lesson.say(`${name} ${key}`) ?? lesson.words(key),
      spans: spans(node, event => keyState(node, event, key)),
    }));
  }
  return Array.from({ length: states.nodes }, (_, node) => ({
    title: nameOf(film, node),
    node,
    spans: spans(node, event => nodeState(node, event)),
  })).filter(({ node, spans: own }) => name === 'role' || own.length || parts[node]?.events.length);
}

/**
 * @type {(sheet: Sheet, film: Film, x: (time: number) => number, end: number, y: number, width:
 * number) => void}
 */
function axis(sheet, { begin, isStepped }, x, end, y, width) {
  const least = (end - begin) / (width < NARROW ? 3.5 : 7),
    power = 10 ** Math.floor(Math.log10(least));
  const step = power * ([1, 2, 5].find(it => it * power >= least) ?? 10);
  for (let at = 0; !isStepped && at <= end - begin; at += step) {
    sheet.lines('back', [x(begin + at), y, x(begin + at), y + 4], { stroke: 'edge' });
    pill(sheet, x(begin + at), y + 14, at >= 1e9 ? `${at / 1e9}s` : clock(at), {
      ink: 'muted',
      within: width,
    });
  }
}

/**
 * A mark for each operation. Those whose words find room have them, the latest first.
 * @type {(sheet: Sheet, film: Film, calls: Call[], now: Now, x: (time: number) => number, width:
 * number) => void}
 */
function answers(sheet, film, calls, { time }, x, width) {
  const free = [Infinity, Infinity];
  for (const call of calls
    .filter(({ begin }) => begin <= time)
    .slice(-20)
    .reverse()) {
    const isOver = call.end <= time,
      isBad = isWrong(film, call, time),
      at = x(call.begin);
    const fill = isBad ? 'bad-band' : outcomeFill(call, time);
    const where = film.lesson.say(`at n${call.node + 1}`) ?? '';
    const said = `${call.request}${where && ` ${where}`} → ${isOver ? call.answer : '…'}`;
    const text = fitted(said, width - 8),
      w = textWidth(text) + 8;
    const middle = Math.min(Math.max(at, w / 2), width - w / 2),
      row = free.findLastIndex(it => middle + w / 2 < it);
    person(sheet, Math.min(at, width - 9), ASKED - 12);
    sheet.lines('lines', [at, ASKED - 3, x(Math.min(call.end, time)), ASKED - 3], {
      stroke: 'amber',
      width: 2,
    });
    if (row < 0) continue;
    free[row] = middle - w / 2 - 2;
    sheet.lines('back', [at, 10 + row * 20, at, ASKED - 20], { stroke: 'edge' });
    pill(sheet, middle, 10 + row * 20, text, { fill, stroke: isBad ? 'bad' : undefined });
  }
}
