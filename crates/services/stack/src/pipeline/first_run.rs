//! The part of a test that runs the system without faults.

use splitbrain_stack_model::config::Role;
use splitbrain_stack_model::recipe::fault::{Probe, Recipe};
use splitbrain_stack_model::recipe::observers::Observers;
use splitbrain_stack_model::recipe::patterns::Patterns;
use splitbrain_stack_model::time::{MS, duration};
use splitbrain_stack_run::check::Failure;
use splitbrain_stack_run::check::baseline::{self, Validation};
use splitbrain_stack_run::record::cluster::Cluster;
use splitbrain_stack_run::run::{Halt, Mode, RunResult, Warning};

use super::{Pipeline, Results};

impl<'s> Pipeline<'_, 's> {
    /// Returns the fault-free run, unless its failure ends the test.
    pub(super) fn baseline(&self, results: &mut Results<'s>) -> Result<Option<RunResult>, Halt> {
        let system = self.system;
        loop {
            let mut recipe = results.findings.avoid(&Recipe::fault_free(system.file.clone(), 0));
            if self.options.suggests && system.suggests {
                recipe.probe = Probe::Snapshot;
            }
            let mut first = self.run_when_serving(&recipe)?;
            let mut validation = self.validate(&first);
            // A hang ends the test, so all that is left to find out is where it waits.
            if validation.hangs && !self.options.is_real {
                let recipe = Recipe { observers: Observers::ALL, ..first.recipe.clone() };
                let observed = (self.execute)(&recipe, Mode::default(), &|| false).ok();
                if let Some(observed) = observed.filter(|it| !it.record.waiting.is_empty())
                    && let Some(again) = Some(self.validate(&observed)).filter(|it| it.hangs)
                {
                    (validation, first) = (again, observed);
                }
            }
            if first.recipe.start_delay_ms > 0 {
                validation.warnings.push(format!(
                    "requests failed right after startup, so the clients start {} later. To say \
                     when a machine can serve them, set `ready` on it",
                    duration(first.recipe.start_delay_ms * MS)
                ));
            }
            results.samples.add(system, &first);
            results.summary.add_baseline(&first, validation);
            if first.failure.is_none() {
                return Ok(Some(first));
            }
            if !self.add_failure(first, results) {
                return Ok(None);
            }
        }
    }

    /// A server may listen long before it has elected a leader. If nothing works at first, this
    /// tries whether it helps to start the clients later.
    fn run_when_serving(&self, recipe: &Recipe) -> Result<RunResult, Halt> {
        // An early request excuses neither a wrong result nor a server that crashes or spins.
        let is_bug = |it: &Failure| {
            let is_in_server = it.host.is_some_and(|it| self.system.role(it) == Role::Machine);
            !it.operations.is_empty() || is_in_server && it.unrecovered.is_none()
        };
        // A client may itself wait for the cluster before it starts its operations.
        let is_waiting = |it: &RunResult| {
            it.record.operations.iter().all(|it| it.completed.is_none())
                && it.warnings.keys().any(|it| matches!(it, Warning::Undecided(_)))
                && Cluster::find(self.system, &it.record).is_some()
        };
        let is_early = |it: &RunResult| {
            !it.failure.as_ref().is_some_and(is_bug)
                && (is_waiting(it) || baseline::validate(self.system, &it.record).may_be_starting)
        };
        let first = self.run_and_classify(recipe)?;
        if !is_early(&first) || self.options.is_real {
            return Ok(first);
        }
        let start_delay_ms = self.system.recovery / 2 / MS;
        let later = self.run_and_classify(&Recipe { start_delay_ms, ..recipe.clone() })?;
        Ok(if is_early(&later) { first } else { later })
    }

    fn run_and_classify(&self, recipe: &Recipe) -> Result<RunResult, Halt> {
        let mut result = (self.execute)(recipe, Mode::default(), &|| false)?;
        let samples = Vec::from_iter(result.record.samples(self.system, 0));
        result.recipe.patterns = Patterns::learn(&samples);
        result.record.reclassify(self.system, &result.recipe.patterns);
        Ok(result)
    }

    fn validate(&self, result: &RunResult) -> Validation {
        match result.failure {
            Some(_) => Validation::default(),
            None => baseline::validate(self.system, &result.record),
        }
    }
}
