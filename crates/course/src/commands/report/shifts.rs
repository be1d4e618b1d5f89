//! On-call shifts in the portfolio, and their verification.
//!
//! The latest attempt at each shift is listed once it has ended, even if it went badly.

use std::cmp::Reverse;
use std::fmt::Write as _;
use std::fs;
use std::path::Path;
use std::sync::atomic::{AtomicBool, Ordering};

use anyhow::{Result, ensure};
use splitbrain_core::Validity;
use splitbrain_judges::show::visible::{count, plural, shown};
use splitbrain_lab::{write_err, write_out};

use super::incidents;
use super::markdown::{code, text};
use crate::commands::foreign::printable;
use crate::commands::shift::{Shift, ShiftResult};
use crate::commands::{postmortem, real};

const MEDALS: usize = 3;
const SHOWN_IN_FULL: usize = 3;
const TIMELINE_ROWS_MAX: usize = 16;
const COMMAND_COLUMNS: usize = 100;
const INTRODUCTION: &str = "In each shift, I was paged about a simulated web shop, and had to find \
    the cause in the running system. Harm is compared with the same outage when nobody acts. \
    Attempts and hints are counted on my machine, so they can't be verified.\n\n\
    | Shift | Cause | Customers harmed | Medals | Help |\n|---|---|---|---|---|\n";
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
    (!claims.is_empty()).then(|| format!("{all} ({won} of {} medals)", MEDALS * claims.len()))
}

/// Says which post-mortems are unfinished.
pub(super) fn advice(root: &Path, claims: &[ShiftResult]) -> String {
    let files = claims.iter().map(|it| Shift::at(root, it.seed).home().join(postmortem::FILE));
    files.filter_map(|file| postmortem::advice(root, &file)).collect()
}

/// The portfolio's section on the shifts. It is empty if there are none.
pub(super) fn markdown(root: &Path, claims: &[ShiftResult]) -> Result<String> {
    if claims.is_empty() {
        return Ok(String::new());
    }
    let mut shifts = Vec::new();
    for claim in claims {
        let shift = Shift::at(root, claim.seed);
        let note = incidents::write_up(root, &shift.home().join(postmortem::FILE))?;
        shifts.push((claim, shift, note));
    }
    shifts.sort_by_key(|(claim, _, note)| Reverse((note.is_some(), claim.medals().len())));
    let mut out = String::from(INTRODUCTION);
    for (claim, shift, _) in &shifts {
        _ = writeln!(
            out,
            "| [{}]({}) | {} | {} | {} | {} |",
            claim.seed,
            shift.home().display(),
            text(&claim.cause),
            harm(claim),
            medals(claim),
            claim.assistance
        );
    }
    for (ShiftResult { seed, cause, page, .. }, shift, note) in shifts.iter().take(SHOWN_IN_FULL) {
        _ = write!(
            out,
            "\n### Shift {seed}: {}\n\n> {}\n\nWhat I did, in simulated time ([full \
             timeline]({}/TIMELINE.md)):\n\n{}{}\n",
            text(cause),
            text(page),
            shift.home().display(),
            code("text", &timeline(&shift.timeline()?)),
            note.as_deref().unwrap_or("*This shift has no post-mortem.*")
        );
    }
    Ok(out)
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
            Validity::Unknown if scratch.is_none() => real::not_repeated(&name),
            Validity::Unknown => format!("? {name:<20} {why}\n"),
        }))?;
    }
    Ok((refuted, undecided))
}

fn harm(claim: &ShiftResult) -> String {
    match claim.harmed.zip(claim.harmed_without_action) {
        Some((own, baseline)) => format!("**{}** ({} if nobody acts)", count(own), count(baseline)),
        None => "not measured".into(),
    }
}

fn medals(claim: &ShiftResult) -> String {
    let medals = claim.medals();
    if medals.is_empty() { "no medals".into() } else { medals.join(", ") }
}

/// A long timeline keeps its start and its end, where the diagnosis and the repair usually are.
fn timeline(actions: &[(u64, String)]) -> String {
    let mut rows = Vec::from_iter(actions.iter().map(|(ms, command)| {
        format!("{:>3}.{} s  {}", ms / 1000, ms % 1000 / 100, shown(command, COMMAND_COLUMNS))
    }));
    if let omitted @ 2.. = rows.len().saturating_sub(TIMELINE_ROWS_MAX) {
        let start = TIMELINE_ROWS_MAX / 2;
        rows.drain(start..start + omitted);
        rows.insert(start, format!("         ({omitted} more actions)"));
    }
    rows.join("\n")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_long_timeline_keeps_both_ends() {
        let actions = Vec::from_iter((1..=40).map(|it| (it * 500, format!("step {it}"))));
        assert_eq!(timeline(&actions[..2]), "  0.5 s  step 1\n  1.0 s  step 2");
        let long = timeline(&actions);
        assert!(long.contains("step 8\n         (24 more actions)\n 16.5 s  step 33"), "{long}");
        assert!(long.ends_with("step 40"), "{long}");
    }
}
