//! The commands for a `system.toml`: `sim` and `chaos`.

use std::cell::OnceCell;
use std::path::PathBuf;
use std::sync::LazyLock;
use std::sync::atomic::{AtomicBool, Ordering::Relaxed};
use std::time::{Duration, Instant};

use anyhow::{Result, bail};
use serde_json::json;
use splitbrain_core::Validity;
use splitbrain_runner::outputs::{self, Kind};
use splitbrain_search::{Session, runs};
use splitbrain_stack_model::config::{self, System};
use splitbrain_stack_model::recipe::fault::{Fault, Recipe};
use splitbrain_stack_model::recipe::observers::Observers;
use splitbrain_stack_run::output::{write_err, write_json_out};
use splitbrain_stack_run::record::logs::LogFiles;
use splitbrain_stack_run::run::{Halt, Mode, Monitor, RunResult, SetupResult, TrialNews};
use splitbrain_stack_run::runner::{NoSimulation, Runner};

use crate::changes::Changes;
use crate::commands::early_reports::EarlyReports;
use crate::commands::progress::StatusLine;
use crate::commands::regressions::Suite;
use crate::commands::verdicts::{print, save, save_in};
use crate::options::{Clock, Options};
use crate::pipeline::Pipeline;
use crate::report::{self, Junit, Summary, Verdict, run_number};

/// Gives a shard of the race trials its share of the time that they have left.
struct TimedShard<'a> {
    monitor: &'a dyn Monitor,
    position: usize,
    threads: usize,
    deadline: Instant,
    /// When it had its plan, and how long it may take from then on.
    share: OnceCell<(Instant, Duration)>,
}

impl Monitor for TimedShard<'_> {
    fn is_cancelled(&self) -> bool {
        self.monitor.is_cancelled()
    }

    fn on_trials(&self, news: TrialNews) {
        if let TrialNews::Planned(shards) = &news {
            let turns = shards.len().saturating_sub(self.position).div_ceil(self.threads.max(1));
            let left = self.deadline.saturating_duration_since(Instant::now());
            _ = self.share.set((Instant::now(), left / u32::try_from(turns).unwrap_or(1).max(1)));
        }
        self.monitor.on_trials(news);
    }

    fn time_used(&self) -> u128 {
        let Some((begin, share)) = self.share.get() else { return 0 };
        (100 * begin.elapsed().as_millis()).checked_div(share.as_millis()).unwrap_or(100)
    }
}

pub fn test(options: &Options, stop: &AtomicBool) -> Result<u8> {
    with_junit(options, || run_test(options, stop))
}

/// Makes sure that there is a JUnit report, even if `test` ends without a verdict.
pub fn with_junit(options: &Options, test: impl FnOnce() -> Result<u8>) -> Result<u8> {
    if let Some(path) = &options.junit {
        outputs::check(path, &[&options.file], Some(Kind::Junit))?;
    }

    let report = |error: &str| {
        options.junit.iter().try_for_each(|path| Junit::of_error(&options.file, error).save(path))
    };
    // An earlier report must not survive, even if this process is killed. A pipe gets only one.
    if options
        .junit
        .as_ref()
        .is_some_and(|it| !it.is_symlink() && (it.is_file() || it.is_dir() || !it.exists()))
    {
        report("the test did not finish")?;
    }
    test().inspect_err(|why| _ = report(&format!("{why:#}")))
}

