//! The fault points for a cluster: splits, long pauses, restarts and power cuts.
//!
//! A split only blocks traffic between members, so the clients can reach both sides. We don't know
//! which member leads, so each of them takes a turn in every position.

use std::collections::BTreeSet;

use splitbrain_core::SharedSort;
use splitbrain_stack_model::ids::HostId;
use splitbrain_stack_model::recipe::fault::{Fault, FaultKind, FaultTarget, Trigger};
use splitbrain_stack_model::time::SECOND;
use splitbrain_stack_run::record::cluster::{Cluster, Failover};

use super::fault_points::Catalog;
use super::point::{Class, ClusterFault, FaultPoint};

/// The shortest split in seconds, even if the clients hardly notice a failover.
const SPLIT_MIN: u64 = 6;
/// The length of a split if no failover was seen.
const SPLIT_UNMEASURED: u64 = 16;
/// A failover can go unnoticed, for example in one shard of many. So one split also outlasts the
/// timeouts of a minute that some servers have.
const SPLIT_LONG: u64 = 80;

struct Builder<'a> {
    catalog: Catalog<'a>,
    cluster: &'a Cluster,
    points: Vec<FaultPoint>,
}

/// How many seconds a split or a pause has to last.
pub(super) fn split_seconds(cluster: &Cluster) -> u64 {
    match cluster.failover {
        Failover::Takes(time) => SPLIT_MIN.max((2 * time).div_ceil(SECOND) + 2),
        Failover::NotMeasured | Failover::Exceeds(_) => SPLIT_UNMEASURED,
    }
}

/// Each point's rank is the cluster run that it belongs to.
pub(super) fn points(catalog: Catalog<'_>, cluster: &Cluster) -> Vec<FaultPoint> {
    let mut builder = Builder { catalog, cluster, points: Vec::new() };
    builder.quick_restarts();
    builder.power_cuts();
    builder.long_split();
    builder.single_members();
    builder.splits();
    builder.points
}

impl Builder<'_> {
    /// These come before the power cuts, because one crash is a likelier cause than several.
    fn quick_restarts(&mut self) {
        for &host in &self.cluster.groups[0] {
            if self.allows(FaultKind::Crash, host) {
                let target = FaultTarget::Machine(self.catalog.system.name(host).into());
                self.add(ClusterFault::QuickRestart, 1, FaultKind::Crash, target);
            }
        }
    }

    fn power_cuts(&mut self) {
        let kind = FaultKind::PowerCut;
        let mut cuts = vec![(ClusterFault::AllLosePower, self.take(kind, 0, |size| size))];
        cuts.extend((0..self.cluster.rotations()).map(|first| {
            (ClusterFault::MajorityLosesPower, self.take(kind, first, |size| size / 2 + 1))
        }));
        for (shape, hosts) in cuts.into_iter().filter(|it| it.1.len() > 1) {
            self.add(shape, 1, kind, FaultTarget::Group(self.names(&hosts)));
        }
    }

    /// This comes first in its run, before another fault can have replaced the leader.
    fn long_split(&mut self) {
        let busiest = self.cluster.members().find(|it| self.allows(FaultKind::Partition, *it));
        let longest = self.catalog.system.fault_limit.map_or(SPLIT_LONG, |it| it / SECOND);
        if split_seconds(self.cluster) < longest {
            self.isolate(ClusterFault::AloneForLong, 2, &busiest.into_iter().collect());
        }
    }

    fn single_members(&mut self) {
        let cluster = self.cluster;
        for host in cluster.members() {
            let is_server = cluster.groups[0].contains(&host);
            self.isolate(ClusterFault::Alone, if is_server { 0 } else { 2 }, &[host].into());
            if self.allows(FaultKind::Pause, host) {
                let target = FaultTarget::Machine(self.catalog.system.name(host).into());
                self.add(ClusterFault::Pause, 1, FaultKind::Pause, target);
            }
        }
    }

    fn splits(&mut self) {
        let (kind, cluster) = (FaultKind::Partition, self.cluster);
        let all = self.take(kind, 0, |size| size);
        for first in 0..cluster.rotations() {
            // With an even number of members, neither side has a majority.
            let minority = self.take(kind, first, |size| size / 2);
            let rest = &all - &minority;
            let bridge = self.take(kind, first, |size| size / 2 + usize::from(size > 2));
            self.isolate(ClusterFault::Minority, 2, &minority);
            self.split(ClusterFault::Bridge, 2, [&minority, &(&all - &bridge)]);
            self.split(ClusterFault::OneWay, 3, [&minority, &rest]);
            self.split(ClusterFault::OneWay, 3, [&rest, &minority]);
        }
    }

    fn isolate(&mut self, shape: ClusterFault, run: u8, hosts: &BTreeSet<HostId>) {
        let rest = &self.take(FaultKind::Partition, 0, |size| size) - hosts;
        if hosts.iter().all(|it| self.allows(FaultKind::Partition, *it)) {
            self.split(shape, run, [hosts, &rest]);
        }
    }

    fn split(&mut self, shape: ClusterFault, run: u8, mut sides: [&BTreeSet<HostId>; 2]) {
        let both_ways = shape != ClusterFault::OneWay;
        if both_ways {
            sides.shared_sort_by_key(|it| (it.len(), it.first().copied()));
        }
        if sides.iter().all(|it| !it.is_empty()) {
            let [from, to] = sides.map(|it| self.names(it));
            self.add(
                shape,
                run,
                FaultKind::Partition,
                FaultTarget::Between { from, to, both_ways },
            );
        }
    }

    /// In a small cluster, several shapes are the same fault.
    fn add(&mut self, shape: ClusterFault, run: u8, kind: FaultKind, target: FaultTarget) {
        let least = match shape {
            ClusterFault::AllLosePower | ClusterFault::MajorityLosesPower => 1,
            ClusterFault::QuickRestart => 0,
            ClusterFault::AloneForLong => SPLIT_LONG,
            _ => split_seconds(self.cluster),
        };
        let (fault, seconds) =
            (Fault::new(kind, Trigger::AtMs(0), target), Some([least, least + 1]));
        if !self.points.iter().any(|it| it.fault == fault && it.seconds == seconds) {
            let point = FaultPoint::new(Class::Cluster(shape), fault);
            self.points.push(FaultPoint { rank: run, seconds, ..point });
        }
    }

    /// Some members of each group that may get this fault. `count` is given the group's size.
    fn take(&self, kind: FaultKind, first: usize, count: fn(usize) -> usize) -> BTreeSet<HostId> {
        let hosts =
            self.cluster.groups.iter().flat_map(|group| {
                group.iter().copied().cycle().skip(first).take(count(group.len()))
            });
        hosts.filter(|it| self.allows(kind, *it)).collect()
    }

    fn allows(&self, kind: FaultKind, host: HostId) -> bool {
        let Catalog { system, options } = self.catalog;
        options.allows(system, kind, &[system.program(host)])
    }

    fn names(&self, hosts: &BTreeSet<HostId>) -> Vec<String> {
        hosts.iter().map(|it| self.catalog.system.name(*it).into()).collect()
    }
}
