//! The nemesis: draws the faults of a run and their times.
//!
//! PROBLEM     Too many faults at once stop the whole cluster and show nothing. Faults that end
//!             immediately are never noticed. And one kind of fault can mask the effect of another.
//! IDEA        Faults begin at random times. Each one lasts long enough for timeouts to notice it.
//!             All of them end before the run does: then the cluster must make progress.
//! RULES       Only a minority of the nodes is down or has a damaged disk at any time: a protocol
//!             that needs a majority tolerates no more. A majority may be cut off, paused or slow.
//!             Power failures, if requested, are the exception: for a moment all nodes are down,
//!             but no synced write is lost. If nodes may lie, fewer than a third of them is down or
//!             lies at any time; with a [`FaultPlan`] for liars, the same nodes lie in the whole
//!             run. In churn, nodes leave one after another, and not many at once.
//! CAVEATS     The nemesis chooses at random. To find a bug that needs three messages and a crash
//!             in one exact order, write a scenario or use the explorer.

mod before_sync;
mod bridge;
mod hidden_decision;
mod long_lies;

use std::time::Duration;

use splitbrain_core::{
    ClockFault, Cut, CutMode, DiskFault, DiskLoss, Fault, FaultKind, Injection, Key, Lie,
    LinkFault, Moment, NodeId, Ratio, Rng, SharedSort, Target, Time, ms,
};

use crate::run::world::random_crash;
use crate::{Config, FaultPlan, Planned};

/// The minimum duration of a fault, long enough for usual timeouts to notice it.
const LASTS_MIN: Duration = ms(200);
/// In this time, at most one in [`CHURN_PART`] of the nodes leaves; in a small cluster, one node.
const CHURN_PAUSE: Duration = ms(4_000);
const CHURN_PART: usize = 20;

/// Draws a schedule of faults: times, kinds and targets. All faults end within `config.duration`.
pub fn schedule(config: &Config, operations: &[Planned], key: Key) -> Vec<Injection> {
    let mut injections = match config.fault_plan {
        Some(FaultPlan::Bridge) => return bridge::schedule(config, key),
        Some(FaultPlan::BeforeSync) => return before_sync::schedule(config, key),
        Some(FaultPlan::HiddenDecision) => {
            return hidden_decision::schedule(config, operations, key);
        }
        Some(FaultPlan::TwoValues) => return Vec::new(),
        Some(FaultPlan::LongLies) => long_lies::schedule(config, key),
        Some(FaultPlan::SameLiars) | None => one_by_one(config, key, Vec::new()),
    };
    if config.power_failures {
        let mut rng = key.derive(u64::MAX).rng();
        for _ in 0..=rng.below(2) {
            injections.extend(power_failure(config, operations, &mut rng));
        }
    }
    injections
}

/// Crashes all nodes, either at the same time or each one at its worst moment
/// ([`Moment::Unsynced`]). All unsynced writes are lost. The power fails shortly after a client has
/// sent an operation.
fn power_failure(
    config: &Config,
    operations: &[Planned],
    rng: &mut Rng,
) -> impl Iterator<Item = Injection> + use<> {
    let asked: Vec<Time> = operations.iter().filter(|op| !op.last).map(|op| op.at).collect();
    let aim = if asked.is_empty() { Time::ZERO } else { *rng.pick(&asked) };
    let latest = Time::ZERO + config.duration.saturating_sub(LASTS_MIN);
    let at = (aim + Duration::from_micros(rng.below(50_000))).min(latest);
    let moment = if rng.below(2) == 0 { Moment::Now } else { Moment::Unsynced };
    NodeId::all(config.nodes).map(move |node| Injection {
        at,
        lasts: LASTS_MIN,
        fault: Fault::Crash { target: Target::Node(node), moment, disk: DiskLoss::LoseAll },
    })
}

/// Draws one fault after the other, in addition to those that are given.
fn one_by_one(config: &Config, key: Key, mut injections: Vec<Injection>) -> Vec<Injection> {
    let kinds: Vec<FaultKind> = config
        .faults
        .iter()
        .copied()
        .filter(|kind| config.nodes > 1 || !matches!(kind, FaultKind::Partition | FaultKind::Link))
        .filter(|kind| *kind != FaultKind::Lie || config.fault_plan != Some(FaultPlan::LongLies))
        .collect();
    let interval = nanos(config.fault_interval).max(1_000_000);
    let end = nanos(config.duration);
    if kinds.is_empty() {
        return injections;
    }
    let mut at = 0;
    for number in 0.. {
        // Each fault has its own random stream.
        let mut rng = key.derive(number).rng();
        at += rng.between(interval / 5, interval * 9 / 5);
        let longest = end.saturating_sub(at);
        if longest < nanos(LASTS_MIN) {
            break;
        }
        // Most faults are short, but one in four may last for most of the run.
        let long = rng.below(4) == 0;
        let usual = nanos(LASTS_MIN) + rng.below(if long { interval * 4 } else { interval });
        let kind = *rng.pick(&kinds);
        let begins = Time::from_nanos(at);
        let lasts = Duration::from_nanos(usual.min(longest));
        if let Some(fault) = draw(kind, config, &injections, begins, lasts, &mut rng) {
            injections.push(Injection { at: begins, lasts, fault });
        }
    }
    injections
}

