//! Starts machines in dependency order.

use splitbrain_stack_model::config::Role;
use splitbrain_stack_model::ids::ProgramId;
use splitbrain_stack_model::time::MS;

use super::cluster::wait_until_formed;
use super::services;
use crate::run::coordinator::Run;
use crate::run::result::Halt;
use crate::run::startup_errors::{not_ready, startup_error};
use crate::run::world::startup_timeout;

pub(super) fn bring_up_all(run: &mut Run<'_>) -> Result<(), Halt> {
    let machines = run.system.programs.iter_enumerated().filter(|it| it.1.role == Role::Machine);
    let machines = Vec::from_iter(machines.map(|it| it.0));
    bring_up(run, &machines)?;
    services::await_tasks(run, &machines)?;
    run.advance(run.recipe.start_delay_ms.saturating_mul(MS))?;
    if run.recipe.awaits_cluster { wait_until_formed(run) } else { Ok(()) }
}

/// Starts these machines, each after those that it needs, and waits until they are ready.
pub(super) fn bring_up(run: &mut Run<'_>, programs: &[ProgramId]) -> Result<(), Halt> {
    start_stubs(run);
    let all = &run.system.programs;
    if all.iter().any(|program| program.lifecycle.is_some()) {
        return services::bring_up(run, programs);
    }

    for program in programs.iter().map(|it| &all[*it]) {
        if !run.world.hosts[program.hosts[0]].is_running {
            bring_up(run, &program.needs)?;
            program.hosts.iter().copied().for_each(|host| run.world.start(host));
        }
    }
    let late = |run: &Run<'_>| {
        programs
            .iter()
            .flat_map(|it| all[*it].hosts.iter().copied())
            .find(|it| !run.world.hosts[*it].is_ready)
    };
    run.until(startup_timeout(run.system), |run| late(run).is_none())?;
    late(run)
        .map_or(Ok(()), |host| Err(startup_error(&run.world, host, &not_ready(&run.world, host))))
}

/// Programs find a stub by its hostname, so any of them may need it.
pub(super) fn start_stubs(run: &mut Run<'_>) {
    for (stub, _) in run.system.stubs() {
        if !run.world.hosts[stub].is_running {
            run.world.start(stub);
        }
    }
}
