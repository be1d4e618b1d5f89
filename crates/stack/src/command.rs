//! The commands for a `system.toml`: `sim`, `chaos` and `replay`.

use std::fs;
use std::path::{Path, PathBuf};
use std::sync::atomic::{AtomicBool, Ordering::Relaxed};
use std::time::Instant;

use anyhow::{Context, Result, bail, ensure};
use serde_json::json;
use splitbrain_check::show::visible::shown;
use splitbrain_core::Validity;

use splitbrain_lab::{Session, runs, write_err, write_out};
use splitbrain_runner::read_text;

use crate::config::{self, System};
use crate::fault::{Fault, Recipe};
use crate::logs::LogFiles;
use crate::options::Options;
use crate::pipeline::Pipeline;
use crate::progress::StatusLine;
use crate::report::{self, COLUMNS, Junit, RECIPE, STORY, Screen, Summary, Verdict, run_number};
use crate::run::{Halt, Mode};
use crate::runner::{NoSimulation, Runner};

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
    let (mut runner, mut setup_logs) = (new_runner(&system, options, stop)?, LogFiles::new());
    let status = StatusLine::new(options, session.progress);
    status.set("  running the setup");
    let verdict = runner.set_up().and_then(|setup| {
        setup_logs = setup.logs;
        status.set("  running once without faults");
        let pipeline = Pipeline {
            system: &system,
            options,
            execute: &|recipe, mode, is_obsolete| runner.run(recipe, mode, is_obsolete),
            is_out_of_time: &|| options.budget.time.is_some_and(|it| begin.elapsed() >= it),
            progress: &|it| status.update(&it, runner.faults.load(Relaxed)),
        };
        status.during(&runner.faults, || pipeline.test(fixed, setup.warnings))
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
        write_out(&format!("{:#}\n", json!({ "simulation": false })))?;
    }
    runner
}

/// The verdict after Ctrl-C. Any other halt is an error, and its logs are saved.
pub(crate) fn halted<'a>(halt: Halt, system: &'a System, session: &Session) -> Result<Verdict<'a>> {
    match halt {
        Halt::Cancelled => Ok(Summary::new(system, false, Vec::new()).interrupted()),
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
    let mut others = verdict.others.take();
    let mut runs = vec![save(verdict, setup_logs, session)];
    for other in others.iter_mut().flatten() {
        other.time = verdict.time;
        runs.push(save(other, setup_logs, session));
    }
    verdict.others = others;
    let groups = verdict.findings.groups.iter_mut().filter(|it| it.accepted.is_none());
    groups.zip(&runs).for_each(|(group, run)| group.run.clone_from(run));
    runs.swap_remove(0)
}

/// Saves the verdict's run, and returns its directory.
pub(crate) fn save(
    verdict: &Verdict<'_>,
    setup_logs: &LogFiles,
    session: &Session,
) -> Option<PathBuf> {
    let result = verdict.result.as_ref()?;
    let name = verdict.system.directory.file_name().unwrap_or_default().to_string_lossy();
    let setup_logs = setup_logs.iter().map(|(name, text)| (format!("{name}.setup"), text.clone()));
    report::new_run(&session.runs, &name, |directory| {
        report::save(directory, verdict, result)?;
        report::save_logs(&directory.join("logs"), &setup_logs.collect())
    })
}

/// The width of the terminal, or `COLUMNS` if that is set.
fn terminal_width() -> Option<usize> {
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
        write_out(&format!("{json:#}\n"))?;
    } else {
        write_out(&screen)?;
    }
    Ok(verdict.validity().exit_status())
}

