//! Per-follower replication progress: Figure 2's `nextIndex` and `matchIndex`, plus flow control.
//!
//! Waiting for a reply after every batch wastes a round trip, but sending everything at once can
//! flood a slow follower or send entries that it cannot use. The leader therefore has three modes.
//! In *probe* mode, it sends one message at a time to find where the logs diverge. In *replicate*
//! mode, it pipelines entries up to a window limit. In *snapshot* mode, it sends its snapshot in
//! chunks because the follower needs entries that have been compacted.
//!
//! # Rules
//!
//! 1. `match_index` never decreases, even if acknowledgements arrive out of order.
//! 2. `next_index` is always greater than `match_index`.
//! 3. The entries in flight are those between the two indexes. There is no separate counter that
//!    could get out of sync.
//!
//! Read `invariants.rs` and `read.rs` next.

use super::{Index, LogId};

/// A follower's replication progress, as seen by the leader.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub struct Progress {
    /// The next entry to send [raft fig. 2].
    pub next_index: Index,
    /// The last entry that the follower is known to have stored [raft fig. 2].
    pub match_index: Index,
    /// How the leader is currently replicating to this follower.
    pub mode: Mode,
    /// Whether the follower has responded since the last quorum check [thesis §6.2].
    pub recently_active: bool,
    /// The latest heartbeat round that the follower has acknowledged [thesis §6.4].
    pub round: u64,
}

/// How the leader replicates to a follower.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
pub enum Mode {
    /// Sends one message at a time to find where the logs diverge.
    Probe {
        /// Whether a probe is in flight.
        waiting: bool,
    },
    /// Pipelines entries, because the logs are known to match.
    Replicate,
    /// Sends the snapshot, because the follower needs entries that have been compacted.
    Snapshot {
        /// The last entry that the snapshot covers.
        last_included: LogId,
        /// The number of bytes that the follower has received.
        offset: usize,
    },
}

impl Progress {
    /// Creates the initial progress, optimistically assuming that the follower is up to date.
    pub const fn new(last_index: Index) -> Self {
        Self {
            next_index: last_index.next(),
            match_index: Index(0),
            mode: Mode::Probe { waiting: false },
            recently_active: true,
            round: 0,
        }
    }

    /// Records that the follower has stored all entries up to `index`. Returns whether
    /// `match_index` advanced.
    pub fn stored(&mut self, index: Index) -> bool {
        let advanced = index > self.match_index;
        self.match_index = self.match_index.max(index); // rule 1
        self.next_index = self.next_index.max(self.match_index.next()); // rule 2
        match self.mode {
            Mode::Snapshot { last_included, .. } if index < last_included.index => {}
            Mode::Snapshot { .. } | Mode::Probe { .. } => {
                self.next_index = self.match_index.next();
                self.mode = Mode::Replicate;
            }
            Mode::Replicate => {}
        }
        advanced
    }

    /// Records that the follower has no matching entry at `refused`, and backs up to `next`. The
    /// rejection is ignored if it belongs to another probe or the entry has since been stored.
    pub fn refused(&mut self, refused: Index, next: Index) {
        let current = match self.mode {
            Mode::Probe { .. } => refused == self.next_index.previous(),
            Mode::Replicate => refused > self.match_index,
            Mode::Snapshot { .. } => false,
        };
        if current {
            self.next_index = next.max(self.match_index.next()); // rule 2
            self.mode = Mode::Probe { waiting: false };
        }
    }
}
