//! A part of a month as a chart: requests, error ratio, burn rates and pages over time.

use std::ops::Range;

use splitbrain_term::text::{count, plural};

use super::month::{HOUR, MILLION, Month, SIX_HOURS};
use super::rules::{Answers, due, rate};

/// The width of a row's name and its highest value.
const LABEL: usize = 22;
const EIGHTHS: [char; 9] = [' ', '▁', '▂', '▃', '▄', '▅', '▆', '▇', '█'];

pub(super) fn lines(month: &Month, answers: Option<&Answers>, columns: usize) -> Vec<String> {
    let pages = answers.map(|answers| &answers.pages[..]);
    let shown = shown(month, pages.unwrap_or_default());
    let chart = Chart { shown: shown.clone(), columns: columns.saturating_sub(LABEL).max(6) };
    let ratio = |at| {
        let (requests, failures) = month.counts(at..at + 1);
        (failures * MILLION).checked_div(requests).unwrap_or(0)
    };
    let mut lines = vec![format!(
        "SLO {}, {} from {}. Each row shows its peak.",
        percent(MILLION - month.allowed),
        plural(shown.len() as u64, "minute"),
        month.time(shown.start),
    )];
    lines.extend(chart.bars("requests", (1, 1), &|at| month.counts(at..at + 1).0, count));
    lines.extend(chart.bars("error ratio", (3, 3 * month.allowed), &ratio, percent));
    lines.extend(chart.bars("burn 1 hour", (2, 300), &|at| month.burn(at, HOUR), rate));
    lines.extend(chart.bars("burn 6 hours", (2, 300), &|at| month.burn(at, SIX_HOURS), rate));
    lines.push(chart.marks("must page", &|at| usize::from(due(month, at).is_some())));
    lines.extend(pages.map(|pages| {
        let begins = |at: usize| pages[at] && (at == 0 || !pages[at - 1]);
        chart
            .marks("your page (★ begins)", &|at| usize::from(pages[at]) + usize::from(begins(at)))
    }));
    let (from, to) = (month.time(shown.start), month.time(shown.end));
    let rest = chart.columns.saturating_sub(from.len());
    lines.push(format!("{:LABEL$}{from}{:>rest$}", "", if rest > to.len() { &to } else { "" }));
    lines
}

/// The minutes worth showing: a single trouble and its page, without the calm hours around them.
fn shown(month: &Month, pages: &[bool]) -> Range<usize> {
    let all = month.minutes.len();
    let [trouble] = &month.troubles[..] else { return 0..all };
    let Range { start, end } = trouble.minutes;
    let first = pages.iter().position(|is_on| *is_on).map_or(start, |first| first.min(start));
    let last = pages.iter().rposition(|is_on| *is_on).unwrap_or(0);
    first.saturating_sub(4 + (end - start) / 10)..all.min((end + 20).max(last + 5))
}

/// Millionths as a percentage, with at most two decimals.
fn percent(millionths: u64) -> String {
    let number = format!("{}.{:02}", millionths / 10_000, millionths / 100 % 100);
    format!("{} %", number.trim_end_matches('0').trim_end_matches('.'))
}

struct Chart {
    shown: Range<usize>,
    columns: usize,
}

impl Chart {
    /// The highest value of each column.
    fn peaks<T: Ord>(&self, value: &dyn Fn(usize) -> T) -> Vec<T> {
        let minute = |column: usize| self.shown.start + column * self.shown.len() / self.columns;
        let minutes = |column: usize| minute(column)..minute(column + 1).max(minute(column) + 1);
        (0..self.columns).filter_map(|column| minutes(column).map(value).max()).collect()
    }

    /// Bars of this many rows. Their scale reaches at least to `least`, so that calm looks calm.
    fn bars(
        &self,
        name: &str,
        (rows, least): (u64, u64),
        value: &dyn Fn(usize) -> u64,
        told: fn(u64) -> String,
    ) -> Vec<String> {
        let peaks = self.peaks(value);
        let top = peaks.iter().copied().max().unwrap_or(0);
        let row = |row: u64| {
            let cell = |peak: &u64| {
                let eighths = (peak * 8 * rows).div_ceil(top.max(least)).saturating_sub(8 * row);
                EIGHTHS[eighths.min(8) as usize]
            };
            let room = LABEL - 1 - name.len();
            let label =
                if row + 1 == rows { format!("{name}{:>room$}", told(top)) } else { "".into() };
            format!("{label:LABEL$}{}", peaks.iter().map(cell).collect::<String>())
        };
        (0..rows).rev().map(row).collect()
    }

    /// A row whose values are 0 for off, 1 for on, and 2 for a beginning.
    fn marks(&self, name: &str, value: &dyn Fn(usize) -> usize) -> String {
        let marks: String =
            self.peaks(value).iter().map(|peak: &usize| ['·', '●', '★'][*peak]).collect();
        format!("{name:LABEL$}{marks}")
    }
}