fn run_test(options: &Options, stop: &AtomicBool) -> Result<u8> {
    let (begin, session) = (Instant::now(), Session::here(options.json));
    let status = StatusLine::new(options, session.progress);
    status.set("getting the programs ready");
    let system = status.during(&0.into(), || read_system(options))?;
    let fixed = options.fixed_faults(&system)?;
    let suite = Suite::load(&system, options)?;
    let (mut runner, mut setup_logs) = (new_runner(&system, options, stop)?, LogFiles::new());
    let early = EarlyReports::new(&system, &session, &status);
    status.set("running the setup");
    let setup = status.during(&0.into(), || runner.set_up());
    let verdict = setup.and_then(|setup| {
        setup_logs.clone_from(&setup.logs);
        if options.only_changes {
            runner.watch_files();
        }
        let before = Instant::now();
        let progress = &|names: &str| status.set(&format!("running regression tests: {names}"));
        let regressions =
            status.during(&0.into(), || suite.run(&runner, &setup, options.threads, progress))?;
        // The time limit and the progress are about the search.
        let begin =
            if options.budget.is_default { Instant::now() } else { begin + before.elapsed() };
        status.set_deadline(options.time_limit().map(|limit| begin + limit));
        runner.faults.store(0, Relaxed);
        let races_end = &LazyLock::new(|| races_end(options, begin));
        let pipeline = Pipeline {
            system: &system,
            options,
            execute: &|recipe, mode, monitor| {
                execute(&runner, options, &|| **races_end, recipe, mode, monitor)
            },
            clock: &|| {
                if stop.load(Relaxed) { Clock::Interrupted } else { options.clock(begin.elapsed()) }
            },
            progress: &|progress| {
                early.update(&progress, &setup.logs);
                status.update(&progress, runner.faults.load(Relaxed));
            },
        };
        regressions.followed_by(options.keep_going, || {
            status.set("running once without faults");
            status.during(&runner.faults, || match options.only_changes {
                true => test_changes(&pipeline, &runner, &fixed, &setup, &status),
                false => pipeline.test(fixed, &setup),
            })
        })
    });
    let verdict = verdict.or_else(|halt| halted(halt, &system, &session));
    let mut verdict = verdict.or_else(|error| unless_simulation_differs(error, &system))?;
    (verdict.time, verdict.is_brief) = (begin.elapsed(), !options.is_verbose);
    let reminder = early.reminder().filter(|_| stop.load(std::sync::atomic::Ordering::Relaxed));
    verdict.warnings.extend(reminder.map(|text| (Verdict::INTERRUPTED, text)));
    let run = save_all(&mut verdict, &early, &setup_logs, &session);
    let status = print(&verdict, run.as_deref(), &session)?;
    if let Some(path) = &options.junit {
        Junit::of_verdict(&verdict, run.as_deref().and_then(run_number)).save(path)?;
    }
    Ok(status)
}

fn read_system(options: &Options) -> Result<System> {
    let mut system = config::read(&options.file)?;
    system.longest_fault *= u64::from(options.stretch);
    system.recovery =
        options.recovery.map_or(Ok(system.recovery), |it| it.as_nanos().try_into())?;
    Ok(system)
}

/// When trials that start now must end.
fn races_end(options: &Options, begin: Instant) -> Option<Instant> {
    Some(Instant::now() + options.time_for_races(begin.elapsed())?)
}

/// Runs a recipe with the observers and the time limit that the options ask for.
fn execute(
    runner: &Runner<'_>,
    options: &Options,
    races_end: &dyn Fn() -> Option<Instant>,
    recipe: &Recipe,
    mode: Mode,
    monitor: &dyn Monitor,
) -> Result<RunResult, Halt> {
    let observers = if options.observes { Observers::ALL } else { recipe.observers };
    let recipe = Recipe { observers, ..recipe.clone() };
    let timed = recipe.selection.shard.and_then(|position| Some((position, races_end()?)));
    let Some((position, deadline)) = timed else { return runner.run(&recipe, mode, monitor) };

    let (threads, share) = (options.threads, OnceCell::new());
    runner.run(&recipe, mode, &TimedShard { monitor, position, threads, deadline, share })
}

/// Tests what has changed since the last such test, and keeps the results for the next one.
fn test_changes<'s>(
    pipeline: &Pipeline<'_, 's>,
    runner: &Runner<'_>,
    fixed: &[Vec<Fault>],
    setup: &SetupResult,
    status: &StatusLine<'_>,
) -> Result<Verdict<'s>, Halt> {
    let mut changes = Changes::find(runner, pipeline.options, setup);
    let mut verdict = pipeline.test_changes(fixed.to_vec(), setup, &mut changes.reuse)?;
    // The skipped runs may have been the only evidence for something, such as a stub's use.
    let is_running = (pipeline.clock)() == Clock::Running;
    if verdict.validity() == Validity::Unknown && !verdict.reused.is_empty() && is_running {
        changes.reuse.discard("the test was inconclusive without the skipped runs".into());
        verdict = pipeline.test_changes(fixed.to_vec(), setup, &mut changes.reuse)?;
    }
    (verdict.reused.changed, verdict.reused.reason) = changes.reuse.explain();
    if verdict.validity() != Validity::Invalid {
        verdict.rows.push(("reused", verdict.reused.describe()));
    } else if !verdict.reused.is_empty() {
        verdict.warnings.push(("remark", format!("reused {}", verdict.reused.describe())));
    }
    if (pipeline.clock)() != Clock::Interrupted {
        status.set("saving the results for the next --changed");
        if let Err(why) = changes.save(runner) {
            verdict
                .warnings
                .push(("remark", format!("the next --changed cannot reuse this test: {why}")));
        }
    }
    Ok(verdict)
}

