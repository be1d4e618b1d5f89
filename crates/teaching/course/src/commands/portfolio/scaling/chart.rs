//! Draws how many requests a design served on each of its bad days.

use splitbrain_checkers::show::sheet::{self, Layer, Paint, Pen, Sheet};

use super::model::BadDay;

const TITLE: &str = "Requests served correctly and on time, on each bad day";
const LEFT: f64 = 60.0;
const WIDTH: f64 = 780.0;
const BARS_HEIGHT: f64 = 56.0;
const ROW_HEIGHT: f64 = 96.0;

#[expect(clippy::float_arithmetic, reason = "positions in a picture")]
pub(super) fn svg(days: &[BadDay]) -> String {
    let mut sheet = Sheet::default();
    sheet.text(Layer::Text, [20.0, 22.0], TITLE, Pen { size: 14, ..Pen::BOLD });
    let mut top = 66.0;
    for day in days {
        draw_day(&mut sheet, day, top);
        top += ROW_HEIGHT;
    }
    let seconds = days.first().map_or(0, |day| day.duration / 1_000_000);
    let legend = format!(
        "{seconds} simulated seconds; a dashed box marks the trouble; red: slow, failed or wrong"
    );
    sheet.text(Layer::Text, [LEFT, top - 20.0], &legend, Pen::MUTED);
    sheet::svg(&[sheet], [LEFT + WIDTH + 20.0, top], TITLE)
}

#[expect(clippy::float_arithmetic, reason = "positions in a picture")]
fn draw_day(sheet: &mut Sheet, day: &BadDay, top: f64) {
    let sign = if day.failure.is_none() { '✓' } else { '✗' };
    let label = format!("{sign} {}: {}", day.title, day.result());
    sheet.text(Layer::Text, [LEFT, top - 14.0], &label, Pen::BOLD);
    sheet.text(Layer::Text, [20.0, top + 6.0], "100%", Pen::MUTED);
    sheet.text(Layer::Text, [34.0, top + BARS_HEIGHT - 6.0], "0%", Pen::MUTED);

    sheet.rect(Layer::Back, [LEFT, top, WIDTH, BARS_HEIGHT], Paint::new("bad", ""));
    let step = WIDTH / day.on_time.len().max(1) as f64;
    let mut left = LEFT;
    for equal in day.on_time.chunk_by(|one, other| one == other) {
        let height = BARS_HEIGHT * equal[0] as f64 / 100.0;
        let width = step * equal.len() as f64;
        let bar = [left, top + BARS_HEIGHT - height, width, height];
        sheet.rect(Layer::Front, bar, Paint::new("green", ""));
        left += width;
    }

    let x_of = |time: u64| LEFT + WIDTH * time as f64 / day.duration as f64;
    let start = x_of(day.cause.start);
    let cause = [start, top - 3.0, (x_of(day.cause.end) - start).max(2.0), BARS_HEIGHT + 6.0];
    sheet.rect(Layer::Front, cause, Paint::line("ink", 1.5).dashed(&[4, 3]));
}
