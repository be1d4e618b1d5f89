//! Cluster configurations and their quorums, including joint consensus.
//!
//! Servers learn about a new configuration at different times, so a majority of the old voters and
//! a majority of the new voters could make conflicting decisions. To prevent this, the cluster
//! passes through a joint configuration, in which elections and commits require a majority of both
//! groups [raft §6].
//!
//! # Rules
//!
//! 1. Only voters count toward electing a leader or committing an entry, and each counts once.
//! 2. An empty voter set never has a majority.
//! 3. Learners receive the log but never count toward a quorum [thesis §4.2.1].
//!
//! See `membership.rs` for how the configuration is changed.

use std::collections::BTreeSet;

use serde::{Deserialize, Serialize};
use splitbrain_core::NodeId;

/// The members of a cluster.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Default, Serialize, Deserialize)]
pub struct Configuration {
    /// The voting members. In a joint configuration, this is the paper's C-new.
    pub voters: BTreeSet<NodeId>,
    /// In a joint configuration, the paper's C-old; otherwise empty.
    pub outgoing: BTreeSet<NodeId>,
    /// The non-voting members, which only receive the log.
    pub learners: BTreeSet<NodeId>,
}

impl Configuration {
    /// Creates a configuration with the given voters and no learners.
    pub fn of(voters: impl IntoIterator<Item = NodeId>) -> Self {
        Self { voters: voters.into_iter().collect(), ..Self::default() }
    }

    /// Returns whether this is a joint configuration, which requires two majorities.
    pub fn is_joint(&self) -> bool {
        !self.outgoing.is_empty()
    }

    /// Whether this node's vote counts.
    pub fn is_voter(&self, node: NodeId) -> bool {
        self.voters.contains(&node) || self.outgoing.contains(&node)
    }

    /// All servers that receive the log, in order.
    pub fn members(&self) -> BTreeSet<NodeId> {
        self.voters.iter().chain(&self.outgoing).chain(&self.learners).copied().collect()
    }

    /// Returns whether the voters that satisfy `agrees` form a quorum.
    pub fn is_quorum(&self, agrees: impl Fn(NodeId) -> bool) -> bool {
        let majority = |voters: &BTreeSet<NodeId>| {
            voters.iter().filter(|voter| agrees(**voter)).count() * 2 > voters.len()
        };
        majority(&self.voters) && (!self.is_joint() || majority(&self.outgoing))
    }

    /// Returns the highest value that a quorum has reached, given each voter's value.
    ///
    /// ```
    /// # use splitbrain_algorithms::raft::Configuration;
    /// # use splitbrain_core::NodeId;
    /// let five = Configuration::of((0..5).map(NodeId));
    /// let reached = [9, 7, 4, 4, 2];
    /// assert_eq!(five.quorum_reached(|node| reached[node.index()]), 4);
    /// ```
    pub fn quorum_reached(&self, reached: impl Fn(NodeId) -> u64) -> u64 {
        let majority = |voters: &BTreeSet<NodeId>| {
            let mut numbers: Vec<u64> = voters.iter().map(|voter| reached(*voter)).collect();
            numbers.sort_unstable();
            numbers.iter().rev().nth(voters.len() / 2).copied().unwrap_or(0)
        };
        if self.is_joint() {
            majority(&self.voters).min(majority(&self.outgoing))
        } else {
            majority(&self.voters)
        }
    }
}
