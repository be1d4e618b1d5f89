//! A comparison as one screen: the verdict, a table, and the cluster with the largest difference.

use std::time::Duration;

use splitbrain_core::{Injection, Validity};
use splitbrain_report::chart::{Chart, Panel, same_scale};
use splitbrain_report::{COLUMNS, Ink, Line, Parting, ROWS, Step, Style, next_lines, write};
use splitbrain_sim::measures::Amount;
use splitbrain_term::text::{count, plural, shown, span, width, wrapped};

use super::baseline::Figures;
use super::measure::Measure;
use super::{Change, Comparison, Difference, sign_test, values};

/// The columns at which the numbers of the table end.
const EDGES: [usize; 5] = [39, 50, 59, 69, 80];

/// With fewer rows, two panels and their axis do not fit.
const CHART_MIN: usize = 6;

impl Comparison {
    /// The screen. `faults` are those of the new node in the cluster with the
    /// [worst seed](Self::worst_seed).
    pub fn screen(&self, style: Style, faults: &[Injection], next: &[Step]) -> String {
        let mut lines = self.heading();
        if !self.differences.is_empty() {
            let titles = ["old", "new", "change", "worse in", "better in"].map(String::from);
            lines.extend([Line::default(), row("mean per run", titles, Ink::Dim)]);
            // The reason for a loss needs the room of the measures that have not changed.
            let is_shown = |it: &&Difference| self.parting.is_none() || it.change != Change::None;
            lines.extend(self.differences.iter().filter(is_shown).map(Difference::row));
        }
        lines.extend(self.remarks().iter().flat_map(|text| paragraph(text, Ink::Dim)));
        if self.validity() == Validity::Valid {
            let lopsided = self.differences.iter().filter(|it| it.is_lopsided());
            lines.extend(lopsided.take(3).flat_map(|it| paragraph(&it.warning(), Ink::Plain)));
        }
        let next = next_lines(next);
        if let Some((worst, pair)) = self.worst().zip(self.worst_pair()) {
            lines.extend([Line::default(), largest(worst.measure, pair)]);
            lines.extend(self.parting.iter().flat_map(Parting::lines));
            let room = ROWS.saturating_sub(lines.len() + next.len());
            if room >= CHART_MIN {
                lines.extend(chart(worst.measure, pair, faults).lines(room));
            }
        }
        write([lines, next].concat(), style)
    }

    fn heading(&self) -> Vec<Line> {
        let [old, new] = self.names.each_ref().map(|name| shown(name, 60));
        let old = if old == new { "its baseline".into() } else { old };
        let clusters = plural(self.pairs.len() as u64, "run");
        let (ink, mark, verdict, sentence) = match (self.failures[1].iter().min(), self.worst()) {
            (Some((seed, id)), _) => {
                let failed = plural(self.failures[1].len() as u64, "run");
                let id = shown(id, 40);
                (
                    Ink::Bad,
                    "✗",
                    "fails",
                    format!("{failed} failed, starting with {id} at seed {seed}."),
                )
            }
            (None, Some(worst)) => {
                let how = format!("{} {}", worst.measure.name(), worst.percent());
                let sentence =
                    format!("{clusters} passed, but results are worse than {old}: {how}.");
                (Ink::Bad, "✗", "worse", sentence)
            }
            (None, None) if self.validity() == Validity::Unknown => {
                let least = sign_test::PAIRS_MIN;
                let sentence = format!("At least {least} runs are needed to detect a difference.");
                (Ink::Strong, "?", "inconclusive", sentence)
            }
            (None, None) => {
                (Ink::Good, "✓", "no worse", format!("No regression against {old} in {clusters}."))
            }
        };
        let first = Line::default().then(ink, mark).then(Ink::Strong, format!(" {new}  "));
        [vec![first.then(ink, verdict)], paragraph(&sentence, Ink::Plain)].concat()
    }

