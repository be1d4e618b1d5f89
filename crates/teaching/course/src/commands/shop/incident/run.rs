//! Runs one scenario of an incident, and saves its dashboard.

use std::fs;
use std::path::{Path, PathBuf};
use std::sync::atomic::{AtomicBool, Ordering};

use anyhow::{Context, Result, bail, ensure};
use serde::Deserialize;
use serde_json::json;
use splitbrain_report::Colour;
use splitbrain_search::runs;

use super::dashboard::{Alert, Dashboard};
use super::telemetry::Telemetry;
use crate::commands::grading::build::Build;
use crate::commands::grading::foreign::{Foreign, printable};
use crate::commands::lab::shop_files::{Code, SYSTEM, untouched};
use crate::commands::lab::{Lab, paths};
use crate::commands::shop::system_test::{Found, Runs, Test};
use crate::commands::text_and_status;
use crate::folder::Folder;

pub(crate) struct Runner<'a> {
    pub(super) root: &'a Path,
    pub(super) folder: &'static Folder,
    pub(super) code: Code,
    pub(super) stop: &'a AtomicBool,
    /// The seed of the first scenario.
    pub(super) seed: u64,
}

pub(super) struct Run {
    /// The saved run, relative to the lab directory.
    pub(super) directory: PathBuf,
    pub(super) telemetry: Telemetry,
    pub(super) dashboard: Dashboard,
    pub(super) is_real: bool,
}

/// The fields of `--json` that matter here.
#[derive(Deserialize)]
struct Verdict {
    findings: Vec<Found>,
    check: Option<String>,
    run: Option<PathBuf>,
}

impl<'a> Runner<'a> {
    /// Builds the learner's service or the original one.
    pub(crate) fn build(
        lab: &'a Lab,
        folder: &'static Folder,
        code: Code,
        foreign: Option<&Foreign>,
        stop: &'a AtomicBool,
    ) -> Result<Self> {
        let (root, snapshot, tell) = (&*lab.root, &lab.snapshot(folder), &|_| ());
        let build = Build { root, folder, snapshot, colour: Colour::Never, foreign, stop, tell };
        if let Err(outcome) = build.service_from(code)? {
            bail!("failed to build the service:\n{}", text_and_status(&outcome).0.trim_end());
        }
        Ok(Self { root, folder, code, stop, seed: 0 })
    }

    /// Runs the incident itself, without keeping the run.
    pub(crate) fn incident(&self) -> Result<Dashboard> {
        let run = self.run(0, &[])?;
        self.discard(&run);
        Ok(run.dashboard)
    }

    pub(super) fn run(&self, index: usize, without: &[String]) -> Result<Run> {
        let Self { root, folder, code, stop, .. } = *self;
        let system = &self.write_scenario(index, without)?;
        let mut test = Test { root, system, stop, tell: &|_| (), is_real: false };
        let verdict = test.run_as::<Verdict>(&Runs::Scenario);
        ensure!(!stop.load(Ordering::Relaxed), "the run was interrupted");
        let verdict = verdict?;
        let directory = verdict.run.context("failed to save the run; is the lab writable?")?;
        let saved = root.join(&directory);
        let telemetry: Telemetry =
            serde_json::from_slice(&fs::read(saved.join("telemetry.json"))?)?;
        let incident = folder.incident();
        let mut dashboard = Dashboard::new(folder, &incident.scenarios[index], &telemetry);
        dashboard.is_original = code == Code::Original || untouched(root, folder).is_some();
        if index == 0 {
            (dashboard.suspects, dashboard.without) = (incident.suspects, without.into());
        }
        // A built-in check, such as the one for a service that exits, may have ended the run.
        let is_complete = telemetry.finished_us().is_some();
        let built_in = verdict.findings.first().filter(|_| verdict.check.is_none());
        if let Some(found) = built_in.filter(|_| dashboard.alerts.is_empty() || !is_complete) {
            let at_us = telemetry.logs.last().map_or(0, |it| it.at_us);
            let (check, message) = (found.id.clone(), printable(&found.sentence));
            dashboard.alerts.push(Alert { at_us, check, message });
        }
        ensure!(
            is_complete || !dashboard.alerts.is_empty(),
            "the test script did not finish; see {}/logs/customer.log",
            directory.display()
        );
        paths::write(&saved.join("dashboard.json"), serde_json::to_string(&dashboard)?)?;
        Ok(Run { directory, telemetry, dashboard, is_real: test.is_real })
    }

    /// Writes a run's plain files next to the learner's code, and says where they are.
    pub(super) fn save_evidence(&self, Run { dashboard, .. }: &Run) -> Result<String> {
        let is_unchanged = dashboard.description.is_empty() && dashboard.without.is_empty();
        let name = if dashboard.is_original && is_unchanged { "incident" } else { "latest" };
        let directory = paths::home(self.folder).join("evidence").join(name);
        dashboard.save(&self.root.join(&directory))?;
        Ok(format!("  Alerts, metrics, logs and traces: {}/\n", directory.display()))
    }

    pub(super) fn discard(&self, run: &Run) {
        runs::discard(&self.root.join(runs::RUNS), &self.root.join(&run.directory));
    }

    /// Each variant gets its own `system.toml`, so that its saved runs can still be replayed later.
    fn write_scenario(&self, index: usize, without: &[String]) -> Result<PathBuf> {
        let (home, incident) = (self.code.home(self.folder), self.folder.incident());
        let scenario = &incident.scenarios[index];
        let (name, seed) = (&scenario.name, self.seed + index as u64);
        let system = fs::read_to_string(self.root.join(&home).join(SYSTEM))?;
        let suffix = String::from_iter(without.iter().map(|it| format!("-no-{it}")));
        let file = home.join(format!(".scenario-{name}{suffix}.toml"));
        paths::write(&self.root.join(&file), incident.system(&system, scenario, without))?;
        let faults = json!({ "seed": seed, "faults": scenario.faults_without(without) });
        paths::write(&self.root.join(file.with_extension("json")), faults.to_string())?;
        Ok(file)
    }
}

impl Run {
    /// Such as `the incident` or `drill: outage`.
    pub(super) fn label(&self) -> String {
        let Dashboard { scenario, description, .. } = &self.dashboard;
        if description.is_empty() { "the incident".into() } else { format!("drill: {scenario}") }
    }
}
