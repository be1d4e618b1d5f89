//! Draws the harm that a shift's outage did, compared with the same outage when nobody acts.
//!
//! The charts are narrow and have large text, so that they stay legible on a phone.

#![expect(clippy::float_arithmetic, reason = "positions in a picture")]

use splitbrain_checkers::show::sheet::{self, Layer, Paint, Pen, Sheet};
use splitbrain_term::text::count;

const TITLE: &str = "Customers harmed";
const OWN_LABEL: &str = "with me on call";
const BASELINE_LABEL: &str = "if nobody acts";
const OWN_COLOR: &str = "blue";
const BASELINE_COLOR: &str = "bad";

const WIDTH: f64 = 536.0;
const LEFT: f64 = 44.0;
const RIGHT: f64 = 392.0;
const TOP: f64 = 66.0;
const BOTTOM: f64 = 236.0;
const MARKS_Y: f64 = 46.0;
/// Actions that are closer than this share a mark.
const MARK_SPACING: f64 = 40.0;
/// The height of a total with its label.
const TOTAL_HEIGHT: f64 = 42.0;

const TEXT: Pen = Pen { size: 15, ..Pen::MUTED };
const HEADING: Pen = Pen { size: 17, ..Pen::BOLD };

/// The harm in one run of an outage.
#[derive(Clone, Copy)]
pub(super) struct Harm<'a> {
    pub(super) total: u64,
    /// The running total at each simulated second.
    pub(super) by_second: &'a [u64],
}

struct Axes {
    seconds: u64,
    customers: u64,
}

/// Draws both runs over time, with a numbered mark for each action.
pub(super) fn over_time(own: Harm<'_>, baseline: Harm<'_>, actions_ms: &[u64]) -> String {
    let last_action = actions_ms.last().map_or(0, |ms| ms.div_ceil(1000));
    let measured = own.by_second.len().max(baseline.by_second.len()) as u64;
    let counts = own.by_second.iter().chain(baseline.by_second).copied();
    let axes = Axes {
        seconds: measured.max(last_action).max(1),
        customers: counts.chain([own.total, baseline.total]).fold(1, u64::max),
    };
    let mut sheet = Sheet::default();
    sheet.text(Layer::Text, [8.0, 16.0], TITLE, HEADING);
    axes.draw(&mut sheet);
    draw_actions(&mut sheet, &axes, actions_ms);
    sheet.lines(Layer::Front, &axes.segments(baseline), Paint::line(BASELINE_COLOR, 2.0));
    sheet.lines(Layer::Front, &axes.segments(own), Paint::line(OWN_COLOR, 3.0));

    let [own_y, baseline_y] = spread(axes.y(own.total), axes.y(baseline.total));
    draw_total(&mut sheet, [RIGHT + 18.0, own_y], own.total, OWN_LABEL, OWN_COLOR);
    let position = [RIGHT + 18.0, baseline_y];
    draw_total(&mut sheet, position, baseline.total, BASELINE_LABEL, BASELINE_COLOR);
    let legend = match actions_ms {
        [] => "Simulated seconds",
        _ => "Simulated seconds. The numbers mark my actions.",
    };
    sheet.text(Layer::Text, [LEFT, BOTTOM + 40.0], legend, TEXT);
    sheet::svg(&[sheet], [WIDTH, BOTTOM + 54.0], TITLE)
}

/// Draws only the totals, for a result that has no measurements over time.
pub(super) fn totals(own: u64, baseline: u64) -> String {
    let mut sheet = Sheet::default();
    sheet.text(Layer::Text, [8.0, 16.0], TITLE, HEADING);
    let most = own.max(baseline).max(1);
    let bars = [(baseline, BASELINE_LABEL, BASELINE_COLOR), (own, OWN_LABEL, OWN_COLOR)];
    for ((total, label, color), top) in bars.into_iter().zip([38.0, 90.0]) {
        let width = (RIGHT - 8.0) * total as f64 / most as f64;
        sheet.rect(Layer::Bars, [8.0, top, width, 40.0], Paint::new(color, ""));
        draw_total(&mut sheet, [width + 16.0, top + 11.0], total, label, color);
    }
    sheet::svg(&[sheet], [WIDTH, 140.0], TITLE)
}

fn draw_total(sheet: &mut Sheet, [x, y]: [f64; 2], total: u64, label: &str, color: &'static str) {
    sheet.text(Layer::Text, [x, y], &count(total), Pen { fill: color, size: 20, ..Pen::BOLD });
    sheet.text(Layer::Text, [x, y + 19.0], label, Pen { fill: color, ..TEXT });
}

