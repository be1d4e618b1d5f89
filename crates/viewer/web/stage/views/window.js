/**
 * A sliding window: numbered segments at the sender, under the frame of its window, and at the
 * receiver. It reads the values `window`, `in flight`, `delivered` and `behind a gap`.
 */
import { fitted } from '../../text.js';
import { STATES } from '../../vocabulary.js';
import { flying, progress } from '../film.js';
import { traffic } from './captions.js';
import { centred, message, pill, server, stack } from './marks.js';

const TOP = 62,
  LOW = 196,
  CELL = 28;
const KINDS = { done: STATES.confirmed, 'in flight': STATES.waiting, 'held back': STATES.paused };
const EMPTY = { stroke: 'rule', dash: [3, 3] };

/** @type {(setting: Setting) => Drawing} */
export const slidingWindow = setting =>
  stack([centred(setting, 640, segments), traffic(setting)], 2);

/** @type {(setting: Setting) => Drawing} */
function segments(setting) {
  const { film, width } = setting,
    { shape } = film.states;
  const [sender, receiver] = ['window', 'behind a gap'].map(name =>
    Math.max(0, shape.get(name)?.findIndex(({ events }) => events.length) ?? 0),
  );
  const count = Math.min(Math.max(8, film.calls.length), Math.floor((width - 12) / CELL)),
    pitch = (width - 12) / count;
  return {
    height: LOW + 94,
    draw(sheet, now) {
      /** @type {(node: number, name: string) => number[]} */
      const numbers = (node, name) =>
        /** @type {any} */ (shape.get(name)?.[node].at(now.event))?.text
          ?.match(/\d+/g)
          ?.map(Number) ?? [];
      const [[acknowledged = 0], [size = 0], open] = ['delivered', 'window', 'in flight'].map(it =>
        numbers(sender, it),
      );
      const [[delivered = 0], early] = ['delivered', 'behind a gap'].map(it =>
        numbers(receiver, it),
      );
      const written = film.calls.filter(({ begin }) => begin <= now.time).length,
        skipped = Math.max(0, Math.min(acknowledged, written - count));
      /** @type {(segment: number) => number} */
      const x = segment => 6 + (Math.min(Math.max(segment - skipped, 1), count) - 0.5) * pitch;
      for (let nth = skipped + 1; nth <= skipped + count; nth++) {
        const unacknowledged = open.includes(nth) ? KINDS['in flight'] : STATES.plain;
        /** @type {[number, (Stroke & { fill: string }) | false][]} */
        const cells = [
          [TOP, nth <= written && (nth <= acknowledged ? KINDS.done : unacknowledged)],
          [LOW, nth <= delivered ? KINDS.done : early.includes(nth) && KINDS['held back']],
        ];
        for (const [y, look] of cells) {
          sheet.rect('bars', x(nth) - pitch / 2 + 2, y, pitch - 4, 30, look || EMPTY);
          if (look) sheet.text('text', x(nth), y + 15, `${nth}`, { bold: true, anchor: 'middle' });
        }
      }
      const [left, right] = [x(acknowledged + 1) - pitch / 2, x(acknowledged + size) + pitch / 2];
      const isInside = acknowledged - skipped < count;
      if (isInside)
        sheet.rect('front', left - 1, TOP - 6, right - left + 2, 42, {
          stroke: 'ink',
          width: 3,
          r: 7,
        });
      if (isInside)
        pill(sheet, (left + right) / 2, TOP - 17, `window of ${size}`, {
          bold: true,
          within: width,
        });
      server(sheet, film, sender, now, { x: 6, y: 4, w: 90, h: 26 });
      server(sheet, film, receiver, now, { x: 6, y: LOW + 38, w: 90, h: 26 });
      for (const flight of flying(film, now.time)) {
        const body = film.run.trace.bodies.get(flight.message) ?? '',
          part = progress(film, flight, now.time);
        const at = x(Number(/(?:segment|delivered): (\d+)/.exec(body)?.[1] ?? 1)),
          isData = flight.from === sender;
        message(sheet, setting, now, flight, [
          at + (isData ? -4 : 4),
          TOP + 46 + (isData ? part : 1 - part) * (LOW - TOP - 56),
        ]);
      }
      Object.entries(KINDS).forEach(([name, look], nth) => {
        const at = width / 2 - 130 + [0, 70, 160][nth];
        sheet.rect('text', at, LOW + 76, 12, 12, look);
        sheet.text('text', at + 17, LOW + 82, fitted(name, 80), { fill: 'muted' });
      });
    },
  };
}
