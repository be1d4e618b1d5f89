//! Stops a replay at a step, or at the breakpoints in the programs.

use std::cell::Cell;

use anyhow::Result;
use splitbrain_stack_model::config::System;
use splitbrain_stack_model::recipe::fault::Recipe;
use splitbrain_stack_run::output::write_err;
use splitbrain_stack_run::run::{Focus, Halt, Mode};
use splitbrain_stack_run::runner::Runner;

use super::retest::Replay;
use super::shell;
use crate::evidence::experiments::Lab;
use crate::evidence::obligations::Subject;
use crate::replay::{repeat, repeat_saved};
use crate::report::Summary;

pub(super) fn pause(replay: &Replay<'_>, step: usize, command: &[String]) -> Result<u8> {
    replay.with_runner(&replay.saved.system()?, |runner, _| {
        let recipe = &with_current_names(runner, &replay.saved.recipe)?;
        let focus = reported_part(runner, recipe, Mode::default())?;
        runner.pause(recipe, focus, step, &|paused| shell::open(paused, command, replay.stop))
    })
}

pub(super) fn stop_at_breakpoints(replay: &Replay<'_>) -> Result<u8> {
    let (mut system, saved) = (replay.saved.system()?, &replay.saved.recipe);
    ignore_breakpoints_without_hooks(&mut system);
    replay.with_runner(&system, |runner, _| {
        let mut recipe = with_current_names(runner, saved)?;
        recipe.observers.source = true;

        let mode = Mode { debugs: true, ..Mode::default() };
        let (focus, has_stopped) =
            (Cell::new(reported_part(runner, &recipe, mode)?), Cell::new(false));
        // Any run after the first is an experiment, which the report does not show.
        let execute = &|it: &Recipe, experiment| {
            let result =
                runner.run(it, Mode { experiment, focus: focus.take(), ..mode }, &|| false)?;
            has_stopped.set(has_stopped.get() || result.record.breakpoints > 0);
            Ok(result)
        };
        let result = repeat(Lab { system: &system, is_real: false, execute }, &recipe)?;
        let is_unproven = result.failure.is_none() && replay.saved.tests_fix();
        let mut verdict = Summary::of_replay(&system, result);
        if is_unproven {
            let why =
                "the failure did not occur in this run. To test a fix, replay it without --debug";
            verdict.obligations.doubt(Subject::Test, why.into());
        }
        let status = replay.show(verdict)?;
        if !has_stopped.get() {
            _ = write_err(
                "\nNo breakpoint was reached. Add breakpoint() in Python, or debugger in Node.js,\n\
                 to code that runs in the timeline. Breakpoints during startup are skipped.\n",
            );
        }
        Ok(status)
    })
}

/// The recipe whose steps a plain replay lists. Warns if those may not be the saved ones.
fn with_current_names(runner: &Runner<'_>, saved: &Recipe) -> Result<Recipe, Halt> {
    let Some(program) = saved.saved_by.other_program() else { return Ok(saved.clone()) };
    _ = write_err(&format!("note: {program} saved this run,\nso its steps may differ.\n"));
    if saved.faults.iter().all(|fault| fault.call().is_none()) {
        return Ok(saved.clone());
    }

    let execute = &|recipe: &Recipe, experiment| {
        runner.run(recipe, Mode { experiment, ..Mode::default() }, &|| false)
    };
    let result = repeat_saved(Lab { system: runner.system, is_real: false, execute }, saved)?;
    Ok(if result.failure.is_some() { result.recipe } else { saved.clone() })
}

/// The setup has no hooks, so pdb would find its stdin closed and end the program.
fn ignore_breakpoints_without_hooks(system: &mut System) {
    for program in system.programs.iter_mut().filter(|it| it.preset.is_none()) {
        program.context.variables.insert("PYTHONBREAKPOINT".into(), "0".into());
    }
}

/// The report of a race shows only the trial that fails, and it takes a run to find that.
fn reported_part(runner: &Runner<'_>, recipe: &Recipe, mode: Mode) -> Result<Focus, Halt> {
    if !recipe.races.has_trials() {
        return Ok(Focus::Run);
    }
    let why = "the race no longer occurs, so there is no trial to stop in";
    let trial = runner.run(recipe, mode, &|| false)?.trials.reported;
    trial.map(Focus::Trial).ok_or_else(|| Halt::because(why))
}
