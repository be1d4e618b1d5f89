//! Moves the faults of a saved run to calls that the splitbrain that saved it named differently.
//!
//! A fault names its call, and names improve: `bytes` becomes `INSERT orders` once a protocol is
//! decoded. Only a run shows today's names, so no migration of the file can translate them. The
//! new name is a guess, so a run with it counts if it fails, and proves nothing if it passes.

use std::cmp::Reverse;
use std::collections::BTreeMap;

use splitbrain_core::SharedSort;
use splitbrain_stack_model::config::System;
use splitbrain_stack_model::protocol::CallClass;
use splitbrain_stack_model::recipe::fault::Recipe;
use splitbrain_stack_run::run::{Halt, RunResult};

const RUNS_MAX: usize = 12;

/// Returns the first run with moved faults that fails. `exact` is the saved run, which has passed.
pub(super) fn find_failure(
    system: &System,
    exact: &RunResult,
    run: &dyn Fn(&Recipe) -> Result<RunResult, Halt>,
) -> Result<Option<RunResult>, Halt> {
    let mut pending = guesses(system, exact);

    for _ in 0..RUNS_MAX {
        let Some(recipe) = pending.pop() else { break };
        let mut result = run(&recipe)?;
        let Some(failure) = &mut result.failure else {
            // A later fault may need a new name too.
            pending.extend(guesses(system, &result));
            continue;
        };

        let faults = recipe.faults.iter().zip(&exact.recipe.faults);
        for (moved, _) in faults.filter(|(moved, saved)| moved != saved) {
            let (kind, call) = (moved.kind.name(), moved.location());
            failure
                .notes
                .push(format!("no call has the saved name, so the {kind} moved to {call}"));
        }
        return Ok(Some(result));
    }
    Ok(None)
}

/// The recipes in which the first fault without a call has another one. The best comes last.
fn guesses(system: &System, result: &RunResult) -> Vec<Recipe> {
    let recipe = &result.recipe;

    // For each name, its class and how many calls have it.
    let mut calls = BTreeMap::<String, (CallClass, u32)>::new();
    for call in &result.record.calls {
        calls.entry(call.kind.name(system)).or_insert((call.class, 0)).1 += 1;
    }

    let lost = recipe.faults().find_map(|(id, fault)| {
        let name = fault.call().filter(|name| !calls.contains_key(*name))?;
        recipe.fired.contains(&id).then_some((id, name))
    });
    let Some((id, saved_name)) = lost else { return Vec::new() };

    // A name that the recipe knows belongs to some other call.
    let mut candidates = Vec::from_iter(calls.iter().filter(|(name, _)| {
        link(name) == link(saved_name) && !recipe.expected.contains_key(*name)
    }));
    candidates.shared_sort_by_key(|(name, (class, _))| {
        let shared = name.bytes().zip(saved_name.bytes()).take_while(|(a, b)| a == b).count();
        (Reverse(shared), Reverse(class.importance()))
    });

    let recipes = candidates.into_iter().rev().map(|(name, (_, count))| {
        let mut guess = recipe.clone();
        let fault = &mut guess.faults[id.0];
        let nth = fault.nth_mut().map_or(1, |nth| *nth);
        fault.move_to(name, nth.min(*count));
        guess
    });
    recipes.collect()
}

/// The `app → db` in `app → db: INSERT charges`.
fn link(name: &str) -> Option<&str> {
    name.split_once(": ").map(|(link, _)| link)
}