    fn remarks(&self) -> Vec<String> {
        let counts = [
            (self.unequal, "guarantees, settings or splitbrain versions differ"),
            (self.failures[0].len(), "the old node fails"),
        ];
        let remark = |(number, why)| format!("{} left out: {why}", plural(number as u64, "run"));
        counts.into_iter().filter(|(number, _)| *number > 0).map(remark).collect()
    }
}

impl Difference {
    fn warning(&self) -> String {
        let advice = match self.leans {
            true => "Compare more runs to confirm it",
            false => "The difference is within the tolerance",
        };
        format!(
            "warning: possible regression in {} (worse in {}, better in {}). {advice}.",
            self.measure.name(),
            plural(self.worse_in, "run"),
            count(self.better_in)
        )
    }

    fn row(&self) -> Line {
        let [old, new] = match self.measure.is_time() {
            true => self.means().map(|it| value(self.measure, it)),
            false => self.scaled_means(10).map(|tenths| match tenths {
                0..1_000 => format!("{}.{}", tenths / 10, tenths % 10),
                _ => count(tenths.saturating_add(5) / 10),
            }),
        };
        let (ink, mark) = match self.change {
            Change::Worse => (Ink::Bad, "✗ "),
            Change::Better => (Ink::Good, "✓ "),
            Change::None => (Ink::Plain, ""),
        };
        let change = format!("{mark}{}", self.percent());
        row(
            self.measure.name(),
            [old, new, change, count(self.worse_in), count(self.better_in)],
            ink,
        )
    }

    /// The change of the sum: `+12 %`.
    fn percent(&self) -> String {
        let [old, new] = self.sums;
        match (new.abs_diff(old) * 100 + old / 2).checked_div(old) {
            None => "from 0".into(),
            Some(0) => "0 %".into(),
            Some(900..) => format!("× {}", (new + old / 2) / old),
            Some(percent) => format!("{}{percent} %", if new > old { '+' } else { '-' }),
        }
    }
}

fn row(name: &str, cells: [String; 5], ink: Ink) -> Line {
    let cell = |line: Line, (text, edge): (String, usize)| {
        line.up_to(edge.saturating_sub(width(&text))).then(ink, text)
    };
    cells.into_iter().zip(EDGES).fold(Line::indented(2).then(ink, name), cell)
}

fn paragraph(text: &str, ink: Ink) -> Vec<Line> {
    let lines = wrapped(text, COLUMNS - 2, 3);
    lines.into_iter().map(|line| Line::indented(2).then(ink, line)).collect()
}

fn value(measure: Measure, value: u64) -> String {
    if measure.is_time() { span(Duration::from_micros(value.min(1 << 50))) } else { count(value) }
}

/// The line above the chart.
fn largest(measure: Measure, pair: &[Figures; 2]) -> Line {
    let [old, new] = values(pair, measure).unwrap_or_default().map(|it| value(measure, it));
    let title = format!("largest difference, seed {}: ", pair[1].seed);
    Line::indented(2).then(Ink::Strong, title).then(Ink::Plain, format!("{old} → {new}"))
}

/// Both runs over time, one above the other.
fn chart(measure: Measure, pair: &[Figures; 2], faults: &[Injection]) -> Chart {
    let panel = |name: &str, run: &Figures| {
        let (panel, values) = match measure {
            Measure::Latency => (Panel::new("latency").unit("ms"), &run.latency_ms),
            Measure::Messages => (Panel::new("messages"), &run.messages),
            _ => (Panel::new("successes"), &run.successes),
        };
        panel.bars(name, values.iter().map(|it| Some(Amount::whole((*it).min(1 << 40)))))
    };
    let panels = same_scale([panel("old", &pair[0]), panel("new", &pair[1])]);
    let chart = Chart::new(Duration::from_micros(pair[1].step_us));
    panels.into_iter().fold(chart, Chart::panel).with_faults(faults)
}
