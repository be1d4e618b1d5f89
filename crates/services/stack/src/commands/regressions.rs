//! Regression tests: the recipes in `system.regressions/`, which `sim` replays before its search.

use std::io::ErrorKind::{NotADirectory, NotFound};
use std::path::{Path, PathBuf};
use std::{fs, panic, thread};

use anyhow::{Context, Result};
use splitbrain_core::{SharedSort, Validity};
use splitbrain_runner::read_text;
use splitbrain_stack_model::config::{Accepted, System};
use splitbrain_stack_model::recipe::fault::Recipe;
use splitbrain_stack_model::recipe::pair::RaceRun;
use splitbrain_stack_run::run::{Halt, Mode, SetupResult};
use splitbrain_stack_run::runner::Runner;
use splitbrain_term::text::{plural, shown};

use crate::evidence::experiments::Lab;
use crate::evidence::findings::{accepted, accepted_race};
use crate::options::Options;
use crate::replay::saved_run::SavedRun;
use crate::replay::{repeat_saved, test_fix};
use crate::report::{Regression, RegressionStatus, Verdict};
use crate::search::culprits;

const EXTENSION: &str = "regressions";

#[derive(Default)]
pub(crate) struct Suite {
    tests: Vec<(PathBuf, SavedRun)>,
    /// The number of tests that the options leave out.
    skipped: u64,
}

pub(crate) struct Results<'a> {
    tests: Vec<Regression>,
    /// The verdict of the first test that failed.
    failure: Option<Verdict<'a>>,
    skipped: u64,
}

/// The directory with the tests for a `system.toml`.
pub(crate) fn directory(config: &Path) -> PathBuf {
    config.with_extension(EXTENSION)
}

/// The `system.toml` that a file is a regression test for, if it is one.
pub(crate) fn config_of(test: &Path) -> Option<PathBuf> {
    let directory = test.parent()?;
    (directory.extension()? == EXTENSION).then(|| directory.with_extension("toml"))
}

impl Suite {
    pub(crate) fn load(system: &System, options: &Options) -> Result<Self> {
        let (directory, mut suite) = (directory(&system.file), Self::default());
        let files = match fs::read_dir(&directory) {
            Err(why) if matches!(why.kind(), NotFound | NotADirectory) => return Ok(suite),
            entries => entries.and_then(|all| all.map(|it| Ok(it?.path())).collect()),
        };
        let mut files: Vec<PathBuf> =
            files.with_context(|| format!("failed to read {}", directory.display()))?;
        files.retain(|it| {
            it.extension().is_some_and(|it| it == "json") && !name(it).starts_with('.')
        });
        if !options.has_regression_tests() {
            return Ok(Self { skipped: files.len() as u64, ..suite });
        }
        files.shared_sort();
        for file in files {
            let mut saved = SavedRun::parse(&file, &read_text(&file)?)?;
            saved.recipe.file.clone_from(&system.file);
            // All tests share the setup of the search, and so its date.
            saved.recipe.date = None;
            suite.tests.push((file, saved));
        }
        Ok(suite)
    }

    /// `runner` has been set up. `progress` gets the names of the tests that are running.
    pub(crate) fn run<'a>(
        &self,
        runner: &Runner<'a>,
        setup: &SetupResult,
        threads: usize,
        progress: &dyn Fn(&str),
    ) -> Result<Results<'a>, Halt> {
        let mut results = Results { tests: Vec::new(), failure: None, skipped: self.skipped };

        let outcome = self.tests.chunks(threads.max(1)).try_for_each(|batch| {
            progress(&Vec::from_iter(batch.iter().map(|it| name(&it.0))).join(", "));
            let verdicts = thread::scope(|scope| {
                let jobs = batch.iter().map(|it| scope.spawn(|| run_one(runner, setup, &it.1)));
                let jobs = Vec::from_iter(jobs).into_iter();
                Vec::from_iter(
                    jobs.map(|it| it.join().unwrap_or_else(|it| panic::resume_unwind(it))),
                )
            });

            let mut outcome = Ok(());
            for ((file, saved), verdict) in batch.iter().zip(verdicts) {
                let added = verdict.map(|verdict| results.add(file, saved, verdict));
                outcome = outcome.and(added.map_err(|halt| in_test(file, halt)));
            }
            outcome
        });

        if let Err(halt) = outcome {
            let Some(failure) = &mut results.failure else { return Err(halt) };
            failure.warnings.push(early_end("the regression tests", halt));
        }
        Ok(results)
    }
}

