//! The stage that looks for checks to suggest, after a test has passed.

use std::cell::Cell;

use splitbrain_stack_run::run::Mode;

use super::{Pipeline, Progress};
use crate::options::Clock;
use crate::report::Verdict;
use crate::suggest::Samples;

impl<'s> Pipeline<'_, 's> {
    /// The test has already passed, so stopping now only costs the suggestions.
    pub(super) fn suggest(&self, samples: &Samples, verdict: &mut Verdict<'s>) {
        let was_stopped = Cell::new(false);
        let must_stop = || {
            was_stopped.set((self.clock)() >= Clock::Expired);
            was_stopped.get()
        };
        verdict.suggestions =
            samples.suggest(self.system, self.options.shrink, &|recipe, is_quick| {
                if must_stop() {
                    return None;
                }
                (self.progress)(Progress::Suggesting);
                let result =
                    (self.execute)(recipe, Mode { is_quick, ..Mode::default() }, &must_stop);
                // A run that is stopped during a snapshot still has a result.
                result.ok().filter(|_| !must_stop())
            });
        if (self.clock)() == Clock::Interrupted {
            let text = "after the last run, so suggested checks may be missing";
            verdict.warnings.push((Verdict::INTERRUPTED, text.into()));
        } else if was_stopped.get() {
            verdict.not_tested.push("checks to suggest, because the time ran out".into());
        }
    }
}
