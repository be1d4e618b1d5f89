//! The search for a failing run.
//!
//! A [`Sweep`] proposes a batch of recipes, and sees their results before it proposes the next.
//! Results are observed in the order of their recipes, and none after the first failure, so the
//! number of threads never changes the outcome. Most recipes don't depend on those results, so
//! spare threads start them early. Such a run only counts if the sweep then proposes its recipe.
//!
//! `fault_points`, `cluster_points`, `topology` and `recovery_paths` list the fault points, `plan`
//! picks some for each seed, and `strategy` turns them into recipes. `shrink` makes a failing run
//! smaller.

mod cluster_coverage;
mod cluster_points;
mod fault_points;
pub(crate) mod job_trail;
mod plan;
mod point;
mod recovery_paths;
mod reuse;
mod runs;
mod shrink;
mod strategy;
#[cfg(test)]
mod tests;
mod topology;

pub(crate) use cluster_coverage::ClusterCoverage;
pub(crate) use fault_points::untargeted_calls;
pub(crate) use reuse::KnownPoints;
pub(crate) use runs::Runs;
pub(crate) use shrink::{culprits, fails_alike, shrink};
pub(crate) use strategy::{Coverage, Sweep};

use splitbrain_stack_model::recipe::fault::Recipe;
use splitbrain_stack_run::run::{Halt, RunResult};

/// The number of seeds after which the run types repeat.
pub(crate) const CYCLE_LENGTH: u64 = plan::CYCLE.len() as u64;

pub(crate) struct Search<'a, 'env> {
    pub(crate) sweep: Sweep<'a>,
    pub(crate) runs: Runs<'a, 'env>,
    pub(crate) threads: usize,
}

/// Removes the faults that are already known to fail.
type Avoid<'a> = &'a dyn Fn(&Recipe) -> Recipe;

impl Search<'_, '_> {
    /// Lets the first runs take turns with the race trials, before the search begins.
    pub(crate) fn start_early(&mut self, avoid: Avoid<'_>) {
        let guesses = Vec::from_iter(self.sweep.guesses(self.threads + 2).iter().map(avoid));
        self.runs.expect(&guesses, true);
    }

    /// Returns the first run that fails, or else the last one. The first run starts even if there
    /// is no time left.
    pub(crate) fn run(
        &mut self,
        avoid: Avoid<'_>,
        on_result: &mut dyn FnMut(&Sweep<'_>, &RunResult),
    ) -> Result<Option<RunResult>, Halt> {
        let outcome = self.run_batches(avoid, on_result);
        self.runs.cancel_all();
        outcome
    }

    fn run_batches(
        &mut self,
        avoid: Avoid<'_>,
        on_result: &mut dyn FnMut(&Sweep<'_>, &RunResult),
    ) -> Result<Option<RunResult>, Halt> {
        let mut last: Option<RunResult> = None;
        while last.is_none() || !self.runs.is_out_of_time() {
            let batch = Vec::from_iter(self.sweep.next_batch().iter().map(avoid));
            if batch.is_empty() {
                break;
            }
            let wanted = [&batch[..], &self.guesses(avoid)].concat();
            self.runs.expect(&wanted, last.is_none());
            for (position, recipe) in batch.iter().enumerate() {
                let result = match self.runs.take(recipe) {
                    Some(Ok(result)) => result,
                    // A later run may have failed before the time ran out or Ctrl-C was pressed.
                    stopped @ (None | Some(Err(Halt::Cancelled))) => {
                        match self.runs.first_failure(&batch[position + 1..]) {
                            Some(result) => result?,
                            None if stopped.is_none() => return Ok(last),
                            None => return Err(Halt::Cancelled),
                        }
                    }
                    Some(Err(error)) => return Err(error),
                };
                self.sweep.observe(&result);
                on_result(&self.sweep, &result);
                if result.failure.is_some() {
                    return Ok(Some(result));
                }
                last = Some(result);
            }
        }
        Ok(last)
    }

    fn guesses(&self, avoid: Avoid<'_>) -> Vec<Recipe> {
        let count = if self.threads > 1 { self.threads + 2 } else { 0 };
        self.sweep.guesses(count).iter().map(avoid).collect()
    }
}
