//! Matrix clocks, which track the events that every node has seen.
//!
//! Suppose a node keeps each message for retransmission until all its peers have it. A vector clock
//! cannot tell it when to delete the message, because it records only what this node has seen. A
//! matrix clock has one row per node, holding that node's last known vector clock. An event that
//! appears in every row has reached every node and can be garbage collected
//! (Wuu and Bernstein 1984).
//!
//! # Rules
//!
//! 1. A node counts its own events in its own row.
//! 2. A receiver takes the element-wise maximum of the two matrices. It also merges the sender's
//!    row into its own, because it now knows everything that the sender knew.
//! 3. The minimum of a node's column is the number of its events that every node has seen.
//!
//! # Limitations
//!
//! Each message carries n² counters. A single crashed node blocks all garbage collection, because
//! it is indistinguishable from a slow one.
//!
//! Read `hybrid.rs` next.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};
use splitbrain_core::NodeId;

use super::vector::VectorClock;

/// One node's view of every node's vector clock.
///
/// ```
/// # use splitbrain_algorithms::time::matrix::MatrixClock;
/// # use splitbrain_core::NodeId;
/// let (one, two) = (NodeId(0), NodeId(1));
/// let (mut first, mut second) = (MatrixClock::new(one, 2), MatrixClock::new(two, 2));
/// first.tick();
/// assert_eq!(first.stable(one), 0, "nobody else has it");
/// second.receive(one, &first);
/// first.receive(two, &second);
/// assert_eq!(first.stable(one), 1, "everybody has it, and it may be forgotten");
/// ```
#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub struct MatrixClock {
    me: NodeId,
    rows: BTreeMap<NodeId, VectorClock>,
}

impl MatrixClock {
    /// Creates an empty clock for node `me` in a cluster of `count` nodes.
    pub fn new(me: NodeId, count: u16) -> Self {
        Self { me, rows: NodeId::all(count).map(|node| (node, VectorClock::default())).collect() }
    }

    /// Records a local event and returns its sequence number.
    pub fn tick(&mut self) -> u64 {
        let me = self.me;
        self.row_mut(me).tick(me) // rule 1
    }

    /// Returns the last known vector clock of `node`.
    ///
    /// # Panics
    /// Panics if `node` is not in the cluster.
    pub fn row(&self, node: NodeId) -> &VectorClock {
        self.rows.get(&node).expect("one of the nodes")
    }

    /// Updates the clock for a message from `from`, whose clock was `theirs`.
    ///
    /// # Panics
    /// Panics if `theirs` belongs to a cluster with different nodes.
    pub fn receive(&mut self, from: NodeId, theirs: &Self) {
        for (node, row) in &theirs.rows {
            self.row_mut(*node).join(row); // rule 2
        }
        let me = self.me;
        self.row_mut(me).join(theirs.row(from));
    }

    /// Returns how many events from `node` are known to have reached every node.
    pub fn stable(&self, node: NodeId) -> u64 {
        self.rows.values().map(|row| row.get(node)).min().unwrap_or(0) // rule 3
    }

    fn row_mut(&mut self, node: NodeId) -> &mut VectorClock {
        self.rows.get_mut(&node).expect("one of the nodes")
    }
}
