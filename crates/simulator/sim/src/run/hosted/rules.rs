//! Assertions over the whole cluster.

use std::fmt;
use std::panic::{RefUnwindSafe, UnwindSafe};
use std::sync::Arc;

use splitbrain_core::opaque::OpaqueNode;
use splitbrain_core::workload::{Fact, Workload};
use splitbrain_core::{Disk, History, NodeId, caught};

use super::node::HostedNode;

/// An assertion over all nodes, with its name. It panics if it does not hold.
pub type Rule<N> = (&'static str, fn(&[View<'_, N>]));

/// What must hold once after the faults, with its name.
pub struct Goal<N: OpaqueNode>(&'static str, Arc<dyn Check<N>>);

/// Says why a goal does not hold, from the nodes and from what the clients have added.
trait Check<N: OpaqueNode>:
    Fn(&[View<'_, N>], &[Added]) -> Result<(), String> + Send + Sync + UnwindSafe + RefUnwindSafe
{
}

impl<N: OpaqueNode, F> Check<N> for F where
    F: Fn(&[View<'_, N>], &[Added]) -> Result<(), String>
        + Send
        + Sync
        + UnwindSafe
        + RefUnwindSafe
{
}

/// An element that a client has asked a node to add.
#[derive(Clone, Copy, Debug)]
pub struct Added {
    /// The element.
    pub element: u64,
    /// The node.
    pub node: NodeId,
    /// Whether the node has confirmed it.
    pub is_confirmed: bool,
}

impl<N: OpaqueNode> Goal<N> {
    /// A goal with this name. `check` says why it does not hold.
    pub fn new<F>(name: &'static str, check: F) -> Self
    where
        F: Fn(&[View<'_, N>], &[Added]) -> Result<(), String>,
        F: Send + Sync + UnwindSafe + RefUnwindSafe + 'static,
    {
        Self(name, Arc::new(check))
    }
}

impl<N: OpaqueNode> From<Rule<N>> for Goal<N> {
    fn from((name, rule): Rule<N>) -> Self {
        Self::new(name, move |nodes, _| {
            rule(nodes);
            Ok(())
        })
    }
}

impl<N: OpaqueNode> Clone for Goal<N> {
    fn clone(&self) -> Self {
        Self(self.0, Arc::clone(&self.1))
    }
}

impl<N: OpaqueNode> fmt::Debug for Goal<N> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(self.0)
    }
}

impl Added {
    pub(super) fn all<W: Workload>(history: &History<W>) -> Vec<Self> {
        let mut all = Vec::new();
        for operation in &history.operations {
            let (node, is_confirmed) = (operation.node, operation.response().is_some());
            for fact in W::facts(&operation.request, None) {
                if let Fact::Adds(element) = fact {
                    all.push(Self { element, node, is_confirmed });
                }
            }
        }
        all
    }
}

/// A read-only view of one node, passed to cluster-wide assertions.
pub struct View<'a, N: OpaqueNode> {
    id: NodeId,
    state: Option<&'a N>,
    disk: &'a N::Disk,
    has_crashed: bool,
}

impl<'a, N: OpaqueNode> View<'a, N> {
    /// Returns the node's ID.
    pub const fn id(&self) -> NodeId {
        self.id
    }

    /// Returns the node's state. This is `None` while the node is down, and while its last
    /// handler's effects are waiting for a sync, because that state is not yet externally visible.
    pub const fn state(&self) -> Option<&'a N> {
        self.state
    }

    /// Returns the node's disk, including unsynced writes. While the node is down, it holds only
    /// what survived the crash.
    pub const fn disk(&self) -> &'a N::Disk {
        self.disk
    }

    /// Whether it has crashed at some time.
    #[doc(hidden)]
    pub const fn has_crashed(&self) -> bool {
        self.has_crashed
    }

    /// Returns a copy of the node's disk without the unsynced writes.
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
    goals: &mut Vec<Goal<N>>,
    nodes: &[HostedNode<N>],
    added: &[Added],
) -> Option<(&'static str, String)> {
    // A node that waits for a sync must not be overlooked.
    let (views, mut first) = (views(nodes, &|_| false), None);
    goals.retain(|Goal(name, goal)| {
        let mut result = Ok(());
        caught(|| result = goal(&views, added))
            .and(result)
            .map_err(|why| _ = first.get_or_insert((*name, why)))
            .is_err()
    });
    first
}

fn views<'a, N: OpaqueNode>(
    nodes: &'a [HostedNode<N>],
    is_busy: &dyn Fn(NodeId) -> bool,
) -> Vec<View<'a, N>> {
    let view = |HostedNode { state, cx, has_crashed, .. }: &'a HostedNode<N>| {
        let state = state.as_ref().filter(|_| !is_busy(cx.id()));
        View { id: cx.id(), state, disk: &cx.disk, has_crashed: *has_crashed }
    };
    nodes.iter().map(view).collect()
}
