//! Prints the verdict of a campaign, and saves a run for each finding so that it can be replayed.
//!
//! All text from result files goes through `shown` or `wrapped`, which escape control characters.

use std::io;
use std::path::Path;

use anyhow::Result;
use serde_json::json;
use splitbrain_core::Validity;
use splitbrain_runner::campaign::seeds;
use splitbrain_search::Session;
use splitbrain_stack_model::recipe::fault::Recipe;
use splitbrain_stack_run::output::{write_err, write_file, write_json, write_json_out, write_out};
use splitbrain_term::text::{plural, shown, wrapped};

use super::merged::Merged;
use super::result_file::Outcome;
use crate::evidence::findings::describe;
use crate::report::{COLUMNS, RECIPE, STORY, labelled, new_run, replay_label};

const LABEL: usize = 14;
/// The maximum number of messages with the same label. The JSON has all of them.
const MESSAGES_MAX: usize = 5;

/// `file` is the local config file that replays will use. Returns the exit code.
pub(super) fn print(merged: &Merged, file: &Path, session: &Session) -> Result<u8> {
    let (mut text, mut findings) = (String::new(), Vec::new());
    for group in merged.groups() {
        let Outcome::Failed { report, recipe } = &group.first.outcome else { continue };
        let (id, seed) = (&group.first.kind.id, group.first.seed);
        let heading = format!("✗ {}  {id} at seed {seed}", merged.identity.file);
        let lines = [&heading].into_iter().chain(report);
        let report = String::from_iter(lines.map(|it| shown(it, 2 * COLUMNS) + "\n"));
        let recipe = Recipe { file: file.into(), ..*recipe.clone() };
        let run = new_run(&session.runs, "campaign", |it| save(it, &recipe, &report));
        let cause = describe(&group.first.kind, &group.faults, group.first.at.as_deref());
        let cycles = plural(group.cycles.len() as u64, "cycle");
        findings.push(row(&replay_label(run.as_deref()), &format!("{cause} (in {cycles})")));
        text += &(report + "\n");
    }
    text += &summary(merged, &findings);
    if !findings.is_empty() {
        text += if file.is_file() {
            "  Run 'splitbrain replay N' to list all calls and logs, or to test a fix.\n"
        } else {
            "  To replay a finding, run this command in the directory with your config file.\n"
        };
    }
    if session.json {
        write_err(&text)?;
        write_json_out(&format!("{:#}", merged.json()))?;
    } else {
        write_out(&text)?;
    }
    Ok(merged.validity().exit_status())
}

fn save(directory: &Path, recipe: &Recipe, report: &str) -> io::Result<()> {
    let program = recipe.file.display().to_string();
    let verdict = json!({ "verdict": Validity::Invalid, "program": program, "seed": recipe.seed });
    write_json(&directory.join("verdict.json"), &verdict)?;
    write_json(&directory.join(RECIPE), recipe)?;
    write_file(&directory.join(STORY), &format!("Found by 'splitbrain campaign'.\n\n{report}"))
}

fn summary(merged: &Merged, findings: &[String]) -> String {
    let (file, runs) = (&merged.identity.file, plural(merged.runs(), "run"));
    let mut text = match merged.validity() {
        Validity::Valid => format!("✓ {file}  {runs} passed\n"),
        Validity::Unknown => format!("? {file}  inconclusive after {runs}\n"),
        Validity::Invalid => {
            format!("✗ {file}  {} in {runs}\n", plural(findings.len() as u64, "finding"))
        }
    };
    let coverage = merged.coverage();
    text += &findings.concat();
    text += &row("seeds", &seeds::listed(&merged.tested()));
    text += &row("fault points", &format!("{} of {} covered", coverage.covered, coverage.total));
    for (label, messages) in [
        ("inconclusive", merged.undecided()),
        ("accepted", merged.accepted()),
        ("warning", merged.warnings()),
        ("not tested", merged.not_tested()),
    ] {
        text.extend(messages.iter().take(MESSAGES_MAX).map(|it| row(label, it)));
        if let more @ 1.. = messages.len().saturating_sub(MESSAGES_MAX) {
            text += &row("", &format!("and {more} more; use --json to see them all"));
        }
    }
    text
}

fn row(label: &str, text: &str) -> String {
    labelled(label, LABEL, wrapped(text, COLUMNS - 2 - LABEL, 6)).join("\n") + "\n"
}