fn nanos(span: Duration) -> u64 {
    u64::try_from(span.as_nanos()).unwrap_or(u64::MAX)
}

/// Draws one fault; `None` if it would leave no majority of healthy nodes.
fn draw(
    kind: FaultKind,
    config: &Config,
    before: &[Injection],
    at: Time,
    lasts: Duration,
    rng: &mut Rng,
) -> Option<Fault> {
    let any = match config.aim {
        Some(aim) if aim.0 < config.nodes && rng.below(2) == 0 => aim,
        _ => NodeId(u16::try_from(rng.below(u64::from(config.nodes))).unwrap_or(0)),
    };
    let target = Target::Node(any);
    let fault = match kind {
        FaultKind::Partition => Fault::Partition {
            cut: cut(config.nodes, any, rng),
            mode: if rng.below(4) == 0 { CutMode::Hold } else { CutMode::Drop },
        },
        FaultKind::Link => link(any, rng),
        FaultKind::Crash => random_crash(target, rng),
        FaultKind::Pause => Fault::Pause { target },
        FaultKind::Slow => {
            Fault::Slow { target, handler: Duration::from_micros(rng.between(500, 20_000)) }
        }
        FaultKind::Disk => Fault::Disk {
            target,
            fault: match rng.below(4) {
                0 => DiskFault::Full,
                1 => DiskFault::SyncError,
                2 => DiskFault::SlowSync(u32::try_from(rng.between(5, 100)).unwrap_or(5)),
                _ => DiskFault::Rot(rng.next_u64()),
            },
        },
        FaultKind::Clock => Fault::Clock { target, fault: clock(rng) },
        FaultKind::Churn => Fault::Crash { target, moment: Moment::Now, disk: DiskLoss::Wipe },
        FaultKind::Lie => {
            let target = liar(config, before, target);
            Fault::Lie { target, lie: *rng.pick(&Lie::ALL) }
        }
    };
    let may_begin = kind != FaultKind::Churn || may_leave(config, before, at);
    (may_begin && leaves_majority(&fault, config, before, at, lasts)).then_some(fault)
}

/// The node that lies next: `any`, unless other nodes are the liars of this run.
fn liar(config: &Config, before: &[Injection], any: Target) -> Target {
    let mut liars: Vec<&Target> = Vec::new();
    for injection in before {
        if let Fault::Lie { target, .. } = &injection.fault
            && !liars.contains(&target)
        {
            liars.push(target);
        }
    }
    let is_full = liars.len() >= usize::from(config.nodes.saturating_sub(1) / 3);
    match liars[..] {
        [first, ..] if config.fault_plan == Some(FaultPlan::SameLiars) && is_full => first.clone(),
        _ => any,
    }
}

/// Whether one more node may leave for ever: the others need time to replace its data.
fn may_leave(config: &Config, before: &[Injection], at: Time) -> bool {
    let left = |it: &&Injection| {
        matches!(it.fault, Fault::Crash { disk: DiskLoss::Wipe, .. })
            && at < it.ends() + CHURN_PAUSE
    };
    let at_once = (usize::from(config.nodes) / CHURN_PART).max(1);
    before.iter().filter(left).count() < at_once
}

pub(crate) fn clock(rng: &mut Rng) -> ClockFault {
    match rng.below(3) {
        0 => ClockFault::Offset(signed(rng.between(1, 10_000) * 1_000_000, rng)),
        1 => {
            ClockFault::Drift(i32::try_from(signed(rng.between(1_000, 200_000), rng)).unwrap_or(0))
        }
        _ => ClockFault::Jump(signed(rng.between(1, 10_000) * 1_000_000, rng)),
    }
}

/// Whether enough nodes stay healthy while `fault` lasts: a majority or, if nodes may lie, more
/// than two thirds.
fn leaves_majority(
    fault: &Fault,
    config: &Config,
    before: &[Injection],
    at: Time,
    lasts: Duration,
) -> bool {
    let Some(stopped) = stops(fault) else { return true };
    let overlapping = before.iter().filter(|other| overlap(other, at, lasts));
    let mut down: Vec<NodeId> =
        overlapping.filter_map(|other| stops(&other.fault)).chain([stopped]).collect();
    down.shared_sort();
    down.dedup();
    let part = if config.faults.contains(&FaultKind::Lie) { 3 } else { 2 };
    down.len() * part < usize::from(config.nodes) || config.nodes == 1
}

