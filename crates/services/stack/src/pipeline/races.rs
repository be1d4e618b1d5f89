//! The part of a test that looks for races, and decides which of them fail it.

use splitbrain_core::SharedSort;
use splitbrain_stack_model::recipe::fault::{FindingKind, Recipe};
use splitbrain_stack_model::recipe::observers::Observers;
use splitbrain_stack_run::check::Failure;
use splitbrain_stack_run::races::trial::Trials;
use splitbrain_stack_run::run::{Halt, Mode, RunResult};

use super::{Pipeline, Progress, Results};
use crate::evidence::experiments::{observe, races};
use crate::evidence::findings::{Group, accepted_race};
use crate::jobs::Jobs;
use crate::options::Races;
use crate::replay::repeat;
use crate::report::{Example, Size};
use crate::search::Search;

impl<'s> Pipeline<'_, 's> {
    /// `first` is the fault-free run. Returns whether to continue.
    pub(super) fn find_races<'env>(
        &'env self,
        first: &RunResult,
        jobs: &Jobs<'env>,
        mut search: Option<&mut Search<'_, 'env>>,
        results: &mut Results<'s>,
    ) -> Result<bool, Halt> {
        if self.options.races == Races::Off {
            return Ok(true);
        }
        let observed = self.in_lab(Mode::default(), |lab| races::observed(lab, first))?;
        let mut confirmed = Vec::new();
        let mut outcome = Ok(());
        if self.options.has_race_trials() && !results.summary.should_stop() {
            let findings = &results.findings;
            let mut use_spare_threads = |is_worthwhile| match &mut search {
                Some(search) if is_worthwhile => search.start_early(&|it| findings.avoid(it)),
                Some(search) => search.runs.cancel_all(),
                None => {}
            };
            let mut trials =
                results.reuse.unchanged_trials(self.options.has_bursts()).unwrap_or_default();
            if !trials.has_pairs() {
                let known = results.reuse.known_pairs();
                outcome = self.run_trials(
                    first,
                    known,
                    jobs,
                    &mut use_spare_threads,
                    &mut trials,
                    &mut confirmed,
                );
            }
            self.add_reused_races(&mut trials, results);
            races::note_gaps(self.system, first, &mut trials);
            results.summary.set_trials(trials);
        }

        let mut found = Vec::new();
        for result in confirmed {
            // Many pairs can break the same check.
            let is_about_check = result.failure.iter().any(|it| it.check.is_some());
            if !is_about_check || !self.is_listed(&found, &result) {
                found.push(result);
            }
        }
        for result in observed {
            if !self.is_listed(&found, &result) {
                self.announce(&result);
                found.push(self.with_source(result));
            }
        }
        found.shared_sort_by_key(|it| it.failure.as_ref().and_then(Failure::harm));
        found.into_iter().for_each(|it| self.add_race(it, results));
        outcome.map(|()| results.examples.is_empty() || self.options.keep_going)
    }

    /// Whether one of these runs has the same finding at the same request. An accepted finding
    /// never stands for one that isn't.
    pub(super) fn is_listed(&self, found: &[RunResult], result: &RunResult) -> bool {
        let key = |run: &RunResult| {
            let failure = run.failure.as_ref()?;
            let is_accepted = accepted_race(self.system, failure).is_some();
            Some((failure.kind(self.system), failure.race_at().map(String::from), is_accepted))
        };
        found.iter().any(|run| key(run) == key(result))
    }

    fn announce(&self, result: &RunResult) {
        if let Some(failure) = &result.failure
            && accepted_race(self.system, failure).is_none()
        {
            let message = &result.redacted_message();
            (self.progress)(Progress::Found { id: failure.id(), seed: 0, message });
        }
    }

    /// Combines the trials with the earlier ones that they have skipped.
    fn add_reused_races(&self, trials: &mut Trials, results: &mut Results<'s>) {
        for (id, request) in results.reuse.combine_trials(trials) {
            let kind = FindingKind { id, check: None };
            results.findings.groups.push(Group {
                accepted: self.system.acceptance(&kind, Some(&request), None),
                kind,
                causes: vec![Vec::new()],
                request: Some(request),
                seed: 0,
                message: "found by an earlier test, and unchanged since".into(),
                run: None,
            });
        }
    }

    /// Repeats a race from the fault-free run with the observers.
    fn with_source(&self, plain: RunResult) -> RunResult {
        if self.options.is_real || self.options.shrink == 0 {
            return plain;
        }
        let run = &|it: &Recipe| self.in_lab(Mode::default(), |lab| repeat(lab, it));
        observe::best_run(self.system, plain, &[Observers::ALL], run)
    }

    fn add_race(&self, result: RunResult, results: &mut Results<'s>) {
        let Some(failure) = &result.failure else { return };
        let (system, kind) = (self.system, failure.kind(self.system));
        let accepted = accepted_race(system, failure);
        let is_shown_in_full =
            failure.fails_test(system) && (results.examples.is_empty() || self.options.keep_going);
        if accepted.is_none() && !is_shown_in_full {
            return results.races.push(result);
        }
        let (request, message) = (failure.race_at().map(String::from), result.redacted_message());
        let causes = vec![Vec::new()];
        results.findings.groups.push(Group {
            kind,
            causes,
            request,
            accepted,
            seed: 0,
            message,
            run: None,
        });
        if accepted.is_none() {
            let original_size = Size::of(system, &result);
            results.examples.push(Example {
                result,
                original_size,
                differs: false,
                others: Vec::new(),
            });
        }
    }
}
