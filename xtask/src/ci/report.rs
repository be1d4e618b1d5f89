//! Formats the plan and the summary of a CI run.

use super::queue::{Entry, Pass, Status, UNCOMMITTED};
use super::runner::Outcome;

const WIDTH: usize = 80;

/// Lists the jobs that did not run, followed by the totals.
pub(super) fn summary(entries: &[Entry<'_>], outcomes: &[Outcome]) -> String {
    let [passed, failed, not_run] = [Outcome::Passed, Outcome::Failed, Outcome::NotRun].map(|it| {
        let matching = entries.iter().zip(outcomes).filter(|(_, outcome)| **outcome == it);
        Vec::from_iter(matching.map(|(entry, _)| entry))
    });
    let mut text = String::new();
    if !not_run.is_empty() {
        text +=
            "\nThere was no time for these jobs. `cargo xtask ci --catch-up` runs them all.\n\n";
        text += &by_status(not_run.iter().copied());
    }
    if !failed.is_empty() {
        let names = Vec::from_iter(failed.iter().map(|entry| entry.job.name.as_str())).join(" ");
        text += "\nIf a tool is missing, run .ci/install. To rerun the failed jobs:\n";
        text += &format!("  cargo xtask ci {names}\n");
    }
    let [passed, failed, not_run] = [passed, failed, not_run].map(|jobs| jobs.len());
    text + &format!("\nci: {passed} passed, {failed} failed, {not_run} not run\n")
}

/// Lists jobs in order, under headings that say when they last passed.
pub(super) fn by_status<'a>(entries: impl IntoIterator<Item = &'a Entry<'a>>) -> String {
    let jobs = Vec::from_iter(entries.into_iter().map(|entry| (heading(entry), &entry.job.name)));
    let mut text = String::new();
    for section in jobs.chunk_by(|a, b| a.0 == b.0) {
        text += &format!("{}:", section[0].0);
        let mut column = WIDTH;
        for (_, name) in section {
            if column + 2 + name.len() > WIDTH {
                text.push('\n');
                column = 0;
            }
            text += &format!("  {name}");
            column += 2 + name.len();
        }
        text.push('\n');
    }
    text
}

fn heading(entry: &Entry<'_>) -> String {
    if entry.job.is_core {
        return "Core".into();
    }
    if entry.last_pass.is_none() && entry.status == Status::Unreleased {
        return "No recorded pass, and changed since the last release".into();
    }
    let Some(Pass { commit, time }) = &entry.last_pass else { return "No recorded pass".into() };
    let note = match entry.status {
        Status::Changed => ", and changed since",
        Status::Unreleased => ", and changed since the last release",
        Status::Unknown if commit == UNCOMMITTED => ", with uncommitted changes",
        Status::Unknown => ", at a commit that this clone does not have",
        Status::NoPass | Status::Unchanged => "",
    };
    format!("Last passed on {}{note}", time.split('T').next().unwrap_or(time))
}
