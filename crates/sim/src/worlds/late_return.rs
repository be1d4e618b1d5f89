//! Late returns: an honest node returns from a long partition, and the liars deceive it.
//!
//! PROBLEM     A node that was left behind asks the others for their state, and must check what it
//!             gets. If it does not, one more node is faulty. This does harm only if the liars go
//!             on lying for a while, and lies at random times are too short.
//! IDEA        As many honest nodes as there are liars are cut off for about a second, while the
//!             liars are honest. So the cluster goes on without them. When they return, the liars
//!             send every false message that they can make up ([`Lie::EveryForgery`]), for even
//!             longer.
//! RULES       1. The same nodes lie in the whole run, fewer than a third of all.
//!             2. The network is good, so that the cluster makes progress.

use splitbrain_core::{
    Cut, CutMode, Fault, FaultKind, Injection, Key, Lie, NodeId, SharedSort, Target, Time, ms,
};

use crate::recipe::stream;
use crate::{Config, FaultPlan, Recipe, Subject};

/// Whether these settings allow late returns.
pub(super) fn fits(config: &Config) -> bool {
    let allows = |kind| config.faults.contains(&kind);
    let has_liars = config.fault_plan == Some(FaultPlan::SameLiars) && config.nodes >= 4;
    has_liars && allows(FaultKind::Lie) && allows(FaultKind::Partition)
}

/// Draws the world `seed` with these settings.
pub(super) fn draw(subject: &dyn Subject, config: &Config, seed: u64) -> Recipe {
    let mut rng = Key::new(seed).derive(stream::LATE_RETURN).rng();
    let few = usize::from((config.nodes - 1) / 3);
    let mut honest: Vec<NodeId> = NodeId::all(config.nodes).collect();
    rng.shuffle(&mut honest);
    let liars = honest.split_off(honest.len() - few);
    let (mut faults, mut at, end) = (Vec::new(), Time::ZERO, Time::ZERO + config.duration);
    loop {
        let returns = at + ms(rng.between(500, 1_500));
        if returns >= end {
            break;
        }
        let honest_again = (returns + ms(rng.between(1_200, 2_000))).min(end);
        rng.shuffle(&mut honest);
        let mut away = honest[..few].to_vec();
        away.shared_sort();
        let others = NodeId::all(config.nodes).filter(|node| !away.contains(node)).collect();
        let fault = Fault::Partition { cut: Cut::Groups(vec![away, others]), mode: CutMode::Drop };
        faults.push(Injection { at, lasts: returns.since(at), fault });
        faults.extend(liars.iter().map(|liar| {
            let fault = Fault::Lie { target: Target::Node(*liar), lie: Lie::EveryForgery };
            Injection { at: returns, lasts: honest_again.since(returns), fault }
        }));
        at = honest_again;
    }
    let mut recipe = Recipe::draw(subject.name(), subject.workload(), config.clone(), seed);
    recipe.faults = faults;
    recipe
}
