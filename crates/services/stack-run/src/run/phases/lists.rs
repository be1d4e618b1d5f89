//! Waits for the clients to get through their request lists.
//!
//! Most lists fit into `time` many times over. For a longer one, the fault-free run measures two
//! passes, and the runs with faults use that duration in place of `time`. Two passes show which
//! calls recur, and give each request a turn after a fault at any other.

use std::collections::BTreeMap;

use splitbrain_stack_model::time::SECOND;

use crate::record::lists::ListProgress;
use crate::run::coordinator::{Phase, Run};
use crate::run::result::Halt;

/// Extends a fault-free run until every request has had its response.
pub(super) fn finish_lists(run: &mut Run<'_>) -> Result<(), Halt> {
    // The last request is left out, so that a long poll on its own does not count as a long list.
    let is_long = |list: &ListProgress| list.steps() < 2 * (list.length() - 1);
    if !run.world.active_lists().any(|(_, list)| is_long(list)) {
        run.phase = Phase::Recovery;
        return wait_for_passes(run, 1);
    }

    wait_for_passes(run, 2)?;
    let record = &mut run.world.record;
    record.list_time = record.list_time.max(record.now - record.begin);
    Ok(())
}

/// After a fault, lets each client of a long list send every request once more.
pub(super) fn repeat_long_lists(run: &mut Run<'_>) -> Result<(), Halt> {
    let lists = run.world.active_lists();
    let goals = BTreeMap::from_iter(lists.map(|(host, list)| (host, list.steps() + list.length())));
    let is_done = |run: &Run<'_>| {
        run.world.active_lists().all(|(host, list)| Some(&list.steps()) > goals.get(&host))
    };
    run.until(run.recipe.list_time(), is_done).map(drop)
}

/// This needs no timeout, because each request has its own.
fn wait_for_passes(run: &mut Run<'_>, passes: usize) -> Result<(), Halt> {
    let is_done = |run: &Run<'_>| run.world.active_lists().all(|(_, list)| list.passes() >= passes);
    while !run.poll(run.system.recovery.max(SECOND), is_done)? {}
    Ok(())
}
