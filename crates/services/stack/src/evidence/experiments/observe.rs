//! Repeats a failure with the observers, to add source lines and row changes to its report.

use std::cell::Cell;

use splitbrain_stack_model::config::System;
use splitbrain_stack_model::recipe::fault::Recipe;
use splitbrain_stack_model::recipe::observers::Observers;
use splitbrain_stack_run::run::{Halt, RunResult};

use crate::search::fails_alike;

/// What to try if the failure disappears with all observers.
pub(crate) const FALLBACKS: [Observers; 6] = [
    Observers { rows: false, ..Observers::ALL },
    Observers { seed_offset: 1, ..Observers::ALL },
    Observers { seed_offset: 2, ..Observers::ALL },
    Observers { seed_offset: 3, ..Observers::ALL },
    Observers { seed_offset: 4, ..Observers::ALL },
    Observers { source: false, ..Observers::ALL },
];

type Run<'a> = &'a dyn Fn(&Recipe) -> Result<RunResult, Halt>;

/// Returns the observed run if it fails like `plain`, after the same faults.
pub(crate) fn attempt(
    system: &System,
    plain: &RunResult,
    observers: Observers,
    run: Run<'_>,
) -> Option<RunResult> {
    let result = run(&Recipe { observers, ..plain.recipe.clone() }).ok()?;
    (fails_alike(system, plain, &result) && result.fired == plain.fired).then_some(result)
}

/// Returns the first observed run that fails like `plain`, or else `plain` itself.
pub(crate) fn best_run(
    system: &System,
    plain: RunResult,
    choices: &[Observers],
    run: Run<'_>,
) -> RunResult {
    if plain.recipe.observers != Observers::NONE {
        return plain;
    }
    let is_cancelled = Cell::new(false);
    let run =
        &|it: &Recipe| run(it).inspect_err(|it| is_cancelled.set(matches!(it, Halt::Cancelled)));
    let observed = choices.iter().find_map(|it| attempt(system, &plain, *it, run));
    let mut result = observed.unwrap_or(plain);
    let lacks_source = !result.recipe.observers.source && !is_cancelled.get();
    if let Some(failure) = result.failure.as_mut().filter(|_| lacks_source) {
        let note = "recording source lines changed the timing; to get them, test with --observe";
        failure.notes.push(note.into());
    }
    result
}
