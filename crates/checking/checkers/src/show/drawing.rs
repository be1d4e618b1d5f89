//! A finding as an SVG: a line for each client, and a bar for each operation. On top is the longest
//! possible order of the operations, or the arrows of the cycle.

use splitbrain_core::{Edge, End, Finding, OperationId, Point, Proof};
use splitbrain_term::text::{plural, shown};

use super::lines::Ranks;
use super::place::{columns, wide};
use super::sheet::{Layer, Paint, Pen, Sheet, svg};
use super::{DRAWN_MAX, Shown, cycle_name, matter};

const WIDTH: i64 = 1_000;
const LEFT: i64 = 96;
const RIGHT: i64 = WIDTH - 24;
const TOP: i64 = 28;
const LANE: i64 = 72;
/// The height of a lane in the drawing of a cycle, which has arrows between the lanes.
const LANE_OF_CYCLE: i64 = 96;
/// Half the height of a bar.
const HALF: i64 = 11;
/// The minimum width of a bar.
const BAR: i64 = 26;
/// The height of a line of text.
const LINE: i64 = 16;

/// Draws the operations that a finding concerns.
///
/// ```
/// use splitbrain_checkers::show::{Shown, drawing};
/// use splitbrain_core::{End, Finding, OperationId};
///
/// let finding = Finding::new("LIN-PHANTOM-READ", "...").operations([OperationId(0)]);
/// let show = |_: OperationId| Shown {
///     lane: "c1".into(),
///     text: "read x → <7>".into(),
///     invoked: 0,
///     completed: Some(1),
///     end: End::Ok,
/// };
/// let svg = drawing(&finding, &show);
/// assert!(svg.starts_with("<svg ") && svg.contains("read x → &lt;7&gt;"));
/// ```
pub fn drawing(finding: &Finding, show: &dyn Fn(OperationId) -> Shown) -> String {
    let all = matter(finding);
    let left_out = all.len().saturating_sub(DRAWN_MAX);
    let mut drawing = Drawing::new(finding, all[left_out..].iter().map(|id| (*id, show(*id))));
    drawing.lanes();
    match &finding.proof {
        Some(Proof::Cycle(edges)) => drawing.cycle(edges),
        Some(Proof::Stuck { order, .. }) => drawing.order(order),
        None => (),
    }
    drawing.finish(left_out)
}

/// A bar on its lane.
struct Bar {
    id: OperationId,
    shown: Shown,
    row: usize,
    y: i64,
    from: i64,
    to: i64,
    label: Label,
}

/// The text of a bar.
struct Label {
    text: String,
    x: i64,
    place: Place,
}

/// The position of a label. It is inside its bar if it fits there. Otherwise it is on the first
/// free line above or below the bar. So no label is cut off.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Place {
    Inside,
    Above(i64),
    /// For a cycle: arrows come from the lanes above and would cross the text there.
    Below(i64),
}

struct Drawing<'a> {
    finding: &'a Finding,
    lanes: Vec<String>,
    /// The vertical position of each lane's line.
    middles: Vec<i64>,
    /// The lower edge of the last lane.
    bottom: i64,
    bars: Vec<Bar>,
    ranks: Ranks,
    sheet: Sheet,
}

impl<'a> Drawing<'a> {
    fn new(finding: &'a Finding, operations: impl Iterator<Item = (OperationId, Shown)>) -> Self {
        let operations: Vec<_> = operations.collect();
        let ranks = Ranks::new(operations.iter().map(|(_, shown)| shown));
        let is_cycle = matches!(finding.proof, Some(Proof::Cycle(_)));
        let lane = if is_cycle { LANE_OF_CYCLE } else { LANE };
        let mut lanes: Vec<String> = Vec::new();
        let mut bars = Vec::new();
        for (id, shown) in operations {
            let row = lanes.iter().position(|lane| *lane == shown.lane).unwrap_or_else(|| {
                lanes.push(shown.lane.clone());
                lanes.len() - 1
            });
            let from = x(&ranks, shown.invoked);
            let end = shown.completed.filter(|_| shown.end != End::Unknown);
            let to = end.map_or(RIGHT, |end| x(&ranks, end)).max(from + BAR);
            let label = label(finding, id, &shown, row, (from, to), &bars);
            bars.push(Bar { id, shown, row, y: 0, from, to, label });
        }
        let (mut middles, mut bottom) = (Vec::new(), TOP);
        for row in 0..lanes.len() {
            let of_row = || bars.iter().filter(|bar| bar.row == row).map(|bar| bar.label.place);
            let above =
                of_row().filter_map(|it| if let Place::Above(it) = it { Some(it) } else { None });
            let below =
                of_row().filter_map(|it| if let Place::Below(it) = it { Some(it) } else { None });
            let (above, below) = (above.max().unwrap_or(0), below.max().unwrap_or(0));
            middles.push(bottom + above * LINE + lane / 2);
            bottom += lane + (above + below) * LINE;
        }
        bars.iter_mut().for_each(|bar| bar.y = middles[bar.row]);
        Self { finding, lanes, middles, bottom, bars, ranks, sheet: Sheet::default() }
    }

