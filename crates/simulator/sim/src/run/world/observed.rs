//! What a run shows besides its verdict: which faults took effect, and what the nodes reported.
//!
//! RULES       A fault takes effect if it finds something to act on: a partition a message, a disk
//!             fault a sync, a lie a message that the node can forge, and any other a node that is
//!             up.

use std::borrow::Cow;
use std::collections::BTreeSet;

use splitbrain_core::account::Errors;
use splitbrain_core::{Fault, Finding, NodeId};

use super::World;
use crate::run::kinds::Kinds;

/// What a run shows besides its verdict.
#[derive(Clone, PartialEq, Eq, Default, Debug)]
#[non_exhaustive]
pub struct Observed {
    /// For each fault of the recipe, whether it took effect.
    pub hits: Vec<bool>,
    /// The errors that the clients got, without those that are results.
    pub errors: Errors,
    /// The counters and the gauges that each node has reported, with any value.
    pub counters: BTreeSet<(Cow<'static, str>, Option<NodeId>)>,
    /// The same for gauges.
    pub gauges: BTreeSet<(Cow<'static, str>, Option<NodeId>)>,
    /// Whether the key that a load has drawn has changed any request.
    pub has_keys: bool,
    /// Whether the requests are transactions.
    pub has_transactions: bool,
    /// The kinds of timers and messages.
    pub kinds: Kinds,
    /// A broken rule that the program has not asked for.
    pub breach: Option<Finding>,
}

impl World<'_> {
    /// The number of things so far on which a fault can act, if it needs more than its node.
    pub(super) fn acted_on(&self, fault: &Fault, node: Option<NodeId>) -> Option<u64> {
        match fault {
            Fault::Partition { .. } => Some(self.network.stopped()),
            Fault::Link { .. } => Some(self.metrics.messages),
            Fault::Disk { .. } => Some(self.hosts[node?.index()].disk.syncs),
            Fault::Lie { .. } => Some(self.cluster.forged()),
            _ => None,
        }
    }

    pub(super) fn observed(&mut self) -> Observed {
        let mut observed = self.meter.as_mut().map(|it| it.take_names()).unwrap_or_default();
        observed.hits = self.faults.iter().map(|fault| fault.has_hit).collect();
        self.cluster.operations().observe(&mut observed.errors, &mut observed.has_keys);
        observed.has_transactions = self.cluster.operations().are_transactions();
        observed.kinds = self.cluster.kinds();
        observed
    }
}
