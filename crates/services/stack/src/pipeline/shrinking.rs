//! The part of a test that turns a failure into the run to report.

use splitbrain_stack_model::recipe::fault::Recipe;
use splitbrain_stack_model::recipe::observers::Observers;
use splitbrain_stack_run::check::CHECK;
use splitbrain_stack_run::run::{Mode, RunResult};

use super::{Pipeline, Progress};
use crate::evidence::experiments::explain_failures;
use crate::evidence::experiments::observe::{self, FALLBACKS};
use crate::options::Clock;
use crate::search::{fails_alike, shrink};

impl Pipeline<'_, '_> {
    /// Returns the smallest run, and whether it differed when it was repeated.
    pub(super) fn shrink(&self, found: RunResult) -> (RunResult, bool) {
        let Some(failure) = found.failure.clone() else { return (found, false) };
        let run = |recipe: &Recipe, is_quick| {
            let mode = Mode { check: failure.check, is_quick, ..Mode::default() };
            if failure.check.is_none() && failure.id() == CHECK {
                self.in_lab(mode, |lab| explain_failures(lab, recipe))
            } else {
                (self.execute)(recipe, mode, &|| false)
            }
        };
        let mut runs = 0;
        let mut attempt = |recipe: &Recipe, is_quick| {
            runs += 1;
            let is_late = self.options.budget.is_default && (self.clock)() == Clock::Expired;
            (runs <= self.options.shrink && !is_late).then(|| {
                (self.progress)(Progress::Shrinking(failure.id(), runs));
                run(recipe, is_quick).ok()
            })?
        };
        let (system, in_full) = (self.system, &|it: &Recipe| run(it, false));
        let differs = |result: &RunResult| {
            run(&result.recipe, true).is_ok_and(|it| it.record.digest != result.record.digest)
        };
        let smaller = shrink(system, &found, &mut |it| attempt(it, true));
        if smaller.is_none() && self.options.shrink == 0 {
            let differs = !found.recipe.is_long() && differs(&found);
            return (found, differs);
        }
        // The observed run also confirms the shrinker's result.
        let plain = smaller.as_ref().unwrap_or(&found);
        if let Some(observed) = observe::attempt(system, plain, Observers::ALL, in_full)
            && fails_alike(system, &found, &observed)
        {
            let differs = observed.record.digest != plain.record.digest && differs(plain);
            return (observed, differs);
        }
        let Some(smaller) = smaller else {
            let differs = differs(&found);
            return (observe::best_run(system, found, &FALLBACKS, in_full), differs);
        };
        let Ok(confirmed) = in_full(&smaller.recipe) else { return (smaller, false) };
        let differs = confirmed.record.digest != smaller.record.digest;
        if fails_alike(system, &found, &confirmed) {
            return (observe::best_run(system, confirmed, &FALLBACKS, in_full), differs);
        }
        let plain = shrink(system, &found, &mut |it| attempt(it, false)).unwrap_or(found);
        (observe::best_run(system, plain, &[Observers::ALL], in_full), differs)
    }
}
