//! Runs a learner's test, and the control experiments that make its verdict credible.
//!
//! A test that finds a bug must pass with a fixed release or a workaround. One that finds nothing
//! must catch a planted bug. Both must stop working without the library, and pass without faults
//! unless the bug needs none.

use std::path::{Path, PathBuf};
use std::process::Command;
use std::sync::Mutex;
use std::sync::atomic::AtomicBool;
use std::{fmt, fs};

use anyhow::{Context, Result, bail, ensure};
use serde::{Deserialize, Serialize};
use serde_json::Value;
use splitbrain_builder::process::{self, Lines, Patience};

use super::packages::Packages;
use super::settings::{GUIDED, Registry, Settings};
use super::sources::{BUG_REPORT, Sources};
use crate::commands::grading::foreign::printable;

pub(super) const SYSTEM: &str = "system.toml";
/// The copy of the analysis in which the latest control experiment ran.
const CONTROL: &str = ".splitbrain/control";
const FAULT_FREE: &[&str] = &["sim", SYSTEM, "--calm", "--seed=0", "--shrink=0"];
const SHRINK_RUNS: u32 = 30;

/// What an analysis has established.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub(crate) struct Conclusion {
    pub(crate) name: String,
    pub(crate) library: String,
    pub(crate) version: String,
    pub(crate) promise: String,
    /// The finding's ID, unless the library passed.
    pub(crate) finding: Option<String>,
    pub(super) fixed: Option<String>,
    pub(super) runs: u32,
    /// The hash of the test's files.
    pub(super) files: String,
}

/// A failure that the control experiments have confirmed.
pub(super) struct Finding {
    pub(super) id: String,
    /// The entry in `[checks]` that failed, unless a built-in check did.
    pub(super) check: Option<String>,
    pub(super) needs_faults: bool,
}

/// The error for a test that ran, but does not support a conclusion.
#[derive(Debug)]
pub(super) struct Rejected(pub(super) String);

pub(super) struct Experiments<'a> {
    pub(super) name: &'a str,
    pub(super) directory: &'a Path,
    pub(super) settings: &'a Settings,
    pub(super) stop: &'a AtomicBool,
    pub(super) print: &'a dyn Fn(&str) -> Result<()>,
}

/// The output of `sim` or `replay`. `json` is null if the test could not run.
struct Output {
    json: Value,
    report: String,
}

