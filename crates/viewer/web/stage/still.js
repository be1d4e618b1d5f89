/** The still of a figure: one moment with its narration and its verdict, for paper. */
import { moved } from '../bands.js';
import { wrapped } from '../poster.js';
import { Sheet } from '../sheet.js';
import { visible } from '../words.js';
import { scenery } from './scenery.js';

const EDGE = 12,
  LINE = 20;

/** @type {(film: Film, width: number) => Picture} */
export function still(film, width) {
  const { paragraphs, header, finding } = film,
    sheet = new Sheet();
  const { to = header.end, text = '' } =
    paragraphs[(header.script.still ?? paragraphs.length) - 1] ?? {};
  let y = EDGE + 8;
  /** @type {(words: string, fill: string) => void} */
  const write = (words, fill) =>
    wrapped(visible(words, 600), width - 2 * EDGE, 14).forEach(line => {
      sheet.text('text', EDGE, y, line, { size: 14, fill });
      y += LINE;
    });
  write(text, 'ink');
  const drawn = scenery(film, width - 2 * EDGE).draw(to),
    top = y;
  y += drawn.height + 12;
  if (finding && finding.at <= to) write(`✗ ${finding.id}: ${finding.sentence}`, 'bad');
  return {
    shapes: [...drawn.shapes.map(shape => moved(shape, EDGE, top)), ...sheet.shapes()],
    width,
    height: y,
  };
}
