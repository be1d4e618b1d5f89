//! Crashes before a sync: a node has sent something that is not on its disk, and crashes at once.
//!
//! PROBLEM     A node may send data first and write it to disk a moment later. This does harm only
//!             if the node crashes in between, and faults at random times hardly ever do this.
//! IDEA        One node after the other has a crash that waits for this moment:
//!             [`Moment::BeforeSync`]. The node restarts soon, so that its next write follows
//!             before the other nodes have changed much.
//! RULES       1. A node that syncs before it sends never crashes.
//!             2. At most one node is down at a time.

use splitbrain_core::{DiskLoss, Fault, Injection, Key, Moment, NodeId, Target, Time, ms};

use crate::Config;

/// Draws the crashes, for the whole duration.
pub(super) fn schedule(config: &Config, key: Key) -> Vec<Injection> {
    let mut rng = key.derive(u64::MAX - 2).rng();
    let mut faults = Vec::new();
    let (mut at, end) = (Time::ZERO, Time::ZERO + config.duration);
    while at < end {
        let node = NodeId(u16::try_from(rng.below(u64::from(config.nodes))).unwrap_or(0));
        let (target, lasts) = (Target::Node(node), ms(rng.between(20, 60)));
        let fault = Fault::Crash { target, moment: Moment::BeforeSync, disk: DiskLoss::LoseAll };
        faults.push(Injection { at, lasts, fault });
        at += lasts;
    }
    faults
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn at_any_time_exactly_one_node_may_crash() {
        let config = Config::standard();
        let faults = schedule(&config, Key::new(7));
        assert!(faults.windows(2).all(|pair| pair[0].ends() == pair[1].at));
        assert!(faults.last().is_some_and(|last| last.ends() >= Time::ZERO + config.duration));
        assert!(faults.iter().any(|one| one.fault != faults[0].fault));
    }
}
