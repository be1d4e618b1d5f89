//! Raft's basic types: terms, indexes and log entries.
//!
//! Terms and indexes are plain numbers in the paper. Giving them separate types turns mixing them
//! up into a compile error. Together they form a [`LogId`], whose ordering matches the paper's
//! definition of "more up-to-date".
//!
//! Read `log.rs`, `message.rs` and `server.rs` next.

use std::time::Duration;

use serde::{Deserialize, Serialize};
use splitbrain_core::Data;

use super::Configuration;

/// A term: a logical clock that every election increments [raft §5.1].
#[derive(
    Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Default, Serialize, Deserialize,
)]
#[serde(transparent)]
pub struct Term(pub u64);

impl Term {
    /// The next term.
    #[must_use]
    pub const fn next(self) -> Self {
        Self(self.0 + 1)
    }
}

/// The position of an entry in the log, starting at 1 [raft fig. 2].
#[derive(
    Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Default, Serialize, Deserialize,
)]
#[serde(transparent)]
pub struct Index(pub u64);

impl Index {
    /// The next index.
    #[must_use]
    pub const fn next(self) -> Self {
        Self(self.0 + 1)
    }

    /// The previous index.
    ///
    /// # Panics
    /// Panics if the index is zero.
    #[must_use]
    pub const fn previous(self) -> Self {
        assert!(self.0 > 0, "nothing comes before index 0");
        Self(self.0 - 1)
    }
}

/// Uniquely identifies a log entry. Two logs that contain the same ID are identical up to that
/// entry [raft §5.3]. Term 0 and index 0 represent the position before the first entry.
///
/// IDs are ordered by term and then by index, so a greater ID is "more up-to-date" [raft §5.4.1].
///
/// ```
/// # use splitbrain_algorithms::raft::{Index, LogId, Term};
/// let id = |term, index| LogId { term: Term(term), index: Index(index) };
/// assert!(id(2, 1) > id(1, 9));
/// ```
#[derive(
    Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Default, Serialize, Deserialize,
)]
pub struct LogId {
    /// The term of the leader that created the entry.
    pub term: Term,
    /// Its position in the log.
    pub index: Index,
}

/// A log entry.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Serialize, Deserialize)]
pub struct Entry<C> {
    /// The term of the leader that created the entry.
    pub term: Term,
    /// The content.
    pub payload: Payload<C>,
}

/// The content of an entry.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Payload<C> {
    /// The no-op that each leader appends at the start of its term [raft §8].
    Noop,
    /// A command for the state machine.
    Command(C),
    /// A new cluster configuration [raft §6].
    Configuration(Box<Configuration>),
}

/// A command for the state machine. Raft itself needs only its size.
pub trait Command: Data {
    /// The approximate number of bytes, for flow control.
    fn bytes(&self) -> u64;
}

/// The parameters that may differ between correct implementations of Raft.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub struct Options {
    /// Whether to run a pre-vote before starting an election [thesis §9.6].
    pub pre_vote: bool,
    /// Whether a leader steps down when it loses its quorum [thesis §6.2], and servers ignore vote
    /// requests while they are hearing from a leader [thesis §4.2.3].
    pub check_quorum: bool,
    /// The maximum size in bytes of the entries in one message. A single entry may exceed it.
    pub message_bytes: u64,
    /// The maximum number of entries in flight to each follower [thesis §10.2.1].
    pub window_entries: u64,
    /// The maximum number of bytes in flight to each follower.
    pub window_bytes: u64,
    /// The size of a snapshot chunk in bytes [raft §7].
    pub chunk_bytes: usize,
    /// How long the leader may serve reads after a heartbeat round without starting another
    /// [thesis §6.4.1]. This must be shorter than the election timeout by at least the maximum
    /// clock drift. `None` disables leases.
    pub lease: Option<Duration>,
}
