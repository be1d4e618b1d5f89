//! The plan of the faults, drawn from the seed before the run.
//!
//! IDEA        For each kind of fault, periods with and without a fault alternate. Their lengths
//!             are random. Most faults hit the leader, a majority or all servers: a single follower
//!             is hardly missed.
//! RULES       1. All servers are killed together now and then. Otherwise, nobody would notice a
//!                write that is on no disk, because a running server still has it in memory.
//!             2. One server loses its whole disk, and only once. The others need time to give it
//!                its data again; if a second one lost its disk in that time, writes would be gone.
//!             3. Each kind of fault begins early enough to take effect, even in a short run.

use std::collections::BTreeSet;
use std::fmt;
use std::time::Duration;

use splitbrain_core::fault_names::{Engine, FaultName};
use splitbrain_core::{
    ClockFault, Cut, CutMode, DiskFault, DiskLoss, Fault, Injection, Key, Moment, NodeId, Rng,
    Target, Time, ms,
};

/// A kind of fault that real servers can have.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub enum Trouble {
    /// A server is killed, and started again. The operating system keeps what it has written.
    Kill,
    /// A server is suspended for a while.
    Pause,
    /// Connections between servers are cut, some only in one direction.
    Cut,
    /// A power cut takes what was not synced, or a disk fails.
    Disk,
    /// The clocks of a server run too fast or too slowly, or its wall clock jumps.
    Clock = 5, // 4 is LOST_DISK
}

impl Trouble {
    /// All kinds.
    pub const ALL: [Self; 5] = [Self::Kill, Self::Pause, Self::Cut, Self::Disk, Self::Clock];

    /// The faults of the built-in server, which cooperates with those of its disk and clock.
    pub const BUILT_IN: Engine<Self> = Engine {
        title: "'splitbrain chaos'",
        kinds: &Self::ALL,
        name_of: Self::fault_name,
        elsewhere: None,
    };

    /// The faults that need no help from the server.
    pub const ANY_SERVER: Engine<Self> = Engine {
        title: "'splitbrain chaos' for your own server",
        kinds: &[Self::Kill, Self::Pause, Self::Cut],
        elsewhere: Some((&Self::ALL, "it only works in --faults for the built-in server")),
        ..Self::BUILT_IN
    };

    const fn fault_name(self) -> FaultName {
        match self {
            Self::Kill => FaultName::Crash,
            Self::Pause => FaultName::Pause,
            Self::Cut => FaultName::Partition,
            Self::Disk => FaultName::Disk,
            Self::Clock => FaultName::Clock,
        }
    }

    /// The name under which reports count it.
    pub const fn name(self) -> &'static str {
        self.fault_name().as_str()
    }
}

impl fmt::Display for Trouble {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(self.name())
    }
}

/// The mean time without a kind of fault, and the longest time with it.
const QUIET: Duration = ms(3_500);
const LASTS_MAX: Duration = ms(1_500);
/// A wrong clock needs longer to do harm.
const CLOCK_LASTS_MAX: Duration = ms(8_000);
/// The stream of random numbers for the lost disk.
const LOST_DISK: u64 = 4;
/// The stream of random numbers for a series of power cuts.
const POWER_CUTS: u64 = 6;
/// The role of the server that is hit most often.
pub(super) const LEADER: &str = "leader";

/// Draws the faults of a run, in the order in which they begin.
pub fn draw_faults(
    kinds: &BTreeSet<Trouble>,
    servers: u16,
    time_limit: Duration,
    seed: u64,
) -> Vec<Injection> {
    let key = Key::new(seed);
    let (mut all, end) = (Vec::new(), Time::ZERO + time_limit);
    for kind in kinds {
        let mut rng = key.derive(*kind as u64).rng();
        let longest = if *kind == Trouble::Clock { CLOCK_LASTS_MAX } else { LASTS_MAX };
        let first = span(&mut rng, QUIET);
        let is_late = first > time_limit * 3 / 4;
        let mut at = Time::ZERO + if is_late { time_limit / 4 } else { first }; // rule 3
        while at < end {
            let faults = strike(*kind, servers, &mut rng);
            let mut until = at;
            for fault in faults {
                // Servers that are hit together recover one after the other.
                let lasts = span(&mut rng, longest / 2).min(end - at);
                until = until.max(at + lasts);
                all.push(Injection { at, lasts, fault });
            }
            at = until + span(&mut rng, QUIET);
        }
    }
    if kinds.contains(&Trouble::Disk) && servers > 1 {
        let mut rng = key.derive(LOST_DISK).rng();
        let target = Target::Node(any(servers, &mut rng));
        let at = Time::ZERO + span(&mut rng, time_limit / 3);
        let lasts = span(&mut rng, LASTS_MAX / 2).min(end - at);
        let fault = Fault::Crash { target, moment: Moment::Now, disk: DiskLoss::Wipe };
        all.push(Injection { at, lasts, fault }); // rule 2
    }
    all.sort_by_key(|injection| injection.at);
    all
}

