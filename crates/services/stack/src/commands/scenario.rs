//! Runs a system once with a fixed list of faults, and saves the run with its telemetry.
//!
//! The course uses this for its incidents. Their clients follow a script, so there is no fault-free
//! run to learn from and nothing to shrink, and the run ends when the clients exit. In a live
//! scenario, requests on stdin decide what happens and when the run ends.

mod live;

use std::path::Path;
use std::sync::atomic::AtomicBool;

use anyhow::{Context, Result, ensure};
use serde::Deserialize;
use splitbrain_runner::read_text;
use splitbrain_search::Session;
use splitbrain_stack_model::config;
use splitbrain_stack_model::recipe::fault::{Fault, Recipe};
use splitbrain_stack_run::output::write_json_text;
use splitbrain_stack_run::record::logs::LogFiles;
use splitbrain_stack_run::run::Mode;

use crate::commands::test::{halted, new_runner};
use crate::commands::verdicts::{print, save};
use crate::evidence::experiments::{Lab, explain_failures};
use crate::options::Options;
use crate::replay::saved_run::check_fault_times;
use crate::report::{Summary, telemetry};

#[derive(Deserialize)]
struct Scenario {
    seed: u64,
    faults: Vec<Fault>,
    #[serde(default)]
    live: bool,
}

/// `file` is a JSON object with a `seed`, and `faults` in the same format as in a recipe. With
/// `"live": true`, the run is driven by JSON lines on stdin, and is not saved.
pub fn run_scenario(options: &Options, file: &Path, stop: &AtomicBool) -> Result<u8> {
    let (session, name) = (Session::here(options.json), file.display());
    let Scenario { seed, faults, live } =
        serde_json::from_str(&read_text(file)?).with_context(|| name.to_string())?;
    check_fault_times(file, &faults)?;
    ensure!(!(live && options.is_real), "a live scenario only works with 'splitbrain sim'");
    let system = config::read(&options.file)?;
    let mut runner = new_runner(&system, options, stop)?;
    let recipe =
        Recipe { faults, ends_with_clients: true, ..Recipe::fault_free(system.file.clone(), seed) };
    if live {
        return match runner.set_up().and_then(|_| runner.live(&recipe, |it| live::serve(it, stop)))
        {
            Ok(()) => Ok(0),
            Err(halt) => Ok(halted(halt, &system, &session)?.validity().exit_status()),
        };
    }
    let result = runner.set_up().and_then(|_| {
        let execute = &|it: &Recipe, experiment| {
            runner.run(it, Mode { experiment, ..Mode::default() }, &|| false)
        };
        explain_failures(Lab { system: &system, is_real: options.is_real, execute }, &recipe)
    });
    let mut verdict = match result {
        Ok(result) => Summary::of_replay(&system, result),
        Err(halt) => return Ok(halted(halt, &system, &session)?.validity().exit_status()),
    };
    verdict.is_real = options.is_real;
    let run = save(&verdict, &LogFiles::new(), &session);
    if let Some((run, result)) = run.as_ref().zip(verdict.result.as_ref()) {
        let telemetry = telemetry(&system, &result.record).to_string();
        write_json_text(&run.join("telemetry.json"), &telemetry)
            .context("failed to save the telemetry")?;
    }
    print(&verdict, run.as_deref(), &session)
}
