//! The `replay` command for a `system.toml`: finds the run, and passes it to one of the actions.

mod accept;
mod debug;
mod keep;
mod retest;
mod shell;
mod watch;

use std::fs;
use std::path::Path;
use std::sync::atomic::AtomicBool;
use std::time::Instant;

use anyhow::{Context, Result, ensure};
use serde_json::Value;
use splitbrain_core::Validity;
use splitbrain_runner::read_text;
use splitbrain_search::{Session, runs};
use splitbrain_stack_model::config;
use splitbrain_stack_run::output::{write_err, write_json_out, write_out};
use splitbrain_term::text::shown;

use crate::commands::progress::Heartbeat;
use crate::commands::regressions;
use crate::replay::saved_run::SavedRun;
use crate::report::{self, RECIPE, STORY};
use retest::Replay;

pub struct ReplayOptions<'a> {
    pub action: ReplayAction,
    /// The number of rows to list.
    pub rows: usize,
    pub json: bool,
    /// Whether a `system.toml` is the user's own.
    pub is_own: &'a dyn Fn(&Path) -> bool,
    /// Whether it is part of the project around the current directory, which may be a stranger's.
    pub is_committed: &'a dyn Fn(&Path) -> bool,
    /// Fails unless the user agrees to run someone else's `system.toml`.
    pub ask: &'a dyn Fn(&Path) -> Result<()>,
    /// Compiles the programs of a `system.toml`, if that is splitbrain's job.
    pub build: &'a dyn Fn(&Path) -> Result<()>,
    /// Returns the exit status if it has run the whole command elsewhere, for a `system.toml`.
    pub delegate: &'a dyn Fn(&Path) -> Result<Option<u8>>,
}

#[derive(PartialEq, Eq)]
pub enum ReplayAction {
    Test,
    /// Without a command, it reads commands from stdin.
    Pause {
        step: usize,
        command: Vec<String>,
    },
    Debug,
    Keep {
        name: String,
    },
    Accept {
        reason: String,
    },
    Watch,
}

/// `run` is the directory of a saved run, a recipe file or a Markdown bug report.
pub fn replay(run: &Path, options: &ReplayOptions<'_>, stop: &AtomicBool) -> Result<u8> {
    let mut saved = match if run.is_dir() { from_directory(run)? } else { Ok(from_file(run)?) } {
        Ok(saved) => saved,
        Err(why) => {
            ensure!(options.action == ReplayAction::Test, "this run cannot be replayed: {why}");
            return show_saved(run, options.rows, options.json, &why);
        }
    };

    if !(options.is_own)(&saved.recipe.file) {
        saved.is_confined = can_be_confined(&saved.recipe.file, options)?;
        if !saved.is_confined {
            (options.ask)(&saved.recipe.file)?;
        }
    }

    if let Some(status) = (options.delegate)(&saved.recipe.file)? {
        return Ok(status);
    }

    let build = &|| (options.build)(&saved.recipe.file);
    if !matches!(options.action, ReplayAction::Watch | ReplayAction::Accept { .. }) {
        build()?;
    }
    let session = Session::here(options.json);
    let replay = Replay { saved: &saved, rows: options.rows, session, stop, begin: Instant::now() };
    match &options.action {
        ReplayAction::Test => {
            let heartbeat = Heartbeat::since(replay.begin, "getting the programs ready");
            let system = saved.system()?;
            drop(heartbeat);

            replay.preview(&system)?;
            replay.with_runner(&system, |runner, setup| replay.retest(runner, setup, &|| false))
        }
        ReplayAction::Pause { step, command } => debug::pause(&replay, *step, command),
        ReplayAction::Debug => debug::stop_at_breakpoints(&Replay { rows: 0, ..replay }),
        ReplayAction::Keep { name } => keep::keep(&replay, name),
        ReplayAction::Accept { reason } => accept::accept(&saved, reason),
        ReplayAction::Watch => watch::watch(Replay { rows: 0, ..replay }, build),
    }
}

