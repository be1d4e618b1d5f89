//! `splitbrain init system.toml --rules`: shows what the requests write, and asks for rules.

use std::path::Path;
use std::sync::atomic::AtomicBool;

use anyhow::Result;
use splitbrain_search::Session;
use splitbrain_stack_model::config;
use splitbrain_stack_model::recipe::fault::Recipe;
use splitbrain_stack_model::recipe::pair::RaceRun;
use splitbrain_stack_run::output::write_out;
use splitbrain_stack_run::run::Mode;
use splitbrain_stack_run::runner::Runner;

use crate::commands::test::halted;
use crate::report::rules::invitation;

/// Unless `is_asked_for`, it does nothing for a file that already has checks.
pub fn invite_rules(file: &Path, is_asked_for: bool, stop: &AtomicBool) -> Result<u8> {
    let system = config::read(file)?;
    if !is_asked_for && !system.checks.is_empty() {
        return Ok(0);
    }

    let recipe = Recipe { races: RaceRun::Usage, ..Recipe::fault_free(system.file.clone(), 0) };
    let mut runner = Runner::new(&system, false, stop)?;
    let result = runner.set_up().and_then(|_| runner.run(&recipe, Mode::default(), &|| false));

    match result {
        Ok(result) => {
            let mut text = invitation(&result.trials.outline, &file.display().to_string());
            result.record.secrets.hide_known(&mut text);
            write_out(&text)?;
            Ok(0)
        }
        Err(halt) => Ok(halted(halt, &system, &Session::here(false))?.validity().exit_status()),
    }
}