/// Draws a series of power cuts. Each hits one server, a majority or all of them. About every third
/// one follows a kill or a power cut so closely that it hits servers that are recovering.
pub fn draw_power_cuts(count: u32, servers: u16, seed: u64) -> Vec<Injection> {
    let mut rng = Key::new(seed).derive(POWER_CUTS).rng();
    let (mut all, mut at) = (Vec::new(), Time::ZERO);
    let mut targets = Vec::new();
    for _ in 0..count {
        let mut losses = vec![DiskLoss::LoseAll];
        let is_soon = !targets.is_empty() && rng.below(6) == 0;
        if !is_soon {
            at += ms(400) + span(&mut rng, ms(200));
            targets = victims(servers, &mut rng);
            if rng.below(4) == 0 {
                losses.insert(0, DiskLoss::KeepAll);
            }
        }
        for disk in losses {
            let lasts = ms(10) + span(&mut rng, ms(20));
            let crash = |target| Fault::Crash { target, moment: Moment::Now, disk };
            let faults = targets.iter().cloned().map(crash);
            all.extend(faults.map(|fault| Injection { at, lasts, fault }));
            at += lasts + ms(10) + span(&mut rng, ms(50));
        }
    }
    all
}

fn any(servers: u16, rng: &mut Rng) -> NodeId {
    NodeId(u16::try_from(rng.below(servers.into())).unwrap_or(0))
}

/// A random time between zero and twice the mean.
pub(super) fn span(rng: &mut Rng, mean: Duration) -> Duration {
    Duration::from_nanos(rng.between(0, u64::try_from(2 * mean.as_nanos()).unwrap_or(u64::MAX)))
}

/// The servers that are hit: the leader, any one, a majority, or all.
fn victims(servers: u16, rng: &mut Rng) -> Vec<Target> {
    let mut nodes: Vec<NodeId> = NodeId::all(servers).collect();
    rng.shuffle(&mut nodes);
    let count = match rng.below(5) {
        0 | 1 => return vec![Target::Role(LEADER.into())],
        2 => 1,
        3 => nodes.len() / 2 + 1,
        _ => nodes.len(),
    };
    nodes.into_iter().take(count).map(Target::Node).collect()
}

fn strike(kind: Trouble, servers: u16, rng: &mut Rng) -> Vec<Fault> {
    let crash = |disk| move |target| Fault::Crash { target, moment: Moment::Now, disk };
    let victims = victims(servers, rng);
    match kind {
        Trouble::Kill => victims.into_iter().map(crash(DiskLoss::KeepAll)).collect(),
        Trouble::Pause => victims.into_iter().map(|target| Fault::Pause { target }).collect(),
        Trouble::Disk if rng.below(3) == 0 => {
            let fault = DiskFault::SyncError;
            victims.into_iter().take(1).map(|target| Fault::Disk { target, fault }).collect()
        }
        Trouble::Disk => victims.into_iter().map(crash(DiskLoss::LoseAll)).collect(),
        Trouble::Clock => {
            let wrong = |target| Fault::Clock { target, fault: wrong_clock(rng) };
            victims.into_iter().map(wrong).collect()
        }
        Trouble::Cut => {
            let one = any(servers, rng);
            let others = NodeId::all(servers).filter(|other| *other != one).collect();
            let cut = match rng.below(4) {
                0 => Cut::OneWay { from: vec![one], to: others },
                1 => Cut::OneWay { from: others, to: vec![one] },
                _ => Cut::Isolate(victims.into_iter().next().unwrap_or(Target::Node(one))),
            };
            let mode = if rng.below(2) == 0 { CutMode::Hold } else { CutMode::Drop };
            vec![Fault::Partition { cut, mode }]
        }
    }
}

