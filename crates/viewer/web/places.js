/**
 * Finds free places for labels: none covers another, and each crosses as few lines as possible.
 */
import { textWidth } from './text.js';

/** A box gives left, top, right, bottom; a line x and y of both ends. */
export class Places {
  /** @type {number[][]} */
  boxes = [];
  /** @type {number[][]} */
  lines = [];

  /** @param {number[]} area the box in which labels may be */
  constructor(area) {
    this.area = area;
  }

  /** Keeps a box free of labels. @type {(x: number, y: number, w: number, h: number) => void} */
  take(x, y, w, h) {
    this.boxes.push([x, y, x + w, y + h]);
  }

  /** @param {number[]} box */
  isFree([x0, y0, x1, y1]) {
    const [left, top, right, bottom] = this.area;
    // A label may touch a box, however the positions were rounded.
    [x0, y0, x1, y1] = [x0 + 0.01, y0 + 0.01, x1 - 0.01, y1 - 0.01];
    if (x0 < left || y0 < top || x1 > right || y1 > bottom) return false;
    return !this.boxes.some(box => x0 < box[2] && box[0] < x1 && y0 < box[3] && box[1] < y1);
  }

  /**
   * Takes the best place for a text. Each candidate has x and y, and where the text is from there:
   * 1 right, -1 left, 0 around. Returns its middle, or null if all are taken.
   * @type {(near: Near, text: string, isBold?: boolean) =>
   * [number, number] | null}
   */
  find(near, text, isBold) {
    const half = textWidth(text, 12, isBold) / 2 + 3;
    let best = null, least = 3;
    for (const [x, y, side] of near) {
      const middle = x + side * half, box = [middle - half, y - 8, middle + half, y + 8];
      if (!this.isFree(box)) continue;
      const crossings = this.lines.filter(line => isMet(line, box)).length;
      if (crossings < least) [best, least] = [box, crossings];
      if (least <= 1) break;
    }
    if (!best) return null;
    this.boxes.push(best);
    return [(best[0] + best[2]) / 2, (best[1] + best[3]) / 2];
  }
}

/** Whether a line passes through a box. @type {(line: number[], box: number[]) => boolean} */
function isMet([x0, y0, x1, y1], [left, top, right, bottom]) {
  let from = 0, to = 1;
  for (const [start, way, low, high] of [[x0, x1 - x0, left, right], [y0, y1 - y0, top, bottom]]) {
    if (!way && (start < low || start > high)) return false;
    if (!way) continue;
    const a = (low - start) / way, b = (high - start) / way;
    from = Math.max(from, Math.min(a, b));
    to = Math.min(to, Math.max(a, b));
  }
  return from <= to;
}
