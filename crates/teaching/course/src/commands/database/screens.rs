//! The texts about milestones that the learner sees in the terminal.

use std::fmt::Write as _;

use splitbrain_term::terminal_rows;
use splitbrain_term::text::plural;

use super::init::BRIEFS;
use super::journal::Bug;
use super::progress::Pass;
use super::simulation::Outcome;
use super::{Milestone, Progress, Standing, milestones};
use crate::commands::page_columns;
use crate::commands::wrap::fold;
use crate::milestones::Test;

/// The lines that follow a failure: where to get help, watch mode's keys, and the cursor.
const FRAME_LINES: usize = 3;

/// The list of milestones. `version` is that of the current code.
pub(super) fn overview(progress: &Progress, version: &str) -> String {
    let mut text = String::new();

    for milestone in milestones() {
        let Milestone { number, name, title, .. } = milestone;
        let marker = if progress.next() == Some(milestone) { '>' } else { ' ' };
        let standing = match progress.standing(milestone, version) {
            Standing::Open => "",
            Standing::PassedEarlier => "passed with earlier code",
            Standing::Passes => "✓ passes",
        };

        let row = format!("{marker} {number}  {name:14} {title:33} {standing}");
        _ = writeln!(text, "{}", row.trim_end());
    }

    text + &what_next(progress, version)
}

pub(super) fn heading(milestone: &Milestone) -> String {
    format!("Milestone {} of {}: {}\n", milestone.number, milestones().len(), milestone.title)
}

pub(super) fn passed(test: &Test) -> String {
    fold(&format!("  ✓ {}: {}\n", test.name, test.about), page_columns())
}

pub(super) fn fixed(bug: &Bug) -> String {
    format!(
        "    You fixed a bug. Say what caused it with: splitbrain note --fix {} \"...\"\n",
        bug.number
    )
}

pub(super) fn failed(milestone: &Milestone, test: &Test, outcome: &Outcome) -> String {
    let mark = if outcome.verdict.is_inconclusive() { '?' } else { '✗' };
    let heading = fold(&format!("  {mark} {}: {}\n", test.name, test.about), page_columns());

    // The first line only names the generated file, unless it is an error.
    let report = match outcome.report.split_once('\n') {
        Some((first, rest)) if !first.starts_with("error: ") => rest,
        _ => &outcome.report,
    };

    let help = format!("For help, read {BRIEFS}/{} or run 'splitbrain hint'.", milestone.brief());
    let text = format!("{heading}\n{report}\n");

    // The start of a long report scrolls out of the terminal.
    let is_long = terminal_rows().is_some_and(|rows| text.lines().count() + FRAME_LINES > rows);
    let finding = outcome.verdict.findings.first().filter(|_| is_long);
    let reminder = finding.map(|it| fold(&format!("{mark} {}\n", it.sentence), page_columns()));

    format!("{text}{}{help}\n", reminder.unwrap_or_default())
}

pub(super) fn milestone_passed(milestone: &Milestone, pass: &Pass) -> String {
    let (runs, faults) = (plural(pass.runs, "run"), plural(pass.faults, "fault"));
    format!("✓ Milestone {} passed {runs} with {faults}.\n", milestone.number)
}

pub(super) fn what_next(progress: &Progress, version: &str) -> String {
    let is_stale = |it: &Milestone| progress.standing(it, version) == Standing::PassedEarlier;

    let advice = match progress.next() {
        Some(next) => format!("Next: {}. Read {BRIEFS}/{}.", next.title, next.brief()),
        None if milestones().iter().any(is_stale) => {
            "Some milestones passed with earlier code. Retest them with 'splitbrain check'.".into()
        }
        None => "Every milestone passes. Create your portfolio with 'splitbrain report'.".into(),
    };
    fold(&format!("\n{advice}\n"), page_columns())
}
