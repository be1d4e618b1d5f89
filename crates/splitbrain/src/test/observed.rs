//! Checkers for guarantees weaker than linearizability. Each takes a function that inspects a node.
//!
//! Each condition must eventually hold, once all faults have ended and the clients are done. Nodes
//! that are down are ignored.

use std::collections::BTreeSet;
use std::fmt::Debug;

use splitbrain_checkers::Judge;
use splitbrain_core::NodeId;
use splitbrain_core::opaque::OpaqueNode;
use splitbrain_sim::{Added, Goal, View};

use super::Test;

impl<N: OpaqueNode<Api: Judge>> Test<N> {
    /// Checks that all nodes eventually have the same `value`.
    pub fn converges<T: PartialEq + Debug + 'static>(self, value: fn(&N) -> T) -> Self {
        self.observing(Goal::new("all nodes converge", move |nodes, _| {
            converged(&seen(nodes, value))
        }))
    }

    /// Checks that each node's `members` eventually include every other node that is up, and none
    /// that is down. A node may list itself.
    pub fn membership(self, members: fn(&N) -> Vec<NodeId>) -> Self {
        self.observing(Goal::new("all nodes know the members", move |nodes, _| {
            know_one_another(&seen(nodes, members))
        }))
    }

    /// Checks that the elements that clients add are `delivered` reliably. No node may deliver an
    /// element twice, or one that no client sent. If a node that never crashed delivers or
    /// acknowledges an element, every other such node must deliver it.
    pub fn delivers(self, delivered: fn(&N) -> Vec<u64>) -> Self {
        self.observing(Goal::new("reliable delivery", move |nodes, added| {
            let steady = nodes.iter().filter(|it| !it.has_crashed()).map(View::id);
            are_delivered(&seen(nodes, delivered), &steady.collect(), added)
        }))
    }

    fn observing(mut self, goal: Goal<N>) -> Self {
        self.observers.push(Box::new(goal));
        self
    }
}

fn seen<N: OpaqueNode, T>(nodes: &[View<'_, N>], look: fn(&N) -> T) -> Vec<(NodeId, T)> {
    nodes.iter().filter_map(|node| Some((node.id(), look(node.state()?)))).collect()
}

fn converged<T: PartialEq + Debug>(values: &[(NodeId, T)]) -> Result<(), String> {
    let Some(((one, its), others)) = values.split_first() else { return Ok(()) };
    let Some((other, value)) = others.iter().find(|(_, value)| value != its) else { return Ok(()) };
    let texts = [its, value].map(|it| format!("{it:?}"));
    let differences = splitbrain_core::difference(&texts[0], &texts[1], 1);
    Err(match differences.first().map(|(field, old, new)| (field, &**old, &**new)) {
        Some((_, only, "")) => format!("{one} has {only}, but {other} does not"),
        Some((_, "", only)) => format!("{other} has {only}, but {one} does not"),
        Some((field, old, new)) if !field.is_empty() => {
            format!("for {field}, {one} has {old}, but {other} has {new}")
        }
        _ => format!("{one} has {}, but {other} has {}", texts[0], texts[1]),
    })
}

fn know_one_another(lists: &[(NodeId, Vec<NodeId>)]) -> Result<(), String> {
    let up = || lists.iter().map(|(node, _)| node);
    for (node, members) in lists {
        if let Some(missing) = up().find(|it| *it != node && !members.contains(it)) {
            return Err(format!(
                "{node} does not list {missing} as a member, although {missing} is up"
            ));
        }
        if let Some(gone) = members.iter().find(|member| up().all(|it| it != *member)) {
            return Err(format!("{node} lists {gone}, which is down"));
        }
    }
    Ok(())
}

fn are_delivered(
    lists: &[(NodeId, Vec<u64>)],
    steady: &BTreeSet<NodeId>,
    added: &[Added],
) -> Result<(), String> {
    let sent: BTreeSet<u64> = added.iter().map(|it| it.element).collect();
    let mut sets = Vec::new();
    for (node, delivered) in lists {
        let mut set = BTreeSet::new();
        if let Some(twice) = delivered.iter().find(|it| !set.insert(**it)) {
            return Err(format!("{node} has delivered {twice} twice"));
        }
        if let Some(invented) = set.difference(&sent).next() {
            return Err(format!("{node} delivered {invented}, which no client sent"));
        }
        sets.extend(steady.contains(node).then_some((node, set)));
    }
    let confirmed = added.iter().filter(|it| it.is_confirmed && steady.contains(&it.node));
    let confirmed = confirmed.map(|it| (it.element, it.node, "confirmed"));
    let delivered = sets.iter().flat_map(|(by, set)| set.iter().map(|it| (*it, **by, "delivered")));
    for (element, by, how) in confirmed.chain(delivered) {
        if let Some((node, _)) = sets.iter().find(|(_, set)| !set.contains(&element)) {
            return Err(format!("{node} lacks {element}, which {by} has {how}"));
        }
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;

    fn of_nodes<T>(values: impl IntoIterator<Item = T>) -> Vec<(NodeId, T)> {
        (0..).map(NodeId).zip(values).collect()
    }

    #[test]
    fn values_that_differ_are_told_by_their_difference() {
        let check = |sets: [&[u8]; 3]| converged(&of_nodes(sets.map(BTreeSet::from_iter)));
        assert_eq!(check([&[1, 2], &[2, 1], &[1, 2]]), Ok(()));
        assert_eq!(check([&[1, 2], &[1, 2], &[1]]).unwrap_err(), "n1 has 2, but n3 does not");
        assert_eq!(converged(&of_nodes([4, 5])).unwrap_err(), "n1 has 4, but n2 has 5");
    }

    #[test]
    fn members_are_the_nodes_that_are_up() {
        let check = |lists: [&[u16]; 2]| {
            know_one_another(&of_nodes(lists.map(|it| it.iter().copied().map(NodeId).collect())))
        };
        assert_eq!(check([&[1], &[0, 1]]), Ok(()));
        assert_eq!(
            check([&[1], &[1]]).unwrap_err(),
            "n2 does not list n1 as a member, although n1 is up"
        );
        assert_eq!(check([&[1, 2], &[0]]).unwrap_err(), "n1 lists n3, which is down");
    }

    #[test]
    fn only_nodes_that_never_crash_owe_deliveries() {
        let add = |element, node, is_confirmed| Added { element, node: NodeId(node), is_confirmed };
        let (added, steady) = ([add(1, 0, true), add(2, 2, true), add(3, 0, false)], [0, 1]);
        let check = |lists: [&[u64]; 3]| {
            are_delivered(&of_nodes(lists.map(Vec::from)), &steady.map(NodeId).into(), &added)
        };
        assert_eq!(check([&[1], &[1], &[2]]), Ok(()));
        for (lists, why) in [
            ([&[1][..], &[], &[]], "n2 lacks 1, which n1 has confirmed"),
            ([&[1], &[1, 3], &[]], "n1 lacks 3, which n2 has delivered"),
            ([&[1], &[1], &[2, 2]], "n3 has delivered 2 twice"),
            ([&[1], &[1], &[9]], "n3 delivered 9, which no client sent"),
        ] {
            assert_eq!(check(lists).unwrap_err(), why);
        }
    }
}