/// The error of a clock: as in the simulator, but the clock can run up to 50 percent too fast or
/// too slowly.
fn wrong_clock(rng: &mut Rng) -> ClockFault {
    let mut around = |least, most| {
        let by = i64::try_from(rng.between(least, most)).unwrap_or(0);
        if rng.below(2) == 0 { by } else { -by }
    };
    let (by_ns, by_ppm) = (around(1_000_000, 10_000_000_000), around(50_000, 500_000));
    match rng.below(6) {
        0 => ClockFault::Offset(by_ns),
        1 => ClockFault::Jump(by_ns),
        _ => ClockFault::Drift(i32::try_from(by_ppm).unwrap_or(0)),
    }
}

/// The links that a cut concerns, as pairs of a sender and a receiver.
pub(super) fn links(cut: &Cut, servers: u16) -> Vec<(NodeId, NodeId)> {
    let all = NodeId::all(servers).flat_map(|from| NodeId::all(servers).map(move |to| (from, to)));
    let is_cut = |(from, to): &(NodeId, NodeId)| match cut {
        Cut::Isolate(Target::Node(one)) => from == one || to == one,
        Cut::OneWay { from: senders, to: receivers } => {
            senders.contains(from) && receivers.contains(to)
        }
        Cut::Groups(groups) => !groups.iter().any(|it| it.contains(from) && it.contains(to)),
        Cut::Bridge { left, right, .. } => {
            let crosses = |one, other| left.contains(one) && right.contains(other);
            crosses(from, to) || crosses(to, from)
        }
        _ => false, // no plan has others
    };
    all.filter(is_cut).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_kind_of_fault_strikes_and_ends_in_time() {
        let (limit, all) = (Duration::from_secs(100), BTreeSet::from(Trouble::ALL));
        for seed in 0..50 {
            let plan = draw_faults(&all, 3, limit, seed);
            assert_eq!(plan, draw_faults(&all, 3, limit, seed));
            assert!(plan.iter().all(|fault| fault.ends() <= Time::ZERO + limit));
            let count = |is: fn(&Fault) -> bool| plan.iter().filter(|it| is(&it.fault)).count();
            assert!(count(|fault| matches!(fault, Fault::Crash { .. })) > 3);
            assert!(count(|fault| matches!(fault, Fault::Pause { .. })) > 1);
            assert!(count(|fault| matches!(fault, Fault::Partition { .. })) > 1);
            assert!(count(|fault| matches!(fault, Fault::Clock { .. })) > 1);
        }
        assert_eq!(draw_faults(&BTreeSet::new(), 3, limit, 0), []);
    }

    #[test]
    fn each_kind_begins_in_a_short_run() {
        for (kind, seed) in Trouble::ALL.into_iter().flat_map(|it| (0..50).map(move |n| (it, n))) {
            let plan = draw_faults(&BTreeSet::from([kind]), 1, ms(2_000), seed);
            assert!(plan[0].at <= Time::ZERO + ms(1_500), "{kind}, seed {seed}");
        }
    }

    #[test]
    fn a_series_has_as_many_power_cuts_as_were_asked_for() {
        let plan = draw_power_cuts(200, 3, 1);
        assert!(plan.is_sorted_by_key(|injection| injection.at));
        let is_cut =
            |it: &&Injection| matches!(it.fault, Fault::Crash { disk: DiskLoss::LoseAll, .. });
        let times: BTreeSet<Time> = plan.iter().filter(is_cut).map(|it| it.at).collect();
        assert_eq!(times.len(), 200);
    }

    #[test]
    fn a_cut_in_one_direction_spares_the_other() {
        let [n1, n2, n3] = [0, 1, 2].map(NodeId);
        let one_way = Cut::OneWay { from: vec![n2], to: vec![n1, n3] };
        assert_eq!(links(&one_way, 3), [(n2, n1), (n2, n3)]);
        assert_eq!(links(&Cut::Isolate(Target::Node(n1)), 3).len(), 5, "and itself");
    }
}
