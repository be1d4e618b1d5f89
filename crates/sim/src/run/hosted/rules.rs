//! Assertions over the whole cluster.

use std::fmt;

use splitbrain_core::opaque::OpaqueNode;
use splitbrain_core::{Disk, NodeId, caught};

use super::node::HostedNode;

/// An assertion over all nodes, with its name. It panics if it does not hold.
pub type Rule<N> = (&'static str, fn(&[View<'_, N>]));

/// A node, as an assertion over the whole cluster sees it.
pub struct View<'a, N: OpaqueNode> {
    id: NodeId,
    state: Option<&'a N>,
    disk: &'a N::Disk,
}

impl<'a, N: OpaqueNode> View<'a, N> {
    /// The id of the node.
    pub const fn id(&self) -> NodeId {
        self.id
    }

    /// The node. `None` while it is down, and while the effects of its last handler wait for a
    /// sync: nobody can have seen that state yet.
    pub const fn state(&self) -> Option<&'a N> {
        self.state
    }

    /// Its disk with all writes, synced or not. A node that is down has the disk that its crash has
    /// left.
    pub const fn disk(&self) -> &'a N::Disk {
        self.disk
    }

    /// A copy of its disk without the unsynced writes.
    pub fn synced_disk(&self) -> N::Disk
    where
        N::Disk: Disk,
    {
        let mut copy = self.disk.clone();
        copy.crash(0, false);
        copy
    }
}

impl<N: OpaqueNode> fmt::Debug for View<'_, N> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("View").field("id", &self.id).finish_non_exhaustive()
    }
}

/// The name and the message of the first rule that fails. This rule is not checked again.
pub(super) fn take_broken<N: OpaqueNode>(
    rules: &mut Vec<Rule<N>>,
    nodes: &[HostedNode<N>],
    is_busy: &dyn Fn(NodeId) -> bool,
) -> Option<(&'static str, String)> {
    let views = views(nodes, is_busy);
    let fails = |(at, (_, rule)): (usize, &Rule<N>)| Some((at, caught(|| rule(&views)).err()?));
    let (at, why) = rules.iter().enumerate().find_map(fails)?;
    Some((rules.remove(at).0, why))
}

/// Removes the goals that hold. Returns the name and the message of the first other one.
pub(super) fn keep_missed<N: OpaqueNode>(
    goals: &mut Vec<Rule<N>>,
    nodes: &[HostedNode<N>],
) -> Option<(&'static str, String)> {
    // A node that waits for a sync must not be overlooked.
    let (views, mut first) = (views(nodes, &|_| false), None);
    goals.retain(|(name, goal)| {
        caught(|| goal(&views)).map_err(|why| _ = first.get_or_insert((*name, why))).is_err()
    });
    first
}

fn views<'a, N: OpaqueNode>(
    nodes: &'a [HostedNode<N>],
    is_busy: &dyn Fn(NodeId) -> bool,
) -> Vec<View<'a, N>> {
    let view = |HostedNode { state, cx, .. }: &'a HostedNode<N>| {
        let state = state.as_ref().filter(|_| !is_busy(cx.id()));
        View { id: cx.id(), state, disk: &cx.disk }
    };
    nodes.iter().map(view).collect()
}
