//! Decides what happens when a machine exits. A Compose service follows its restart policy, and any
//! other machine is restarted, as a process supervisor would do.

use splitbrain_core::DiskLoss;
use splitbrain_stack_model::config::{Lifecycle, Role};
use splitbrain_stack_model::ids::HostId;
use splitbrain_stack_model::time::{MS, SECOND};

use super::FaultStatus;
use crate::check::{EXIT, Failure};
use crate::record::{EntryKind, ExitCause};
use crate::run::result::Warning;
use crate::run::startup_errors::startup_error;
use crate::run::world::{Down, Exit, World};

/// The limits of the restart delay in a live run.
const BACKOFF_MIN: u64 = 500 * MS;
const BACKOFF_MAX: u64 = 8 * SECOND;
/// The same under a restart policy, as in Docker.
const POLICY_BACKOFF_MIN: u64 = 100 * MS;
const POLICY_BACKOFF_MAX: u64 = 60 * SECOND;
/// The delay is reset if a program has stayed up for this long.
const STABLE_UPTIME: u64 = 10 * SECOND;

pub(crate) fn on_exit(world: &mut World<'_>, host: HostId, exit: Exit, faults: FaultStatus) {
    if world.hosts[host].may_exit {
        return world.record.log(host, EntryKind::Exited(ExitCause::Stopped(exit.status)));
    }
    if let Some(lifecycle) = world.lifecycle(host)
        && !is_operators_job(world, host, lifecycle, &exit, faults)
    {
        return follow_policy(world, host, lifecycle, &exit, faults);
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

/// Adds a note about each service that is not running, and may be the reason for a failure.
pub(crate) fn explain(world: &World<'_>, failure: &mut Failure, faults: FaultStatus) {
    for (id, host) in world.hosts.iter_enumerated() {
        let has_stopped_working =
            host.down == Some(Down::Finished) && host.crashes > 0 && !host.first_start.has_finished;

        if host.down == Some(Down::Failed) || has_stopped_working {
            failure.notes.extend(world.policy_advice(id));
        }

        if !faults.any_fired && !faults.has_trials && world.may_have_filled_memory(id) {
            let name = &world.system.program(id).name;
            failure.notes.push(format!(
                "{name} only ran during the setup. If it fills another service's memory, set `once = false` for it under [machines]"
            ));
        }
    }
}

/// How long Docker waits before it restarts a container that has just exited.
pub(crate) fn policy_backoff(world: &mut World<'_>, host: HostId) -> u64 {
    next_backoff(world, host, POLICY_BACKOFF_MIN, POLICY_BACKOFF_MAX)
}

/// Schedules the restart that a policy asks for. Returns false if it asks for none.
fn apply_policy(world: &mut World<'_>, host: HostId, lifecycle: &Lifecycle, exit: &Exit) -> bool {
    if !lifecycle.restart.restarts(exit.is_success, world.hosts[host].restarts) {
        return false;
    }

    let is_task = exit.is_success && !world.is_server(host);
    let delay = policy_backoff(world, host);
    world.restart_after(host, delay, if is_task { Down::Repeating } else { Down::Restarting });
    true
}

/// Whether splitbrain starts a Compose service again, although its policy does not.
fn is_operators_job(
    world: &World<'_>,
    host: HostId,
    lifecycle: &Lifecycle,
    exit: &Exit,
    faults: FaultStatus,
) -> bool {
    let state = &world.hosts[host];
    let is_task = exit.is_success && !world.is_server(host);
    if is_task
        || !world.record.has_begun
        || lifecycle.restart.restarts(exit.is_success, state.restarts)
    {
        return false;
    }

    // An operator tries again if another fault has kept a service from starting.
    let was_being_started = state.boots > 1 && state.restarts == 0 && !state.was_ready;
    let is_hindered = faults.any_active || world.lacks_dependency(host);

    world.is_live || faults.has_trials || was_being_started && is_hindered
}

fn follow_policy(
    world: &mut World<'_>,
    host: HostId,
    lifecycle: &Lifecycle,
    exit: &Exit,
    faults: FaultStatus,
) {
    let will_restart = apply_policy(world, host, lifecycle, exit);
    let message = format!("{} {exit}{}", world.system.name(host), world.output[host].reason());
    let program = world.system.hosts[host].program;

    // Some workers exit with 0 when they lose their connection.
    let last_call = world.calls_of(host).next_back();
    let has_given_up = faults.any_fired && last_call.is_some_and(|call| !call.is_served());
    if exit.is_success && !world.is_server(host) && (will_restart || !has_given_up) {
        return on_task_finished(world, host, exit, will_restart, faults);
    }

    world.record.log(host, EntryKind::Exited(ExitCause::Crashed(exit.status.clone())));
    world.hosts[host].crashes += 1;
    if !will_restart {
        world.hosts[host].down = Some(Down::Failed);
    }

    let is_expected = faults.any_fired || world.is_live || exit.is_success && will_restart;
    if !world.record.has_begun {
        if !will_restart {
            on_failed_start(world, host, lifecycle, exit);
        }
    } else if is_expected {
        world.warn(Warning::Crashed(program), message);
    } else {
        world.halt(Failure::new(EXIT, message).at(host));
    }
}

fn on_task_finished(
    world: &mut World<'_>,
    host: HostId,
    exit: &Exit,
    will_restart: bool,
    faults: FaultStatus,
) {
    world.record.log(host, EntryKind::Exited(ExitCause::Stopped(exit.status.clone())));
    if will_restart {
        return;
    }

    let state = &mut world.hosts[host];
    state.down = Some(Down::Finished);
    state.first_start.has_finished |= world.is_setup;

    // It may also be a worker that a fault has stopped, which only a check can tell.
    if faults.any_fired && !state.first_start.has_finished {
        state.crashes += 1;
        let name = world.system.name(host);
        world.warn_about(host, format!("{name} {exit} after a fault, and was not restarted"));
    }
}

fn on_failed_start(world: &mut World<'_>, host: HostId, lifecycle: &Lifecycle, exit: &Exit) {
    if lifecycle.is_optional() {
        return world.go_on_without(host, &exit.to_string());
    }
    if !world.is_setup || !world.hosts[host].was_ready || world.is_server(host) {
        return world.halt(startup_error(world, host, &exit.to_string()));
    }

    // It did start, so this is for a run to report as a finding that can be replayed.
    let (name, reason) = (world.system.name(host), world.output[host].reason());
    world.warn_about(host, format!("{name} {exit} during the setup{reason}"));
    world.hosts[host].down = Some(Down::Finished);
    world.hosts[host].first_start.has_failed = true;
}

fn restart_with_backoff(world: &mut World<'_>, host: HostId) {
    let delay = next_backoff(world, host, BACKOFF_MIN, BACKOFF_MAX);
    world.start_after(host, delay);
}

/// Becoming ready does not reset the delay, because a poison message strikes just after that.
fn next_backoff(world: &mut World<'_>, host: HostId, min: u64, max: u64) -> u64 {
    let state = &world.hosts[host];
    let previous = if world.now() - state.started < STABLE_UPTIME { state.backoff } else { 0 };

    world.hosts[host].backoff = (2 * previous).clamp(min, max);
    world.hosts[host].backoff
}
