//! A failover that the operator forces.
//!
//! Unlike the fault, it also works if the primary is down. It does not wait for the standby to
//! catch up, so an asynchronous one loses the writes that it has not received.

use serde_json::json;
use splitbrain_stack_model::config::Replica;
use splitbrain_stack_model::ids::{FaultId, HostId};
use splitbrain_stack_model::recipe::fault::OldPrimary;
use splitbrain_stack_model::time::SECOND;

use super::request::{Failover, RequestError, Response, fail, find_machine};
use crate::run::components::Failovers;
use crate::run::coordinator::Run;

const PROMOTION_MAX: u64 = 10 * SECOND;

pub(super) fn fail_over(run: &mut Run<'_>, options: &Failover) -> Response {
    let (old, new) = choose_standby(run, options.machine.as_deref())?;
    let (system, operator) = (run.system, run.world.operator());
    let [name, standby] = [old, new.host].map(|it| system.name(it));
    let unused_id = FaultId(run.recipe.faults.len());
    run.failovers.is_forced = true;
    Failovers::stall_replication(&mut run.world, unused_id, old);
    run.advance(options.lag_ms.nanos())?;
    Failovers::retire(&mut run.world, old);
    run.advance(options.downtime_ms.nanos())?;
    run.world.boot(operator, Some(&new.promotion(system, OldPrimary::Down)));
    run.wait_for_exit(operator, PROMOTION_MAX)?;
    run.world.network.heal(unused_id);
    run.failovers.is_forced = false;
    if !run.world.hosts[operator].exit.as_ref().is_some_and(|it| it.is_success) {
        let reason = run.world.output[operator].reason();
        run.world.stop_operator();
        Failovers::reinstate(&mut run.world, old);
        return fail(format!(
            "{name} is restarting, because {standby} could not be promoted{reason}"
        ));
    }
    run.failovers.move_name(&mut run.world, old, new);
    let message = format!("Promoted {standby}. New connections to {name} now reach it.");
    Ok(json!({ "message": message }))
}

/// Returns the primary and the replica that replaces it.
fn choose_standby<'a>(
    run: &Run<'a>,
    machine: Option<&str>,
) -> Result<(HostId, &'a Replica), RequestError> {
    let (system, hosts) = (run.system, &run.world.hosts);
    let primary = match (machine, system.replication.replicas.first()) {
        (Some(name), _) => system.program_of(find_machine(system, name)?),
        (None, Some(replica)) => replica.primary,
        (None, None) => return fail("no machine has a standby"),
    };
    let (name, old) = (&system.programs[primary].name, system.programs[primary].hosts[0]);
    if let Some(new) = hosts[old].successor {
        let new = system.name(new);
        return fail(format!("{name} has already failed over to {new}, which has no standby"));
    }
    if run.failovers.is_in_progress() {
        return fail("a failover is already in progress");
    }
    match system.replication.of(primary).min_by_key(|it| !hosts[it.host].is_healthy()) {
        Some(new) if hosts[new.host].is_healthy() => Ok((old, new)),
        Some(new) => {
            fail(format!("{} is unavailable, so it cannot take over", system.name(new.host)))
        }
        None => fail(format!("{name} has no standby")),
    }
}