/// Moves two totals apart until they don't overlap.
fn spread(one: f64, other: f64) -> [f64; 2] {
    let shift = (TOTAL_HEIGHT - (one - other).abs()).max(0.0) / 2.0;
    if one < other { [one - shift, other + shift] } else { [one + shift, other - shift] }
}

fn draw_actions(sheet: &mut Sheet, axes: &Axes, actions_ms: &[u64]) {
    let positions: Vec<f64> = actions_ms.iter().map(|ms| axes.x(*ms)).collect();
    let lines: Vec<_> = positions.iter().map(|&x| [x, MARKS_Y + 10.0, x, BOTTOM]).collect();
    sheet.lines(Layer::Lines, &lines, Paint::line("edge", 1.0).dashed(&[2, 3]));
    for (x, label) in marks(&positions) {
        let half_width = if label.len() == 1 { 9.0 } else { Pen::BOLD.width(&label) / 2.0 + 3.0 };
        sheet.number([x, MARKS_Y], &label, half_width);
    }
}

/// The position and label of each mark, such as `1` or `2–4`.
fn marks(positions: &[f64]) -> Vec<(f64, String)> {
    let mut marks = Vec::new();
    let mut done = 0;
    while let Some(&x) = positions.get(done) {
        let first = done + 1;
        done += positions[done..].iter().take_while(|&&other| other - x < MARK_SPACING).count();
        let label = if done == first { first.to_string() } else { format!("{first}–{done}") };
        marks.push((x, label));
    }
    marks
}

impl Axes {
    fn x(&self, ms: u64) -> f64 {
        LEFT + (RIGHT - LEFT) * ms as f64 / 1000.0 / self.seconds as f64
    }

    fn y(&self, customers: u64) -> f64 {
        BOTTOM - (BOTTOM - TOP) * customers as f64 / self.customers as f64
    }

    /// A line ends at its total, which includes the harm that only the final audit found.
    fn segments(&self, harm: Harm<'_>) -> Vec<[f64; 4]> {
        let measured = (0..).zip(harm.by_second);
        let points = measured.map(|(second, harmed)| [self.x(second * 1000), self.y(*harmed)]);
        let points: Vec<_> = points.chain([[RIGHT, self.y(harm.total)]]).collect();
        let ends = points.iter().zip(&points[1..]);
        ends.map(|(&[x0, y0], &[x1, y1])| [x0, y0, x1, y1]).collect()
    }

    fn draw(&self, sheet: &mut Sheet) {
        for customers in ticks(self.customers, 4) {
            let y = self.y(customers);
            let color = if customers == 0 { "edge" } else { "grid" };
            sheet.lines(Layer::Back, &[[LEFT, y, RIGHT, y]], Paint::line(color, 1.0));
            let pen = Pen { anchor: "end", ..TEXT };
            sheet.text(Layer::Text, [LEFT - 6.0, y], &customers.to_string(), pen);
        }
        for second in ticks(self.seconds, 6) {
            let position = [self.x(second.saturating_mul(1000)), BOTTOM + 15.0];
            sheet.text(
                Layer::Text,
                position,
                &second.to_string(),
                Pen { anchor: "middle", ..TEXT },
            );
        }
    }
}

/// Round numbers from zero to `end`, with at most `steps_max` steps between them.
fn ticks(end: u64, steps_max: u64) -> impl Iterator<Item = u64> {
    let round_numbers = (0..19).flat_map(|power| [1, 2, 5].map(|digit| digit * 10_u64.pow(power)));
    let step = round_numbers.into_iter().find(|step| end / step <= steps_max).unwrap_or(end);
    (0..=end / step).map(move |index| index * step)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn actions_that_would_overlap_share_a_mark() {
        let marks = marks(&[50.0, 100.0, 101.0, 139.0, 141.0]);
        let labels: Vec<_> = marks.iter().map(|(_, label)| label).collect();
        assert_eq!(labels, ["1", "2–4", "5"]);
    }

    #[test]
    fn an_axis_has_a_few_round_numbers() {
        assert_eq!(Vec::from_iter(ticks(114, 4)), [0, 50, 100]);
        assert_eq!(Vec::from_iter(ticks(1, 4)), [0, 1]);
    }

    #[test]
    fn an_outage_without_harm_can_be_drawn() {
        let none = Harm { total: 0, by_second: &[0] };
        assert!(!over_time(none, none, &[0]).contains("NaN"));
        assert!(!totals(0, 0).contains("NaN"));
    }
}
