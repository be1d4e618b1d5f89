//! What every stage does with a failed run: report it, shrink it and file it under its cause.

use splitbrain_stack_run::run::{Halt, RunResult};

use super::{Pipeline, Progress, Results};
use crate::evidence::findings::{Group, accepted, other_findings};
use crate::report::{Example, Size, early_timeline};
use crate::search::culprits;

impl<'s> Pipeline<'_, 's> {
    /// Files each of a run's findings. Returns whether to continue.
    pub(super) fn add_failures(
        &self,
        mut found: RunResult,
        results: &mut Results<'s>,
    ) -> Result<bool, Halt> {
        while let Some(failure) = &found.failure {
            let mut rest = found.clone();
            let is_new = rest.recipe.muted.insert(failure.kind(self.system));
            if !self.add_failure(found, results) {
                return Ok(false);
            }
            // A failure to recover has yet to be compared with a control run.
            let needs_control =
                rest.other_failures.first().is_some_and(|it| it.unrecovered.is_some());
            if is_new && (!rest.is_complete || needs_control) {
                rest = self.run(&rest.recipe)?;
                results.summary.add_evidence(&rest);
            } else {
                rest.failure =
                    (!rest.other_failures.is_empty()).then(|| rest.other_failures.remove(0));
            }
            found = rest;
        }
        Ok(true)
    }

    /// Reports a failure, shrinks it and files it under its cause. Returns whether to continue.
    pub(super) fn add_failure(&self, found: RunResult, results: &mut Results<'s>) -> bool {
        let Some(original) = found.failure.clone() else { return true };
        let (system, seed, original_size) =
            (self.system, found.recipe.seed, Size::of(self.system, &found));
        let is_accepted = accepted(system, &original.kind(system), &[]).is_some();
        let message = found.redacted_message();
        let mut others = other_findings(system, &found);
        others.retain(|_| !self.options.keep_going);
        let (mut result, differs) = if self.options.is_real || is_accepted {
            (found, false)
        } else {
            (self.progress)(Progress::Found { id: original.id(), seed, message: &message });
            if results.examples.is_empty() && self.options.shrink > 0 {
                (self.progress)(Progress::Timeline(&early_timeline(system, &found)));
            }
            self.shrink(found)
        };
        // A shrunk run is too short to show how much is lost, or that a worker has stopped.
        if let Some(failure) = result.failure.as_mut().filter(|it| it.check.is_some()) {
            if failure.count.is_some() && failure.count != original.count {
                failure.count = original.count.as_ref().map(|it| format!("{it} before shrinking"));
            }
            if failure.notes.len() < original.notes.len() {
                failure.notes.insert(0, format!("before shrinking: {}", original.notes[0]));
            }
        }
        let (kind, cause) =
            (result.failure.as_ref().unwrap_or(&original).kind(system), culprits(system, &result));
        // Shrinking can change a model's finding, and the repeated run would show the original one.
        if cause.is_empty() {
            results.findings.muted.insert(original.kind(system));
        }
        let (accepted, message) = (accepted(system, &kind, &cause), result.redacted_message());
        let group =
            Group { kind, causes: vec![cause], request: None, accepted, seed, message, run: None };
        if results.findings.add(group) {
            results.examples.push(Example { result, original_size, differs, others });
        }
        self.options.keep_going || accepted.is_some()
    }
}