fn signed(value: u64, rng: &mut Rng) -> i64 {
    let value = i64::try_from(value).unwrap_or(i64::MAX);
    if rng.below(2) == 0 { value } else { -value }
}

/// The node that a fault stops, that lies, or whose durable data is damaged.
fn stops(fault: &Fault) -> Option<NodeId> {
    match fault {
        Fault::Crash { target: Target::Node(node), .. }
        | Fault::Disk {
            target: Target::Node(node),
            fault: DiskFault::Full | DiskFault::SyncError | DiskFault::Rot(_),
        }
        | Fault::Lie { target: Target::Node(node), .. } => Some(*node),
        _ => None,
    }
}

/// Whether a fault, or the damage it has done, still exists while another fault lasts. A corrupt
/// record is never repaired by itself, so it counts forever.
fn overlap(fault: &Injection, at: Time, lasts: Duration) -> bool {
    let rotten = matches!(fault.fault, Fault::Disk { fault: DiskFault::Rot(_), .. });
    rotten || (fault.at <= at + lasts && at <= fault.ends())
}

pub(crate) fn link(any: NodeId, rng: &mut Rng) -> Fault {
    let fault = match rng.below(3) {
        0 => LinkFault::Loss(*rng.pick(&[Ratio(1, 10), Ratio(3, 10), Ratio(6, 10)])),
        1 => LinkFault::Duplicate(*rng.pick(&[Ratio(1, 5), Ratio(1, 2)])),
        _ => LinkFault::Delay(u32::try_from(rng.between(2, 50)).unwrap_or(2)),
    };
    let (from, to) = match rng.below(3) {
        0 => (vec![any], Vec::new()),
        1 => (Vec::new(), vec![any]),
        _ => (Vec::new(), Vec::new()),
    };
    Fault::Link { from, to, fault }
}

