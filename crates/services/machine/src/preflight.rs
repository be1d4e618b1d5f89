//! Checks that this system can simulate programs, and explains how to fix it if not.
//!
//! The probes (supervisor/probes.rs) run in child processes, which print each feature's name before
//! they try it. The last name identifies the culprit even if a seccomp policy kills the process.

mod feature;
mod platform;

use std::fmt;
use std::io::Write;
use std::process::Stdio;

use crate::stage;
pub(crate) use feature::Feature;
use platform::Platform;

/// Why this system cannot simulate programs.
#[derive(Debug)]
pub struct Unavailable {
    problem: String,
    fix: String,
}

impl fmt::Display for Unavailable {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}\n  {}", self.problem, self.fix.replace('\n', "\n  "))
    }
}

impl std::error::Error for Unavailable {}

pub(crate) fn check() -> Result<(), Unavailable> {
    if !cfg!(all(target_os = "linux", any(target_arch = "x86_64", target_arch = "aarch64"))) {
        let problem = "simulation requires Linux on x86-64 or ARM64".into();
        return Err(Unavailable { problem, fix: platform::OTHER_SYSTEM.into() });
    }
    let Err((feature, cause)) = run_probes() else { return Ok(()) };
    Err(Unavailable {
        problem: format!("simulation requires {}, but the check failed: {cause}", feature.name()),
        fix: Platform::detect().fix(feature),
    })
}

fn run_probes() -> Result<(), (Feature, String)> {
    let output = stage::first(stage::PROBE_UNSHARE)
        .and_then(|mut command| command.stdin(Stdio::null()).output())
        .map_err(|error| (Feature::Processes, error.to_string()))?;
    if output.status.success() {
        // Pass on any warnings about optional features.
        _ = std::io::stderr().write_all(&output.stderr);
        return Ok(());
    }
    let [stdout, stderr] = [&output.stdout, &output.stderr].map(|out| String::from_utf8_lossy(out));
    let feature = stdout.lines().rev().find_map(Feature::from_name).unwrap_or(Feature::Processes);
    // The innermost stage fails first, and knows the most.
    let cause = stderr.lines().find_map(|line| line.strip_prefix("error: "));
    Err((feature, cause.map_or_else(|| output.status.to_string(), String::from)))
}