/// Whether a `system.toml` that may be someone else's can run without a question. The user has
/// chosen the current project, and the simulator confines everything but an image's build.
fn can_be_confined(file: &Path, options: &ReplayOptions<'_>) -> Result<bool> {
    let is_here = fs::canonicalize(file)?.parent() == Some(&fs::canonicalize(".")?);
    let is_chosen = is_here || (options.is_committed)(file);
    Ok(is_chosen && !config::builds_images(&config::read_limited(file)?))
}

/// The inner error says why the run can only be shown.
fn from_directory(directory: &Path) -> Result<Result<SavedRun, String>> {
    let file = directory.join(RECIPE);
    if !file.exists() {
        return Ok(Err("it ran in real time".into()));
    }
    let saved = SavedRun::parse(&file, &read_text(&file)?)?;
    // A run from somebody else must not bring its own commands.
    let runs = [directory, Path::new(runs::RUNS)].map(fs::canonicalize);
    let is_own = |it: &Path| runs.iter().flatten().all(|directory| !it.starts_with(directory));
    if !fs::canonicalize(&saved.recipe.file).is_ok_and(|it| is_own(&it)) {
        let name = shown(&saved.recipe.file.display().to_string(), 40);
        return Ok(Err(format!("{name} is not here")));
    }
    Ok(Ok(SavedRun { verdict: saved_verdict(directory).unwrap_or_default(), ..saved }))
}

fn from_file(file: &Path) -> Result<SavedRun> {
    let (name, text) = (file.display(), read_text(file)?);
    let is_recipe = text.trim_start().starts_with('{');
    let data = if is_recipe { Some(&*text) } else { report::embedded_recipe(&text) };
    let data = data.with_context(|| {
        format!(
            "{name} has no replay data: it is truncated, or is not a bug report from 'splitbrain \
             sim', which ends with that data"
        )
    })?;
    let mut saved = SavedRun::parse(file, data)?;
    let recipe = &mut saved.recipe;
    if let Some(config) = regressions::config_of(file) {
        recipe.file = config;
    }
    // Someone else's file must not select commands from outside the current directory.
    let is_below =
        |path: &Path, parent| fs::canonicalize(parent).is_ok_and(|it| path.starts_with(it));
    let is_own = fs::canonicalize(&recipe.file)
        .is_ok_and(|it| is_below(&it, ".") && !is_below(&it, runs::RUNS));
    let original = recipe.file.clone();
    if !(is_recipe && is_own) {
        recipe.file = recipe.file.file_name().unwrap_or_default().into();
    }
    let config = shown(&recipe.file.display().to_string(), 40);
    ensure!(
        recipe.file.is_file(),
        "{config} not found; replay {name} in the directory that contains the test"
    );
    if is_recipe && recipe.file != original {
        let original = shown(&original.display().to_string(), 40);
        write_err(&format!("warning: {original} is not here, so this replay uses ./{config}\n"))?;
    }
    Ok(saved)
}

fn saved_verdict(directory: &Path) -> Result<Value> {
    Ok(serde_json::from_str(&read_text(&directory.join("verdict.json"))?)?)
}

/// Shows the saved report of a run that cannot be replayed.
fn show_saved(directory: &Path, rows: usize, json: bool, why: &str) -> Result<u8> {
    let (verdict, write) = (saved_verdict(directory)?, if json { write_err } else { write_out });
    let report = read_text(&directory.join(STORY))?;
    let (listing, screen) = report.split_once("\n\n").unwrap_or(("", &report));
    let lines = listing.lines().take(rows).chain([""]).chain(screen.lines());
    write(&String::from_iter(lines.map(|line| shown(line, 200) + "\n")))?;
    write(&format!("  This is the saved report. The run cannot be replayed: {why}.\n"))?;
    if json {
        write_json_out(&format!("{verdict:#}"))?;
    }
    Ok(serde_json::from_value::<Validity>(verdict["verdict"].clone())?.exit_status())
}
