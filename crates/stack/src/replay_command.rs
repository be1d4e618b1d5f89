//! The `replay` command for a `system.toml`.

use std::fs;
use std::io::IsTerminal;
use std::path::Path;
use std::sync::atomic::AtomicBool;
use std::time::Instant;

use anyhow::{Context, Result, ensure};
use serde_json::Value;
use splitbrain_check::show::visible::shown;
use splitbrain_core::Validity;
use splitbrain_lab::{Session, runs, write_err, write_out};
use splitbrain_runner::read_text;

use crate::check::{CHECK, LOST};
use crate::command::{check_fault_times, halted, print, terminal_width};
use crate::config;
use crate::experiments::Lab;
use crate::fault::Recipe;
use crate::replay::{repeat, widen};
use crate::report::{self, RECIPE, STORY, Summary, Verdict};
use crate::run::{Mode, RunResult};
use crate::runner::Runner;

/// Runs the faults of a saved run again, and lists this many rows.
pub fn replay(directory: &Path, rows: usize, json: bool, stop: &AtomicBool) -> Result<u8> {
    let file = directory.join(RECIPE);
    if !file.exists() {
        return show_saved(directory, rows, json, "it ran in real time");
    }
    let recipe = parse_recipe(&file, &read_text(&file)?)?;
    // A run from somebody else must not bring its own commands.
    let runs = [directory, Path::new(runs::RUNS)].map(fs::canonicalize);
    let is_own = |it: &Path| runs.iter().flatten().all(|directory| !it.starts_with(directory));
    if !fs::canonicalize(&recipe.file).is_ok_and(|it| is_own(&it)) {
        let name = shown(&recipe.file.display().to_string(), 40);
        return show_saved(directory, rows, json, &format!("{name} is not here"));
    }
    replay_recipe(&recipe, &saved_verdict(directory).unwrap_or_default(), rows, json, stop)
}

/// Like [`replay`], but takes the run from a recipe file or a Markdown bug report.
pub fn replay_report(file: &Path, rows: usize, json: bool, stop: &AtomicBool) -> Result<u8> {
    let (name, text) = (file.display(), read_text(file)?);
    let is_recipe = text.trim_start().starts_with('{');
    let data = if is_recipe { Some(&*text) } else { report::embedded_recipe(&text) };
    let data = data.with_context(|| {
        format!("{name} has no replay data; only bug reports from 'splitbrain sim' can be replayed")
    })?;
    let mut recipe = parse_recipe(file, data)?;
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
    replay_recipe(&recipe, &Value::Null, rows, json, stop)
}

/// `saved` is the run's original verdict, if it is known.
fn replay_recipe(
    recipe: &Recipe,
    saved: &Value,
    rows: usize,
    json: bool,
    stop: &AtomicBool,
) -> Result<u8> {
    let (begin, session) = (Instant::now(), Session::here(json));
    let mut system = config::read(&recipe.file)?;
    (system.date, system.revision) = (recipe.date.or(system.date), recipe.revision);
    system.replayed_version = Some(recipe.version);
    let (system, mut runner) = (&system, Runner::new(&system, false, stop)?);
    let show = |mut verdict: Verdict<'_>| {
        if let Some(result) = verdict.result.as_ref().filter(|_| !json) {
            write_out(&(report::listing(system, result, rows, terminal_width()) + "\n"))?;
        }
        verdict.time = begin.elapsed();
        print(&verdict, None, &session)
    };
    let tests_fix =
        saved.is_null() || matches!(saved["verdict"].as_str(), Some("invalid" | "unknown"));
    let is_watched = !json && std::io::stdout().is_terminal();
    let outcome = runner.set_up().and_then(|setup| {
        let mut is_shown = false;
        if let Some(quick) = is_watched.then(|| fails_as_before(&runner, recipe, saved)).flatten() {
            is_shown = show(Summary::of_replay(system, quick)).is_ok();
            _ = write_err(
                "  Confirming that the check does not pass later. Press Ctrl-C to skip this.\n",
            );
        }
        let execute = &|it: &Recipe, experiment| {
            runner.run(it, Mode { experiment, ..Mode::default() }, &|| false)
        };
        let lab = Lab { system, is_real: false, execute };
        let exact = repeat(lab, recipe)?;
        if exact.failure.is_some() || !tests_fix || recipe.ends_with_clients {
            return Ok((Summary::of_replay(system, exact), is_shown));
        }
        if is_watched {
            _ = write_err("The saved run has no findings. Trying similar runs.\n");
        }
        Ok((widen(system, lab, &setup, exact)?, false))
    });
    match outcome {
        Ok((verdict, false)) => show(verdict),
        Ok((verdict, true)) => Ok(verdict.validity().exit_status()),
        Err(halt) => Ok(halted(halt, system, &session)?.validity().exit_status()),
    }
}

/// A failing check is retried for minutes. This returns a run without those retries, provided that
/// the check says the same as it did in the saved run.
fn fails_as_before(runner: &Runner<'_>, recipe: &Recipe, saved: &Value) -> Option<RunResult> {
    let finding = Some(&saved["findings"][0]).filter(|it| it["id"] == CHECK || it["id"] == LOST)?;
    let check =
        runner.system.checks.position(|it| saved["check"] == it.name && it.within.is_none())?;
    let mode = Mode { check: Some(check), is_quick: true, ..Mode::default() };
    let result = runner.run(recipe, mode, &|| false).ok().filter(|it| it.failure.is_some())?;
    finding["sentence"].as_str()?.starts_with(&result.redacted_message()).then_some(result)
}

fn saved_verdict(directory: &Path) -> Result<Value> {
    Ok(serde_json::from_str(&read_text(&directory.join("verdict.json"))?)?)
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

/// Shows the saved report of a run that cannot be replayed.
fn show_saved(directory: &Path, rows: usize, json: bool, why: &str) -> Result<u8> {
    let (verdict, write) = (saved_verdict(directory)?, if json { write_err } else { write_out });
    let report = read_text(&directory.join(STORY))?;
    let (listing, screen) = report.split_once("\n\n").unwrap_or(("", &report));
    let lines = listing.lines().take(rows).chain([""]).chain(screen.lines());
    write(&String::from_iter(lines.map(|line| shown(line, 200) + "\n")))?;
    write(&format!("  This is the saved report. The run cannot be replayed: {why}.\n"))?;
    if json {
        write_out(&format!("{verdict:#}\n"))?;
    }
    Ok(serde_json::from_value::<Validity>(verdict["verdict"].clone())?.exit_status())
}
