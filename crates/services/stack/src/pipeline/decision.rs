//! The stage that turns what the other stages have found into a verdict.

use splitbrain_core::Validity;
use splitbrain_stack_run::run::{Halt, RunResult};

use super::{Pipeline, Results};
use crate::report::Verdict;

impl<'s> Pipeline<'_, 's> {
    /// `ending` is the last run, if the stages got to their end, or else what stopped them.
    pub(super) fn decide(
        &self,
        results: Results<'s>,
        ending: Result<Option<RunResult>, Halt>,
    ) -> Result<Verdict<'s>, Halt> {
        let Results { summary, findings, examples, races, doubtful, .. } = results;
        let has_failed = !examples.is_empty();
        let stopped_at_failure = has_failed && !self.options.keep_going;
        let mut verdict = summary.verdict(self.options, has_failed);
        verdict.is_complete = ending.is_ok() && !stopped_at_failure;

        match ending {
            // A failure is worth reporting, whatever has happened since.
            Err(halt) if has_failed => verdict.warnings.extend(early_stop_warning(halt)),
            Ok(_) if has_failed => {}
            Err(Halt::Cancelled) => verdict = summary.interrupted(),
            Err(error) => return Err(error),
            Ok(last_run) => {
                // The user gets to see a run if it explains a doubt, or if they asked for just one.
                let seeds = &self.options.budget.seeds;
                let is_only_run = seeds.end - seeds.start == 1 && races.is_empty();
                let is_in_doubt = verdict.validity() != Validity::Valid;
                if let Some(run) = doubtful.or(last_run)
                    && (is_in_doubt || is_only_run)
                {
                    verdict.attach(run);
                }
            }
        }

        verdict.set_findings(findings, examples, self.options.keep_going);
        verdict.set_races(races);
        Ok(verdict)
    }
}

fn early_stop_warning(halt: Halt) -> Option<(&'static str, String)> {
    match halt {
        Halt::Cancelled => Some((Verdict::INTERRUPTED, "before the search finished".into())),
        Halt::Error(why, _) => Some(("remark", format!("the search stopped early: {why}"))),
        Halt::Failed(_) => None,
    }
}
