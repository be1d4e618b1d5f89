//! The screen of a run under load: the chart takes the place of the story.

use std::time::Duration;

use splitbrain_core::Validity;
use splitbrain_core::remark::NOT_TESTED;
use splitbrain_report::{COLUMNS, Ink, Line, Step, next_lines, no_error};
use splitbrain_sim::measures::{Amount, Measure, Reading, Tally};
use splitbrain_term::text::{count, plural, shown, span, wrapped};

use super::bottleneck::bottleneck;
use super::{Report, Shown, caption, takes_time, value};
use crate::account::doubts;

/// The height of a screen, and the fewest lines that the chart gets.
const ROWS: usize = 23;
const CHART_MIN: usize = 9;

impl Report {
    /// The lines of the screen. `next` are the commands that the user can type next.
    pub(crate) fn lines(&self, next: &[Step]) -> Vec<Line> {
        let (Some(cluster), Some(chart)) = (&self.shown, self.chart()) else { return Vec::new() };
        let (mut above, next) = (self.head(), next_lines(next));
        above.push(Line::indented(2).then(Ink::Dim, shown(&caption(&cluster.recipe), COLUMNS - 2)));
        let mut below = self.figures(cluster);
        let used = above.len() + below.len() + next.len();
        // A failure is about one limit, and its chart gets the room first.
        let chart_min = if self.failure.is_some() { 12 } else { CHART_MIN };
        below.extend(self.limits(ROWS.saturating_sub(used + chart_min)));
        let chart = chart.lines(ROWS.saturating_sub(above.len() + below.len() + next.len()));
        [above, chart, below, next].concat()
    }

    /// At most so many lines with the limits. Each name has one line, for its worst value.
    pub(crate) fn limits(&self, most: usize) -> Vec<Line> {
        let mut worst: Vec<Reading> = Vec::new();
        for reading in self.readings() {
            match worst.iter_mut().find(|known| known.limit.name == reading.limit.name) {
                Some(known) if badness(&reading) > badness(known) => *known = reading,
                Some(_) => {}
                None => worst.push(reading),
            }
        }
        let told = self.shown.as_ref().and_then(|shown| shown.missed.as_ref());
        worst.retain(|reading| told.is_none_or(|told| told.name != reading.limit.name));
        let (kept, missed): (Vec<_>, Vec<_>) = worst.iter().partition(|reading| reading.holds());
        let line = |it: &Reading| limit(it, doubts(&self.account, &it.limit));
        let mut lines: Vec<Line> = missed.into_iter().chain(kept).map(line).collect();
        if lines.len() > most {
            let more = (lines.len() + 1 - most) as u64;
            lines.truncate(most.saturating_sub(1));
            let more = format!("and {}: see --json", plural(more, "more limit"));
            lines.extend((most > 0).then(|| Line::indented(2).then(Ink::Dim, more)));
        }
        lines
    }

    fn head(&self) -> Vec<Line> {
        let clusters = plural(self.worlds, "run");
        let (ink, mark, says, sentence) = match (&self.failure, self.validity()) {
            (Some(failure), _) => {
                (Ink::Bad, '✗', failure.finding.id.to_string(), failure.finding.sentence.clone())
            }
            (None, validity) => {
                let why = self.undecided.1.as_ref().map(|why| {
                    let undecided = count(self.undecided.0);
                    format!("the responses in {undecided} of {clusters} were not checked: {why}")
                });
                let why = self.metrics.evidence_gap(self.worlds).or(why);
                let (ink, mark, says) = match validity {
                    Validity::Valid => {
                        (Ink::Good, '✓', no_error(self.worlds, !self.account.idle.is_empty()))
                    }
                    _ => (Ink::Strong, '?', "inconclusive".into()),
                };
                (ink, mark, says, why.unwrap_or_default())
            }
        };
        let tried = if mark == '✓' { String::new() } else { format!("{clusters} · ") };
        let head = Line::default()
            .then(ink, format!("{mark} "))
            .then(Ink::Strong, shown(&self.program, 40))
            .then(if mark == '✓' { Ink::Plain } else { ink }, format!("  {says}"))
            .flush_right(Ink::Dim, tried + &span(self.elapsed));
        let sentence = wrapped(&sentence, COLUMNS - 2, 2).into_iter().filter(|it| !it.is_empty());
        let sentence = sentence.map(|text| Line::indented(2).then(Ink::Plain, text));
        let gaps = self.account.missing.iter().chain(&self.account.idle).take(3);
        let notes = self.account.notes.iter().take(3).map(|(key, text)| format!("{key}: {text}"));
        let gaps = gaps.map(|gap| format!("{NOT_TESTED}: {gap}")).chain(notes).take(3);
        let gaps = gaps.flat_map(|gap| wrapped(&gap, COLUMNS - 2, 2));
        let gaps = gaps.map(|text| Line::indented(2).then(Ink::Plain, text));
        [head].into_iter().chain(sentence).chain(gaps).collect()
    }

