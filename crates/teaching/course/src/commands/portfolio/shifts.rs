//! On-call shifts in the portfolio, and their verification.
//!
//! The latest attempt at each shift is listed once it has ended, even if it went badly.

mod chart;
mod entry;

use std::cmp::Reverse;
use std::fmt::Write as _;
use std::fs;
use std::path::Path;
use std::sync::atomic::{AtomicBool, Ordering};

use anyhow::{Result, ensure};
use splitbrain_core::Validity;
use splitbrain_term::text::plural;
use splitbrain_term::{write_err, write_out};

use super::highlight::Highlight;
use super::markdown::{anchor, text};
use crate::commands::grading::foreign::printable;
use crate::commands::grading::real_servers;
use crate::commands::lab::postmortem;
use crate::commands::shift::{RUBRIC, Shift, ShiftResult};
use crate::language::Language;
use entry::{harm, medals};

pub(super) use entry::Entry;

const SHOWN_IN_FULL: usize = 3;
const INTRODUCTION: &str = "In each shift, I was paged about a simulated web shop, and had to find \
    the cause in the running system. Harm is compared with the same outage when nobody acts. \
    Attempts and hints are counted on my machine, so they can't be verified.\n\n";
const UNCONFINED: &str = "\
warning: with --real, each shift runs its author's code and shell commands.
They are NOT sandboxed, and can access your files.
";

/// The results of the shifts that have ended. Grades those that changed since their last check.
pub(super) fn claims(root: &Path, stop: &AtomicBool) -> Result<Vec<ShiftResult>> {
    let mut claims = Vec::new();
    for shift in Shift::all(root) {
        let seed = shift.seed;
        let grade = || -> Result<ShiftResult> {
            ensure!(shift.is_ended(), "it hasn't ended yet");
            write_err(&format!("Grading shift {seed}...\n"))?;
            shift.grade(stop)
        };
        match shift.graded().filter(|it| !shift.is_edited(it)).map_or_else(grade, Ok) {
            Ok(result) => claims.push(result),
            Err(why) if stop.load(Ordering::Relaxed) => return Err(why),
            Err(why) => write_err(&format!("warning: left out shift {seed}: {why:#}\n"))?,
        }
    }
    Ok(claims)
}

/// Counts the shifts, as in `2 on-call shifts (5 of 6 medals)`.
pub(super) fn counted(claims: &[ShiftResult]) -> Option<String> {
    let won: usize = claims.iter().map(|it| it.medals().len()).sum();
    let all = plural(claims.len() as u64, "on-call shift");
    let available: usize = claims.iter().map(ShiftResult::medals_available).sum();
    (!claims.is_empty()).then(|| format!("{all} ({won} of {available} medals)"))
}

/// Says which post-mortems are unfinished.
pub(super) fn advice(root: &Path, claims: &[ShiftResult]) -> String {
    let files = claims.iter().map(|it| Shift::at(root, it.seed).home().join(postmortem::FILE));
    files.filter_map(|file| postmortem::advice(root, &file)).collect()
}

/// The paragraph on what a reader needs to replay the shifts. It is empty if there are none.
pub(super) fn requirements(claims: &[ShiftResult]) -> String {
    if claims.is_empty() {
        return String::new();
    }
    let mut out =
        String::from("\n\nReplaying a shift needs Linux, Python, PostgreSQL, Redis and curl.");
    for (language, tool) in [(Language::Rust, "cargo"), (Language::JavaScript, "Node.js")] {
        if claims.iter().any(|claim| claim.language == language) {
            _ = write!(out, " A shift in {} also needs {tool}.", language.name());
        }
    }
    out + " Their versions affect the timing, so the number of harmed customers can differ."
}

/// Reads each shift's files. Those with a post-mortem come first, and then those with more medals.
pub(super) fn entries<'a>(root: &Path, claims: &'a [ShiftResult]) -> Result<Vec<Entry<'a>>> {
    let entries = claims.iter().map(|claim| Entry::read(root, claim));
    let mut entries = entries.collect::<Result<Vec<_>>>()?;
    entries.sort_by_key(|entry| Reverse((entry.write_up.is_some(), entry.result.medals().len())));
    Ok(entries)
}