/// Draws a partition. The seven shapes are equally likely. In a cluster that is too small for a
/// shape, each node is cut off from all others instead.
pub(crate) fn cut(nodes: u16, any: NodeId, rng: &mut Rng) -> Cut {
    let mut order: Vec<NodeId> = NodeId::all(nodes).collect();
    rng.shuffle(&mut order);
    let (half, minority) = (order.len() / 2, (order.len() - 1) / 2);
    let split = |order: &[NodeId], at: usize| {
        let (mut left, mut right) = (order[..at].to_vec(), order[at..].to_vec());
        left.shared_sort();
        right.shared_sort();
        (left, right)
    };
    match rng.below(7) {
        0 => Cut::Isolate(Target::Node(any)),
        1 => {
            let (left, right) = split(&order, half);
            Cut::Groups(vec![left, right])
        }
        2 => {
            let (left, right) = split(&order, minority.max(1));
            Cut::Groups(vec![left, right])
        }
        3 => {
            let (from, to) = split(&order, half);
            Cut::OneWay { from, to }
        }
        4 => {
            let rest = NodeId::all(nodes).filter(|node| *node != any).collect();
            if rng.below(2) == 0 {
                Cut::OneWay { from: vec![any], to: rest }
            } else {
                Cut::OneWay { from: rest, to: vec![any] }
            }
        }
        5 if nodes >= 3 => {
            let bridge = order.remove(0);
            let (left, right) = split(&order, order.len() / 2);
            Cut::Bridge { left, bridge, right }
        }
        6 if nodes >= 5 => Cut::MajoritiesRing { order },
        _ => Cut::Groups(NodeId::all(nodes).map(|node| vec![node]).collect()),
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::Recipe;
    use crate::recipe::faults::check;
    use std::collections::BTreeSet;

    #[test]
    fn the_same_nodes_lie_in_the_whole_run() {
        for (nodes, most) in [(4, 1), (7, 2)] {
            let faults = [FaultKind::Lie, FaultKind::Crash].into();
            let fault_plan = Some(FaultPlan::SameLiars);
            let config = Config { nodes, faults, fault_plan, ..Config::standard() };
            let liars = |seed| {
                let faults = Recipe::draw("x", "echo", config.clone(), seed).faults;
                let liar = |it: Injection| match it.fault {
                    Fault::Lie { target: Target::Node(node), .. } => Some(node),
                    _ => None,
                };
                faults.into_iter().filter_map(liar).collect::<BTreeSet<NodeId>>()
            };
            let all: Vec<_> = (0..300).map(liars).collect();
            assert_eq!(all.iter().map(BTreeSet::len).max(), Some(most));
            assert!(all.iter().flatten().collect::<BTreeSet<_>>().len() == usize::from(nodes));
        }
    }

    fn schedules() -> impl Iterator<Item = (Config, Vec<Injection>)> {
        (0..300).map(|seed| {
            let config = Config { faults: FaultKind::ALL.into(), ..Config::standard() };
            let drawn = Recipe::draw("x", "echo", config.clone(), seed).faults;
            (config, drawn)
        })
    }

    #[test]
    fn every_fault_lasts_long_enough_and_is_over_in_time() {
        for (config, faults) in schedules() {
            assert!(!faults.is_empty());
            for fault in faults {
                assert!(fault.lasts >= LASTS_MIN, "{fault:?}");
                assert!(fault.ends() <= Time::ZERO + config.duration, "{fault:?}");
            }
        }
    }

    #[test]
    fn a_majority_is_always_up() {
        for (config, faults) in schedules() {
            for one in &faults {
                let down: BTreeSet<_> = faults
                    .iter()
                    .filter(|other| overlap(other, one.at, Duration::ZERO))
                    .filter(|other| other.at <= one.at)
                    .filter_map(|other| stops(&other.fault))
                    .collect();
                assert!(down.len() * 2 < usize::from(config.nodes), "{down:?} at {}", one.at);
            }
        }
    }

    #[test]
    fn every_other_fault_strikes_the_node_it_aims_at() {
        let crashes = |aim| {
            let config =
                Config { faults: [FaultKind::Crash].into(), aim, nodes: 25, ..Config::standard() };
            let drawn =
                (0..200).flat_map(|seed| Recipe::draw("x", "echo", config.clone(), seed).faults);
            let struck: Vec<_> = drawn.filter_map(|it| stops(&it.fault)).collect();
            struck.iter().filter(|node| **node == NodeId(7)).count() * 100 / struck.len()
        };
        let (some, half) = (crashes(None), crashes(Some(NodeId(7))));
        assert!(some < 10 && (40..65).contains(&half), "{some} % and {half} %");
    }

    #[test]
    fn a_power_failure_takes_everyone_down_at_once() {
        let mut moments = BTreeSet::new();
        for seed in 0..50 {
            let config =
                Config { faults: BTreeSet::new(), power_failures: true, ..Config::standard() };
            let faults = Recipe::draw("x", "echo", config, seed).faults;
            assert!(faults.len() == 5 || faults.len() == 10, "one failure or two: {faults:?}");
            for failure in faults.chunks(5) {
                let struck: BTreeSet<_> =
                    failure.iter().filter_map(|it| stops(&it.fault)).collect();
                assert_eq!(struck, NodeId::all(5).collect());
                assert!(failure.iter().all(|it| it.at == failure[0].at), "{failure:?}");
                let Fault::Crash { moment, .. } = failure[0].fault else { panic!("{failure:?}") };
                moments.insert(format!("{moment:?}"));
            }
        }
        assert_eq!(moments.len(), 2, "now, or at the worst moment");
    }

    #[test]
    fn a_fault_from_a_file_strikes_nodes_that_there_are() {
        let strikes = |cut| {
            let fault = Fault::Partition { cut, mode: CutMode::Drop };
            check(&[Injection { at: Time::ZERO, lasts: LASTS_MIN, fault }], 3)
        };
        let bridge = |bridge| Cut::Bridge { left: vec![NodeId(0)], bridge, right: vec![NodeId(1)] };
        assert_eq!(strikes(bridge(NodeId(2))), Ok(()));
        assert!(strikes(bridge(NodeId(98))).unwrap_err().contains("n99"));
        assert!(strikes(Cut::Isolate(Target::Node(NodeId(3)))).unwrap_err().contains("n4"));
    }

    #[test]
    fn every_kind_and_every_shape_comes_up() {
        let all: Vec<Injection> = schedules().flat_map(|(_, faults)| faults).collect();
        let kinds: BTreeSet<_> = all.iter().map(|injection| injection.fault.kind()).collect();
        assert_eq!(kinds, FaultKind::ALL.into());
        let shape = |injection: &Injection| match &injection.fault {
            Fault::Partition { cut, .. } => match cut {
                Cut::Isolate(_) => Some(0),
                Cut::Groups(_) => Some(1),
                Cut::OneWay { .. } => Some(2),
                Cut::Bridge { .. } => Some(3),
                Cut::MajoritiesRing { .. } => Some(4),
            },
            _ => None,
        };
        assert_eq!(all.iter().filter_map(shape).collect::<BTreeSet<_>>().len(), 5);
    }
}
