/**
 * A history: a bar for each operation, from its request to its answer. Reads and writes also have
 * an instant, which the reader can drag, and below them runs the one copy that these instants make.
 */
import { fitted, textWidth } from '../../text.js';
import { STATES, identity } from '../../vocabulary.js';
import { isWrong } from '../calls.js';
import { nameOf } from '../film.js';
import { access, held, placed } from './instants.js';
import { NARROW, arrow, person, pill } from './marks.js';

/** @typedef {{ call: Call, left: number, right: number, lines: string[] }} Bar */

const ROW = 62,
  LEFT = 46,
  STEP = 7,
  ROWS_MAX = 5,
  BARS_MAX = 12;

/** @type {(setting: Setting) => Drawing} */
export function operations({ film, width, memory }) {
  const all = film.calls.filter(({ begin }) => begin >= film.begin);
  const who = [...new Set(all.map(it => it.who))].slice(0, ROWS_MAX);
  const hasCopy = all.some(call => access({ call, left: 0, right: 0 }).length);
  const count = Math.max(who.length, memory.first('people', who.length)),
    low = count * ROW + 6;
  const whole = laidOut(
    film,
    all.filter(it => who.includes(it.who)),
    width,
  );
  return {
    height: low + (hasCopy ? 88 : 22),
    draw(sheet, now) {
      const begun = all.filter(it => who.includes(it.who) && it.begin <= now.time);
      // A history that is too long for the picture shows its end so far.
      const { bars, x } = whole.bars[0]?.call === all[0] ? whole : laidOut(film, begun, width);
      /** @type {(call: Call) => number} */
      const y = call => who.indexOf(call.who) * ROW + 48;
      who.forEach((name, row) => {
        person(sheet, 20, row * ROW + 28);
        pill(sheet, 21, row * ROW + 49, name, {
          room: LEFT + 4,
          within: width,
          fill: now.named.has(name) ? 'grid' : 'page',
        });
        sheet.lines('back', [LEFT, row * ROW + 48, width, row * ROW + 48], {
          stroke: 'grid',
          width: 2,
        });
      });
      const shown = bars.filter(({ call }) => call.begin <= now.time),
        tip = x(now.time);
      for (const it of shown) bar(sheet, film, it, now, y(it.call), tip);
      const axis = low + (hasCopy ? 54 : 10);
      arrow(sheet, [LEFT + 36, axis, width - 2, axis], { stroke: 'edge', width: 1 });
      sheet.text('text', LEFT, axis, 'time', { fill: 'muted' });
      if (hasCopy) copy(sheet, { film, now, width, y, top: low + 10, tip }, bars);
    },
  };
}

/**
 * The bars keep the order of all requests and answers, but not their distances: each needs room
 * for its words.
 * @type {(film: Film, all: Call[], width: number) => { bars: Bar[], x: (time: number) => number }}
 */
function laidOut(film, all, width) {
  const room = width - LEFT - 4;
  for (let calls = all.slice(-BARS_MAX); ; calls = calls.slice(1)) {
    const bars = calls.map(call => {
      const most = width < NARROW ? 100 : 190,
        whole = `${call.request} at ${nameOf(film, call.node)}`;
      const lines = [textWidth(whole) <= most ? whole : call.request, call.answer].map(it =>
        fitted(it, most),
      );
      return { call, left: 0, right: 0, lines };
    });
    const points = bars
      .flatMap(it => [
        { bar: it, event: it.call.first, time: it.call.begin, isEnd: false },
        {
          bar: it,
          isEnd: true,
          ...(it.call.outcome === 'unknown' || it.call.last < 0
            ? { event: 1e9, time: film.header.end }
            : { event: it.call.last, time: it.call.end }),
        },
      ])
      .sort((a, b) => a.event - b.event);
    let last = 0;
    const places = points.map(({ bar: it, isEnd }) => {
      const needs = Math.max(26, textWidth(it.lines[0]), textWidth(it.lines[1], 12, true)) - 2;
      last = Math.max(last + STEP, isEnd ? it.left + needs : 0);
      return (it[isEnd ? 'right' : 'left'] = last);
    });
    if (last > room && calls.length > 1) continue;
    const scale = Math.min(2.5, room / (last || 1));
    for (const it of bars) [it.left, it.right] = [LEFT + it.left * scale, LEFT + it.right * scale];
    /** @type {(time: number) => number} */
    const x = time => {
      const next = points.findIndex(it => it.time > time);
      if (next <= 0) return next ? width : LEFT;
      const part = (time - points[next - 1].time) / (points[next].time - points[next - 1].time);
      return LEFT + (places[next - 1] + part * (places[next] - places[next - 1])) * scale;
    };
    return { bars, x };
  }
}

