//! Long lies: each liar lies once, and for half of the run.
//!
//! PROBLEM     Some lies need many messages. For example, a liar sends a false chain of blocks.
//!             This deceives the other nodes only if they vote for a later block of this chain
//!             before they hear the truth. A node that lies only for a moment tells the truth too
//!             soon.
//! IDEA        Fewer than a third of the nodes lie, each of them once and for a long time. Most of
//!             them send false messages, because silence is like a crash.
//! RULES       1. In three of four runs, [`Config::aim`] is a liar. No other fault aims at it: a
//!                node that is cut off deceives nobody.
//!             2. All other faults are drawn one by one, as usual. So while a node lies, no other
//!                one crashes if too few honest nodes would be left.

use splitbrain_core::{Fault, FaultKind, Injection, Key, Lie, NodeId, SharedSort, Target, Time};

use super::{nanos, one_by_one};
use crate::Config;

/// What the liars do, the most useful lie twice.
const LIES: [Lie; 4] = [Lie::Forgery, Lie::Forgery, Lie::Equivocation, Lie::Silence];

/// Draws the lies, and then all other faults.
pub(super) fn schedule(config: &Config, key: Key) -> Vec<Injection> {
    let mut lies = Vec::new();
    if config.faults.contains(&FaultKind::Lie) {
        let mut rng = key.derive(u64::MAX - 3).rng();
        let mut order: Vec<NodeId> = NodeId::all(config.nodes).collect();
        rng.shuffle(&mut order);
        if let Some(aim) = config.aim.filter(|_| rng.below(4) > 0) {
            order.shared_sort_by_key(|node| *node != aim);
        }
        let lasts = config.duration / 2;
        for node in order.into_iter().take(usize::from(config.nodes.saturating_sub(1) / 3)) {
            let fault = Fault::Lie { target: Target::Node(node), lie: *rng.pick(&LIES) };
            let at = Time::from_nanos(rng.below(nanos(lasts) + 1));
            lies.push(Injection { at, lasts, fault });
        }
    }
    let mut faults = one_by_one(&Config { aim: None, ..config.clone() }, key, lies);
    faults.shared_sort_by_key(|injection| injection.at);
    faults
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::FaultPlan;

    #[test]
    fn a_few_nodes_lie_for_long_and_nobody_crashes_meanwhile() {
        let faults = [FaultKind::Lie, FaultKind::Crash].into();
        let fault_plan = Some(FaultPlan::LongLies);
        let aim = Some(NodeId(3));
        let config = Config { nodes: 4, faults, fault_plan, aim, ..Config::standard() };
        let (mut crashes, mut aimed) = (0, 0);
        for seed in 0..100 {
            let drawn = schedule(&config, Key::new(seed));
            let is_lie = |it: &&Injection| it.fault.kind() == FaultKind::Lie;
            let lies: Vec<_> = drawn.iter().filter(is_lie).collect();
            assert_eq!(lies.len(), 1, "one of four nodes lies");
            assert_eq!(lies[0].lasts * 2, config.duration);
            assert!(lies[0].ends() <= Time::ZERO + config.duration, "{lies:?}");
            let Fault::Lie { target, .. } = &lies[0].fault else { panic!("{lies:?}") };
            aimed += usize::from(*target == Target::Node(NodeId(3)));
            for crash in drawn.iter().filter(|it| it.fault.kind() == FaultKind::Crash) {
                let is_liar =
                    matches!(&crash.fault, Fault::Crash { target: it, .. } if it == target);
                let is_apart = crash.ends() < lies[0].at || lies[0].ends() < crash.at;
                assert!(is_liar || is_apart, "{drawn:?}");
                crashes += 1;
            }
        }
        assert!(crashes > 20, "{crashes} crashes before and after the lies");
        assert!((65..100).contains(&aimed), "n4 lies in {aimed} of 100 runs");
    }
}
