//! Decides what a run's result means by comparing it with further runs.
//!
//! `control` asks whether the same thing happens without faults, `clients` asks why a client
//! failed, and `follow_ups` asks whether the rest of a run covered up some damage. `races` asks
//! whether requests behave differently when they overlap, and `observe` asks which code failed.
//! `cluster` asks how long a failover takes.

mod clients;
pub(crate) mod cluster;
mod control;
#[cfg(test)]
mod control_tests;
mod follow_ups;
pub(crate) mod observe;
pub(crate) mod races;

pub(crate) use clients::explain_failures;
pub(crate) use follow_ups::FollowUps;

use splitbrain_stack_model::config::System;
use splitbrain_stack_model::recipe::fault::Recipe;
use splitbrain_stack_run::run::{Experiment, Halt, RunResult};

/// Carries out the runs of an experiment.
#[derive(Clone, Copy)]
pub(crate) struct Lab<'a> {
    pub(crate) system: &'a System,
    pub(crate) is_real: bool,
    pub(crate) execute: &'a dyn Fn(&Recipe, Experiment) -> Result<RunResult, Halt>,
}

impl Lab<'_> {
    /// Runs a recipe, and every experiment that its result calls for.
    pub(crate) fn run(self, recipe: &Recipe) -> Result<RunResult, Halt> {
        let result = control::with_control(self.system, recipe, &|it| explain_failures(self, it))?;
        clients::explain_leftovers(self, result)
    }
}
