//! `splitbrain replay INCIDENT`: reruns an incident, so that a learner can test a hypothesis.

use std::path::Path;

use anyhow::{Context, Result, bail, ensure};
use clap::Args;
use serde_json::json;
use splitbrain_search::Session;
use splitbrain_search::grade::Medal;
use splitbrain_term::text::listed;
use splitbrain_term::{Interrupt, write_out};

use super::dashboard::Dashboard;
use super::run::{Run, Runner};
use crate::commands::grading::outcome::Step;
use crate::commands::lab::shop_files::Code;
use crate::commands::lab::{self, Lab, shop_instructions};
use crate::commands::{Meter, say};
use crate::folder::Folder;
use crate::incident::Incident;
use crate::shop::incidents;

/// The options of `replay` for an incident, which runs again without affecting any medals.
#[derive(Args, PartialEq, Eq, Default, Debug)]
#[command(next_help_heading = "For an incident")]
pub struct IncidentReplay {
    /// Leave out these suspects, which the second hint lists
    #[arg(long, value_name = "SUSPECTS", value_delimiter = ',')]
    without: Vec<String>,
    /// Run the code that caused the incident instead of your current code
    #[arg(long)]
    original: bool,
    /// Run one of the drills instead of the incident
    #[arg(long, value_name = "NAME", conflicts_with = "without")]
    drill: Option<String>,
}

/// Whether this is the name of an incident.
pub fn is_incident(name: &str) -> bool {
    incidents().iter().any(|it| it.name == name)
}

/// Exits with 1 if there are alerts.
pub fn replay_incident(name: &str, mut options: IncidentReplay, as_json: bool) -> Result<u8> {
    options.without.sort();
    options.without.dedup();
    let (lab, folder) = (Lab::here()?, lab::find(name)?);
    ensure!(is_incident(name), "{} is not an incident", folder.name);
    let index = options.scenario(&folder.incident())?;
    let (stop, meter) = (Interrupt::on_signals()?, Meter { on: Session::here(as_json).progress });
    let code = if options.original { Code::Original } else { Code::Current };
    meter.show(folder.name, Step::Building);
    let result = Runner::build(&lab, folder, code, None, stop.flag()).and_then(|runner| {
        meter.show(folder.name, Step::Running(1, 1));
        let run = runner.run(index, &options.without)?;
        Ok((runner.save_evidence(&run)?, run))
    });
    meter.clear();
    let (evidence, run) = result?;
    // Another command may have saved its progress during the run.
    let mut lab = Lab::open(&lab.root)?;
    options.record_alert(&mut lab, folder, index, &run)?;
    let name = run.directory.file_name().unwrap_or_default().to_string_lossy();
    if as_json {
        write_out(&format!("{:#}\n", json!({ "name": name, "alerts": run.dashboard.alerts })))?;
    } else {
        say(&format!(
            "{}{evidence}  Dashboard: splitbrain view {name}\n{}",
            report(&run),
            next_step(&lab, folder, index, &run)
        ))?;
    }
    Ok(u8::from(!run.dashboard.alerts.is_empty()))
}

impl IncidentReplay {
    /// Saves the first alert for `hint`. An experiment never replaces the result of a real test.
    fn record_alert(&self, lab: &mut Lab, folder: &Folder, index: usize, run: &Run) -> Result<()> {
        let Some(alert) = run.dashboard.alerts.first() else { return Ok(()) };
        let tried = lab.state.exercise.entry(folder.name.into()).or_default();
        let has_result = tried.finding.is_some() || tried.medals.contains(&Medal::Correct);
        if has_result && (self.original || !self.without.is_empty()) {
            return Ok(());
        }
        if tried.finding.as_ref() != Some(&alert.check) {
            tried.hints = 0;
        }
        (tried.finding, tried.seed) = (Some(alert.check.clone()), Some(index as u64));
        tried.story = vec![alert.message.clone()];
        tried.run = Some(run.directory.display().to_string());
        lab.save()
    }

    /// Validates the names, and returns the index of the scenario to run.
    fn scenario(&self, incident: &Incident) -> Result<usize> {
        let suspects = Vec::from_iter(incident.suspects.iter().map(|it| it.name.as_str()));
        if let Some(name) = self.without.iter().find(|it| !suspects.contains(&it.as_str())) {
            bail!("unknown suspect {name:?}; expected one of {}", suspects.join(", "));
        }
        let Some(name) = &self.drill else { return Ok(0) };
        let names = Vec::from_iter(incident.scenarios.iter().map(|it| it.name.as_str()));
        let index = names.iter().position(|it| it == name);
        index.with_context(|| {
            format!("unknown drill {name:?}; expected one of {}", names[1..].join(", "))
        })
    }
}

fn report(run: &Run) -> String {
    let Dashboard { exercise, alerts, without, is_original, .. } = &run.dashboard;
    let sign = if alerts.is_empty() { '✓' } else { '✗' };
    let code = if *is_original { "original code" } else { "your code" };
    let without =
        if without.is_empty() { String::new() } else { format!(" without {}", listed(without)) };
    format!("{sign} {exercise}  {}{without} · {code}\n{}", run.label(), run.dashboard.summary())
}

fn next_step(lab: &Lab, folder: &Folder, index: usize, run: &Run) -> String {
    let tried = lab.tried(folder);
    if tried.finding.is_none() {
        return String::new();
    }
    if !run.dashboard.alerts.is_empty() {
        return format!("  If you get stuck: splitbrain hint {}\n", folder.name);
    }
    let search = tried.run.as_ref().filter(|_| tried.seed.is_none());
    if let Some(name) = search.and_then(|it| Path::new(it).file_name()) {
        return format!(
            "\n  This replay didn't include the failure that the search found. To run it:\n  \
             splitbrain replay {}\n",
            name.display()
        );
    }
    if tried.seed == Some(index as u64) || shop_instructions::drill(folder, tried.seed).is_none() {
        return String::new();
    }
    let command = shop_instructions::replay_command(folder, tried.seed);
    format!("\n  This replay didn't include the drill that failed last. To run it:\n  {command}\n")
}
