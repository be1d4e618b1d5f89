//! A whole test, from the fault-free run to the verdict. Nothing here performs I/O.
//!
//! No faults are injected into a system that doesn't work without them. The shrinker doesn't
//! wait for late work, so its result is confirmed by a run that does.
//!
//! A time limit never cuts short the work on a finding, or a run that the test needs to pass.

mod decision;
mod failures;
mod faults;
mod first_run;
mod races;
mod shrinking;
mod suggestions;
#[cfg(test)]
mod tests;
mod trials;

use std::sync::atomic::{AtomicBool, Ordering::Relaxed};

use splitbrain_core::Validity;
use splitbrain_stack_model::config::System;
use splitbrain_stack_model::recipe::fault::{Fault, Recipe};
use splitbrain_stack_model::recipe::pair::Suspect;
use splitbrain_stack_run::run::{Halt, Mode, Monitor, RunResult, SetupResult, SlowRequest};

use crate::changes::Reuse;
use crate::evidence::experiments::{FollowUps, Lab};
use crate::evidence::findings::Findings;
use crate::evidence::obligations::Injections;
use crate::jobs::Jobs;
use crate::options::{Clock, Options};
use crate::report::{Example, Summary, Verdict};
use crate::search::{Coverage, Runs, Search};
use crate::suggest::Samples;
use faults::SearchEnd;

type Execute<'a> = dyn Fn(&Recipe, Mode, &dyn Monitor) -> Result<RunResult, Halt> + Sync + 'a;

