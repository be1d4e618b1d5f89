//! The result of grading on one screen: the cause first, then the medals.
//!
//! RULES       At most 20 lines of the usual width. The program needs the lines below them for the
//!             learner's progress and for the commands that can be typed.

use std::cmp::Reverse;
use std::time::Duration;

use splitbrain_core::{SharedSort, Validity, Verdict};
use splitbrain_report::chart::Chart;
use splitbrain_report::{
    Costs, Counts, Evidence, Ink, Line, Page, Screen, page_width, write_within,
};
use splitbrain_sim::measures::{Measure, Reading};
use splitbrain_term::text::{plural, span, width, wrapped};

use super::missed::Missed;
use crate::campaign::Report;
use crate::grade::rows::{KEPT, mark, medals, row};
use crate::grade::{Exercise, Graded, Grader, Learner, Medal, Standing};

/// The height of a screen.
const ROWS: usize = 20;

/// What to do if the bytes of messages were not counted.
const ENCODE: &str = "to count bytes, call splitbrain::encoded::exercise in main, and derive \
                      Serialize and Deserialize for your messages";

/// A failure, and the evidence for it.
pub(super) struct Failed<'a> {
    pub(super) verdict: &'a Verdict,
    pub(super) evidence: Evidence<'a>,
    pub(super) counts: Counts,
    pub(super) elapsed: Duration,
}

/// The screen for a node that failed: the reason, and the medals that it has won nevertheless.
pub(super) fn failed(grader: &Grader<'_>, failed: &Failed<'_>, graded: &Graded) -> String {
    let Grader { exercise, learner, style, .. } = *grader;
    let screen = Screen {
        program: &exercise.name,
        verdict: failed.verdict,
        evidence: failed.evidence,
        counts: failed.counts,
        metrics: None,
        elapsed: (!failed.elapsed.is_zero()).then_some(failed.elapsed),
        // The medals and the keys need room below, so three events may have to be enough.
        causes: 3,
        notes: &[],
        next: Vec::new(),
    };
    let columns = page_width(learner.columns);
    screen.render(style, Page { columns, rows: Some(ROWS - 1) })
        + &write_within([in_brief(exercise, graded, columns)], style, columns)
}

/// The screen for a node that did not fail: its medals, and its costs or a chart of its load.
pub(super) fn passed(
    grader: &Grader<'_>,
    report: &Report,
    graded: &Graded,
    costs: Option<&Costs>,
    chart: Option<&Chart>,
) -> String {
    let Grader { exercise, learner, style, .. } = *grader;
    let columns = page_width(learner.columns);
    let mut lines = headline(exercise, report, graded, columns);
    let medal = |medal: Medal, said: &str| {
        let is_kept = graded.standing(medal) == Standing::Open && learner.medals.contains(&medal);
        let standing = if is_kept { Standing::Won } else { graded.standing(medal) };
        row(graded.name_of(medal, exercise), standing, said)
    };
    let said = match (graded.standing(Medal::Correct), report.why_inconclusive()) {
        (Standing::Won, _) => format!("passed in {}", plural(report.worlds, "run")),
        (_, Some(why)) => why,
        _ => format!("stopped after {}", plural(report.worlds, "run")),
    };
    lines.push(medal(Medal::Correct, &said));
    lines.extend(limits(graded, columns));
    let mut proofs = proofs(exercise, graded, learner, columns - 16).into_iter();
    let first = proofs.next().unwrap_or_default();
    lines.push(medal(Medal::Proven, &first));
    lines.extend(proofs.map(|more| Line::indented(16).then(Ink::Plain, more)));
    // The advice for the next step needs three rows below this screen.
    let room = (ROWS - 3).saturating_sub(lines.len());
    lines.extend(costs.into_iter().flat_map(|costs| costs.lines(columns, room)));
    lines.extend(chart.map(|it| it.lines(room)).filter(|it| it.len() <= room).unwrap_or_default());
    write_within(lines, style, columns)
}

/// The screen for a missed limit of a deployment: the limit, the chart, and the medals. `all` are
/// the readings of the same clusters.
pub(super) fn missed(
    grader: &Grader<'_>,
    report: &Report,
    (missed, all): (&Missed, &[Reading]),
    graded: &Graded,
) -> String {
    let Grader { exercise, learner, style, .. } = *grader;
    let columns = page_width(learner.columns);
    // A cluster that misses a required limit has a finding, but the headline names the medal.
    let mut lines =
        headline(exercise, report, &Graded { verdict: Validity::Valid, ..graded.clone() }, columns);
    for (ink, text) in [(Ink::Strong, missed.reading.to_string()), (Ink::Plain, missed.place())] {
        let texts = wrapped(&text, columns - 2, 2).into_iter();
        lines.extend(texts.map(|text| Line::indented(2).then(ink, text)));
    }
    let mut medals = medals(exercise, graded);
    let others = Reading::worst_of_each(all).into_iter();
    let others = others.filter(|it| !it.holds() && !it.limit.is_cost());
    let others = others.map(|it| &*it.limit.name).filter(|it| *it != missed.reading.limit.name);
    let others: Vec<&str> = others.collect();
    // After a failure, most clusters have not run.
    if !others.is_empty() && report.failure.is_none() {
        medals = medals.then(Ink::Dim, format!(" · also missed: {}", others.join(", ")));
    }
    // The advice for the next step needs three rows below this screen.
    lines.extend(missed.picture((ROWS - 4).saturating_sub(lines.len())));
    lines.push(medals.cut(columns));
    write_within(lines, style, columns)
}

