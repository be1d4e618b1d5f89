/** Two captions for drawings without room for words: what people ask, and what messages say. */
import { fitted, textWidth } from '../../text.js';
import { isWrong, present } from '../calls.js';
import { flying, isGone, nameOf } from '../film.js';
import { outcomeFill, person, pill, sign, stack } from './marks.js';

const LINE = 24,
  LINES = 2;

/**
 * A drawing with both captions. If its script asks nothing, the room for people is below it.
 * @type {(setting: Setting, drawing: Drawing) => Drawing}
 */
export function captioned(setting, drawing) {
  const all = [people(setting), drawing, traffic(setting)];
  const isAsked = setting.memory.first('is asked', setting.film.calls.length > 0);
  return stack(isAsked ? all : [...all.slice(1), all[0]], 2);
}

/** The latest operations, each with its person. @type {(setting: Setting) => Drawing} */
export function people({ film, width }) {
  return {
    height: film.header.requests.length || film.calls.length ? LINES * LINE : 0,
    draw(sheet, now) {
      const all = present(film, now);
      const wrong = film.calls.filter(call => isWrong(film, call, now.time));
      const shown = [...new Set([...all.filter(it => !wrong.includes(it)), ...wrong])];
      shown
        .slice(-LINES)
        .sort((a, b) => a.id - b.id)
        .forEach((call, row, rows) => {
          const y = (LINES - rows.length + row + 0.5) * LINE,
            isBad = wrong.includes(call);
          const answer = fitted(
            call.end <= now.time ? call.answer : 'waiting…',
            width * 0.45,
            12,
            true,
          );
          const room = width - 36 - textWidth(answer, 12, true),
            at = nameOf(film, call.node);
          const ways = [`${call.who} to ${at}: `, `${call.who}: `].map(it => it + call.request);
          const text = ways.find(it => textWidth(it, 13) <= room) ?? fitted(ways[1], room, 13);
          const own = textWidth(answer, 12, true) + 8;
          const left = (width - 26 - textWidth(text, 13) - own) / 2;
          person(sheet, left + 8, y);
          sheet.text('text', left + 21, y, text, { size: 13 });
          pill(
            sheet,
            left + 26 + textWidth(text, 13) + own / 2,
            y,
            answer,
            isBad
              ? { fill: 'bad-band', stroke: 'bad', bold: true }
              : { fill: outcomeFill(call, now.time), bold: true },
          );
        });
    },
  };
}

/** What the messages on their way say. @type {(setting: Setting) => Drawing} */
export function traffic({ film, width, memory }) {
  return {
    height: memory.signs.size ? LINES * 20 : 0,
    draw(sheet, { time }) {
      const live = flying(film, time).filter(it => !isGone(film, it, time));
      // Messages that look alike share a line.
      const latest = new Map(live.map(it => [it.label + it.isLie, it]));
      [...latest].slice(-LINES).forEach(([look, flight], row) => {
        const alike = live.filter(it => it.label + it.isLie === look);
        const texts = [...new Set(alike.map(it => it.text))].join(' · ');
        const text = fitted((flight.isLie ? 'a lie: ' : '') + texts, width - 22);
        const left = (width - textWidth(text) - 20) / 2;
        sign(sheet, left + 8, row * 20 + 10, memory.sign(flight));
        sheet.text('text', left + 20, row * 20 + 10, text);
      });
    },
  };
}