impl Experiments<'_> {
    /// If a finding is `claimed`, tries to replay it from the bug report before searching for it.
    pub(super) fn run(&self, claimed: Option<&str>) -> Result<(Conclusion, Option<Finding>)> {
        let Settings { library, version, fixed, promise, runs, registry, .. } = self.settings;
        (self.print)(&format!("Testing {library} {version}.\n"))?;
        if *registry == Registry::Cargo && !self.directory.join("target").exists() {
            (self.print)("  Compiling its dependencies, which takes about a minute...\n")?;
        }
        self.packages(self.directory).install(version)?;
        let files = Sources::read(self.directory)?.hash();
        let needs_faults = self.without_faults()?;

        let replayed = claimed
            .map(|_| self.splitbrain(self.directory, &["replay", BUG_REPORT]))
            .transpose()?;
        let result = match replayed.filter(|it| it.finding() == claimed) {
            Some(replayed) => replayed,
            None => self.search(self.directory, SHRINK_RUNS)?,
        };
        (self.print)(&format!("\n{}\n\n", result.report))?;
        match result.finding() {
            Some(_) => self.confirm_finding(&result)?,
            None => self.confirm_pass(&result)?,
        }
        let [name, library, version, promise] =
            [self.name, library, version, promise].map(String::from);
        let (finding, fixed) = (result.finding().map(String::from), fixed.clone());
        let check = result.json["check"].as_str().map(String::from);
        let details = finding.clone().map(|id| Finding { id, check, needs_faults });

        let runs = *runs;
        Ok((Conclusion { name, library, version, promise, finding, fixed, runs, files }, details))
    }

    /// Runs the fault-free experiments, and returns whether the test itself passed.
    fn without_faults(&self) -> Result<bool> {
        let baseline = self.splitbrain(self.directory, FAULT_FREE)?;
        if baseline.passed() {
            self.passed("The test passes without faults.")?;
            self.without_library(&self.copy()?)?;
            return Ok(true);
        }

        let mut problem =
            "The test must pass without faults before it can say anything about the library."
                .to_owned();
        if self.name == GUIDED {
            problem += " See step 1 in analyses/README.md.";
        } else if baseline.json["check"].is_string() {
            let (copy, control) = self.copy_without_bug()?;
            if self.splitbrain(&copy, FAULT_FREE)?.passed() {
                self.passed(&format!(
                    "The test fails even without faults, but not with {control}."
                ))?;
                self.without_library(&copy)?;
                return Ok(false);
            }
            problem = format!("{problem} If the bug needs no faults, it must pass with {control}.");
        }

        (self.print)(&format!("\n{}\n\n", baseline.report))?;
        bail!(Rejected(problem))
    }

    /// `copy` must pass as it is.
    fn without_library(&self, copy: &Path) -> Result<()> {
        let library = &self.settings.library;
        self.packages(copy).disable_library()?;
        if self.splitbrain(copy, FAULT_FREE)?.passed() {
            bail!(Rejected(format!(
                "The test also passes when {library} is removed. Make your service use the copy that is installed in this directory."
            )));
        }
        self.passed(&format!("It stops working when {library} is removed."))
    }

    fn confirm_finding(&self, found: &Output) -> Result<()> {
        let report = match found.json["run"].as_str() {
            Some(run) => self.directory.join(run).join(BUG_REPORT),
            None => self.directory.join(BUG_REPORT),
        };
        let report = &fs::read(report).context("failed to read the run's bug report")?;
        let Settings { library, version, fixed, runs, .. } = self.settings;
        let (copy, control) = self.copy_without_bug()?;
        let advice = if fixed.is_some() {
            "The cause is probably in your own test: check the server's settings, and what the client reports."
        } else {
            "To rule out a mistake in your test, make your service avoid the bug when that variable is set, or name a 'fixed' release in analysis.toml."
        };
        ensure!(
            !self.still_fails(&copy, report)?,
            Rejected(format!("This run also fails with {control}. {advice}"))
        );
        let search = self.search(&copy, SHRINK_RUNS)?;
        self.require(
            search.passed(),
            &search,
            &format!(
                "The test does not pass with {control} either, as this last report shows. {advice}"
            ),
        )?;
        self.passed(&format!(
            "The test fails with {library} {version}, but passes {runs} runs with {control}."
        ))?;
        if self.name == GUIDED {
            let copy = self.copy()?;
            self.packages(&copy).apply_guided_fix()?;
            let problem = "The run still fails when only the known bug is fixed, so it depends on some other difference between the releases.";
            ensure!(!self.still_fails(&copy, report)?, Rejected(problem.into()));
            self.passed(&format!(
                "Applying just the fix to {version} also stops the failure. You found the bug!"
            ))?;
        }
        fs::write(self.directory.join(BUG_REPORT), report)?;
        self.passed(&format!("Saved the failure as {BUG_REPORT}."))
    }

    fn confirm_pass(&self, result: &Output) -> Result<()> {
        ensure!(result.passed(), Rejected("The test did not reach a verdict.".into()));
        let mut remarks = result.json["remarks"].as_array().into_iter().flatten();
        let has_faults = remarks.any(|it| it[0] == "faults" && it[1] != "none");
        let problem = if self.name == GUIDED && !self.has_checks()? {
            "The test finds nothing, because system.toml has no checks. See step 1 in analyses/README.md."
        } else if self.name == GUIDED {
            "The test raises no false alarms, so step 2 is done, but it doesn't find the bug yet. Continue with step 3 in analyses/README.md. You don't need to add any faults."
        } else if !has_faults {
            "No faults were injected. Allow some in the 'survives' lists in system.toml."
        } else if result.json["groups"].as_array().is_some_and(|it| !it.is_empty()) {
            "The test only passes because of [accepted] in system.toml. Remove that table."
        } else {
            return self.with_planted_bug();
        };
        bail!(Rejected(problem.into()))
    }

    fn has_checks(&self) -> Result<bool> {
        let system: toml::Table =
            splitbrain_runner::read_text(&self.directory.join(SYSTEM))?.parse()?;
        Ok(system.get("checks").and_then(toml::Value::as_table).is_some_and(|it| !it.is_empty()))
    }

    fn with_planted_bug(&self) -> Result<()> {
        let copy = self.copy()?;
        set_variable(&copy, "PLANTED_BUG")?;
        let result = self.search(&copy, 0)?;
        let problem = "The test found nothing, so show that it can fail. Make your service break the promise when the environment variable PLANTED_BUG is set.";
        ensure!(!result.passed(), Rejected(problem.into()));
        let problem = "With PLANTED_BUG=1, the service must keep running, and one of your [checks] must catch the bug.";
        self.require(result.json["check"].is_string(), &result, problem)?;
        self.passed("The test finds nothing, but it does catch your planted bug.")
    }

    /// An inconclusive replay is not a failure, because a fix may change which calls are made.
    fn still_fails(&self, directory: &Path, report: &[u8]) -> Result<bool> {
        fs::write(directory.join(BUG_REPORT), report)?;
        let replay = self.splitbrain(directory, &["replay", BUG_REPORT])?;
        self.require(!replay.json.is_null(), &replay, "The control experiment could not run.")?;
        // A wider run may find an unrelated bug, so only the saved run counts.
        Ok(replay.finding().is_some() && replay.json["remarks"][0][0] != "replayed")
    }

    /// Makes a copy that uses the fixed release or the workaround, and says which.
    fn copy_without_bug(&self) -> Result<(PathBuf, String)> {
        let copy = self.copy()?;
        let Some(fixed) = &self.settings.fixed else {
            set_variable(&copy, "WORKAROUND")?;
            return Ok((copy, "WORKAROUND=1".into()));
        };

        self.packages(&copy).install(fixed)?;
        Ok((copy, format!("{} {fixed}", self.settings.library)))
    }

    /// Makes a fresh copy of the analysis for a control experiment.
    pub(super) fn copy(&self) -> Result<PathBuf> {
        let copy = self.directory.join(CONTROL);
        _ = fs::remove_dir_all(&copy);
        Sources::read(self.directory)?.write(&copy)?;
        self.packages(self.directory).copy_to(&copy)?;
        Ok(copy)
    }

    const fn packages<'a>(&'a self, directory: &'a Path) -> Packages<'a> {
        Packages { settings: self.settings, directory, stop: self.stop }
    }

    fn search(&self, directory: &Path, shrink: u32) -> Result<Output> {
        let runs = self.settings.runs;
        let task = if directory == self.directory {
            "Injecting faults"
        } else {
            "Running the control experiment"
        };
        (self.print)(&format!("  {task} (up to {runs} runs)...\n"))?;
        self.splitbrain(
            directory,
            &["sim", SYSTEM, &format!("--runs={runs}"), &format!("--shrink={shrink}")],
        )
    }

    /// Starts a new process, because this executable may have to compile the simulator first.
    fn splitbrain(&self, directory: &Path, args: &[&str]) -> Result<Output> {
        let (mut command, json) =
            (Command::new(std::env::current_exe()?), Mutex::new(String::new()));
        command.current_dir(directory).args(args).arg("--json");
        let out = &|line: &str| json.lock().map(|mut json| json.push_str(line)).is_ok();
        let ended = process::run(
            &mut command,
            self.stop,
            Patience::default(),
            Lines { out, errors: &|_| () },
        )?;
        ensure!(ended.status.is_some(), "interrupted");
        // The suggested commands only work in the directory where the test ran.
        let is_useful =
            |line: &&str| !line.starts_with("  splitbrain ") && !line.starts_with("found ");
        let report = printable(&Vec::from_iter(ended.errors.lines().filter(is_useful)).join("\n"));
        let json: Value = serde_json::from_str(&json.into_inner()?).unwrap_or_default();
        ensure!(json["simulation"] != false, "{}", report.trim_start_matches("error: "));
        Ok(Output { json, report })
    }

    fn require(&self, condition: bool, output: &Output, problem: &str) -> Result<()> {
        if !condition {
            (self.print)(&format!("\n{}\n\n", output.report))?;
            bail!(Rejected(problem.into()));
        }
        Ok(())
    }

    fn passed(&self, text: &str) -> Result<()> {
        (self.print)(&format!("✓ {text}\n"))
    }
}

