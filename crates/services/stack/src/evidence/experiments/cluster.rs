//! Finds all members of a cluster, and how long a split must last to cause a failover.

use splitbrain_stack_model::config::{Role, System};
use splitbrain_stack_model::recipe::fault::{Fault, FaultKind, Recipe};
use splitbrain_stack_model::time::{MS, SECOND};
use splitbrain_stack_run::check::baseline;
use splitbrain_stack_run::record::cluster::{Cluster, Failover};
use splitbrain_stack_run::record::{EntryKind, Record};
use splitbrain_stack_run::run::{Experiment, Halt, RunResult};

use crate::options::Options;

/// How long to wait for a failover. Redis Sentinel starts one after 30 seconds by default.
const FAILOVER_MAX: u64 = 45 * SECOND;

/// `first` is the fault-free run. This costs another run only if that one shows a cluster.
pub(crate) fn survey(
    lab: super::Lab<'_>,
    options: &Options,
    first: &RunResult,
) -> Result<Option<Cluster>, Halt> {
    let (system, kinds) =
        (lab.system, [FaultKind::Partition, FaultKind::Pause, FaultKind::PowerCut]);
    let seen = Cluster::find(system, &first.record);
    let has_cluster_runs = options.has_long_runs()
        && !first.clients_exited
        && options.injected.is_empty()
        && kinds.iter().any(|it| options.allows(system, *it, &[]));
    if seen.is_none() || !has_cluster_runs {
        return Ok(seen);
    }
    let mut recipe = Recipe { awaits_cluster: true, ..first.recipe.without_faults() };
    baseline::expect(system, &first.record, &mut recipe);
    recipe.set_episodes(outages(system, options).map(|it| vec![it]));
    let RunResult { record, failure, clients_exited, .. } =
        (lab.execute)(&recipe, Experiment::Failover)?;
    // A run that was cut short may not have got as far as the leader.
    let failover =
        if failure.is_some() || clients_exited { Failover::NotMeasured } else { failover(&record) };
    // Without faults, the busiest member is likely to be the leader.
    let links = &record.links | &first.record.links;
    let cluster = Cluster::find(system, &Record { links, ..first.record.clone() });
    Ok(cluster.map(|it| Cluster { failover, ..it }))
}

/// A fault for each machine that makes it unreachable.
fn outages(system: &System, options: &Options) -> impl Iterator<Item = Fault> {
    let duration_ms = FAILOVER_MAX.min(system.fault_limit.unwrap_or(u64::MAX)) / MS;
    system.hosts_in(Role::Machine).filter_map(move |host| {
        let mut kinds = [FaultKind::Partition, FaultKind::Pause].into_iter();
        let kind = kinds.find(|it| options.allows(system, *it, &[system.program(host)]))?;
        Some(Fault::injected(kind, system.name(host), 0, duration_ms))
    })
}

/// A fault that is still active at the end is one that the clients never got over.
fn failover(record: &Record) -> Failover {
    let (mut active_since, mut longest) = (None, None);
    for entry in &record.entries {
        match entry.kind {
            EntryKind::Fault { .. } => active_since = Some(entry.at),
            EntryKind::FaultEnded { .. } => {
                longest = longest.max(active_since.take().map(|it| entry.at - it));
            }
            _ => {}
        }
    }
    match active_since {
        Some(start) => Failover::Exceeds(record.now - start),
        None => longest.map_or(Failover::NotMeasured, Failover::Takes),
    }
}