fn name(file: &Path) -> String {
    shown(&file.file_stem().unwrap_or_default().to_string_lossy(), 80)
}

fn in_test(file: &Path, halt: Halt) -> Halt {
    let Halt::Error(why, logs) = halt else { return halt };
    Halt::Error(format!("in the regression test {}: {why}", name(file)), logs)
}

/// Once a test has failed, an error or Ctrl-C only adds this warning to its report.
fn early_end(work: &str, halt: Halt) -> (&'static str, String) {
    let why = match halt {
        Halt::Cancelled => return (Verdict::INTERRUPTED, format!("before {work} finished")),
        Halt::Error(why, _) => why,
        Halt::Failed(failure) => failure.finding.sentence,
    };
    ("remark", format!("{work} stopped early: {why}"))
}

/// The entry that accepts a verdict's failure.
fn acceptance<'a>(verdict: &Verdict<'a>) -> Option<&'a Accepted> {
    let (system, (result, failure)) = (verdict.system, verdict.failure()?);
    match failure.race {
        Some(_) => accepted_race(system, failure),
        None => accepted(system, &failure.kind(system), &culprits(system, result)),
    }
}

/// An accepted finding may hide the one that the test is about, so this looks past it.
fn run_one<'a>(
    runner: &Runner<'a>,
    setup: &SetupResult,
    saved: &SavedRun,
) -> Result<Verdict<'a>, Halt> {
    let execute = &|it: &Recipe, experiment| {
        runner.run(it, Mode { experiment, ..Mode::default() }, &|| false)
    };
    let lab = Lab { system: runner.system, is_real: false, execute };
    let test = |it: &Recipe| test_fix(runner.system, lab, setup, saved, repeat_saved(lab, it)?);
    let (mut recipe, mut verdict) = (saved.recipe.clone(), test(&saved.recipe)?);
    while let Some((_, failure)) = acceptance(&verdict).and(verdict.failure())
        && recipe.races == RaceRun::None
        && recipe.muted.insert(failure.kind(runner.system))
    {
        let next = test(&recipe)?;
        if next.failure().is_some() {
            verdict = next;
        }
    }
    Ok(verdict)
}

impl<'a> Results<'a> {
    /// Adds the results to the verdict of `search`, which a failed test usually makes unnecessary.
    pub(crate) fn followed_by(
        self,
        keeps_going: bool,
        search: impl FnOnce() -> Result<Verdict<'a>, Halt>,
    ) -> Result<Verdict<'a>, Halt> {
        let mut verdict = match self.failure {
            None => search()?,
            Some(failure) if !keeps_going => failure,
            Some(mut failure) => match search() {
                Ok(searched) if searched.failure().is_some() => searched,
                Err(halt) => {
                    failure.warnings.push(early_end("the search", halt));
                    failure
                }
                Ok(searched) => {
                    (failure.races, failure.runs) = (searched.races, searched.runs);
                    failure.not_tested = searched.not_tested;
                    failure.warnings.retain(|it| !searched.warnings.contains(it));
                    failure.warnings.extend(searched.warnings);
                    failure
                }
            },
        };
        verdict.set_regressions(self.tests);
        if self.skipped > 0 {
            let tests = plural(self.skipped, "regression test");
            verdict.not_tested.push(format!("{tests}, which only a full 'splitbrain sim' runs"));
        }
        Ok(verdict)
    }

    fn add(&mut self, file: &Path, saved: &SavedRun, mut verdict: Verdict<'a>) {
        let failure = verdict.failure();
        let (status, message) = match failure {
            Some((_, failure)) => match acceptance(&verdict) {
                Some(entry) => (RegressionStatus::Accepted, entry.reason.clone()),
                None => (RegressionStatus::Failed, failure.finding.sentence.clone()),
            },
            None => match &verdict.stale {
                Some(why) => (RegressionStatus::Stale, why.clone()),
                None if verdict.validity() == Validity::Valid => {
                    (RegressionStatus::Passed, String::new())
                }
                None => (RegressionStatus::Inconclusive, verdict.obligations.reasons().join("; ")),
            },
        };
        let (name, file) = (name(file), file.display().to_string());
        let finding = failure.map(|it| it.1.id().into());
        let saved_by = saved.recipe.saved_by.other_program();
        self.tests.push(Regression { name, file, status, finding, message, saved_by });
        if status == RegressionStatus::Failed {
            // Unlike in `replay`, this very run is saved.
            verdict.result.iter_mut().for_each(|it| it.record.hides_steps = false);
            self.failure.get_or_insert(verdict);
        }
    }
}
