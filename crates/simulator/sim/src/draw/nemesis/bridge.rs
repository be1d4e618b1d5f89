//! A bridge: two halves of the cluster are connected only through one node, which restarts often.
//!
//! PROBLEM     Some errors need a leader that still reaches a majority while another node is
//!             elected. A leader that is cut off from everybody does not have this majority.
//! IDEA        Each half has a majority together with the bridge. So both halves can have a leader
//!             that hears a majority, one shortly after the other. The bridge has to remember its
//!             promises to both, also after a restart.
//! RULES       1. All other links work, and only the bridge restarts. So a correct cluster makes
//!                progress most of the time.
//!             2. Another node becomes the bridge about once a second, when the usual timeouts have
//!                led to a new leader.

use std::time::Duration;

use splitbrain_core::{
    Cut, CutMode, DiskLoss, Fault, Injection, Key, Moment, NodeId, SharedSort, Target, Time, ms,
};

use crate::Config;

/// Draws the partitions and the restarts of their bridges, for the whole duration. A cluster of
/// fewer than three nodes has no halves, and no faults.
pub(super) fn schedule(config: &Config, key: Key) -> Vec<Injection> {
    let mut rng = key.derive(u64::MAX - 1).rng();
    let mut faults = Vec::new();
    let (mut at, end) = (Time::ZERO, Time::ZERO + config.duration);
    while at < end && config.nodes >= 3 {
        let mut left: Vec<NodeId> = NodeId::all(config.nodes).collect();
        rng.shuffle(&mut left);
        let bridge = left.remove(0);
        let mut right = left.split_off(left.len() / 2);
        left.shared_sort();
        right.shared_sort();
        let ends = (at + ms(rng.between(700, 1_400))).min(end);
        let cut = Cut::Bridge { left, bridge, right };
        let lasts = Duration::from_nanos(ends.as_nanos() - at.as_nanos());
        faults.push(Injection { at, lasts, fault: Fault::Partition { cut, mode: CutMode::Drop } });
        // In half of the partitions, the bridge stays up.
        let mut next = if rng.below(2) == 0 { at + ms(rng.between(20, 200)) } else { ends };
        while next < ends {
            let (target, lasts) = (Target::Node(bridge), ms(rng.between(1, 10)));
            let fault = Fault::Crash { target, moment: Moment::Now, disk: DiskLoss::LoseAll };
            faults.push(Injection { at: next, lasts, fault });
            next += lasts + ms(rng.between(20, 400));
        }
        at = ends;
    }
    faults
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_half_has_a_majority_with_the_bridge_and_only_the_bridge_restarts() {
        for (nodes, seed) in [3, 4, 5, 7].into_iter().zip(0..) {
            let config = Config { nodes, ..Config::standard() };
            let (mut now, mut restarts) = (Time::ZERO, 0);
            let mut middle = NodeId(0);
            for Injection { at, lasts, fault } in schedule(&config, Key::new(seed)) {
                match fault {
                    Fault::Partition { cut: Cut::Bridge { left, bridge, right }, .. } => {
                        assert_eq!(at, now, "one partition follows the other");
                        assert_eq!(left.len() + right.len() + 1, usize::from(nodes));
                        assert!(2 * (right.len() + 1) > usize::from(nodes));
                        (now, middle) = (at + lasts, bridge);
                    }
                    Fault::Crash { target, .. } => {
                        assert_eq!(target, Target::Node(middle));
                        restarts += 1;
                    }
                    other => panic!("{other}"),
                }
            }
            assert_eq!(now, Time::ZERO + config.duration);
            assert!(restarts > 0);
        }
    }
}
