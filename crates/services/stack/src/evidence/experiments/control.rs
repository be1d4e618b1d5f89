//! Blames a fault or a deploy only for what does not also happen in a fault-free control run.

use splitbrain_stack_model::config::{Role, System};
use splitbrain_stack_model::recipe::fault::Recipe;
use splitbrain_stack_model::time::MS;
use splitbrain_stack_run::check::{deploy_coverage, series};
use splitbrain_stack_run::run::{Halt, RunResult};

/// Once one problem is excused, the run goes further and may meet another.
const COMPARISONS_MAX: u32 = 3;

/// Runs a recipe, and checks a failure to recover against a fault-free control run.
pub(super) fn with_control(
    system: &System,
    recipe: &Recipe,
    run: &dyn Fn(&Recipe) -> Result<RunResult, Halt>,
) -> Result<RunResult, Halt> {
    compare(system, recipe, run, COMPARISONS_MAX)
}

fn compare(
    system: &System,
    recipe: &Recipe,
    run: &dyn Fn(&Recipe) -> Result<RunResult, Halt>,
    left: u32,
) -> Result<RunResult, Halt> {
    let result = run(recipe)?;
    let Some(left) = left.checked_sub(1) else { return Ok(result) };
    let control = |length_ms: u64| {
        let end = result.record.begin + length_ms * MS;
        let requests = series::requests(system, &result.record).filter(|it| it.sent <= end);
        let control_requests = recipe.is_long().then(|| requests.map(|_| 1).sum());
        run(&Recipe {
            faults: Vec::new(),
            control_ms: Some(length_ms),
            control_requests,
            ..recipe.clone()
        })
    };
    // In a long run, stock runs out and tokens expire, which few clients expect.
    let client_quit = |run: &RunResult| {
        let host = run.failure.as_ref().and_then(|it| it.host);
        host.is_some_and(|it| system.role(it) == Role::Client && run.record.was_rejected_last(it))
    };
    if recipe.is_long()
        && !recipe.clients_expire
        && client_quit(&result)
        && client_quit(&control((result.record.now - result.record.begin) / MS)?)
    {
        return compare(system, &Recipe { clients_expire: true, ..recipe.clone() }, run, left);
    }
    if result.questions_deploy() {
        // A longer run is more likely to show an error that is merely rare.
        let end = series::requests(system, &result.record).last().map_or(0, |it| it.sent);
        let (control, mut informed) =
            (control(2 * end.saturating_sub(result.record.begin) / MS)?, recipe.clone());
        deploy_coverage::learn(system, &mut informed, &control.record, control.clients_exited);
        return if informed == *recipe {
            Ok(result)
        } else {
            compare(system, &informed, run, left)
        };
    }
    let Some(unrecovered) = result.failure.as_ref().and_then(|it| it.unrecovered.as_ref()) else {
        return Ok(result);
    };
    let control = control(unrecovered.healed_ms)?;
    match control.failure.as_ref().map(|it| it.unrecovered.as_ref().filter(|it| !it.is_error)) {
        Some(None) if !(recipe.is_long() && client_quit(&control)) => Ok(control),
        Some(Some(benign)) if benign.names.iter().any(|it| unrecovered.names.contains(it)) => {
            let mut recipe = recipe.clone();
            recipe.short_lived.extend(benign.names.iter().cloned());
            compare(system, &recipe, run, left)
        }
        _ => Ok(result),
    }
}
