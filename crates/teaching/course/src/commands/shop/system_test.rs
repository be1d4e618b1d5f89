//! One test of a system file. It is a process of its own, because this program may lack that
//! command, and then has it compiled.

use std::ops::Range;
use std::path::Path;
use std::process::Command;
use std::sync::Mutex;
use std::sync::atomic::AtomicBool;
use std::time::Instant;

use anyhow::{Result, bail};
use serde::Deserialize;
use serde::de::DeserializeOwned;
use splitbrain_builder::process::{self, Lines, Patience};
use splitbrain_builder::progress_of;
use splitbrain_search::grade::PROGRESS;

use crate::commands::grading::outcome::Step;
use crate::commands::lab::shop_files::SCRIPTED;

/// The most runs for shrinking: each takes a second or more, and the learner waits.
const SHRINK: &str = "--shrink=4";
/// In real time, a busy machine must not cost a medal.
const RECOVERY: &str = "--recovery=15";

/// A part of what `--json` prints.
#[derive(Deserialize)]
pub(super) struct Told {
    pub(super) findings: Vec<Found>,
    pub(super) check: Option<String>,
    pub(super) seed: Option<u64>,
    pub(super) undecided: Vec<String>,
    pub(super) story: Vec<String>,
    pub(super) notes: Vec<String>,
    pub(super) run: Option<String>,
    pub(super) without_faults: Calm,
}

#[derive(Deserialize)]
pub(super) struct Found {
    pub(super) id: String,
    pub(super) sentence: String,
}

#[derive(Deserialize)]
pub(super) struct Calm {
    pub(super) digest: Option<String>,
    pub(super) requests: u64,
    pub(super) failed: u64,
    pub(super) first_failure: Option<String>,
    pub(super) mean_us: u64,
    pub(super) calls: Vec<Calls>,
}

#[derive(Deserialize)]
pub(super) struct Calls {
    pub(super) from: String,
    pub(super) to: String,
    pub(super) count: u64,
}

pub(super) enum Runs {
    /// One run in which the customer follows a script that provokes known mistakes.
    Scripted,
    /// The fault-free run, followed by a run with faults for each seed.
    Seeds(Range<u64>),
    /// One run with the faults in the JSON file that has the same name as the `system.toml`.
    Scenario,
}

pub(super) struct Test<'a> {
    pub(super) root: &'a Path,
    pub(super) system: &'a Path,
    pub(super) stop: &'a AtomicBool,
    pub(super) tell: &'a (dyn Fn(Step) + Sync),
    /// Whether the simulation has turned out to be missing.
    pub(super) is_real: bool,
}

impl Test<'_> {
    pub(super) fn run(&mut self, runs: &Runs) -> Result<Told> {
        self.run_as(runs)
    }

    pub(super) fn run_as<T: DeserializeOwned>(&mut self, runs: &Runs) -> Result<T> {
        let (json, errors) = self.ask(runs)?;
        let json: serde_json::Value = serde_json::from_str(&json).unwrap_or_default();
        if json["simulation"] == false && !self.is_real {
            self.is_real = true;
            return self.run_as(runs);
        }
        match serde_json::from_value(json) {
            Ok(told) => Ok(told),
            Err(_) => bail!("{}", errors.split_once("error: ").map_or(&*errors, |it| it.1).trim()),
        }
    }

    /// What the command prints on both outputs.
    #[expect(clippy::disallowed_methods, reason = "the elapsed time is only shown")]
    fn ask(&self, runs: &Runs) -> Result<(String, String)> {
        let mut test = Command::new(std::env::current_exe()?);
        test.current_dir(self.root);
        let (system, seeds, shrink) = match runs {
            // Cutting the script short could leave a server broken, and blame the learner for it.
            Runs::Scripted => (self.system.with_file_name(SCRIPTED), 0..1, "--shrink=0"),
            Runs::Scenario => (self.system.into(), 0..1, "--shrink=0"),
            Runs::Seeds(seeds) => (self.system.into(), seeds.clone(), SHRINK),
        };
        test.args(if self.is_real { ["chaos", RECOVERY] } else { ["sim", shrink] });
        // Other runs get their source lines when they are shrunk.
        if matches!(runs, Runs::Scripted) && !self.is_real {
            test.arg("--observe");
        }
        test.arg(system).arg(format!("--seeds={}..{}", seeds.start, seeds.end));
        test.args(["--short-runs", "--json", "--progress"]);
        if matches!(runs, Runs::Scenario) {
            test.arg("--scenario").arg(self.system.with_extension("json"));
        }
        test.envs([("CARGO_TERM_PROGRESS_WHEN", "always"), ("CARGO_TERM_PROGRESS_WIDTH", "80")]);
        let (json, begun) = (Mutex::new(String::new()), Instant::now());
        let (tell, all) = (self.tell, seeds.end - seeds.start.max(1) + 1);
        let out = &|line: &str| json.lock().map(|mut json| json.push_str(line)).is_ok();
        let errors = &|line: &str| match (line.strip_prefix(PROGRESS), progress_of(line)) {
            (Some(done), _) => {
                tell(done.parse().map_or(Step::Shrinking, |it| Step::Running(it, all)));
            }
            (_, Some((done, of))) => tell(Step::Preparing(done, of, begun.elapsed())),
            _ => {}
        };
        let ended = process::run(&mut test, self.stop, Patience::default(), Lines { out, errors })?;
        Ok((json.into_inner()?, ended.errors))
    }
}
