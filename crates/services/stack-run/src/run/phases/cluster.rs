//! Waits for a cluster to form, and measures how long it takes to fail over.

use splitbrain_stack_model::collect::set_of;
use splitbrain_stack_model::config::Role;
use splitbrain_stack_model::time::{MS, SECOND};

use crate::check::handover;
use crate::record::cluster::Cluster;
use crate::run::coordinator::{POLL_INTERVAL, Run};
use crate::run::result::Halt;

/// Members may take this long to discover each other. Redis Sentinel asks every ten seconds.
const DISCOVERY: u64 = 11 * SECOND;
/// The cluster has formed once no member has connected to a new peer for this long.
const QUIET: u64 = 2 * SECOND;
/// While the clients wait for a failover, they keep their full pace for this long.
const FULL_PACE: u64 = 10 * SECOND;
/// The longest gap between their requests after that.
pub(super) const GAP: u64 = 500 * MS;

/// Runs before the clients start, because idle servers are cheap to simulate.
pub(super) fn wait_until_formed(run: &mut Run<'_>) -> Result<(), Halt> {
    let system = run.system;
    let servers = Vec::from_iter(
        system
            .hosts_in(Role::Machine)
            .filter(|it| run.world.listens(*it) && system.program(*it).builtin.is_none()),
    );
    run.until(DISCOVERY, |run| {
        let has = |link| run.world.record.links.contains(&link);
        servers.iter().all(|&a| servers.iter().all(|&b| a == b || has([a, b]) || has([b, a])))
    })?;
    loop {
        let count = run.world.record.links.len();
        if !run.until(QUIET, |run| run.world.record.links.len() > count)? {
            return Ok(());
        }
    }
}

/// The recipe has a fault for each machine. This injects those for the members that serve
/// requests, and ends each one as soon as the clients' requests work again.
pub(super) fn measure_failover(run: &mut Run<'_>) -> Result<(), Halt> {
    run.advance(SECOND / 2)?;
    let Some(cluster) = Cluster::find(run.system, &run.world.record) else { return Ok(()) };
    for &host in &cluster.groups[0] {
        let mut faults = run.recipe.faults();
        let Some((id, fault)) = faults.find(|it| it.1.location() == run.system.name(host)) else {
            continue;
        };
        if !wait_for_requests(run, &cluster, run.system.recovery)?
            || !run.start_fault(id, None)
            || !wait_for_requests(run, &cluster, fault.duration().saturating_sub(POLL_INTERVAL))?
        {
            break;
        }
        run.faults.end_early(&mut run.world, id);
        run.advance(SECOND / 2)?;
    }
    Ok(())
}

/// Returns whether each kind of request and operation that the clients keep sending has succeeded.
fn wait_for_requests(run: &mut Run<'_>, cluster: &Cluster, timeout: u64) -> Result<bool, Halt> {
    let steady = run.recipe.expected.iter().filter(|(name, it)| {
        it.is_steady && it.machine.is_none() && !run.recipe.long_polls.contains(*name)
    });
    let steady = set_of(steady.map(|it| it.0.clone()));
    let (since, start) = (run.world.record.position(), run.world.now());
    run.set_pace(FULL_PACE, GAP);
    while run.world.now() - start < timeout && run.world.has_clients() {
        run.advance(POLL_INTERVAL.min(start + timeout - run.world.now()))?;
        let succeeded = handover::succeeded_since(run.system, &run.world.record, cluster, since);
        if steady.is_subset(&succeeded) {
            return Ok(true);
        }
    }
    Ok(false)
}
