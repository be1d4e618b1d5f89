//! Drives a run whose faults are all armed from the start, or that has none.

use splitbrain_stack_model::recipe::fault::Trigger;
use splitbrain_stack_model::time::{MS, SECOND};

use super::lists::finish_lists;
use super::rollout::deploy;
use super::workload::run_first_repetitions;
use crate::run::coordinator::{POLL_INTERVAL, Phase, Run};
use crate::run::result::Halt;

pub(super) fn inject_faults(run: &mut Run<'_>) -> Result<(), Halt> {
    let control = run.recipe.control_ms.unwrap_or(0).saturating_mul(MS);
    let mut end =
        (run.world.now() + run.time()).max(run.world.record.begin.saturating_add(control));
    if let Some(requests) = run.recipe.control_requests {
        return run_control(run, end, requests);
    }
    for (at, fault) in run.recipe.faults() {
        if let Trigger::AtMs(time) = fault.trigger {
            let start = run.world.after(time.saturating_mul(MS));
            run.faults.start_at(start, at);
            let longest_wait = fault.moment.map_or(0, |_| fault.duration());
            end = end.max(start + longest_wait);
        }
    }
    if let Some(fault) = run.recipe.deploy() {
        deploy(run, fault)?;
    }
    // A rolling restart does not end if an instance is never ready again.
    let mut limit = 0;
    while run.phase == Phase::Faults || run.faults.status().any_active && run.world.now() < limit {
        run.advance(POLL_INTERVAL)?;
        run.poll_checks()?;
        let has_timed_fault = run.faults.ends().next().is_some();
        if run.phase == Phase::Faults || has_timed_fault {
            limit = run.world.now() + run.system.recovery * (1 + run.faults.pending_restarts());
        }
        // Faults that come one after another each get their turn.
        end += if run.system.at_once == 1 && has_timed_fault { POLL_INTERVAL } else { 0 };
        let has_more = run.faults.schedule().fired_count() < run.recipe.faults.len();
        let waits = has_more && run.world.has_clients();
        let is_over = run.recipe.ends_with_clients && !run.world.has_clients();
        if is_over || run.world.now() > end + if waits { 2 * run.time() } else { 0 } {
            if run.recipe.faults.is_empty() {
                run_first_repetitions(run)?;
                finish_lists(run)?;
            }
            run.phase = Phase::Recovery;
        }
    }
    Ok(())
}

/// Lets as much time pass and as many requests through as a long run did, without its faults.
fn run_control(run: &mut Run<'_>, end: u64, requests: u32) -> Result<(), Halt> {
    let length = end.saturating_sub(run.world.now());
    run.set_pace(0, SECOND);
    run.advance(length)?;
    run.set_pace(0, 0);
    run.until(length, |run| run.clients.requests() >= requests).map(drop)
}
