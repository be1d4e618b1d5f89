//! A hidden decision: a node is cut off right after it may have executed a request, and then the
//! liars deceive the others.
//!
//! PROBLEM     What a single node has executed must survive a view change, even if this node is
//!             silent and the next primary lies. Faults at random times hardly ever produce such a
//!             view change.
//! IDEA        1. Some honest nodes, group A, are cut off. So the other nodes can decide only if
//!                all of them vote.
//!             2. A few latencies after a client has sent a request, some other honest nodes, group
//!                B, are mute for a moment: they receive messages, but cannot send any. They
//!                receive the last votes and execute the request, and no other node learns this.
//!             3. Group A returns, and group B is cut off. So no node that can still be reached
//!                knows that the request was executed.
//!             4. From now on, the liars send every false message that they can make up
//!                ([`Lie::EveryForgery`]), until their turn as primary has probably come.
//! RULES       1. The same nodes lie in the whole run, fewer than a third of all.
//!             2. Each group has as many nodes as there are liars. All other nodes together are
//!                just enough for more than two thirds of equal votes.

use std::time::Duration;

use splitbrain_core::{
    Cut, CutMode, Fault, Injection, Key, Lie, NodeId, SharedSort, Target, Time, ms,
};

use super::LASTS_MIN;
use crate::{Config, Planned};

/// Draws the partitions and the lies, for the whole duration. A cluster of fewer than four nodes
/// survives no liar, and has no faults.
pub(super) fn schedule(config: &Config, operations: &[Planned], key: Key) -> Vec<Injection> {
    let mut rng = key.derive(u64::MAX - 3).rng();
    let few = usize::from(config.nodes.saturating_sub(1) / 3);
    let mut honest: Vec<NodeId> = NodeId::all(config.nodes).collect();
    rng.shuffle(&mut honest);
    let liars = honest.split_off(honest.len() - few);
    let mut asked: Vec<Time> = operations.iter().filter(|op| !op.last).map(|op| op.at).collect();
    asked.shared_sort();
    let latency = config.links.latency.floor().midpoint(config.links.latency.bound());
    let (mut faults, mut at, end) = (Vec::new(), Time::ZERO, Time::ZERO + config.duration);
    if few == 0 {
        return faults;
    }
    loop {
        let earliest = at + ms(rng.between(50, 300));
        let Some(asked) = asked.iter().find(|asked| **asked >= earliest) else { break };
        // A request goes to the primary, its proposal to all, and then there are two rounds of
        // votes. The nodes that are mute in the second round may be the only ones that receive all
        // votes.
        let voted = *asked + Duration::from_nanos(latency / 4 * rng.between(8, 20));
        let executed = voted + Duration::from_nanos(latency * 3);
        let ends = (executed + ms(rng.between(500, 2_500))).min(end);
        if ends < executed + LASTS_MIN {
            break;
        }
        rng.shuffle(&mut honest);
        let (first, others) = honest.split_at(few);
        let then = &others[..few];
        let all_but = |some: &[NodeId]| -> Vec<NodeId> {
            NodeId::all(config.nodes).filter(|node| !some.contains(node)).collect()
        };
        let alone = |away: &[NodeId]| {
            let groups = away.iter().map(|node| vec![*node]).chain([all_but(away)]);
            Cut::Groups(groups.collect())
        };
        let mute = Cut::OneWay { from: then.to_vec(), to: all_but(then) };
        for (cut, at, ends) in
            [(alone(first), at, executed), (mute, voted, executed), (alone(then), executed, ends)]
        {
            let fault = Fault::Partition { cut, mode: CutMode::Drop };
            faults.push(Injection { at, lasts: span(at, ends), fault });
        }
        faults.extend(liars.iter().map(|liar| {
            let fault = Fault::Lie { target: Target::Node(*liar), lie: Lie::EveryForgery };
            Injection { at: executed, lasts: span(executed, ends), fault }
        }));
        at = ends + ms(rng.between(50, 300));
    }
    faults
}

fn span(begins: Time, ends: Time) -> Duration {
    Duration::from_nanos(ends.as_nanos() - begins.as_nanos())
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use super::*;
    use crate::Recipe;

    #[test]
    fn the_same_few_nodes_lie_and_are_never_cut_off() {
        for (nodes, few) in [(3, 0), (4, 1), (6, 1), (7, 2)] {
            let config = Config {
                nodes,
                fault_plan: Some(crate::FaultPlan::HiddenDecision),
                ..Config::standard()
            };
            let faults = Recipe::draw("pbft", "lin-kv", config.clone(), 7).faults;
            assert_eq!(faults.is_empty(), few == 0, "{nodes} nodes");
            let (mut liars, mut away) = (BTreeSet::new(), BTreeSet::new());
            for Injection { at, lasts, fault } in &faults {
                assert!(*at + *lasts <= Time::ZERO + config.duration);
                match fault {
                    Fault::Lie { target: Target::Node(node), .. } => _ = liars.insert(node.0),
                    Fault::Partition { cut: Cut::Groups(groups), .. } => {
                        let alone = groups.iter().filter(|group| group.len() == 1);
                        assert_eq!(alone.clone().count(), few);
                        away.extend(alone.map(|group| group[0].0));
                    }
                    Fault::Partition { cut: Cut::OneWay { from, .. }, .. } => {
                        away.extend(from.iter().map(|node| node.0));
                    }
                    other => panic!("{other}"),
                }
            }
            assert_eq!(liars.len(), few);
            assert!(liars.is_disjoint(&away));
        }
    }
}
