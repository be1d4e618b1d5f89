//! The stages that inject faults: the search, and the faults that are then repeated on their own.

use std::cell::Cell;
use std::sync::atomic::{AtomicBool, Ordering::Relaxed};

use splitbrain_stack_model::config::System;
use splitbrain_stack_model::recipe::fault::{Fault, Recipe};
use splitbrain_stack_run::run::{Halt, Mode, RunResult, Warning};

use super::{Execute, Pipeline, Progress, Results};
use crate::evidence::experiments::{Lab, cluster};
use crate::options::{Clock, Options};
use crate::search::{Runs, Search, Sweep};

/// How the search for failures has ended.
pub(super) enum SearchEnd {
    /// It used up its runs or its time. The last run is missing if it was abandoned.
    Finished { last_run: Option<Box<RunResult>> },
    /// A failure has ended the test.
    Failed,
}

impl<'s> Pipeline<'_, 's> {
    /// Lists the faults to try, which aim at the calls of the fault-free run.
    pub(super) fn plan_faults<'a>(
        &'a self,
        baseline: &RunResult,
        fixed: Vec<Vec<Fault>>,
        results: &mut Results<'s>,
    ) -> Result<Sweep<'a>, Halt> {
        for (warning, text) in &baseline.warnings {
            if matches!(warning, Warning::Bypassed(_)) {
                (self.progress)(Progress::Warning(text));
            }
        }
        let cluster =
            self.in_lab(Mode::default(), |lab| cluster::survey(lab, self.options, baseline))?;
        let known = results.reuse.known_points();
        let sweep = Sweep::new(self.system, self.options, baseline.clone(), fixed, cluster, known);
        results.reuse.keep_points(sweep.known_points(false));
        Ok(sweep)
    }

    /// Tries the planned faults. With `--keep-going`, it resumes after each failure.
    pub(super) fn inject_faults(
        &self,
        search: &mut Search<'_, '_>,
        has_verdict: &AtomicBool,
        results: &mut Results<'s>,
    ) -> Result<SearchEnd, Halt> {
        (self.progress)(Progress::Faults { has_races: !results.races.is_empty() });
        results.summary.add_reused_faults(&search.sweep);
        loop {
            let failed = match self.run_seeds(search, has_verdict, results)? {
                Some(run) if run.failure.is_some() => run,
                last_run => return Ok(SearchEnd::Finished { last_run: last_run.map(Box::new) }),
            };
            let recipe = failed.recipe.clone();
            let should_continue = self.add_failures(failed, results)?;
            if !should_continue || (self.clock)() > Clock::Running {
                return Ok(SearchEnd::Failed);
            }
            // The recipe may hide another failure behind the one that is now known.
            if results.findings.avoid(&recipe) != recipe {
                search.sweep.retry(recipe);
            }
        }
    }

    /// Returns the first run that fails, or else the last one, unless that was abandoned.
    fn run_seeds(
        &self,
        search: &mut Search<'_, '_>,
        has_verdict: &AtomicBool,
        results: &mut Results<'s>,
    ) -> Result<Option<RunResult>, Halt> {
        let Self { system, options, clock, progress, .. } = *self;
        let Results { summary, findings, examples, samples, follow_ups, doubtful, .. } = results;
        has_verdict.store(!examples.is_empty(), Relaxed);
        let last = search.run(&|recipe| findings.avoid(recipe), &mut |sweep, result| {
            summary.set_coverage(sweep);
            samples.add(system, result);
            follow_ups.add(system, result);
            if summary.add(result) && result.failure.is_none() {
                *doubtful = Some(result.clone());
            }
            progress(Progress::Runs {
                runs: summary.runs(),
                coverage: summary.coverage,
                findings: examples.len(),
                faults_left: sweep.faults_left(),
                points: &|| sweep.point_keys(),
            });
            has_verdict.store(!examples.is_empty() || summary.would_pass(options), Relaxed);
        });
        let has_no_failure = matches!(last, Ok(None | Some(RunResult { failure: None, .. })));
        if clock() == Clock::Interrupted && has_no_failure {
            return Err(Halt::Cancelled);
        }
        if matches!(last, Err(Halt::Cancelled)) && clock() == Clock::Expired {
            summary.skipped.push("the runs that were still in progress");
            return Ok(None);
        }
        last
    }

    /// Repeats some faults on their own.
    pub(super) fn follow_up(
        &self,
        runs: &mut Runs<'_, '_>,
        has_verdict: &AtomicBool,
        results: &mut Results<'s>,
    ) -> Result<(), Halt> {
        let Self { options, clock, .. } = *self;
        let planned = std::mem::take(&mut results.follow_ups).recipes(clock() > Clock::Running);
        let planned = Vec::from_iter(planned);
        for position in 0..planned.len() {
            let would_pass = results.summary.would_pass(options);
            has_verdict.store(!results.examples.is_empty() || would_pass, Relaxed);
            // A finding changes the remaining recipes.
            let ahead = planned[position..].iter().take(options.threads.max(1));
            let ahead = Vec::from_iter(ahead.map(|recipe| results.findings.avoid(recipe)));
            for recipe in ahead.iter().filter(|recipe| !recipe.faults.is_empty()) {
                runs.require(recipe);
            }
            if ahead[0].faults.is_empty() {
                continue;
            }
            let result = match runs.take(&ahead[0]).unwrap_or(Err(Halt::Cancelled)) {
                Err(Halt::Cancelled) if clock() == Clock::Expired => {
                    results.summary.skipped.push("some faults on their own");
                    break;
                }
                result => result?,
            };
            results.summary.add_evidence(&result);
            if !self.add_failures(result, results)? {
                break;
            }
        }
        Ok(())
    }
}

/// Runs a recipe and its experiments. Those investigate a possible finding, so `is_late` only
/// cancels the recipe's own run.
pub(super) fn run_until_late(
    system: &System,
    options: &Options,
    execute: &Execute<'_>,
    recipe: &Recipe,
    is_obsolete: &dyn Fn() -> bool,
    is_late: &dyn Fn() -> bool,
) -> Result<RunResult, Halt> {
    let is_first = Cell::new(true);
    let execute = &|it: &Recipe, experiment| {
        let (mode, is_first) = (Mode { experiment, ..Mode::default() }, is_first.take());
        execute(it, mode, &|| is_obsolete() || is_first && is_late())
    };
    Lab { system, is_real: options.is_real, execute }.run(recipe)
}
