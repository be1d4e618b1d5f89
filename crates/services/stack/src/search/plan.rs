//! Picks the fault points for each seed.
//!
//! Seeds go through a fixed cycle of run types. Each type takes the next points from shuffled
//! lists, so no point repeats before the others in its list have been tried. Nothing here depends
//! on measured time, and only follow-up runs depend on earlier runs.

use splitbrain_core::{Key, SharedSort};
use splitbrain_stack_model::ids::PointId;
use splitbrain_stack_model::recipe::fault::FaultKind;
use typed_index_collections::TiSlice;

use super::point::{Class, FaultPoint};

#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum RunType {
    /// A few faults under full load. No later fault or write can cover up the damage.
    Short,
    /// This many units of brief episodes.
    Mixed(u64),
    Leaks,
    Outages,
    /// Recovery paths, and points whose calls did not come in earlier runs.
    FollowUp,
    /// The cluster faults with this rank.
    Cluster(u8),
}

/// The runs grow, so that an easy bug is found early and in a small run.
pub(super) const CYCLE: [RunType; 12] = {
    use RunType::{FollowUp, Leaks, Mixed, Outages, Short};
    [
        Short,
        Short,
        Mixed(1),
        Outages,
        Leaks,
        Mixed(3),
        FollowUp,
        Mixed(7),
        Outages,
        FollowUp,
        Leaks,
        Mixed(9),
    ]
};
/// The cycle for a system with a cluster.
const CLUSTER_CYCLE: [RunType; CYCLE.len()] = {
    use RunType::{Cluster, FollowUp, Leaks, Mixed, Outages, Short};
    [
        Short,
        Cluster(0),
        Cluster(1),
        Short,
        Mixed(3),
        Cluster(2),
        Cluster(3),
        Outages,
        Leaks,
        FollowUp,
        Mixed(7),
        FollowUp,
    ]
};
/// How many points a short run takes from each class.
const SHORT: [(Class, u64); 3] = [(Class::Likely, 5), (Class::Other, 2), (Class::ReplicaLag, 1)];
/// The same for one unit of a mixed run, which also has one kill.
const MIXED: [(Class, u64); 4] =
    [(Class::Likely, 5), (Class::Other, 5), (Class::ReplicaLag, 1), (Class::Extra, 2)];
/// The additional attempts at racy points in each unit. Large runs make twice as many.
const RACY: u64 = 28;
/// The number of faults in a run that looks for leaks.
const LEAK_FAULTS: u64 = 160;

/// Where a seed is in the cycle.
fn position(seed: u64) -> usize {
    usize::try_from(seed % CYCLE.len() as u64).unwrap_or(0)
}

pub(super) struct Plan<'a> {
    points: &'a TiSlice<PointId, FaultPoint>,
    cycle: [RunType; CYCLE.len()],
}

impl<'a> Plan<'a> {
    /// A deploy takes the place of seed 1, so that run and the short one both move to later seeds.
    pub(super) fn new(points: &'a TiSlice<PointId, FaultPoint>, deploys: bool) -> Self {
        let has_cluster = points.iter().any(FaultPoint::is_cluster_fault);
        let mut cycle = if has_cluster { CLUSTER_CYCLE } else { CYCLE };
        if has_cluster && deploys {
            cycle.swap(1, 3);
            cycle[9] = RunType::Short;
        }
        Self { points, cycle }
    }

    pub(super) fn run_type(&self, seed: u64) -> RunType {
        self.cycle[position(seed)]
    }

    /// `is_only_type` says that the test has no long runs to inject the other kinds of faults.
    pub(super) fn short(&self, seed: u64, is_only_type: bool) -> Vec<PointId> {
        let lists = SHORT.map(|(class, count)| (self.list(|it| it.class == class), count));
        let extra = (self.list(|it| is_only_type && is_extra(it)), 1);
        let picked =
            (0..).zip(lists.into_iter().chain([extra])).flat_map(|(key, (list, count))| {
                let count = count.min(list.len() as u64);
                take(&list, key, seed.wrapping_sub(1).wrapping_mul(count), count, |_| 0)
            });
        picked.collect()
    }