    /// What has happened to the users: in the cluster that has failed, or else in all clusters.
    fn figures(&self, cluster: &Shown) -> Vec<Line> {
        let has_failed = self.failure.is_some();
        let is_alone = has_failed || self.pools.is_empty();
        let tally = if is_alone { cluster.measures.tally(None) } else { self.tally() };
        let percent = |measure| share(value(&tally, measure));
        let served =
            format!("{} of {}", percent(Measure::ServedPercent), plural(tally.users, "user"));
        let goodput = value(&tally, Measure::Goodput).unwrap_or_default().thousandths();
        let goodput = count((goodput + 500) / 1_000);
        let mut lines = vec![row("served", &format!("{served}; goodput {goodput} per second"))];
        lines.extend(latency(&tally).map(|text| row("latency", &text)));
        if !has_failed && tally.refused + tally.timed_out > 0 {
            let (refused, late) =
                (percent(Measure::RefusedPercent), percent(Measure::TimedOutPercent));
            let tries = count(tally.tries);
            lines.push(row("tries", &format!("{tries}: {refused} refused, {late} timed out")));
        }
        let error = self.account.errors.most_frequent().filter(|_| !has_failed);
        let error = error.map(|(text, times)| format!("{} times: {text}", count(times)));
        lines.extend(error.map(|text| row("error", &shown(&text, COLUMNS - 11))));
        match bottleneck(&cluster.measures) {
            Some(text) => {
                lines.push(Line::indented(2).then(Ink::Strong, format!("bottleneck: {text}")));
            }
            None if tally.timed_out > tally.tries / 100 && cluster.measures.faults.is_empty() => {
                let text = "bottleneck: the protocol or a queue (no machine is saturated)";
                lines.push(Line::indented(2).then(Ink::Strong, text));
            }
            None => {}
        }
        let is_unlimited = !has_failed && self.readings().is_empty();
        if is_unlimited && tally.timed_out > tally.tries / 100 {
            let text = "slow or missing responses fail the test only if --deployment sets limits";
            lines.push(Line::indented(2).then(Ink::Dim, text));
        }
        if !takes_time(&tally) && lines.len() <= 2 {
            let text = "handlers take no simulated time; to change that, pass --handler-time 1ms";
            lines.push(Line::indented(2).then(Ink::Dim, text));
        }
        lines
    }
}

/// The latency, and the users whom it leaves out; `None` if nobody was served.
fn latency(tally: &Tally) -> Option<String> {
    let at = |part| Some(span(Duration::from_nanos(tally.latency.quantile(part, 1_000)?)));
    let text = format!("p50 {}  p99 {}  p99.9 {}", at(500)?, at(990)?, at(999)?);
    Some(match tally.users.saturating_sub(tally.latency.count()) {
        0 => text,
        others => format!("{text}, excluding {} unserved", count(others)),
    })
}

/// `99.5 %`. Only none and all are shown as 0 and 100.
pub(crate) fn share(percent: Option<Amount>) -> String {
    let percent = percent.unwrap_or_default().thousandths();
    if (1..100).contains(&percent) {
        return "under 0.1 %".into();
    }
    format!("{}.{} %", percent / 1_000, percent / 100 % 10).replace(".0 ", " ")
}

fn row(name: &str, text: &str) -> Line {
    Line::indented(2).then(Ink::Dim, name).up_to(11).then(Ink::Plain, text)
}

/// The bounds come before the unit, which may be long.
fn limit(reading: &Reading, is_doubted: bool) -> Line {
    let (ink, mark) = match (reading.holds(), is_doubted) {
        (false, _) => (Ink::Bad, "✗ "),
        (true, true) => (Ink::Strong, "? "),
        (true, false) => (Ink::Good, "✓ "),
    };
    let value = reading.value.map_or("nothing".into(), |value| value.to_string());
    let line = Line::indented(2).then(ink, mark).then(Ink::Plain, shown(&reading.limit.name, 20));
    let line = line.up_to(19).then(Ink::Plain, format!("{value} ({})", reading.limit.bounds()));
    line.then(Ink::Dim, format!(" {}", shown(&reading.limit.unit(), COLUMNS)))
}

/// Greater for the worse of two readings of limits with the same name.
fn badness(reading: &Reading) -> (bool, u64) {
    let value = reading.value.unwrap_or_default().thousandths();
    (!reading.holds(), if reading.limit.at_most.is_some() { value } else { u64::MAX - value })
}
