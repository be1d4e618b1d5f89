//! Removes a node from a recipe.

use std::mem::take;

use splitbrain_core::{Cut, Fault, Injection, NodeId, Target};

use crate::{Recipe, Timed};

/// Returns the recipe for a cluster without the node `gone` and without the requests to it. The
/// nodes after it are renumbered.
pub fn without_node(recipe: &Recipe, gone: NodeId) -> Recipe {
    let mut recipe = recipe.clone();
    recipe.config.nodes -= 1;
    if let Some(deployment) = &mut recipe.deployment {
        deployment.remove(gone);
    }
    if let Some(processes) = recipe.processes.as_mut() {
        processes.names.extract_if(.., nth(gone)).for_each(drop);
        processes.machines.extract_if(.., nth(gone)).for_each(drop);
    }
    if let Some(base) = &mut recipe.config.links.base {
        base.remove(gone.index());
        for row in base {
            row.remove(gone.index());
        }
    }
    let links = &mut recipe.config.links;
    for named in [&mut links.lost, &mut links.doubled, &mut recipe.at_once] {
        named.retain(|sent| sent.from != gone && sent.to != gone);
        for sent in named {
            (sent.from, sent.to) = (moved(sent.from, gone), moved(sent.to, gone));
        }
    }
    recipe.timed.retain(|Timed { message, .. }| message.from != gone && message.to != gone);
    for Timed { message, .. } in &mut recipe.timed {
        (message.from, message.to) = (moved(message.from, gone), moved(message.to, gone));
    }
    for asked in [&mut recipe.operations, &mut recipe.health_check] {
        asked.retain(|plan| plan.node != gone);
        for plan in asked {
            plan.node = moved(plan.node, gone);
        }
    }
    recipe.gone.retain(|node| *node != gone);
    for node in &mut recipe.gone {
        *node = moved(*node, gone);
    }
    recipe.faults.retain_mut(|injection| is_left(injection, gone));
    recipe
}

/// A test that holds for the item of this node in a list, when it is made for each item in turn.
fn nth<T>(node: NodeId) -> impl FnMut(&mut T) -> bool {
    let mut places = 0..;
    move |_| places.next() == Some(node.index())
}

/// Changes a fault to fit the cluster without `gone`. Returns whether the fault still has an
/// effect.
fn is_left(injection: &mut Injection, gone: NodeId) -> bool {
    let shorten = |nodes: &mut Vec<NodeId>| {
        nodes.retain(|node| *node != gone);
        for node in nodes {
            *node = moved(*node, gone);
        }
    };
    let target = match &mut injection.fault {
        Fault::Partition { cut, .. } => match cut {
            Cut::Isolate(target) => Some(target),
            Cut::Groups(groups) => {
                groups.iter_mut().for_each(shorten);
                groups.retain(|group| !group.is_empty());
                return groups.len() > 1;
            }
            Cut::OneWay { from, to } => {
                shorten(from);
                shorten(to);
                return !from.is_empty() && !to.is_empty();
            }
            Cut::Bridge { left, bridge, right } => {
                shorten(left);
                shorten(right);
                let is_left = !left.is_empty() && !right.is_empty();
                if *bridge == gone {
                    *cut = Cut::Groups(vec![take(left), take(right)]);
                } else {
                    *bridge = moved(*bridge, gone);
                }
                return is_left;
            }
            Cut::MajoritiesRing { order } => {
                shorten(order);
                return order.len() > 1;
            }
        },
        Fault::Link { from, to, .. } => {
            let (were_some, were_others) = (!from.is_empty(), !to.is_empty());
            shorten(from);
            shorten(to);
            return !(were_some && from.is_empty() || were_others && to.is_empty());
        }
        Fault::Crash { target, .. }
        | Fault::Pause { target }
        | Fault::Slow { target, .. }
        | Fault::Disk { target, .. }
        | Fault::Clock { target, .. }
        | Fault::Lie { target, .. } => Some(target),
    };
    let Some(target) = target else { return true };
    let keep = *target != Target::Node(gone);
    if let Target::Node(node) = target {
        *node = moved(*node, gone);
    }
    keep
}

/// The new name of a node when the nodes after `gone` have been renumbered.
fn moved(node: NodeId, gone: NodeId) -> NodeId {
    if node > gone { NodeId(node.0 - 1) } else { node }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::Config;

    #[test]
    fn every_recipe_is_sound_without_any_of_its_nodes() {
        for seed in 0..200 {
            let whole = Recipe::draw("x", "echo", Config::standard(), seed);
            for gone in NodeId::all(whole.config.nodes) {
                let smaller = without_node(&whole, gone);
                assert_eq!(smaller.check(), Ok(()), "seed {seed} without {gone}");
            }
        }
    }
}