/// The limits for the medal *efficient*: for each name, the one that is kept worst.
fn limits(graded: &Graded, columns: usize) -> Vec<Line> {
    let mut lines = Vec::new();
    for reading in Reading::worst_of_each(&graded.readings) {
        let Reading { limit, value, .. } = reading;
        // A value within its limit wins nothing before the node is correct. A cost beyond its limit
        // is always worth showing.
        let standing = match (graded.standing(Medal::Correct), reading.holds()) {
            _ if limit.required => continue,
            (Standing::Won, true) => Standing::Won,
            (correct, false) if correct == Standing::Won || limit.is_cost() => Standing::Missed,
            _ => Standing::Open,
        };
        let name = if lines.is_empty() { "efficient" } else { "" };
        let text = reading.to_string();
        let room = if limit.is_cost() { text.len() } else { columns - 18 };
        let mut texts = wrapped(&text, room, 2).into_iter();
        lines.push(row(name, standing, &texts.next().unwrap_or_default()));
        lines.extend(texts.map(|text| Line::indented(18).then(Ink::Plain, text)));
        if limit.measure == Measure::BytesPerMessage && value.is_none() {
            let advice = wrapped(ENCODE, columns - 16, 4).into_iter();
            lines.extend(advice.map(|text| Line::indented(16).then(Ink::Plain, text)));
        }
    }
    lines
}

/// What was tried for the last medal, or why nothing was, in rows of this width.
fn proofs(exercise: &Exercise, graded: &Graded, learner: &Learner, columns: usize) -> Vec<String> {
    let mut texts: Vec<&str> = graded.proofs.iter().map(String::as_str).collect();
    let is_proof = graded.name_of(Medal::Proven, exercise) == "proven";
    texts.extend(match graded.standing(Medal::Proven) {
        Standing::Won if !is_proof && exercise.name_of(Medal::Proven) == "proven" => {
            Some("not proven: the exhaustive search did not finish")
        }
        _ if !texts.is_empty() => None,
        _ if learner.medals.contains(&Medal::Proven) => Some(KEPT),
        _ if graded.standing(Medal::Efficient) == Standing::Missed => Some("requires efficient"),
        _ if is_proof => Some("not tried yet: an exhaustive search of a small cluster"),
        _ => Some("not tried yet: many more runs"),
    });
    texts.into_iter().flat_map(|text| wrapped(text, columns, 4)).collect()
}

/// The name of the exercise, and the first medal that the node lacks.
fn headline(exercise: &Exercise, report: &Report, graded: &Graded, columns: usize) -> Vec<Line> {
    let right = format!("{} · {}", plural(report.worlds, "run"), span(report.elapsed));
    let (ink, sign, lacks) = match (graded.verdict, graded.lost()) {
        (Validity::Valid, None) => (Ink::Good, '✓', String::new()),
        (Validity::Valid, Some(medal)) => {
            (Ink::Bad, '✗', format!("  not {} yet", exercise.name_of(medal)))
        }
        (Validity::Unknown | Validity::Invalid, _) => (Ink::Strong, '?', String::new()),
    };
    Line::default()
        .then(ink, format!("{sign} "))
        .then(Ink::Strong, graded.exercise.clone())
        .then(Ink::Plain, lacks)
        .beside(columns, Ink::Dim, right)
}

/// The medals in one line, with as many costs as there is room for: the worst cost first.
fn in_brief(exercise: &Exercise, graded: &Graded, columns: usize) -> Line {
    let (ink, sign) = mark(graded.standing(Medal::Correct));
    let mut line =
        Line::indented(2).then(Ink::Strong, "medals  ").then(ink, format!("correct {sign}"));
    let proven = match graded.standing(Medal::Proven) {
        Standing::Open => String::new(),
        standing @ (Standing::Won | Standing::Missed) => {
            format!(" · {} {}", graded.name_of(Medal::Proven, exercise), mark(standing).1)
        }
    };
    let mut costs: Vec<&Reading> = graded.costs().collect();
    costs.shared_sort_by_key(|reading| (reading.holds(), Reverse(reading.share())));
    let mut before = " · so far "; // this run has ended early
    for reading @ Reading { limit, value, .. } in costs {
        let sign = if reading.holds() { '✓' } else { '✗' };
        let (Some(value), Some(most), Some(cost)) = (value, limit.at_most, limit.measure.cost())
        else {
            continue;
        };
        let cost =
            format!("{before}{} {} (limit {}) {sign}", value.brief(), cost.unit, most.brief());
        if line.width() + width(&cost) + width(&proven) > columns {
            break;
        }
        line = line.then(Ink::Dim, cost);
        before = " · ";
    }
    line.then(Ink::Dim, proven)
}
