//! Vector clocks, which capture exactly which events could have influenced each other.
//!
//! Lamport timestamps order two events but do not show whether they are causally related. To merge
//! two shopping carts, for example, a store must know whether one was derived from the other or
//! they were updated independently. A vector clock has one counter per node. An event happened
//! before another if and only if its vector is smaller, meaning that no counter is greater and at
//! least one is less (Fidge 1988, Mattern 1989).
//!
//! # Rules
//!
//! 1. A node increments only its own counter.
//! 2. A receiver takes the element-wise maximum, and then increments its own counter.
//! 3. Two events are concurrent if neither vector is less than the other.
//!
//! # Version vectors
//!
//! A version vector has the same structure but counts only updates to one data item, so it shows
//! which updates a replica has seen (Parker et al. 1983). Replicas merge by taking the element-wise
//! maximum, without the increment in rule 2.
//!
//! # Limitations
//!
//! The vector needs an entry for every node that has ever recorded an event, and a smaller one
//! cannot capture causality exactly (Charron-Bost 1991). With an entry per client, it grows without
//! bound. With an entry per server, it cannot distinguish two clients of the same server.
//!
//! Read `dotted.rs` next, which solves that problem, and then `matrix.rs`. See
//! `broadcast/causal.rs` for an application of vector clocks.

use std::cmp::Ordering;
use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};
use splitbrain_core::NodeId;

/// The number of events seen from each node. Missing entries count as zero.
///
/// ```
/// # use splitbrain_algorithms::time::vector::VectorClock;
/// # use splitbrain_core::NodeId;
/// let (mut one, mut other) = (VectorClock::default(), VectorClock::default());
/// one.tick(NodeId(0));
/// other.tick(NodeId(1));
/// assert_eq!(one.partial_cmp(&other), None, "neither knows of the other");
/// other.receive(NodeId(1), &one);
/// assert!(one < other);
/// ```
#[derive(Clone, Debug, PartialEq, Eq, Hash, Default, Serialize, Deserialize)]
#[serde(transparent)]
pub struct VectorClock {
    /// Zero entries are omitted, so that equal clocks have the same representation.
    counts: BTreeMap<NodeId, u64>,
}

impl VectorClock {
    /// Returns the number of events seen from `node`.
    pub fn get(&self, node: NodeId) -> u64 {
        self.counts.get(&node).copied().unwrap_or(0)
    }

    /// Increments the counter for `node`, which must be the local node, and returns the new value.
    pub fn tick(&mut self, node: NodeId) -> u64 {
        let count = self.counts.entry(node).or_default();
        *count += 1; // rule 1
        *count
    }

    /// Merges `other` into this clock by taking the element-wise maximum.
    pub fn join(&mut self, other: &Self) {
        for (node, theirs) in &other.counts {
            let ours = self.counts.entry(*node).or_default();
            *ours = (*ours).max(*theirs); // rule 2
        }
    }

    /// Updates the clock when `node` receives a message with the timestamp `sent`.
    pub fn receive(&mut self, node: NodeId, sent: &Self) {
        self.join(sent);
        self.tick(node); // rule 2
    }

    /// Returns whether this clock includes every event in `other`.
    pub fn knows(&self, other: &Self) -> bool {
        other.counts.iter().all(|(node, count)| self.get(*node) >= *count)
    }

    /// Iterates over the nonzero counters.
    pub fn iter(&self) -> impl Iterator<Item = (NodeId, u64)> {
        self.counts.iter().map(|(node, count)| (*node, *count))
    }
}

impl FromIterator<(NodeId, u64)> for VectorClock {
    fn from_iter<I: IntoIterator<Item = (NodeId, u64)>>(counts: I) -> Self {
        Self { counts: counts.into_iter().filter(|(_, count)| *count > 0).collect() }
    }
}

/// `Less` means happened before, and `None` means concurrent.
impl PartialOrd for VectorClock {
    fn partial_cmp(&self, other: &Self) -> Option<Ordering> {
        match (other.knows(self), self.knows(other)) {
            (true, true) => Some(Ordering::Equal),
            (true, false) => Some(Ordering::Less),
            (false, true) => Some(Ordering::Greater),
            (false, false) => None, // rule 3
        }
    }
}