    /// The points of a long run, or none if the seed's run type has nothing to try.
    pub(super) fn long(&self, seed: u64) -> Vec<PointId> {
        let kind = self.run_type(seed);
        let units = |it: &RunType| match (*it, kind) {
            (RunType::Mixed(units), RunType::Mixed(_)) => units,
            _ => u64::from(*it == kind),
        };
        let sum = |types: &[RunType]| types.iter().map(units).sum::<u64>();
        let earlier = (seed / CYCLE.len() as u64)
            .wrapping_mul(sum(&self.cycle))
            .wrapping_add(sum(&self.cycle[..position(seed)]));
        let next = |list: Vec<PointId>, count: u64, is_ranked: bool| {
            let count = count.min(list.len() as u64);
            let rank = |it: PointId| if is_ranked { self.points[it].rank } else { 0 };
            take(&list, u64::MAX, earlier.wrapping_mul(count), units(&kind) * count, rank)
        };
        let of = |class| self.list(|it| it.class == class);
        match kind {
            RunType::Mixed(size) => {
                let is_brief = |it: &FaultPoint| it.recurs && !it.is_kill;
                let brief = |class| self.list(|it| it.class == class && is_brief(it));
                let lists = MIXED.map(|(class, count)| next(brief(class), count, false));
                let mut points = lists.concat();
                let racy = next(self.list(|it| it.is_racy && is_brief(it)).repeat(2), RACY, false);
                points.extend(racy.repeat(if size > 3 { 2 } else { 1 }));
                let kills = self.list(|it| it.is_kill && it.recurs && it.class <= Class::Other);
                points.extend(next(kills, if lists[0].is_empty() { 4 } else { 1 }, true));
                Key::new(seed).rng().shuffle(&mut points);
                points
            }
            RunType::Leaks => {
                let leaks = of(Class::Leak);
                let times = leaks.iter().map(|it| self.points[*it].times).max().unwrap_or(1);
                next(leaks, LEAK_FAULTS.div_ceil(times.into()), true)
            }
            RunType::Outages => {
                [next(of(Class::Outage), 5, true), next(of(Class::Slow), 3, false)].concat()
            }
            RunType::Cluster(rank) => {
                let mut points = self.list(|it| it.is_cluster_fault() && it.rank == rank);
                if earlier > 0 {
                    Key::new(seed).rng().shuffle(&mut points);
                }
                points
            }
            RunType::Short | RunType::FollowUp => Vec::new(),
        }
    }

    /// Seeds take turns with the kinds of failover.
    pub(super) fn failover(&self, seed: u64) -> Option<PointId> {
        let all = self.list(|it| it.fault.kind == FaultKind::Failover);
        let nth = seed.wrapping_sub(1).checked_rem(all.len() as u64)?;
        all.get(usize::try_from(nth).ok()?).copied()
    }

    fn list(&self, is_wanted: impl Fn(&FaultPoint) -> bool) -> Vec<PointId> {
        self.points.iter_enumerated().filter(|it| is_wanted(it.1)).map(|it| it.0).collect()
    }
}

/// Whether a test without long runs can cover this point.
pub(super) fn fits_short_run(point: &FaultPoint) -> bool {
    point.class < Class::Extra || is_extra(point) || point.fault.kind == FaultKind::Failover
}

fn is_extra(point: &FaultPoint) -> bool {
    point.class == Class::Extra || point.fault.kind == FaultKind::Blackhole
}

/// A stretch of an endless sequence that goes through the list again and again, each time in a
/// different order.
fn take(
    list: &[PointId],
    key: u64,
    first: u64,
    count: u64,
    rank: impl Fn(PointId) -> u8,
) -> Vec<PointId> {
    let (size, mut order) = (list.len() as u64, Vec::new());
    let points = (0..count).map(|it| first.wrapping_add(it)).filter_map(|nth| {
        if order.is_empty() || nth % size == 0 {
            order = list.to_vec();
            Key::new(key).derive(nth / size).rng().shuffle(&mut order);
            order.shared_sort_by_key(|it| rank(*it));
        }
        order.get(usize::try_from(nth % size).ok()?).copied()
    });
    points.collect()
}
