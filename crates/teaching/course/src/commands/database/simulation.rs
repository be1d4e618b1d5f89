//! Runs `splitbrain sim`. That is a process of its own, because this program may first have to
//! compile the simulator.

use std::ops::Range;
use std::process::Command;
use std::sync::Mutex;
use std::sync::atomic::AtomicBool;

use anyhow::{Result, bail, ensure};
use serde::Deserialize;
use splitbrain_builder::process::{self, Lines, Patience};
use splitbrain_builder::progress_of;
use splitbrain_search::grade::PROGRESS;

use super::Database;
use super::system_file::TEST_PREFIX;
use crate::commands::lab::paths;
use crate::commands::page_columns;
use crate::milestones::Test;

/// The most runs for shrinking. The scenarios are short already, and the learner waits.
pub(super) const SHRINK_RUNS: u32 = 6;

/// The checks that a correct server passes in any run. The others count the commands that succeed,
/// so they only apply to a whole scenario.
const SAFETY_CHECKS: [&str; 2] = ["linearizable", "limits"];

/// Where `sim` leaves the output of a program that fails to start.
const STARTUP_LOGS: &str = ".splitbrain/logs";

const NO_SIMULATION: &str = "The guided store works without it: run 'splitbrain watch store' in \
                             your lab.";

pub(super) struct Simulation<'a> {
    pub(super) database: &'a Database,
    pub(super) stop: &'a AtomicBool,
    /// Gets a line that says how far the test is.
    pub(super) show: &'a (dyn Fn(&str) + Sync),
    pub(super) shrink_runs: u32,
}

pub(super) struct Outcome {
    pub(super) verdict: Verdict,
    /// What `sim` would print.
    pub(super) report: String,
}

/// A part of what `--json` prints. It is all empty if the server did not start.
#[derive(Deserialize, Default)]
#[serde(default)]
pub(super) struct Verdict {
    #[serde(rename = "verdict")]
    validity: String,
    pub(super) findings: Vec<Finding>,
    pub(super) seed: Option<u64>,
    pub(super) runs: u64,
    /// The directory of the saved run.
    pub(super) run: Option<String>,
    /// The entry in `[checks]` that failed.
    check: Option<String>,
    remarks: Vec<(String, String)>,
    simulation: Option<bool>,
}

#[derive(Deserialize)]
pub(super) struct Finding {
    pub(super) id: String,
    pub(super) sentence: String,
}

impl Simulation<'_> {
    /// Runs the test without faults, and then with these seeds, or else with all of its own.
    pub(super) fn run(&self, test: &Test, seeds: Option<Range<u64>>) -> Result<Outcome> {
        let root = &self.database.root;
        let system = format!("{TEST_PREFIX}{}.toml", test.name);
        let faults = format!(".splitbrain/scenarios/{}.txt", test.name);
        paths::write(&root.join(&system), test.system_file())?;

        let scenarios = test.all_scenarios();
        let seeds = seeds.unwrap_or(0..1 + test.runs.unwrap_or(scenarios.len() as u64));
        let runs = seeds.end - seeds.start.max(1) + 1;

        let mut command = Command::new(std::env::current_exe()?);
        command.current_dir(root).args(["sim", &system, "--json", "--progress"]);
        command.arg(format!("--shrink={}", self.shrink_runs));
        if seeds.end > 1 {
            paths::write(&root.join(&faults), scenarios.join("\n\n") + "\n")?;
            command.arg(format!("--seeds={}..{}", seeds.start, seeds.end));
            command.args(["--inject-from", &faults]);
        } else {
            command.arg("--seed=0");
        }

        (self.show)(&test.name);
        self.finish(&mut command, &|step| match step.parse::<u64>() {
            Ok(done) => (self.show)(&format!("{}: {done} of {runs} runs", test.name)),
            Err(_) => (self.show)(&format!("{}: shrinking a failure", test.name)),
        })
    }

    /// Repeats a saved run, and returns its outcome if it still violates a safety check. It is
    /// already shrunk, so this costs one run instead of about ten.
    pub(super) fn replay(&self, test: &Test, run: &str) -> Option<Outcome> {
        let mut command = Command::new(std::env::current_exe().ok()?);
        command.current_dir(&self.database.root).args(["replay", run, "--json"]);

        (self.show)(&format!("{}: repeating the last failure", test.name));
        let mut outcome = self.finish(&mut command, &|_| ()).ok()?;
        outcome.verdict.run = Some(run.into());

        // If the run passes, `replay` goes on to similar ones, which are not part of the milestone.
        let is_saved_run = outcome.verdict.runs == 1;
        (is_saved_run && outcome.verdict.violates_safety()).then_some(outcome)
    }

    fn finish(&self, command: &mut Command, on_step: &(dyn Fn(&str) + Sync)) -> Result<Outcome> {
        command.env("COLUMNS", page_columns().to_string());
        command.envs([("CARGO_TERM_PROGRESS_WHEN", "always"), ("CARGO_TERM_PROGRESS_WIDTH", "80")]);

        let json = Mutex::new(String::new());
        let out = &|line: &str| json.lock().map(|mut json| json.push_str(line)).is_ok();
        let errors = &|line: &str| {
            if let Some(step) = line.strip_prefix(PROGRESS) {
                on_step(step);
            } else if let Some((done, all)) = progress_of(line) {
                (self.show)(&format!("Compiling the simulator, only this once: {done} of {all}"));
            }
        };

        let logs = self.database.root.join(STARTUP_LOGS);
        _ = std::fs::remove_dir_all(&logs);
        let ended = process::run(command, self.stop, Patience::default(), Lines { out, errors })?;
        ensure!(ended.status.is_some(), "interrupted");

        let verdict: Verdict = serde_json::from_str(&json.into_inner()?).unwrap_or_default();
        let report = report_in(&ended.errors);
        if verdict.simulation == Some(false) {
            bail!("{}\n{NO_SIMULATION}", report.trim_start_matches("error: ").trim_end());
        }

        // Without a verdict, the learner's code is only to blame if it has been started.
        let error = report.trim_start_matches("error: ").trim_end();
        ensure!(!verdict.validity.is_empty() || logs.exists(), "failed to run the test: {error}");

        Ok(Outcome { verdict, report })
    }
}

impl Verdict {
    pub(super) fn has_passed(&self) -> bool {
        self.validity == "valid"
    }

    pub(super) fn is_inconclusive(&self) -> bool {
        self.validity == "unknown"
    }

    pub(super) fn violates_safety(&self) -> bool {
        let is_safety_check =
            self.check.as_deref().is_some_and(|name| SAFETY_CHECKS.contains(&name));
        is_safety_check && !self.findings.is_empty()
    }

    /// Adds up a row such as "8 crash, 1,040 power-cut".
    pub(super) fn faults(&self) -> u64 {
        let row = self.remarks.iter().find(|(label, _)| label == "faults");
        let words = row.into_iter().flat_map(|(_, text)| text.split(' '));

        words.filter_map(|word| word.replace(',', "").parse::<u64>().ok()).sum()
    }
}

/// Leaves out the progress that comes before the verdict or the error.
fn report_in(errors: &str) -> String {
    let is_start =
        |line: &&str| ["✓ ", "✗ ", "? ", "error: "].iter().any(|it| line.starts_with(it));
    let report = errors.lines().skip_while(|line| !is_start(line));
    let report = String::from_iter(report.flat_map(|line| [line, "\n"]));

    if report.is_empty() { errors.into() } else { report }
}
