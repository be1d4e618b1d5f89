/** Fits spans and texts into the picture of a run. */

/**
 * The part of a span that can be seen, or null.
 * @type {(scene: Scene, begin: number, end: number) => [number, number] | null}
 */
export function clipped({ x, left, right, run }, begin, end) {
  const from = Math.max(left, x(begin));
  const to = end >= run.trace.events.count ? right : Math.min(right, x(end));
  return to >= from && from < right ? [from, to] : null;
}

/**
 * Writes a text where it has room. Returns false if it has none.
 * @type {(scene: Scene, near: Near, text: string,
 * style?: Ink) => boolean}
 */
export function isLabelled({ places, sheet }, near, text, style) {
  const place = places.find(near, text, style?.bold);
  if (place) sheet.label(...place, text, style);
  return place !== null;
}

/**
 * For a text without room: writes a number near its place, and the text in the list below.
 * @type {(scene: Scene, near: Near, text: string, event: number) => void}
 */
export function addNote({ sheet, places, notes, noted = 0, numbered }, near, text, event) {
  const number = numbered.length + noted + notes.length + 1;
  const place = places.find(near, String(number), true);
  if (!place) return;
  sheet.rect('text', place[0] - 8, place[1] - 8, 16, 16, { fill: 'page', stroke: 'ink', r: 4 });
  sheet.text('text', ...place, String(number), { bold: true, anchor: 'middle' });
  notes.push({ number, text, event });
}
