//! Finds out whether a client that failed has found a bug, or cannot cope with the test itself.

use splitbrain_core::SharedSort;
use splitbrain_stack_model::config::Role;
use splitbrain_stack_model::ids::CallId;
use splitbrain_stack_model::recipe::fault::Recipe;
use splitbrain_stack_run::check::client_failure::Suspicion;
use splitbrain_stack_run::run::{Experiment, Halt, RunResult, Warning};

use super::Lab;

/// The most suspicions of a run to test. Each costs at least one more run.
const SUSPICIONS_MAX: usize = 4;

/// Runs a recipe. A client's failure counts if neither a fault nor its suspension explains it.
pub(crate) fn explain_failures(lab: Lab<'_>, recipe: &Recipe) -> Result<RunResult, Halt> {
    let mut result = (lab.execute)(recipe, Experiment::None)?;
    let mut suspicions = std::mem::take(&mut result.suspicions);
    let is_likely =
        |it: &Suspicion| !it.has_lost_request && (it.has_retried_write || it.has_lost_work);
    suspicions.shared_sort_by_key(|it| (!is_likely(it), it.has_lost_request));
    let count = suspicions.iter().filter(|it| is_likely(it)).count().clamp(1, SUSPICIONS_MAX);
    for suspicion in suspicions.into_iter().take(count) {
        if result.failure.is_none() && !is_explained(lab, recipe, &result, &suspicion)? {
            let client = lab.system.hosts[suspicion.host].program;
            for warning in [Warning::Interrupted, Warning::GaveUp, Warning::KeptFailing] {
                result.warnings.remove(&warning(client));
            }
            result.failure = Some(suspicion.failure);
        }
    }
    let host = result.failure.as_ref().and_then(|it| it.host);
    let client = host.filter(|it| lab.system.role(*it) == Role::Client);
    let was_suspended = client.is_some_and(|it| result.record.suspended(it, 0..u64::MAX) > 0);
    if was_suspended && !recipe.faults.is_empty() {
        return explain_failures(lab, &Recipe { never_suspends: true, ..recipe.clone() });
    }
    Ok(result)
}

fn is_explained(
    lab: Lab<'_>,
    recipe: &Recipe,
    result: &RunResult,
    suspicion: &Suspicion,
) -> Result<bool, Halt> {
    if !suspicion.mirror.is_empty() && fails_on_healthy_servers(lab, recipe, suspicion)? {
        return Ok(true);
    }
    for &wait in &suspicion.waits {
        // A run in real time cannot be repeated up to that request.
        let answer = if lab.is_real { None } else { was_too_early(lab, recipe, result, wait)? };
        if answer.unwrap_or(!suspicion.has_retried_write) {
            return Ok(true);
        }
    }
    Ok(false)
}

/// Whether the same errors and delays make the client fail when no server is disturbed.
fn fails_on_healthy_servers(
    lab: Lab<'_>,
    recipe: &Recipe,
    suspicion: &Suspicion,
) -> Result<bool, Halt> {
    let &Suspicion { host, attempts, duration, .. } = suspicion;
    let recipe = Recipe { faults: suspicion.mirror.clone(), ..recipe.without_faults() };
    let mirror = (lab.execute)(&recipe, Experiment::Mirror { host, attempts, duration })?;
    let is_faithful = mirror.fired.len() == recipe.faults.len();
    Ok(mirror.failure.is_some() || !is_faithful && suspicion.has_lost_request)
}

/// Whether the client passes, with a different response, if a read waits until the system has
/// caught up. Returns `None` if its connection or its session did not survive the wait.
fn was_too_early(
    lab: Lab<'_>,
    recipe: &Recipe,
    result: &RunResult,
    (id, after): (CallId, u64),
) -> Result<Option<bool>, Halt> {
    let read = &result.record.calls[id];
    let later = (lab.execute)(recipe, Experiment::Wait { host: read.from, after })?;
    let calls = || later.record.calls.iter().filter(|it| it.from == read.from && it.sent >= after);
    let repeated = calls().find(|it| it.text == read.text && it.is_served());
    let has_changed = repeated.map(|it| it.result_text() != read.result_text());
    if has_changed == Some(true) && later.failure.is_some() {
        return Ok(calls()
            .all(|it| it.has_succeeded() || it.code() == read.code())
            .then_some(false));
    }
    Ok(has_changed)
}

/// Excuses a client that kept failing, if stopping and restarting it is enough to cause that.
pub(super) fn explain_leftovers(lab: Lab<'_>, mut result: RunResult) -> Result<RunResult, Halt> {
    for (host, served) in std::mem::take(&mut result.kept_failing) {
        let (client, program) = (lab.system.hosts[host].program, lab.system.program(host));
        let limits = (!program.repeats).then_some(u32::MAX).into_iter().chain([served + 1, served]);
        for limit in limits.filter(|it| *it > 0) {
            let mut recipe = result.recipe.without_faults();
            recipe.request_limits.insert(lab.system.name(host).into(), limit);
            if (lab.execute)(&recipe, Experiment::Restart(host))?.failure.is_some() {
                let text =
                    format!("{} cannot start over, because it leaves data behind", program.name);
                result.warnings.remove(&Warning::KeptFailing(client));
                result.warnings.entry(Warning::GaveUp(client)).or_insert(text);
                result
                    .recipe
                    .unrepeatable
                    .extend((limit == u32::MAX).then(|| program.name.clone()));
                break;
            }
        }
    }
    Ok(result)
}