pub(super) fn write_files(root: &Path, entries: &[Entry<'_>]) -> Result<()> {
    entries.iter().take(SHOWN_IN_FULL).try_for_each(|entry| entry.write_files(root))
}

/// The best shift to open a portfolio with. One without the answer sheet is preferred.
pub(super) fn highlight(entries: &[Entry<'_>]) -> Option<Highlight> {
    let mut candidates: Vec<_> = entries.iter().take(SHOWN_IN_FULL).collect();
    candidates.sort_by_key(|entry| entry.result.assistance.saw_answers);
    candidates.into_iter().find_map(Entry::highlight)
}

/// The portfolio's section on the shifts. It is empty if there are none.
pub(super) fn markdown(entries: &[Entry<'_>]) -> String {
    if entries.is_empty() {
        return String::new();
    }
    let mut out = String::from(INTRODUCTION);
    if entries.len() > 1 {
        out += &overview(entries);
    }
    out.extend(entries.iter().take(SHOWN_IN_FULL).map(Entry::markdown));
    out
}

/// Invites the reader to run a shift, in the language of the owner's first one.
pub(super) fn interview(entries: &[Entry<'_>]) -> String {
    let language = entries.first().map_or(Language::Rust, |entry| entry.result.language);
    let steps = include_str!("interview.md");
    let mut out = steps.replace("{language}", &language.name().to_lowercase());
    for [skill, weak, strong] in RUBRIC {
        _ = writeln!(out, "| {skill} | {weak} | {strong} |");
    }
    out
}

fn overview(entries: &[Entry<'_>]) -> String {
    let mut table =
        String::from("| Shift | Language | Customers harmed | Medals |\n|---|---|---|---|\n");
    for (position, entry) in entries.iter().enumerate() {
        let address = if position < SHOWN_IN_FULL {
            format!("#{}", anchor(&entry.heading()))
        } else {
            entry.timeline.clone()
        };
        let result = entry.result;
        _ = writeln!(
            table,
            "| [{}]({address}) | {} | {} | {} ({}) |",
            text(&result.cause),
            result.language.name(),
            harm(result),
            medals(result),
            result.assistance
        );
    }
    table + "\n"
}

/// Returns how many claims are false, and how many are undecided. Only replays the shifts if it
/// gets a `scratch` directory.
pub(super) fn verify(
    root: &Path,
    claims: &[ShiftResult],
    is_same_version: bool,
    scratch: Option<&Path>,
    stop: &AtomicBool,
) -> Result<(usize, usize)> {
    if scratch.is_some() && !claims.is_empty() {
        write_err(UNCONFINED)?;
    }
    let (mut refuted, mut undecided) = (0, 0);
    for claim in claims {
        let (shift, name) = (Shift::at(root, claim.seed), format!("shift {}", claim.seed));
        let (validity, why) = match (shift.check_unchanged(claim), scratch) {
            (Err(why), _) => (Validity::Invalid, format!("{why:#}")),
            (Ok(()), None) => (Validity::Unknown, String::new()),
            (Ok(()), Some(scratch)) => {
                fs::create_dir_all(scratch)?;
                let scratch = scratch.canonicalize()?.join(format!("shift-{}", std::process::id()));
                fs::create_dir(&scratch)?;
                let result = shift.verify(claim, is_same_version, &scratch, stop);
                _ = fs::remove_dir_all(&scratch);
                result.unwrap_or_else(|why| (Validity::Unknown, format!("not repeated: {why:#}")))
            }
        };
        ensure!(!stop.load(Ordering::Relaxed), "interrupted");
        refuted += usize::from(validity == Validity::Invalid);
        undecided += usize::from(validity == Validity::Unknown);
        write_out(&printable(&match validity {
            Validity::Valid => format!("✓ {name:<20} {}; {why}\n", medals(claim)),
            Validity::Invalid => format!("✗ {name:<20} {why}\n"),
            Validity::Unknown if scratch.is_none() => real_servers::not_repeated(&name),
            Validity::Unknown => format!("? {name:<20} {why}\n"),
        }))?;
    }
    Ok((refuted, undecided))
}
