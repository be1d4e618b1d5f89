//! Tells the user which cluster faults a test has injected, and which it has not.

use std::collections::{BTreeMap, BTreeSet};

use splitbrain_stack_model::collect::set_of;
use splitbrain_stack_model::recipe::fault::FaultKind;
use splitbrain_stack_model::time::{SECOND, duration};
use splitbrain_stack_run::record::cluster::{Cluster, Failover};
use splitbrain_term::text::{listed, plural};

use super::cluster_points::split_seconds;
use super::fault_points::Catalog;
use super::point::{Class, ClusterFault, FaultPoint};

#[derive(Clone, Default)]
pub(crate) struct ClusterCoverage {
    pub(crate) tested: Option<String>,
    pub(crate) gaps: Vec<String>,
}

impl ClusterCoverage {
    /// Each point comes with whether it is covered.
    pub(super) fn new<'a>(
        Catalog { system, options }: Catalog<'_>,
        cluster: &Cluster,
        points: impl Iterator<Item = (&'a FaultPoint, bool)>,
    ) -> Self {
        let (mut covered, mut missed) = (BTreeMap::<_, u64>::new(), BTreeSet::new());
        for (point, is_covered) in points {
            match point.class {
                Class::Cluster(_) if is_covered => {
                    *covered.entry(point.fault.kind).or_default() += 1;
                }
                Class::Cluster(shape) => _ = missed.insert(shape),
                _ => {}
            }
        }
        let programs = set_of(cluster.members().map(|it| &system.program(it).name));
        let (name, mut gaps) = (listed(&Vec::from_iter(programs)), Vec::new());
        if covered.is_empty() && missed.is_empty() {
            gaps.push(format!(
                "long splits of the cluster ({name}), and power cuts of all its members"
            ));
        } else if !missed.is_empty() {
            let shapes = listed(&Vec::from_iter(missed.into_iter().map(ClusterFault::description)));
            gaps.push(format!("in the cluster, {shapes}"));
        }
        let limit = system.fault_limit.filter(|it| *it < split_seconds(cluster) * SECOND);
        if let Some(limit) = limit.filter(|_| options.allows(system, FaultKind::Partition, &[])) {
            let limit = duration(limit);
            gaps.push(format!("splits that outlast a failover, because longest-fault is {limit}"));
        }
        let counts = Vec::from_iter(covered.into_iter().map(|(kind, count)| match kind {
            FaultKind::Partition => plural(count, "split"),
            FaultKind::Crash => plural(count, "quick restart"),
            FaultKind::Pause => plural(count, "long pause"),
            _ => format!("{} of several members", plural(count, "power cut")),
        }));
        let failover = match cluster.failover {
            Failover::NotMeasured => String::new(),
            Failover::Takes(time) => {
                format!("; requests resume {} after losing a member", duration(time))
            }
            Failover::Exceeds(time) => {
                format!("; requests still fail {} after losing a member", duration(time))
            }
        };
        let tested =
            (!counts.is_empty()).then(|| format!("{name}: {}{failover}", counts.join(", ")));
        Self { tested, gaps }
    }
}
