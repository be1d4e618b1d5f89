/** A button that is part of a picture, next to the thing that it acts on. */
import { fitted, textWidth } from '../../text.js';

/** @type {(sheet: Sheet, now: Now, box: Place, label: string, move: string) => void} */
export function pictureButton(sheet, now, box, label, move) {
  const { x, y, w, h } = box;
  const size = textWidth(label, 14) < w - 12 ? 14 : 12;

  sheet.rect('front', x, y, w, h, { fill: 'page', stroke: 'edge', r: 8 });
  sheet.text('front', x + w / 2, y + h / 2, fitted(label, w - 4, size), { size, anchor: 'middle' });
  now.places.push({ ...box, act: { key: `button ${x} ${y}`, label, moves: [move] } });
}