    fn lanes(&mut self) {
        for (lane, y) in self.lanes.iter().zip(&self.middles) {
            self.sheet.lines(
                Layer::Back,
                &[pixels([LEFT, *y, RIGHT, *y])],
                Paint::line("rule", 1.0),
            );
            let pen = Pen { anchor: "end", ..Pen::BOLD };
            self.sheet.text(Layer::Gutter, pixels([LEFT - 12, *y]), &shown(lane, 11), pen);
        }
        for Bar { id, shown: operation, y, from, to, label, .. } in &self.bars {
            let is_bold = is_refused(self.finding, *id);
            let area = pixels([*from, y - HALF, to - from, 2 * HALF]);
            self.sheet.operation(area, operation.end, is_bold);
            self.sheet.tip(Layer::Bars, &shown(&operation.text, 400));
            let (Label { text, x, place }, pen) = (label, Pen { is_bold, ..Pen::PLAIN });
            let y = match place {
                Place::Inside => {
                    self.sheet.text(Layer::Front, pixels([*x, *y]), text, pen);
                    continue;
                }
                Place::Above(line) => y - HALF - 10 - line * LINE,
                Place::Below(line) => y + HALF + 10 + line * LINE,
            };
            self.sheet.label(pixels([x + text_width(text) / 2, y]), text, pen);
        }
    }

    fn bar_of(&self, id: OperationId) -> Option<&Bar> {
        self.bars.iter().find(|bar| bar.id == id)
    }

    /// Draws the instants of an order with their numbers, and the line that connects them.
    fn order(&mut self, order: &[Point]) {
        let drawn: Vec<(usize, &Point, &Bar)> = order
            .iter()
            .enumerate()
            .filter_map(|(at, point)| Some((at + 1, point, self.bar_of(point.operation)?)))
            .collect();
        let mut places: Vec<(i64, i64)> = Vec::new();
        for (_, point, bar) in &drawn {
            // Points between the same two events share the space between them.
            let rank = self.ranks.rank(point.after);
            let alike = drawn.iter().filter(|(_, p, _)| self.ranks.rank(p.after) == rank).count();
            let before = drawn
                .iter()
                .take(places.len())
                .filter(|(_, p, _)| self.ranks.rank(p.after) == rank)
                .count();
            let (from, to) = (self.x_of_rank(rank), self.x_of_rank(rank + 1));
            let x = from + (to - from) * (wide(before) + 1) / (wide(alike) + 1);
            places.push((x.clamp(bar.from + 2, bar.to.max(bar.from + 4) - 2), bar.y + HALF));
        }
        let line = |ends: &[(i64, i64)]| pixels([ends[0].0, ends[0].1, ends[1].0, ends[1].1]);
        let lines: Vec<_> = places.windows(2).map(line).collect();
        let numbers: Vec<String> = drawn.iter().map(|(number, ..)| number.to_string()).collect();
        self.sheet.lines(Layer::Front, &lines, Paint::line("ink", 1.5).dashed(&[2, 3]));
        for (number, (x, y)) in numbers.iter().zip(places) {
            let [x, y, half] =
                pixels([x, y, if number.len() > 2 { text_width(number) / 2 + 4 } else { 9 }]);
            self.sheet.number([x, y], number, half);
        }
    }

    fn x_of_rank(&self, rank: usize) -> i64 {
        place_of_rank(rank.saturating_sub(1).min(self.ranks.count()), self.ranks.count())
    }

