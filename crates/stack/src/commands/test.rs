//! The commands for a `system.toml`: `sim` and `chaos`.

use std::path::{Path, PathBuf};
use std::sync::atomic::{AtomicBool, Ordering::Relaxed};
use std::time::Instant;

use anyhow::{Result, bail};
use serde_json::json;
use splitbrain_lab::Session;
use splitbrain_stack_model::config::{self, System};
use splitbrain_stack_model::recipe::fault::Recipe;
use splitbrain_stack_model::recipe::observers::Observers;
use splitbrain_stack_model::recipe::pair::RaceRun;
use splitbrain_stack_run::output::{
    is_github_actions, write_err, write_json_out, write_out, write_workflow_commands,
};
use splitbrain_stack_run::record::logs::LogFiles;
use splitbrain_stack_run::run::{Halt, SetupResult};
use splitbrain_stack_run::runner::{NoSimulation, Runner};

use crate::commands::progress::StatusLine;
use crate::commands::regressions::Suite;
use crate::options::{Clock, Options};
use crate::pipeline::Pipeline;
use crate::report::{self, COLUMNS, Junit, Screen, Summary, Verdict, run_number};

pub fn test(options: &Options, stop: &AtomicBool) -> Result<u8> {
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
    run_test(options, stop).inspect_err(|why| _ = report(&format!("{why:#}")))
}

fn run_test(options: &Options, stop: &AtomicBool) -> Result<u8> {
    let (begin, session) = (Instant::now(), Session::here(options.json));
    let mut system = config::read(&options.file)?;
    system.longest_fault *= u64::from(options.stretch);
    system.recovery =
        options.recovery.map_or(Ok(system.recovery), |it| it.as_nanos().try_into())?;
    let fixed = options.fixed_faults(&system)?;
    let suite = Suite::load(&system, options)?;
    let (mut runner, mut setup_logs) = (new_runner(&system, options, stop)?, LogFiles::new());
    let status = StatusLine::new(options, session.progress);
    status.set("  running the setup");
    let setup = status.during(&0.into(), &0.into(), || runner.set_up());
    let verdict = setup.and_then(|setup| {
        setup_logs.clone_from(&setup.logs);
        let before = Instant::now();
        let progress = &|names: &str| status.set(&format!("  running regression tests: {names}"));
        let regressions = status.during(&0.into(), &0.into(), || {
            suite.run((&runner, &setup), options.threads, stop, progress)
        })?;
        // The time limit and the progress are about the search.
        let begin = begin + before.elapsed();
        [&runner.faults, &runner.trials].iter().for_each(|it| it.store(0, Relaxed));
        let pipeline = Pipeline {
            system: &system,
            options,
            execute: &|recipe, mode, is_obsolete| {
                let limit = options.time_for_races().filter(|_| recipe.races == RaceRun::AllPairs);
                let start = Instant::now();
                let observers = if options.observes { Observers::ALL } else { recipe.observers };
                runner.run(&Recipe { observers, ..recipe.clone() }, mode, &|| {
                    is_obsolete() || limit.is_some_and(|it| start.elapsed() >= it)
                })
            },
            clock: &|| {
                if stop.load(Relaxed) { Clock::Interrupted } else { options.clock(begin.elapsed()) }
            },
            progress: &|it| status.update(&it, runner.faults.load(Relaxed)),
        };
        regressions.followed_by(options.keep_going, || {
            status.set("  running once without faults");
            status.during(&runner.faults, &runner.trials, || pipeline.test(fixed, &setup))
        })
    });
    status.set("");
    let mut verdict = verdict.or_else(|halt| halted(halt, &system, &session))?;
    verdict.time = begin.elapsed();
    let run = save_all(&mut verdict, &setup_logs, &session);
    let status = print(&verdict, run.as_deref(), &session)?;
    if let Some(path) = &options.junit {
        Junit::of_verdict(&verdict, run.as_deref().and_then(run_number)).save(path)?;
    }
    Ok(status)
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

/// Saves a run for each finding, and returns the directory of the first.
fn save_all(
    verdict: &mut Verdict<'_>,
    setup_logs: &LogFiles,
    session: &Session,
) -> Option<PathBuf> {
    // The run that is saved last is the one that `view` opens.
    for (race, run) in verdict.races.iter_mut().rev() {
        race.time = verdict.time;
        *run = save(race, setup_logs, session);
    }
    let (mut others, races) = (verdict.others.take(), std::mem::take(&mut verdict.races));
    let mut runs = vec![save(verdict, setup_logs, session)];
    for other in others.iter_mut().flatten() {
        other.time = verdict.time;
        runs.push(save(other, setup_logs, session));
    }
    (verdict.others, verdict.races) = (others, races);
    let groups = verdict.findings.groups.iter_mut().filter(|it| it.accepted.is_none());
    groups.zip(&runs).for_each(|(group, run)| group.run.clone_from(run));
    runs.swap_remove(0)
}

/// Saves the verdict's run, and returns its directory.
pub fn save(verdict: &Verdict<'_>, setup_logs: &LogFiles, session: &Session) -> Option<PathBuf> {
    let result = verdict.result.as_ref()?;
    let name = verdict.system.directory.file_name().unwrap_or_default().to_string_lossy();
    let setup_logs = setup_logs.iter().map(|(name, text)| (format!("{name}.setup"), text.clone()));
    report::new_run(&session.runs, &name, |directory| {
        report::save(directory, verdict, result)?;
        report::save_logs(&directory.join("logs"), &setup_logs.collect())
    })
}

/// The width of the terminal, or `COLUMNS` if that is set.
pub(crate) fn terminal_width() -> Option<usize> {
    let width = std::env::var("COLUMNS").ok().and_then(|it| it.parse().ok());
    let width = width.or_else(|| Some(console::Term::stdout().size_checked()?.1))?;
    Some(usize::from(width).clamp(60, 400))
}

pub(crate) fn print(verdict: &Verdict<'_>, run: Option<&Path>, session: &Session) -> Result<u8> {
    let columns = terminal_width().unwrap_or(COLUMNS);
    let screen =
        Screen { verdict, run: run.and_then(run_number), style: session.style, columns }.text();
    if session.json {
        let mut json = verdict.json();
        json["story"] = report::timeline_lines(verdict).into();
        json["run"] = run.map(|it| it.display().to_string()).into();
        json["without_faults"] = verdict.costs.clone();
        write_err(&screen)?;
        write_json_out(&format!("{json:#}"))?;
    } else {
        write_out(&screen)?;
        if is_github_actions()
            && let Some(workspace) = std::env::var_os("GITHUB_WORKSPACE")
        {
            write_workflow_commands(&report::annotations(verdict, workspace.as_ref()))?;
        }
    }
    Ok(verdict.validity().exit_status())
}
