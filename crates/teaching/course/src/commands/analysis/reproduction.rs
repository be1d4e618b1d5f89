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

use anyhow::{Result, ensure};
use serde_json::Value;
use splitbrain_builder::process::{self, Lines, Patience};

use super::sources::FOR_MAINTAINERS;
use crate::commands::grading::foreign::printable;
use crate::commands::grading::outcome::last_lines;
use crate::commands::lab::paths;
pub(super) use script::{Failure, script};

pub(super) const SCRIPT: &str = "reproduce.py";

const HARNESS: &str = "course/analysis/reproduction/";
const TIME_LIMIT: Duration = Duration::from_secs(300);
/// The longest total duration of faults that leaves time for several attempts.
const FAULTS_MAX_MS: u64 = 45_000;
/// The script's exit codes.
const REPRODUCED: i32 = 10;
const NOT_REPRODUCED: i32 = 0;

#[derive(PartialEq, Eq, Debug)]
pub(super) enum Reproduction {
    /// The script showed the failure, and printed this.
    Confirmed(String),
    /// The script did not show the failure, or could not finish, and printed this.
    Unconfirmed(String),
    /// The script's faults last too long for `check` to wait for them.
    NotRun,
    /// There is no script, for this reason.
    Unsupported(String),
}

/// Writes the script and its harness into the analysis in `directory`.
pub(super) fn write(directory: &Path, script: &str) -> Result<()> {
    let directory = directory.join(FOR_MAINTAINERS);

    for (path, text) in splitbrain_sources::files() {
        if let Some(name) = path.strip_prefix(HARNESS) {
            paths::write(&directory.join(name), text)?;
        }
    }
    paths::write(&directory.join(SCRIPT), script)
}

/// Whether the script for this recipe can finish within the time limit.
pub(super) fn is_quick(recipe: &Value) -> bool {
    let faults = recipe["faults"].as_array().into_iter().flatten();
    faults.filter_map(|fault| fault["lasts_ms"].as_u64()).sum::<u64>() <= FAULTS_MAX_MS
}

/// Runs the script in `directory`, where the analysis's packages must be installed.
pub(super) fn run(directory: &Path, stop: &AtomicBool) -> Result<Reproduction> {
    let mut command = Command::new("python3");
    command.arg("-B").arg(Path::new(FOR_MAINTAINERS).join(SCRIPT)).current_dir(directory);

    let printed = Mutex::new(Vec::new());
    let out = &|line: &str| printed.lock().map(|mut lines| lines.push(line.to_owned())).is_ok();
    let limits = Patience { whole: Some(TIME_LIMIT), ..Patience::default() };
    let ended = process::run(&mut command, stop, limits, Lines { out, errors: &|_| () });
    ensure!(!stop.load(Ordering::Relaxed), "interrupted");

    let mut lines = printed.into_inner()?;
    let code = ended.as_ref().ok().and_then(|ended| ended.status?.code());
    match ended {
        _ if matches!(code, Some(REPRODUCED | NOT_REPRODUCED)) => {}
        Ok(ended) if ended.excess.is_some() => {
            lines.push(format!("Stopped after {} seconds.", TIME_LIMIT.as_secs()));
        }
        Ok(ended) => lines.push(last_lines(&ended.errors, 1)),
        Err(error) => lines.push(format!("Could not run: {error:#}.")),
    }

    let output = printable(lines.join("\n").trim_end());
    Ok(match code {
        Some(REPRODUCED) => Reproduction::Confirmed(output),
        _ => Reproduction::Unconfirmed(output),
    })
}