/// Runs the faults of a saved run again, and lists this many rows.
pub fn replay(directory: &Path, rows: usize, json: bool, stop: &AtomicBool) -> Result<u8> {
    let file = directory.join(RECIPE);
    if !file.exists() {
        return show_saved(directory, rows, "it ran in real time");
    }
    let recipe = parse_recipe(&file, &read_text(&file)?)?;
    // A run from somebody else must not bring its own commands.
    let runs = [directory, Path::new(runs::RUNS)].map(fs::canonicalize);
    let is_own = |it: &Path| runs.iter().flatten().all(|directory| !it.starts_with(directory));
    if !fs::canonicalize(&recipe.file).is_ok_and(|it| is_own(&it)) {
        let name = shown(&recipe.file.display().to_string(), 40);
        return show_saved(directory, rows, &format!("{name} is not here"));
    }
    replay_recipe(&recipe, rows, json, stop)
}

/// Like [`replay`], but takes the run from a Markdown bug report.
pub fn replay_report(file: &Path, rows: usize, json: bool, stop: &AtomicBool) -> Result<u8> {
    let (name, text) = (file.display(), read_text(file)?);
    let data = report::embedded_recipe(&text).with_context(|| {
        format!("{name} has no replay data; only bug reports from 'splitbrain sim' can be replayed")
    })?;
    let mut recipe = parse_recipe(file, data)?;
    // Someone else's report must not select commands from outside the current directory.
    recipe.file = recipe.file.file_name().unwrap_or_default().into();
    let config = shown(&recipe.file.display().to_string(), 40);
    ensure!(
        recipe.file.is_file(),
        "{config} not found; replay {name} in the directory that contains the test"
    );
    replay_recipe(&recipe, rows, json, stop)
}

fn replay_recipe(recipe: &Recipe, rows: usize, json: bool, stop: &AtomicBool) -> Result<u8> {
    let (begin, session) = (Instant::now(), Session::here(json));
    let mut system = config::read(&recipe.file)?;
    (system.date, system.revision) = (recipe.date.or(system.date), recipe.revision);
    system.replayed_version = Some(recipe.version);
    let mut runner = Runner::new(&system, false, stop)?;
    let result = match runner.set_up().and_then(|_| runner.run(recipe, Mode::default(), &|| false))
    {
        Ok(result) => result,
        Err(halt) => return Ok(halted(halt, &system, &session)?.validity().exit_status()),
    };
    let mut verdict = Summary::of_replay(&system, result);
    if let Some(result) = verdict.result.as_ref().filter(|_| !json) {
        write_out(&(report::listing(&system, result, rows, terminal_width()) + "\n"))?;
    }
    verdict.time = begin.elapsed();
    print(&verdict, None, &session)
}

fn parse_recipe(file: &Path, text: &str) -> Result<Recipe> {
    let name = file.display();
    let recipe: Recipe = serde_json::from_str(text).with_context(|| name.to_string())?;
    let is_known = recipe.format == Recipe::FORMAT
        && (1..=Recipe::VERSION).contains(&recipe.version)
        && recipe.revision <= splitbrain_machine::wire::REVISION;
    ensure!(is_known, "{name} was written by a newer version of splitbrain; upgrade to replay it");
    check_fault_times(file, &recipe.faults)?;
    Ok(recipe)
}

pub(crate) fn check_fault_times(file: &Path, faults: &[Fault]) -> Result<()> {
    let is_valid = faults.iter().all(Fault::is_in_range);
    ensure!(is_valid, "{}: a fault's duration or delay exceeds 100 hours", file.display());
    Ok(())
}

/// Shows the saved report of a run that cannot be replayed.
fn show_saved(directory: &Path, rows: usize, why: &str) -> Result<u8> {
    let report = read_text(&directory.join(STORY))?;
    let (listing, screen) = report.split_once("\n\n").unwrap_or(("", &report));
    let lines = listing.lines().take(rows).chain([""]).chain(screen.lines());
    write_out(&String::from_iter(lines.map(|line| shown(line, 200) + "\n")))?;
    write_out(&format!("  This is the saved report. The run cannot be replayed: {why}.\n"))?;
    let verdict: serde_json::Value =
        serde_json::from_str(&read_text(&directory.join("verdict.json"))?)?;
    Ok(serde_json::from_value::<Validity>(verdict["verdict"].clone())?.exit_status())
}
