//! The schedule of faults for real processes.
//!
//! IDEA        As in Maelstrom, each kind of fault begins and ends in turn, after random times
//!             whose mean is the nemesis interval. The first partition begins at once. The schedule
//!             is drawn before the test, so that the seed determines it.
//! RULES       Partitions cut both directions and lose messages, as in Maelstrom. Several nodes may
//!             be paused or killed at once: a single node or a minority, unless the options name
//!             other targets.

use std::time::Duration;

use splitbrain_core::fault_names::Engine;
use splitbrain_core::{
    Cut, CutMode, DiskLoss, Fault, FaultKind, Injection, Key, Moment, NodeId, Rng, Target, Time,
};

use super::{HostError, TestOptions, Victims};

/// The faults that a Maelstrom program can get in a test.
pub const FAULT_KINDS: Engine<FaultKind> = Engine {
    title: "'splitbrain test'",
    kinds: &[FaultKind::Partition, FaultKind::Crash, FaultKind::Pause],
    name_of: FaultKind::fault_name,
    elsewhere: Some((
        &FaultKind::EVERY,
        "to inject it, run 'splitbrain sim ./PROGRAM -w WORKLOAD'",
    )),
};

/// Draws the faults of a test, in the order in which they begin.
///
/// # Errors
/// When a kind of fault is impossible for real processes.
pub fn schedule(options: &TestOptions, key: Key) -> Result<Vec<Injection>, HostError> {
    let targets = &options.fault_targets;
    let mut counts: Vec<usize> = targets.iter().map(|it| it.count(options.node_count)).collect();
    counts.sort_unstable();
    let mut all = Vec::new();
    for kind in &options.nemesis {
        let mut turns = counts.iter().copied().rev().cycle();
        let mut rng = key.derive(*kind as u64).rng();
        // A crash or a pause reveals little if the node has received nothing yet. So the first one
        // comes later.
        let first = pause(options.nemesis_interval, &mut rng);
        let mut at =
            Time::ZERO + if *kind == FaultKind::Partition { Duration::ZERO } else { first };
        let end = Time::ZERO + options.time_limit;
        while at < end {
            let lasts = pause(options.nemesis_interval, &mut rng).min(end - at);
            let faults = strike(*kind, options.node_count, turns.next(), &mut rng)?;
            all.extend(faults.into_iter().map(|fault| Injection { at, lasts, fault }));
            at = at + lasts + pause(options.nemesis_interval, &mut rng);
        }
    }
    all.sort_by_key(|injection| injection.at);
    Ok(all)
}

/// A random time between zero and twice the mean.
fn pause(mean: Duration, rng: &mut Rng) -> Duration {
    let nanos = u64::try_from(mean.as_nanos()).unwrap_or(u64::MAX / 2).min(u64::MAX / 2);
    Duration::from_nanos(rng.between(0, nanos * 2))
}

fn strike(
    kind: FaultKind,
    nodes: u16,
    count: Option<usize>,
    rng: &mut Rng,
) -> Result<Vec<Fault>, HostError> {
    let target = |node: NodeId| Target::Node(node);
    Ok(match kind {
        FaultKind::Partition => cut(nodes, rng)
            .map(|cut| Fault::Partition { cut, mode: CutMode::Drop })
            .into_iter()
            .collect(),
        FaultKind::Crash => victims(nodes, count, rng)
            .map(|node| Fault::Crash {
                target: target(node),
                moment: Moment::Now,
                disk: DiskLoss::KeepAll,
            })
            .collect(),
        FaultKind::Pause => {
            victims(nodes, count, rng).map(|node| Fault::Pause { target: target(node) }).collect()
        }
        _ => return Err(HostError::Unsupported(FAULT_KINDS.unsupported(kind.fault_name()))),
    })
}

/// This number of random nodes. Without a number: one node, or the largest possible minority.
fn victims(
    nodes: u16,
    count: Option<usize>,
    rng: &mut Rng,
) -> impl Iterator<Item = NodeId> + use<> {
    let usual = if rng.below(2) == 0 { Victims::One } else { Victims::Minority };
    shuffled(nodes, rng).into_iter().take(count.unwrap_or(usual.count(nodes)))
}

fn shuffled(nodes: u16, rng: &mut Rng) -> Vec<NodeId> {
    let mut order: Vec<NodeId> = NodeId::all(nodes).collect();
    rng.shuffle(&mut order);
    order
}

/// A random partition: one isolated node, a minority and a majority, or a ring of majorities.
fn cut(nodes: u16, rng: &mut Rng) -> Option<Cut> {
    if nodes < 2 {
        return None;
    }
    let mut order = shuffled(nodes, rng);
    Some(match rng.below(3) {
        0 => Cut::Isolate(Target::Node(order[0])),
        1 if nodes >= 4 => Cut::MajoritiesRing { order },
        _ => {
            let mut majority = order.split_off((usize::from(nodes - 1) / 2).max(1));
            order.sort_unstable();
            majority.sort_unstable();
            Cut::Groups(vec![order, majority])
        }
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn faults_begin_and_end_within_the_time_limit() {
        let nemesis = vec![FaultKind::Partition, FaultKind::Crash, FaultKind::Pause];
        let options = TestOptions {
            nemesis,
            nemesis_interval: Duration::from_secs(1),
            ..TestOptions::maelstrom("x")
        };
        for seed in 0..50 {
            let drawn = schedule(&options, Key::new(seed)).unwrap();
            assert!(drawn.len() > 20, "{} faults in a minute", drawn.len());
            assert_eq!(drawn[0].at, Time::ZERO, "as in Maelstrom");
            assert_eq!(drawn[0].fault.kind(), FaultKind::Partition);
            assert!(drawn.iter().all(|fault| fault.ends() <= Time::ZERO + options.time_limit));
            assert_eq!(drawn, schedule(&options, Key::new(seed)).unwrap());
            let crashed = |at: &Injection| {
                drawn.iter().filter(|f| f.at == at.at && f.fault.kind() == FaultKind::Crash).count()
            };
            assert!(drawn.iter().all(|fault| crashed(fault) <= 2), "a minority of five");
        }
    }

    #[test]
    fn targets_take_turns_and_the_largest_begins() {
        let options = TestOptions {
            nemesis: vec![FaultKind::Crash],
            nemesis_interval: Duration::from_secs(1),
            ..TestOptions::maelstrom("x")
        };
        let targets = ["minority", "all", "one", "majority"].map(|name| name.parse().unwrap());
        let options = TestOptions { fault_targets: targets.into(), ..options };
        let drawn = schedule(&options, Key::new(0)).unwrap();
        let sizes: Vec<usize> = drawn.chunk_by(|a, b| a.at == b.at).map(<[_]>::len).collect();
        assert_eq!(sizes[..6], [5, 3, 2, 1, 5, 3]);
    }

    #[test]
    fn impossible_faults_are_refused() {
        let options = TestOptions { nemesis: vec![FaultKind::Disk], ..TestOptions::maelstrom("x") };
        let error = schedule(&options, Key::new(0)).unwrap_err().to_string();
        assert!(error.contains("disk is not supported"), "{error}");
    }
}