/** @type {(sheet: Sheet, film: Film, bar: Bar, now: Now, y: number, tip: number) => void} */
function bar(sheet, film, { call, left, right, lines }, { time }, y, tip) {
  const isOver = call.end <= time,
    isBad = isWrong(film, call, time),
    middle = (left + right) / 2;
  const look = isBad ? STATES.harm : lookOfCall(call, isOver);
  sheet.rect('bars', left, y - 8, Math.max(6, Math.min(right, tip) - left), 16, { ...look, r: 4 });
  lines.slice(0, isOver ? 2 : 1).forEach((text, nth) => {
    const style = { bold: nth > 0, fill: isBad ? 'bad' : 'ink' };
    sheet.rect('text', middle - textWidth(text) / 2, y - 39 + nth * 14, textWidth(text), 14, {
      fill: 'page',
    });
    sheet.text('text', middle, y - 32 + nth * 14, text, { ...style, anchor: 'middle' });
  });
}

/** @type {(call: Call, isOver: boolean) => Stroke & { fill: string }} */
function lookOfCall({ outcome }, isOver) {
  if (!isOver || outcome === 'unknown') return STATES.waiting;

  return outcome === 'ok' ? STATES.confirmed : STATES.plain;
}

/**
 * The instants, and the value of a single copy from one to the next.
 * @type {(sheet: Sheet, place: { film: Film, now: Now, width: number, y: (call: Call) => number,
 * top: number, tip: number }, bars: Bar[]) => void}
 */
function copy(sheet, { film: { lesson }, now, width, y, top, tip }, bars) {
  const places = placed(bars.flatMap(access));
  for (const it of places.keys()) {
    const part = now.marks.get(`instant ${it.call.id}`);
    if (part !== undefined) places.set(it, it.left + 5 + part * (it.right - it.left - 10));
  }
  const shown = [...places]
    .filter(([it, x]) => x <= tip && (!it.isRead || it.call.end <= now.time))
    .sort((a, b) => a[1] - b[1]);
  const values = held(shown.map(([it]) => it)),
    writes = shown.filter(([it]) => !it.isRead);
  /** @type {(value?: string) => string} */
  const said = value => (value ? (lesson.names.get(value) ?? value) : 'nothing');
  ['one', 'copy'].forEach((text, nth) =>
    sheet.text('text', 21, top + 6 + nth * 14, text, { bold: true, anchor: 'middle' }),
  );
  sheet.rect('back', LEFT, top, width - LEFT - 2, 26, { fill: 'panel', r: 4 });
  writes.forEach(([it, x], nth) => {
    const end = writes[nth + 1]?.[1] ?? Math.min(width - 2, tip);
    const look = identity(nth);
    sheet.rect('bars', x, top, end - x, 26, look);
    pill(sheet, (x + end) / 2, top + 13, said(it.value), {
      fill: look.fill,
      bold: true,
      room: end - x,
    });
  });
  let complaint = '';
  shown.forEach(([it, x], nth) => {
    const isRight = (values[nth]?.value ?? '') === it.value,
      tone = isRight ? 'ink' : 'bad';
    if (!isRight)
      complaint ||= `✗ one copy would tell ${it.call.who} ${said(values[nth]?.value)}, not ${said(it.value)}`;
    sheet.lines('lines', [x, y(it.call), x, top], { stroke: tone, dash: [3, 3] });
    sheet.disc('front', x, y(it.call), 6, { fill: tone, stroke: 'page', width: 1.5 });
    const label = `The instant of ${it.call.who}: ${it.call.request}, ${it.call.answer}`;
    const mark = {
      key: `instant ${it.call.id}`,
      value: (x - it.left - 5) / (it.right - it.left - 10),
      label,
      slides: true,
    };
    now.places.push({ x: it.left - 3, y: y(it.call) - 14, w: it.right - it.left + 6, h: 28, mark });
  });
  const text =
    complaint || (shown.some(([it]) => it.isRead) ? '✓ this order explains every response' : '');
  pill(sheet, width / 2, top + 66, text, {
    within: width,
    fill: complaint ? 'bad-band' : 'band-2',
  });
}
