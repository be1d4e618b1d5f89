//! The state that only a leader has.
//!
//! READ NEXT   progress.rs

use std::collections::VecDeque;

use litemap::LiteMap;
use splitbrain_core::{NodeId, Time};

use super::{Index, Progress};

/// Figure 2's volatile state on leaders, with additions from the thesis.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub struct Leader {
    /// `nextIndex[]` and `matchIndex[]`.
    pub(super) peers: LiteMap<NodeId, Progress>,
    /// The first entry of this term. Reads wait until it is committed [thesis §6.4].
    pub(super) first_index: Index,
    /// The last round of heartbeats, and the start of each round that is not confirmed yet.
    pub(super) round: u64,
    pub(super) rounds: VecDeque<(u64, Time)>,
    /// Reads that wait for their round or for the state machine, the oldest first.
    pub(super) reads: VecDeque<Read>,
    /// The start of the last round that a quorum has answered: the lease counts from then on.
    pub(super) lease_from: Option<Time>,
    /// The current transfer of leadership.
    pub(super) transfer: Option<Transfer>,
    /// Whether it has begun a transfer in this term: then its followers may elect another leader.
    pub(super) has_handed_over: bool,
}

impl Leader {
    /// The leader's knowledge of its followers.
    pub const fn peers(&self) -> &LiteMap<NodeId, Progress> {
        &self.peers
    }

    /// The knowledge of a follower to which the leader sends.
    #[track_caller]
    pub(super) fn follower(&mut self, peer: NodeId) -> &mut Progress {
        self.peers.get_mut(&peer).expect("a leader sends only to members")
    }
}

/// A waiting read.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub(super) struct Read {
    /// The caller's name for the read.
    pub(super) token: u64,
    /// The index that the state machine must have applied.
    pub(super) index: Index,
    /// The round of heartbeats that must be confirmed.
    pub(super) round: u64,
}

/// A transfer in progress.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub(super) struct Transfer {
    pub(super) target: NodeId,
    /// Whether an election timeout has passed since the beginning. The next one ends the transfer.
    pub(super) overdue: bool,
}