pub(crate) enum Progress<'a> {
    /// The number of finished runs, and an estimate of the faults in the others.
    Runs {
        runs: u64,
        coverage: Coverage,
        findings: usize,
        faults_left: u64,
        /// Lists the key of each fault point, and whether it is covered.
        points: &'a dyn Fn() -> Vec<(String, bool)>,
    },
    /// A finding that has not been shrunk yet.
    Found {
        id: &'a str,
        seed: u64,
        message: &'a str,
    },
    /// The redacted timeline of the first failure, which is about to be shrunk.
    Timeline(&'a [String]),
    /// The finding, and the number of the shrinker's run.
    Shrinking(&'a str, u32),
    /// The race trials are running. The number of pairs is not known at first.
    Races {
        pairs_left: Option<usize>,
        trials: u64,
        unconfirmed: usize,
        confirmed: usize,
    },
    /// A trial has shown a race, which a fresh run is about to confirm.
    RaceSeen(&'a RunResult),
    RaceConfirmed(&'a RunResult),
    RaceDismissed(&'a Suspect),
    Slow(&'a SlowRequest),
    /// The faults come next, even if races have been found.
    Faults {
        has_races: bool,
    },
    Suggesting,
    /// A warning that cannot wait for the verdict.
    Warning(&'a str),
}

pub(crate) struct Pipeline<'a, 's> {
    pub(crate) system: &'s System,
    pub(crate) options: &'a Options,
    pub(crate) execute: &'a Execute<'a>,
    pub(crate) clock: &'a (dyn Fn() -> Clock + Sync),
    pub(crate) progress: &'a dyn Fn(Progress<'_>),
}

/// What a test has found so far.
struct Results<'s> {
    summary: Summary<'s>,
    findings: Findings<'s>,
    /// The smallest run for each group that fails the test.
    examples: Vec<Example>,
    /// The runs of the races that are not among the examples.
    races: Vec<RunResult>,
    samples: Samples,
    follow_ups: FollowUps,
    /// The first run that made the test inconclusive.
    doubtful: Option<RunResult>,
    reuse: Reuse,
}

impl<'s> Results<'s> {
    fn new(system: &'s System, options: &Options, setup: &SetupResult, reuse: Reuse) -> Self {
        let mut summary = Summary::new(system, options.is_real, setup);
        summary.injections = Injections::new(options.injected.len());
        Self {
            summary,
            findings: Findings::default(),
            examples: Vec::new(),
            races: Vec::new(),
            samples: Samples::default(),
            follow_ups: FollowUps::default(),
            doubtful: None,
            reuse,
        }
    }
}

impl<'s> Pipeline<'_, 's> {
    /// `fixed` are the scenarios that the user asked for.
    pub(crate) fn test(
        &self,
        fixed: Vec<Vec<Fault>>,
        setup: &SetupResult,
    ) -> Result<Verdict<'s>, Halt> {
        self.test_changes(fixed, setup, &mut Reuse::default())
    }

    /// Skips what `reuse` vouches for, and adds the new results to it.
    pub(crate) fn test_changes(
        &self,
        fixed: Vec<Vec<Fault>>,
        setup: &SetupResult,
        reuse: &mut Reuse,
    ) -> Result<Verdict<'s>, Halt> {
        let Self { system, options, execute, clock, .. } = *self;
        let has_verdict = AtomicBool::new(false);
        let is_late = || has_verdict.load(Relaxed) && clock() == Clock::Expired;
        let is_out_of_time = || clock() > Clock::Running;
        let run_faults = |recipe: &Recipe, is_obsolete: &dyn Fn() -> bool| {
            faults::run_until_late(system, options, execute, recipe, is_obsolete, &is_late)
        };

        // Gather evidence. What has been found is kept, even if a stage stops early.
        let mut results = Results::new(system, options, setup, std::mem::take(reuse));
        let ending = Jobs::with(options.threads, |jobs| {
            let runs = Runs::new(jobs, &run_faults, &is_out_of_time);
            self.run_stages(fixed, jobs, runs, &has_verdict, &mut results)
        });

        // Weigh it.
        let samples = std::mem::take(&mut results.samples);
        *reuse = std::mem::take(&mut results.reuse);
        let mut verdict = self.decide(results, ending)?;

        // A pass is only as strong as the checks, so look for more of them.
        if verdict.validity() == Validity::Valid {
            self.suggest(&samples, &mut verdict);
        }
        Ok(verdict)
    }

    /// Returns the last run, unless a failure has ended the test.
    fn run_stages<'env>(
        &'env self,
        fixed: Vec<Vec<Fault>>,
        jobs: &Jobs<'env>,
        runs: Runs<'_, 'env>,
        has_verdict: &AtomicBool,
        results: &mut Results<'s>,
    ) -> Result<Option<RunResult>, Halt> {
        // Run the system without faults, and see whether its calls have changed.
        let Some(baseline) = self.baseline(results)? else { return Ok(None) };
        results.reuse.compare_calls(self.system, &baseline);

        // Plan faults at those calls. Seed 0 is the fault-free run.
        let wants_faults = self.options.budget.seeds != (0..1) && !results.summary.should_stop();
        let sweep =
            wants_faults.then(|| self.plan_faults(&baseline, fixed, results)).transpose()?;
        let mut search = sweep.map(|sweep| Search { sweep, runs, threads: self.options.threads });

        // Send pairs of its requests at the same time. Spare threads get started on the faults.
        let should_continue = self.find_races(&baseline, jobs, search.as_mut(), results)?;
        if !should_continue {
            return Ok(None);
        }
        let Some(mut search) = search else { return Ok(Some(baseline)) };

        // Inject the faults.
        let end = self.inject_faults(&mut search, has_verdict, results)?;
        let SearchEnd::Finished { last_run } = end else { return Ok(None) };

        let is_cut_short = self.options.budget.is_default && (self.clock)() > Clock::Running;
        results.summary.skipped.extend(is_cut_short.then_some("further runs with faults"));

        // Repeat some of those faults on their own.
        self.follow_up(&mut search.runs, has_verdict, results)?;
        let has_passed = results.examples.is_empty() && results.summary.would_pass(self.options);
        results.reuse.keep_points(search.sweep.known_points(has_passed && !is_cut_short));
        Ok(Some(last_run.map_or(baseline, |run| *run)))
    }

    fn run(&self, recipe: &Recipe) -> Result<RunResult, Halt> {
        self.in_lab(Mode::default(), |lab| lab.run(recipe))
    }

    fn in_lab<T>(&self, mode: Mode, work: impl FnOnce(Lab<'_>) -> T) -> T {
        let execute =
            &|it: &Recipe, experiment| (self.execute)(it, Mode { experiment, ..mode }, &|| false);
        work(Lab { system: self.system, is_real: self.options.is_real, execute })
    }
}
