//! Leader-only state.
//!
//! Read `progress.rs` next.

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
    /// The latest heartbeat round. `rounds` holds the start times of unconfirmed rounds.
    pub(super) round: u64,
    pub(super) rounds: VecDeque<(u64, Time)>,
    /// Reads that are waiting for a heartbeat round or for the state machine, oldest first.
    pub(super) reads: VecDeque<Read>,
    /// The start of the lease, which is when the last round acknowledged by a quorum was sent.
    pub(super) lease_from: Option<Time>,
    /// The leadership transfer in progress, if any.
    pub(super) transfer: Option<Transfer>,
    /// Whether a transfer was started in this term, in which case followers may elect a new leader.
    pub(super) has_handed_over: bool,
}

impl Leader {
    /// Returns the replication progress of each follower.
    pub const fn peers(&self) -> &LiteMap<NodeId, Progress> {
        &self.peers
    }

    /// Returns the replication progress of `peer`, which must be a member.
    #[track_caller]
    pub(super) fn follower(&mut self, peer: NodeId) -> &mut Progress {
        self.peers.get_mut(&peer).expect("a leader sends only to members")
    }
}

/// A pending read.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub(super) struct Read {
    /// The caller's identifier for the read.
    pub(super) token: u64,
    /// The index that the state machine must have applied.
    pub(super) index: Index,
    /// The heartbeat round that a quorum must acknowledge.
    pub(super) round: u64,
}

/// A transfer in progress.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub(super) struct Transfer {
    pub(super) target: NodeId,
    /// Whether the election timer has fired during this transfer. A second timeout aborts it.
    pub(super) overdue: bool,
}
