//! The trace of a run that somebody will look at.
//!
//! PROBLEM     A run under load may have millions of events. Their trace would fill the memory,
//!             and nobody would read it.
//! IDEA        Of such a run, only the beginning is traced. Its chart shows all of it.

use splitbrain_core::Finding;
use splitbrain_sim::measures::LIMIT_MISSED;
use splitbrain_sim::{Detail, Recipe, RecipeError, Run, Subject, run};

/// The number of steps of the simulator that are traced: usually, and if a story needs them all.
const STEPS: u64 = 30_000;
const STEPS_OF_A_STORY: u64 = 300_000;

/// A run with its trace and its history. If it is long and under load, it has only the beginning
/// of its trace, and no history.
pub(crate) fn traced(
    subject: &dyn Subject,
    recipe: &Recipe,
    whole: Run,
) -> Result<Run, RecipeError> {
    let has_story = whole.verdict.findings.first().is_some_and(|it| it.id != LIMIT_MISSED);
    let steps = if has_story { STEPS_OF_A_STORY } else { STEPS };
    if !is_under_load(recipe) || whole.metrics.events <= steps {
        let again = run(subject, recipe, Detail::Full)?;
        return Ok(if again.is_cut_off() { whole } else { again });
    }
    let mut beginning = recipe.clone();
    beginning.config.events_max = STEPS;
    let mut cut = Run { trace: run(subject, &beginning, Detail::Full)?.trace, ..whole };
    // The events and operations that a finding names may come later.
    for finding in &mut cut.verdict.findings {
        *finding = Finding { id: finding.id.clone(), ..Finding::new("", finding.sentence.clone()) };
    }
    Ok(cut)
}

/// The recipe of as much of a run as can be traced.
pub(crate) fn for_a_story(mut recipe: Recipe) -> Recipe {
    if is_under_load(&recipe) {
        recipe.config.events_max = recipe.config.events_max.min(STEPS_OF_A_STORY);
    }
    recipe
}

pub(crate) fn is_under_load(recipe: &Recipe) -> bool {
    recipe.deployment.as_ref().is_some_and(|deployment| deployment.load.is_some())
}
