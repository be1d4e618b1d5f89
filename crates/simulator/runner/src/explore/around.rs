//! The run of the simulator around which the explorer searches.

use splitbrain_core::{FaultKind, Trace, ms};
use splitbrain_explore::Case;
use splitbrain_sim::{Config, Detail, Recipe};

use crate::error::Result;
use crate::program::Program;

/// A run of the simulator, and the model that contains it.
pub(super) struct Run {
    pub(super) recipe: Recipe,
    pub(super) trace: Trace,
    pub(super) case: Box<dyn Case>,
}

impl Run {
    /// Draws a run that is small enough for a deep search, but long enough for a few elections.
    pub(super) fn draw(seed: u64, program: &Program) -> Result<Self> {
        let subject = program.subject()?;
        let config = Config {
            nodes: 3,
            clients: 3,
            operations: 6,
            duration: ms(2_000),
            settle: ms(500),
            grace: ms(500),
            // The explorer has steps for these faults.
            faults: [FaultKind::Partition, FaultKind::Crash, FaultKind::Pause].into(),
            ..Config::standard()
        };
        Self::of(Recipe::draw(subject.name(), subject.workload(), config, seed), program)
    }

    /// Runs a recipe again.
    pub(super) fn of(recipe: Recipe, program: &Program) -> Result<Self> {
        let case = program.case()?;
        let run = splitbrain_sim::run(program.subject()?, &recipe, Detail::Full)?;
        let (trace, history) = (run.trace.unwrap_or_default(), run.history.unwrap_or_default());
        let case = case.along(&trace, &history)?;
        Ok(Self { recipe, trace, case })
    }
}
