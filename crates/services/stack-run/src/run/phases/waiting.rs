//! Lets hours or days pass cheaply, by waking the idle programs less often.

use splitbrain_stack_model::config::Role;
use splitbrain_stack_model::time::SECOND;

use crate::backend::{Doze, Signal};
use crate::run::coordinator::Run;
use crate::run::result::Halt;

/// Some job queues take an hour to notice that a worker is gone.
pub(super) const LONGEST_LEASE: u64 = 70 * 60 * SECOND;

/// Returns whether all of the time has passed before the services made this many calls.
pub(super) fn doze(run: &mut Run<'_>, time: u64, calls_max: usize) -> Result<bool, Halt> {
    doze_unless(run, time, calls_max, || false)
}

/// The same, but it also ends early once `should_stop` says so.
pub(super) fn doze_unless(
    run: &mut Run<'_>,
    time: u64,
    calls_max: usize,
    should_stop: impl Fn() -> bool,
) -> Result<bool, Halt> {
    let last_call = run.world.record.calls.len().saturating_add(calls_max);
    let step_max = std::mem::replace(&mut run.step_max, LONGEST_LEASE);

    signal(run, true);
    let is_busy = run.until(time, |run| run.world.record.calls.len() > last_call || should_stop());
    signal(run, false);

    run.step_max = step_max;
    Ok(!is_busy?)
}

fn signal(run: &mut Run<'_>, is_on: bool) {
    for host in run.system.hosts_in(Role::Machine) {
        let program = run.system.program(host);
        let is_database = program.preset.is_some() && program.dialect().is_some();
        let doze = if is_database { Doze::DATABASE } else { Doze::SERVICE };
        run.world.backend.signal(host, Signal::Doze(is_on.then_some(doze)));
    }
}