/// With `--json`, this also tells the calling program if simulation is unavailable.
pub(crate) fn new_runner<'a>(
    system: &'a System,
    options: &Options,
    stop: &'a AtomicBool,
) -> Result<Runner<'a>> {
    let runner = Runner::new(system, options.is_real, stop);
    if options.json && runner.as_ref().is_err_and(anyhow::Error::is::<NoSimulation>) {
        write_json_out(&format!("{:#}", json!({ "simulation": false })))?;
    }
    runner
}

/// The verdict after Ctrl-C. Any other halt is an error, and its logs are saved.
pub fn halted<'a>(halt: Halt, system: &'a System, session: &Session) -> Result<Verdict<'a>> {
    match halt {
        Halt::Cancelled => Ok(Summary::new(system, false, &SetupResult::default()).interrupted()),
        Halt::Failed(failure) => bail!(failure.finding.sentence),
        Halt::Error(why, logs) => {
            let directory = session.runs.with_file_name("logs");
            if logs.is_empty() || report::save_logs(&directory, &logs).is_err() {
                bail!(why);
            }
            bail!("{why}\n  The full logs are in {}", directory.display())
        }
    }
}

/// A program may only fail to start because one of its keys is not simulated. The test is then
/// inconclusive, and the user's files are not to blame.
fn unless_simulation_differs(error: anyhow::Error, system: &System) -> Result<Verdict<'_>> {
    let message = format!("{error:#}");
    if !system.differences.note().is_some_and(|note| message.contains(&note)) {
        return Err(error);
    }

    write_err(&format!("error: {message}\n"))?;
    Ok(Verdict::of_differences(system, message.lines().next().unwrap_or_default()))
}

/// Saves a run for each finding, and returns the directory of the first.
fn save_all(
    verdict: &mut Verdict<'_>,
    early: &EarlyReports<'_>,
    setup_logs: &LogFiles,
    session: &Session,
) -> Option<PathBuf> {
    let time = verdict.time;
    let update =
        |verdict: &Verdict<'_>| save_in(early.directory_of(verdict), verdict, setup_logs, session);
    // `replay` and `view` open the newest run, so the one that the report leads with must be that.
    let save_last = |verdict: &Verdict<'_>| {
        let newest = runs::find(&session.runs, runs::LATEST).ok();
        let directory = early.directory_of(verdict).and_then(|_| update(verdict));
        directory
            .filter(|it| Some(it) == newest.as_ref())
            .or_else(|| save(verdict, setup_logs, session))
    };
    let has_own_run = verdict.result.is_some();
    for (position, (race, run)) in verdict.races.iter_mut().enumerate().rev() {
        race.time = time;
        *run = if position == 0 && !has_own_run { save_last(race) } else { update(race) };
    }
    let (mut others, races) = (verdict.others.take(), std::mem::take(&mut verdict.races));
    let has_others = others.as_ref().is_some_and(|all| !all.is_empty());
    let mut runs = vec![if has_others { update(verdict) } else { save_last(verdict) }];
    for other in others.iter_mut().flatten() {
        other.time = time;
        runs.push(update(other));
    }
    (verdict.others, verdict.races) = (others, races);
    let groups = verdict.findings.groups.iter_mut().filter(|it| it.accepted.is_none());
    groups.zip(&runs).for_each(|(group, run)| group.run.clone_from(run));
    runs.swap_remove(0)
}
