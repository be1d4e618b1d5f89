/** The still of a figure: one moment with its narration and its verdict, for paper. */
import { Sheet, moved } from '../sheet.js';
import { wrapped } from '../text.js';
import { complaint } from './film.js';
import { scenery } from './scenery.js';

const EDGE = 12,
  LINE = 20;

/** @type {(film: Film, width: number) => Picture} */
export function still(film, width) {
  const { paragraphs, header, finding, lesson } = film,
    sheet = new Sheet();
  const paragraph = paragraphs[(header.script.still ?? paragraphs.length) - 1],
    { to = header.end, text = '' } = paragraph ?? {};
  let y = EDGE + 8;
  /** @type {(words: string, fill: string) => void} */
  const write = (words, fill) =>
    wrapped(words, width - 2 * EDGE, 14).forEach(line => {
      sheet.text('text', EDGE, y, line, { size: 14, fill });
      y += LINE;
    });
  write(lesson.words(text), 'ink');
  const drawn = scenery(film, width - 2 * EDGE, { isWhole: true }).draw(to, { paragraph }),
    top = y;
  y += drawn.height + 12;
  if (finding && finding.at <= to) write(`✗ ${complaint(film, finding)}`, 'bad');
  return {
    shapes: [...drawn.shapes.map(shape => moved(shape, EDGE, top)), ...sheet.shapes()],
    width,
    height: y,
  };
}
