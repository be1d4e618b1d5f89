//! Finds free places for labels: none covers another, and each crosses as few lines as possible.

use splitbrain_checkers::show::sheet::{Layer, Paint, Pen, Sheet};

/// A position for a text, and the side on which the text stands: 1 right, -1 left, 0 around.
pub(super) type Near = [f64; 3];

/// A box has its left, upper, right and lower edge; a line x and y of both ends.
#[derive(Default)]
pub(super) struct Places {
    /// The box in which labels may be.
    pub(super) area: [f64; 4],
    pub(super) boxes: Vec<[f64; 4]>,
    pub(super) lines: Vec<[f64; 4]>,
}

impl Places {
    /// Keeps an area of this width and height free of labels.
    pub(super) fn take(&mut self, [x, y, width, height]: [f64; 4]) {
        self.boxes.push([x, y, x + width, y + height]);
    }

    /// Takes the best place for a text, and returns its middle.
    pub(super) fn find(&mut self, near: &[Near], text: &str, pen: Pen) -> Option<[f64; 2]> {
        let (half, [left, top, right, bottom]) = (pen.width(text) / 2.0 + 3.0, self.area);
        let (mut best, mut least) = (None, 3);
        for [x, y, side] in near {
            let middle = x + side * half;
            let area = [middle - half, y - 8.0, middle + half, y + 8.0];
            // A label may touch a box, however the positions were rounded.
            let [x0, y0, x1, y1] = [area[0] + 0.01, area[1] + 0.01, area[2] - 0.01, area[3] - 0.01];
            let covers = |it: &[f64; 4]| x0 < it[2] && it[0] < x1 && y0 < it[3] && it[1] < y1;
            if x0 < left || y0 < top || x1 > right || y1 > bottom || self.boxes.iter().any(covers) {
                continue;
            }
            let crossings = self.lines.iter().filter(|line| is_met(**line, area)).count();
            if crossings < least {
                (best, least) = (Some(area), crossings);
            }
            if least <= 1 {
                break;
            }
        }
        self.boxes.extend(best);
        best.map(|[x0, y0, x1, y1]| [(x0 + x1) / 2.0, (y0 + y1) / 2.0])
    }

    /// Writes a text into a bar, beside the numbers in it. Returns false if there is no room.
    pub(super) fn inside(&mut self, sheet: &mut Sheet, bar: [f64; 3], inside: Inside<'_>) -> bool {
        let ([x, y, width], Inside { text, pen, is_whole, ground }) = (bar, inside);
        let mut taken: Vec<(f64, f64)> = Vec::new();
        for it in &self.boxes {
            if it[1] < y && y < it[3] && it[2] > x && it[0] < x + width {
                taken.insert(taken.partition_point(|other| other.0 <= it[0]), (it[0], it[2]));
            }
        }
        let (wanted, mut best, mut most, mut from) = (pen.width(text) + 8.0, x, 0.0, x);
        for (begin, end) in taken.into_iter().chain([(x + width, 0.0)]) {
            if most < wanted && begin - from > most {
                (best, most) = (from, begin - from);
            }
            from = from.max(end);
        }
        let shown = pen.fitted(text, most - 7.0);
        if shown.is_empty() || is_whole && shown != text {
            return false;
        }
        let wide = pen.width(&shown) + 6.0;
        if !ground.is_empty() {
            let paint = Paint::new(ground, "").round(2);
            sheet.rect(Layer::Front, [best + 1.0, y - 7.0, wide, 14.0], paint);
        }
        sheet.text(Layer::Front, [best + 4.0, y], &shown, pen);
        self.take([best, y - 8.0, wide + 2.0, 16.0]);
        true
    }
}

/// A text for the inside of a bar.
#[derive(Clone, Copy)]
pub(super) struct Inside<'a> {
    pub(super) text: &'a str,
    pub(super) pen: Pen,
    /// Whether it must not be shortened.
    pub(super) is_whole: bool,
    /// The colour behind it; empty for none.
    pub(super) ground: &'static str,
}

/// Whether a line passes through a box.
fn is_met([x0, y0, x1, y1]: [f64; 4], [left, top, right, bottom]: [f64; 4]) -> bool {
    let (mut from, mut to) = (0.0_f64, 1.0_f64);
    for [start, way, low, high] in [[x0, x1 - x0, left, right], [y0, y1 - y0, top, bottom]] {
        if way != 0.0 {
            let (one, other) = ((low - start) / way, (high - start) / way);
            (from, to) = (from.max(one.min(other)), to.min(one.max(other)));
        } else if start < low || start > high {
            return false;
        }
    }
    from <= to
}