    /// Draws the arrows of a cycle, each with its kind.
    fn cycle(&mut self, edges: &[Edge]) {
        for edge in edges {
            let (Some(from), Some(to)) = (self.bar_of(edge.from), self.bar_of(edge.to)) else {
                continue;
            };
            // An arrow starts in the last third of its bar and ends in the first third of the next
            // one. So the arrows of both directions stay apart.
            let x0 = from.from + (from.to - from.from) * 2 / 3;
            let x1 = to.from + (to.to - to.from) / 3;
            let (y0, y1) = match from.row.cmp(&to.row) {
                std::cmp::Ordering::Less => (from.y + HALF, to.y - HALF),
                std::cmp::Ordering::Greater => (from.y - HALF, to.y + HALF),
                std::cmp::Ordering::Equal => (from.y + HALF, to.y + HALF),
            };
            // Within one lane, a longer arrow bends further down, so that arrows do not cover each
            // other.
            let bend = if from.row == to.row { 26 + ((x1 - x0).abs() / 10).min(64) } else { 0 };
            let (mx, my) = (i64::midpoint(x0, x1), i64::midpoint(y0, y1) + bend);
            let (tone, dash, kind): (_, &[u8], _) = match edge.kind.get(..2) {
                Some("ww") => ("blue", &[], "replaced by".into()),
                Some("wr") => ("green", &[], "seen by".into()),
                Some("rw") => ("bad", &[], "missed".into()),
                _ => ("muted", &[7, 4], shown(&edge.kind, 12)),
            };
            // A parabola, in six lines.
            let along = |at: i64, [from, by, to]: [i64; 3]| {
                ((6 - at) * (6 - at) * from + 2 * at * (6 - at) * by + at * at * to) / 36
            };
            let (xs, ys) = ([x0, mx, x1], [y0, my, y1]);
            let line = |at| [along(at, xs), along(at, ys), along(at + 1, xs), along(at + 1, ys)];
            let lines = [0, 1, 2, 3, 4, 5].map(line).map(pixels);
            self.sheet.lines(Layer::Front, &lines, Paint::line(tone, 1.75).dashed(dash));
            self.sheet.head(lines[5], tone);
            // The label is a third of the way along the arrow, so that the labels of crossing
            // arrows stay apart.
            self.sheet.label(pixels([along(2, xs), along(2, ys)]), &kind, Pen::BOLD);
            self.sheet.tip(Layer::Text, &shown(&edge.why, 400));
        }
    }

    fn finish(mut self, left_out: usize) -> String {
        let height = self.bottom + if left_out > 0 { 30 } else { 8 };
        if left_out > 0 {
            let text = format!("{} omitted", plural(left_out as u64, "earlier operation"));
            self.sheet.text(Layer::Text, pixels([20, height - 12]), &text, Pen::MUTED);
        }
        let title =
            format!("{}: {}", shown(&self.finding.id, 40), shown(&self.finding.sentence, 300));
        svg(&[self.sheet], pixels([WIDTH, height]), &title)
    }
}

fn pixels<const N: usize>(whole: [i64; N]) -> [f64; N] {
    whole.map(|value| value as f64)
}

/// The room for a text, which may be bold.
#[expect(clippy::cast_possible_truncation, reason = "the width is a whole number")]
fn text_width(text: &str) -> i64 {
    Pen::BOLD.width(text) as i64
}

fn is_refused(finding: &Finding, id: OperationId) -> bool {
    match &finding.proof {
        Some(Proof::Stuck { next, .. }) => next.iter().any(|next| next.operation == id),
        _ => false,
    }
}

/// Places the label of an operation whose bar has this range, after the labels of `others`.
fn label(
    finding: &Finding,
    id: OperationId,
    operation: &Shown,
    row: usize,
    (from, to): (i64, i64),
    others: &[Bar],
) -> Label {
    let name = cycle_name(finding, id);
    let mark = name.as_ref().map_or(String::new(), |name| format!("{name}: "));
    let cross = if is_refused(finding, id) { " ✗" } else { "" };
    let text = shown(&format!("{mark}{}{cross}", operation.text), columns(RIGHT - LEFT, 14));
    let width = text_width(&text);
    if width + 14 <= to - from {
        return Label { text, x: from + 8, place: Place::Inside };
    }
    let x = from.min(RIGHT - width).max(LEFT);
    let place = if name.is_some() && row > 0 { Place::Below } else { Place::Above };
    let is_free = |line: &i64| {
        let there = others.iter().filter(|bar| bar.row == row && bar.label.place == place(*line));
        there
            .map(|bar| &bar.label)
            .all(|other| x >= other.x + text_width(&other.text) + 8 || x + width + 8 <= other.x)
    };
    // There are fewer labels than lines, so one of the lines is free.
    let line = (0..=wide(others.len())).find(is_free).unwrap_or(0);
    Label { text, x, place: place(line) }
}

fn x(ranks: &Ranks, place: u32) -> i64 {
    place_of_rank(ranks.rank(place).saturating_sub(1), ranks.count())
}

/// Returns the horizontal position of a rank. Ranks are at equal distances, with some space after
/// the last one.
fn place_of_rank(rank: usize, count: usize) -> i64 {
    let (left, right) = (LEFT + 12, RIGHT - 12);
    left + (right - left) * wide(rank) / wide(count.max(2))
}
