//! Reproduces a finding without splitbrain, on real servers and in real time.
//!
//! [`script`] turns `system.toml` and the shrunk run's faults into a short Python program, which
//! uses the harness in `course/analysis/reproduction`. Timing differs from the simulation, so the
//! program may not hit the bug. The draft report therefore quotes what happened when it ran.

mod script;

use std::path::Path;
use std::process::Command;
use std::sync::Mutex;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use anyhow::{Context, Result, ensure};
use serde_json::Value;
use splitbrain_builder::process::{self, Lines, Patience};

use super::experiments::SYSTEM;
use super::sources::FOR_MAINTAINERS;
use crate::commands::grading::foreign::printable;
use crate::commands::grading::outcome::last_lines;
use crate::commands::lab::paths;
pub(super) use script::{Failure, script};

pub(super) const SCRIPT: &str = "reproduce.py";

const HARNESS: &str = "course/analysis/reproduction/";
/// The script's output before it is redacted.
const RAW_OUTPUT: &str = ".splitbrain/reproduction.log";
const TIME_LIMIT: Duration = Duration::from_secs(300);
/// The longest total duration of faults that leaves time for several attempts.
const FAULTS_MAX_MS: u64 = 45_000;
/// The script's exit codes.
const REPRODUCED: i32 = 10;
const INCONCLUSIVE: i32 = 11;
const NOT_REPRODUCED: i32 = 0;

#[derive(PartialEq, Eq, Debug)]
pub(super) enum Reproduction {
    /// The script showed the failure, and printed this.
    Confirmed(String),
    /// The script showed the failure, but could not test a control experiment, and printed this.
    Inconclusive(String),
    /// The script did not show the failure, or could not finish, and printed this.
    Unconfirmed(String),
    /// The script's faults last too long for `check` to wait for them.
    NotRun,
    /// There is no script, for this reason.
    Unsupported(String),
}

/// Outside the simulator, a fixed address could lead to one of the learner's own servers. The rule
/// is that of `splitbrain chaos`.
pub(super) fn ensure_no_outside_servers(analysis: &Path, stop: &AtomicBool) -> Result<()> {
    inspect(analysis, &[], stop).map(drop)
}

/// Writes the script and its harness into the analysis in `directory`.
pub(super) fn write(directory: &Path, script: &str) -> Result<()> {
    let directory = directory.join(FOR_MAINTAINERS);

    for (name, text) in splitbrain_sources::files_in(HARNESS) {
        paths::write(&directory.join(name), text)?;
    }
    paths::write(&directory.join(SCRIPT), script)
}

/// Whether the script for this recipe can finish within the time limit.
pub(super) fn is_quick(recipe: &Value) -> bool {
    let faults = recipe["faults"].as_array().into_iter().flatten();
    faults.filter_map(|fault| fault["lasts_ms"].as_u64()).sum::<u64>() <= FAULTS_MAX_MS
}

/// Runs the script in a `copy` of the analysis, where its packages must be installed.
pub(super) fn run(analysis: &Path, copy: &Path, stop: &AtomicBool) -> Result<Reproduction> {
    let mut command = Command::new("python3");
    command.arg("-B").arg(Path::new(FOR_MAINTAINERS).join(SCRIPT)).current_dir(copy);

    let printed = Mutex::new(Vec::new());
    let out = &|line: &str| printed.lock().map(|mut lines| lines.push(line.to_owned())).is_ok();
    let limits = Patience { whole: Some(TIME_LIMIT), ..Patience::default() };
    let ended = process::run(&mut command, stop, limits, Lines { out, errors: &|_| () });
    ensure!(!stop.load(Ordering::Relaxed), "interrupted");

    let mut lines = printed.into_inner()?;
    let code = ended.as_ref().ok().and_then(|ended| ended.status?.code());
    match ended {
        _ if matches!(code, Some(REPRODUCED | INCONCLUSIVE | NOT_REPRODUCED)) => {}
        Ok(ended) if ended.excess.is_some() => {
            lines.push(format!("Stopped after {} seconds.", TIME_LIMIT.as_secs()));
        }
        Ok(ended) => lines.push(last_lines(&ended.errors, 1)),
        Err(error) => lines.push(format!("Could not run: {error:#}.")),
    }

    // The output goes into a public report, and may quote a command or a check's output.
    paths::write(&analysis.join(RAW_OUTPUT), lines.join("\n"))?;
    let redacted = inspect(analysis, &["--redact", RAW_OUTPUT], stop)?;

    let output = printable(redacted.trim_end());
    Ok(match code {
        Some(REPRODUCED) => Reproduction::Confirmed(output),
        Some(INCONCLUSIVE) => Reproduction::Inconclusive(output),
        _ => Reproduction::Unconfirmed(output),
    })
}

/// Returns what `init --inspect` prints. That is a process of its own, because the course is
/// also built without the crates that understand `system.toml`.
fn inspect(analysis: &Path, options: &[&str], stop: &AtomicBool) -> Result<String> {
    let mut command = Command::new(std::env::current_exe()?);
    command.current_dir(analysis).args(["init", SYSTEM, "--inspect"]).args(options);

    let printed = Mutex::new(Vec::new());
    let out = &|line: &str| printed.lock().map(|mut lines| lines.push(line.to_owned())).is_ok();
    let lines = Lines { out, errors: &|_| () };
    let ended = process::run(&mut command, stop, Patience::default(), lines)?;

    let status = ended.status.context("interrupted")?;
    ensure!(status.success(), "{}", printable(ended.errors.trim_start_matches("error: ").trim()));
    Ok(printed.into_inner()?.join("\n"))
}
