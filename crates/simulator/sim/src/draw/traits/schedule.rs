//! What traits make their faults from: times, groups of nodes, and series of faults.

use std::time::Duration;

use splitbrain_core::{
    Cut, CutMode, DiskLoss, Fault, Injection, Key, NodeId, Rng, SharedSort, Target, Time, us,
};

use crate::draw::nemesis;
use crate::recipe::stream;
use crate::{Config, FaultPlan, Recipe};

/// Removes the faults at random times. Lies, churn, power failures and the faults of a plan stay,
/// because no trait replaces them.
pub(super) fn drop_random_faults(recipe: &mut Recipe) {
    if recipe.config.fault_plan.is_some_and(|plan| plan != FaultPlan::SameLiars) {
        return;
    }
    let without = Config { faults: [].into(), ..recipe.config.clone() };
    let key = Key::new(recipe.seed).derive(stream::NEMESIS);
    recipe.faults.retain(|it| {
        matches!(it.fault, Fault::Lie { .. } | Fault::Crash { disk: DiskLoss::Wipe, .. })
    });
    recipe.faults.extend(nemesis::schedule(&without, &recipe.operations, key));
}

/// Adds a fault, which ends with the run at the latest.
pub(super) fn add(recipe: &mut Recipe, at: Time, lasts: Duration, fault: Fault) {
    let end = Time::ZERO + recipe.config.duration;
    let needs_peers = matches!(fault, Fault::Partition { .. } | Fault::Link { .. });
    if at < end && (recipe.config.nodes > 1 || !needs_peers) {
        recipe.faults.push(Injection { at, lasts: lasts.min(end.since(at)), fault });
    }
}

/// Adds the faults of a plan.
pub(super) fn add_plan(recipe: &mut Recipe, plan: FaultPlan, rng: &mut Rng) {
    let config = Config { fault_plan: Some(plan), ..recipe.config.clone() };
    for Injection { at, lasts, fault } in nemesis::schedule(&config, &[], Key::new(rng.next_u64()))
    {
        if config.faults.contains(&fault.kind()) {
            add(recipe, at, lasts, fault);
        }
    }
}

/// Adds one fault after another until the end. `pause` is the average time between two of them, and
/// `lasts` their average duration.
pub(super) fn repeat(
    recipe: &mut Recipe,
    [pause, lasts]: [Duration; 2],
    rng: &mut Rng,
    fault: &mut dyn FnMut(&Config, &mut Rng) -> Fault,
) {
    let mut at = Time::ZERO;
    while at < Time::ZERO + recipe.config.duration {
        at += between(Duration::ZERO, pause * 2, rng);
        let lasts = between(lasts / 5, lasts * 9 / 5, rng);
        add(recipe, at, lasts, fault(&recipe.config, rng));
        at += lasts;
    }
}

/// Draws a time between these two.
pub(super) fn between(least: Duration, most: Duration, rng: &mut Rng) -> Duration {
    let micros = |span: Duration| u64::try_from(span.as_micros()).unwrap_or(u64::MAX);
    us(rng.between(micros(least), micros(most)))
}

/// A short time: each order of magnitude from half a millisecond to half a second is equally
/// likely.
pub(super) fn brief(rng: &mut Rng) -> Duration {
    let most = 1_000 << rng.below(10);
    us(rng.between(most / 2, most))
}

/// Draws a node. If the faults have an aim, it is that node in half of the cases.
pub(super) fn any_node(config: &Config, rng: &mut Rng) -> NodeId {
    let aim = config.aim.filter(|aim| aim.0 < config.nodes && rng.below(2) == 0);
    aim.unwrap_or_else(|| NodeId(u16::try_from(rng.below(config.nodes.into())).unwrap_or(0)))
}

/// Draws this number of nodes.
pub(super) fn some_nodes(config: &Config, count: u16, rng: &mut Rng) -> Vec<NodeId> {
    let mut nodes: Vec<NodeId> = NodeId::all(config.nodes).collect();
    rng.shuffle(&mut nodes);
    nodes.truncate(usize::from(count));
    nodes.shared_sort();
    nodes
}

/// The size of the largest minority.
pub(super) const fn minority(config: &Config) -> u16 {
    config.nodes.saturating_sub(1) / 2
}

pub(super) fn all_but(config: &Config, nodes: &[NodeId]) -> Vec<NodeId> {
    NodeId::all(config.nodes).filter(|node| !nodes.contains(node)).collect()
}

/// A partition between these nodes and all others.
pub(super) fn cut_off(config: &Config, nodes: Vec<NodeId>, mode: CutMode) -> Fault {
    let others = all_but(config, &nodes);
    Fault::Partition { cut: Cut::Groups(vec![nodes, others]), mode }
}

pub(super) fn has_fault(recipe: &Recipe, is_it: fn(&Fault) -> bool) -> bool {
    recipe.faults.iter().any(|injection| is_it(&injection.fault))
}

/// The number of partitions between groups that lose the messages.
pub(super) fn splits(recipe: &Recipe) -> usize {
    let is_split = |it: &&Injection| {
        matches!(it.fault, Fault::Partition { cut: Cut::Groups(_), mode: CutMode::Drop })
    };
    recipe.faults.iter().filter(is_split).count()
}

/// The crashes, each with its node.
pub(super) fn outages(recipe: &Recipe) -> impl Iterator<Item = (NodeId, &Injection)> {
    recipe.faults.iter().filter_map(|it| match it.fault {
        Fault::Crash { target: Target::Node(node), .. } => Some((node, it)),
        _ => None,
    })
}
