//! The verdict on a campaign as text.

use std::fmt::Write as _;
use std::time::Duration;

use splitbrain_core::Validity;
use splitbrain_search::{Report, Session};
use splitbrain_term::text::{count, plural, span, width, wrapped};

use super::seeds::{self, told};
use super::union::{NODE_DIGEST, Union};
use crate::columns::{COLUMNS, entry};

/// The number of conflicts that the text names.
const RANGES: usize = 3;

/// The verdict on one screen.
pub(super) fn screen(union: &Union, session: &Session, elapsed: Duration) -> String {
    if union.validity() == Validity::Invalid {
        return failed(union, elapsed);
    }
    let Union { campaign, tally, missing, .. } = union;
    let why = tally.why_undecided.as_ref().map(|(seed, why)| format!("seed {seed}: {why}"));
    let why = if missing.is_empty() { why } else { Some(without_result(union)) };
    let report = Report {
        program: campaign.node.clone(),
        workload: campaign.workload.clone(),
        worlds: tally.worlds,
        wanted: seeds::count(&union.wanted),
        undecided: (tally.undecided, why),
        metrics: tally.metrics.clone(),
        digest: tally.digest,
        elapsed,
        ..Report::default()
    };
    session.screen(&report, None)
}

fn without_result(union: &Union) -> String {
    format!("no results for the seeds {}", seeds::listed(&union.missing))
}

/// The verdict on a campaign in which clusters have failed, or results differ.
fn failed(union: &Union, elapsed: Duration) -> String {
    let Union { campaign, tally, different, .. } = union;
    let worlds = plural(tally.worlds, "run");
    let head = format!("✗ {}  {} of {worlds} failed", campaign.node, count(tally.failed()));
    let elapsed = span(elapsed);
    let room = COLUMNS.saturating_sub(width(&head) + width(&elapsed)).max(2);
    let mut text = format!("{head}{:room$}{elapsed}\n", "");
    for (id, worlds) in &tally.findings {
        text += &entry(&format!("  {id}"), &plural(*worlds, "run"));
    }
    if let Some((seed, failure)) = tally.failures.first_key_value() {
        let seeds: Vec<String> = tally.failures.keys().map(ToString::to_string).collect();
        let more = if tally.failed() > seeds.len() as u64 { ", ..." } else { "" };
        text += &entry("  failing seeds", &format!("{}{more}", seeds.join(", ")));
        text += &entry(&format!("  seed {seed}"), &failure.sentence);
    }
    for different in different.iter().take(RANGES) {
        let seeds = told(&different.seeds);
        let what = format!("the seeds {seeds} have conflicting results (their digests differ):");
        text += &entry(&format!("  {NODE_DIGEST}"), &what);
        for file in &different.files {
            _ = writeln!(text, "    {}", file.display());
        }
    }
    if !union.missing.is_empty() {
        for line in wrapped(&without_result(union), COLUMNS - 2, 3) {
            _ = writeln!(text, "  {line}");
        }
    }
    let first = tally.failures.first_key_value();
    let id = first.map_or(NODE_DIGEST, |(_, failure)| &failure.finding);
    let run = first.map(|(seed, _)| (union.command(*seed), "the smallest failing run"));
    let explain = (format!("splitbrain explain {id}"), "meaning, causes and fix");
    let next: Vec<(String, &str)> = run.into_iter().chain([explain]).collect();
    let column = next.iter().map(|(command, _)| width(command)).max().unwrap_or(0);
    text.push('\n');
    for (command, about) in next {
        _ = writeln!(text, "  {command:column$}  {about}");
    }
    text
}