impl Output {
    fn passed(&self) -> bool {
        self.json["verdict"] == "valid"
    }

    fn finding(&self) -> Option<&str> {
        self.json["findings"][0]["id"].as_str()
    }
}

/// Sets a variable for all programs. This edits the text, because the order of the tables matters.
fn set_variable(directory: &Path, name: &str) -> Result<()> {
    let file = directory.join(SYSTEM);
    let text = format!("\n{}", splitbrain_runner::read_text(&file)?);
    let text = match text.contains("\n[env]") {
        true => text.replacen("\n[env]", &format!("\n[env]\n{name} = \"1\""), 1),
        false => format!("env.{name} = \"1\"{text}"),
    };
    ensure!(
        text.parse::<toml::Table>().is_ok(),
        "failed to set {name}; {SYSTEM} needs an [env] table that doesn't set it already"
    );
    Ok(fs::write(file, text)?)
}

impl fmt::Display for Conclusion {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Self { version, runs, .. } = self;
        match (&self.finding, &self.fixed) {
            (Some(id), Some(fixed)) => write!(f, "{version} fails with {id}, and {fixed} passes"),
            (Some(id), None) => {
                write!(f, "{version} fails with {id}, and passes with a workaround")
            }
            (None, _) => write!(f, "{version} passes {runs} runs, and a planted bug is caught"),
        }
    }
}

impl fmt::Display for Rejected {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.0)
    }
}
