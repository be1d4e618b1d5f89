//! Raft messages: the RPCs from Figures 2 and 13, plus three small messages from the thesis.
//!
//! The paper uses RPCs, which pair each reply with its request. Here, requests and replies are
//! separate messages that can be lost, delayed or duplicated. Each reply therefore repeats the
//! parts of the request that the leader needs to interpret it.
//!
//! Read `server.rs` next.

use std::sync::Arc;

use serde::{Deserialize, Deserializer, Serialize, Serializer};
use splitbrain_core::NodeId;

use super::{Configuration, Entry, Index, LogId, Term};

/// A message between servers.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Serialize, Deserialize)]
#[serde(tag = "type", rename_all = "snake_case")]
pub enum Message<C> {
    /// Asks for a vote [raft §5.2].
    RequestVote(RequestVote),
    /// The reply to `RequestVote`.
    RequestVoteReply(RequestVoteReply),
    /// Asks whether the receiver would grant a vote [thesis §9.6]. `term` is the term that the
    /// sender would campaign in, rather than its current term.
    PreVote(RequestVote),
    /// The reply to `PreVote`. A granted pre-vote echoes the term from the request.
    PreVoteReply(RequestVoteReply),
    /// Replicates log entries, and also serves as a heartbeat [raft §5.3].
    AppendEntries(AppendEntries<C>),
    /// The reply to `AppendEntries`.
    AppendEntriesReply(AppendEntriesReply),
    /// Carries one chunk of a snapshot [raft §7].
    InstallSnapshot(InstallSnapshot),
    /// Reports how much of the snapshot has been received.
    InstallSnapshotReply(InstallSnapshotReply),
    /// Transfers leadership by telling the receiver to campaign immediately [thesis §3.10].
    TimeoutNow(TimeoutNow),
}

impl<C> Message<C> {
    /// Returns the sender's current term, or `None` if the message carries a proposed future term.
    pub const fn sender_term(&self) -> Option<Term> {
        match self {
            Self::RequestVote(RequestVote { term, .. })
            | Self::RequestVoteReply(RequestVoteReply { term, .. })
            | Self::PreVoteReply(RequestVoteReply { term, vote_granted: false })
            | Self::AppendEntries(AppendEntries { term, .. })
            | Self::AppendEntriesReply(AppendEntriesReply { term, .. })
            | Self::InstallSnapshot(InstallSnapshot { term, .. })
            | Self::InstallSnapshotReply(InstallSnapshotReply { term, .. })
            | Self::TimeoutNow(TimeoutNow { term }) => Some(*term),
            Self::PreVote(_) | Self::PreVoteReply(_) => None,
        }
    }

    /// Returns whether the message depends on a vote, term or entry that must be persisted before
    /// it is sent. A leader's requests do not [thesis §10.2.1].
    pub const fn is_promise(&self) -> bool {
        !matches!(self, Self::AppendEntries(_) | Self::InstallSnapshot(_) | Self::TimeoutNow(_))
    }
}

/// The RequestVote arguments from Figure 2.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Serialize, Deserialize)]
pub struct RequestVote {
    /// The candidate's term.
    pub term: Term,
    /// The candidate.
    pub candidate_id: NodeId,
    /// The candidate's last entry: `lastLogIndex` and `lastLogTerm`.
    pub last_log: LogId,
    /// Whether this election is part of a leadership transfer. If so, the receiver may vote even if
    /// it has recently heard from the leader [thesis §4.2.3].
    pub transfer: bool,
}

/// The RequestVote results from Figure 2.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Serialize, Deserialize)]
pub struct RequestVoteReply {
    /// The voter's term, for the candidate to update itself.
    pub term: Term,
    /// Whether the vote was granted.
    pub vote_granted: bool,
}

/// The AppendEntries arguments from Figure 2.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Serialize, Deserialize)]
#[serde(bound(serialize = "C: Serialize", deserialize = "C: Deserialize<'de>"))]
pub struct AppendEntries<C> {
    /// The leader's term.
    pub term: Term,
    /// The leader, so that followers can redirect clients.
    pub leader_id: NodeId,
    /// The entry before the new ones: `prevLogIndex` and `prevLogTerm`.
    pub prev_log: LogId,
    /// The entries to store, which are shared with the log (see `log.rs`). Empty for a heartbeat.
    #[serde(serialize_with = "write_shared", deserialize_with = "read_shared")]
    pub entries: Arc<[Entry<C>]>,
    /// The leader's `commitIndex`.
    pub leader_commit: Index,
    /// The leader's heartbeat round, which the follower echoes in its reply [thesis §6.4].
    pub round: u64,
}

/// The AppendEntries results from Figure 2.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Serialize, Deserialize)]
pub struct AppendEntriesReply {
    /// The follower's term, for the leader to update itself.
    pub term: Term,
    /// The result: Figure 2's `success`, with the details that the leader needs.
    pub result: Appended,
    /// The heartbeat round from the request.
    pub round: u64,
}

/// The result of an AppendEntries.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Appended {
    /// `success`: the logs are equal up to this index, and the entries are on disk.
    Match(Index),
    /// The log has no entry that matches `prev_log`.
    Conflict {
        /// The rejected `prevLogIndex`, which lets the leader recognize stale rejections.
        refused: Index,
        /// The term of the conflicting entry, if there is one [raft §5.3].
        term: Option<Term>,
        /// The first index of that term, or the index just past the end of the follower's log.
        first: Index,
    },
    /// The leader's term is outdated.
    Stale,
}

/// The InstallSnapshot arguments from Figure 13.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Serialize, Deserialize)]
pub struct InstallSnapshot {
    /// The leader's term.
    pub term: Term,
    /// The leader.
    pub leader_id: NodeId,
    /// The last entry that the snapshot covers: `lastIncludedIndex` and `lastIncludedTerm`.
    pub last_included: LogId,
    /// The configuration as of that entry.
    pub configuration: Configuration,
    /// The byte offset of this chunk within the snapshot.
    pub offset: usize,
    /// The chunk's contents.
    pub data: Vec<u8>,
    /// Whether this is the last chunk.
    pub done: bool,
}

/// Acknowledges a snapshot chunk. The last chunk gets an [`AppendEntriesReply`] instead.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Serialize, Deserialize)]
pub struct InstallSnapshotReply {
    /// The follower's term, for the leader to update itself.
    pub term: Term,
    /// The last entry that the snapshot covers.
    pub last_included: LogId,
    /// The number of bytes received so far, which is where the leader should resume.
    pub offset: usize,
}

/// A request to start an election immediately.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Serialize, Deserialize)]
pub struct TimeoutNow {
    /// The leader's term.
    pub term: Term,
}

/// Serializes shared entries as an ordinary sequence.
fn write_shared<E, S>(entries: &Arc<[E]>, serializer: S) -> Result<S::Ok, S::Error>
where
    E: Serialize,
    S: Serializer,
{
    entries.as_ref().serialize(serializer)
}

fn read_shared<'de, E, D>(deserializer: D) -> Result<Arc<[E]>, D::Error>
where
    E: Deserialize<'de>,
    D: Deserializer<'de>,
{
    Vec::deserialize(deserializer).map(Into::into)
}
