//! Restarts a machine that exits unexpectedly, as a process supervisor would.

use splitbrain_core::DiskLoss;
use splitbrain_stack_model::config::Role;
use splitbrain_stack_model::ids::HostId;
use splitbrain_stack_model::time::{MS, SECOND};

use super::FaultStatus;
use crate::check::{EXIT, Failure};
use crate::record::{EntryKind, ExitCause};
use crate::run::result::Warning;
use crate::run::startup_errors::startup_error;
use crate::run::world::{Exit, World};

/// The limits of the restart delay in a live run.
const BACKOFF_MIN: u64 = 500 * MS;
const BACKOFF_MAX: u64 = 8 * SECOND;
/// The delay is reset if a program has stayed up for this long.
const STABLE_UPTIME: u64 = 10 * SECOND;

pub(crate) fn on_exit(world: &mut World<'_>, host: HostId, exit: Exit, faults: FaultStatus) {
    if world.hosts[host].may_exit {
        return world.record.log(host, EntryKind::Exited(ExitCause::Stopped(exit.status)));
    }
    if !world.record.has_begun {
        return world.halt(startup_error(world, host, &exit.to_string()));
    }
    let message = format!("{} {exit}{}", world.system.name(host), world.output[host].reason());
    world.record.log(host, EntryKind::Exited(ExitCause::Crashed(exit.status)));
    if world.is_live {
        return restart_with_backoff(world, host);
    }
    // Restarts are expensive, so they back off further during an outage.
    let crashes = world.hosts[host].crashes;
    let doublings = if faults.is_outage { (2 * crashes).min(8) } else { crashes.min(3) };
    world.hosts[host].crashes += 1;
    world.start_after(host, (250 * MS) << doublings);
    if faults.any_fired {
        world.warn(Warning::Crashed(world.system.hosts[host].program), message);
    } else {
        world.halt(Failure::new(EXIT, message).at(host));
    }
}

/// In a live run, kills a program that the simulator cannot continue, such as one in a busy loop.
pub(crate) fn on_stuck(world: &mut World<'_>, host: HostId, why: &str) {
    world.kill(host, DiskLoss::KeepAll);
    if world.system.role(host) == Role::Machine {
        world.record.log(host, EntryKind::Log(format!("[supervisor] {why}"), None));
        world.record.log(host, EntryKind::Exited(ExitCause::Killed));
        restart_with_backoff(world, host);
    }
}

/// Becoming ready does not reset the delay, because a poison message strikes just after that.
fn restart_with_backoff(world: &mut World<'_>, host: HostId) {
    let state = &world.hosts[host];
    let previous = if world.now() - state.started < STABLE_UPTIME { state.backoff } else { 0 };
    let delay = (2 * previous).clamp(BACKOFF_MIN, BACKOFF_MAX);
    world.hosts[host].backoff = delay;
    world.start_after(host, delay);
}
