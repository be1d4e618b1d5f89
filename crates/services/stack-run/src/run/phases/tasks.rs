//! Runs the Compose services that others wait for, and the `pre_start` steps, during the setup.

use splitbrain_stack_model::config::{Command, Lifecycle, Role, System};
use splitbrain_stack_model::ids::{HostId, ProgramId};

use super::services;
use crate::run::components::supervisor::policy_backoff;
use crate::run::coordinator::Run;
use crate::run::result::Halt;
use crate::run::startup_errors::startup_error;
use crate::run::world::World;

/// The tasks that a machine waits for, directly or not, and that have not started yet.
pub(super) fn unstarted_before(world: &World<'_>, machine: ProgramId) -> Vec<ProgramId> {
    let System { programs, .. } = world.system;
    let is_unstarted = |id: &ProgramId| {
        let task = &programs[*id];
        task.role == Role::Setup
            && task.dependents.contains(&programs[machine].name)
            && world.hosts[task.hosts[0]].boots == 0
    };
    programs.keys().filter(is_unstarted).collect()
}

/// Runs a task until it succeeds, its restart policy gives up, or the time is over.
pub(super) fn run_task(
    run: &mut Run<'_>,
    host: HostId,
    lifecycle: &Lifecycle,
    command: &Command,
    timeout: u64,
) -> Result<(), Halt> {
    let deadline = run.world.after(timeout);

    loop {
        run.world.boot(host, Some(command));
        wait_for_exit(run, host, deadline)?;

        if run.world.hosts[host].post_start == Some(false) {
            return Err(startup_error(
                &run.world,
                host,
                "failed to start: a post_start hook failed",
            ));
        }

        let has_failed = run.world.hosts[host].exit.as_ref().is_some_and(|exit| !exit.is_success);
        if !has_failed || !lifecycle.restart.restarts(false, run.world.hosts[host].restarts) {
            return Ok(());
        }

        let delay = policy_backoff(&mut run.world, host);
        if run.world.after(delay) >= deadline {
            return Ok(());
        }
        run.advance(delay)?;
        run.world.hosts[host].restarts += 1;
    }
}

/// Docker would have started the other services by now. They only start here if the task calls
/// them, because they may need a later step of the setup.
fn wait_for_exit(run: &mut Run<'_>, host: HostId, deadline: u64) -> Result<(), Halt> {
    loop {
        run.until(deadline.saturating_sub(run.world.now()), |run| {
            !run.world.hosts[host].is_running || missing_service(&run.world, host).is_some()
        })?;

        let Some(service) = missing_service(&run.world, host) else { return Ok(()) };
        services::start(run, &[service])?;
    }
}

/// The service that a task has just tried to reach, if it has not started but could.
fn missing_service(world: &World<'_>, task: HostId) -> Option<ProgramId> {
    let callee = world.calls_of(task).next_back()?.to;
    let (id, program) = (world.system.hosts[callee].program, world.system.program(callee));

    let is_unstarted = program.role == Role::Machine && world.hosts[callee].boots == 0;
    let may_start = || {
        program.lifecycle.is_some()
            && !world.system.program(task).dependents.contains(&program.name)
            && unstarted_before(world, id).is_empty()
    };
    (is_unstarted && may_start()).then_some(id)
}
