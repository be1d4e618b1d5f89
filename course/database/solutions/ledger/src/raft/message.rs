//! The messages that servers send to each other.

use crate::codec::{enum_codec, struct_codec};
use crate::config::ServerId;
use crate::storage::{Entry, Index, Position, Snapshot, Term};

/// Counts a leader's chances to send. A reply repeats the round of the message that caused it,
/// and so proves that the follower still followed this leader after that round began.
pub type Round = u64;

pub struct Envelope {
    pub from: ServerId,
    pub term: Term,
    pub message: Message,
}

pub enum Message {
    /// Asks for a vote for a candidate whose log ends at `last`.
    RequestVote { last: Position },
    /// Grants a vote. A refusal is silent.
    Vote,
    /// Continues the log after `previous`. Without entries, this is a heartbeat.
    Append { round: Round, previous: Position, entries: Vec<Entry>, committed: Index },
    /// Stands in for entries that the leader no longer has.
    InstallSnapshot { round: Round, snapshot: Snapshot },
    /// The follower has the leader's log on disk up to `matched`.
    Accepted { round: Round, matched: Index },
    /// The follower lacks `previous`, and the leader should go back to `retry_after`.
    Rejected { round: Round, retry_after: Index },
}

struct_codec!(Envelope { from, term, message });

enum_codec!(Message {
    0 => RequestVote { last },
    1 => Vote {},
    2 => Append { round, previous, entries, committed },
    3 => InstallSnapshot { round, snapshot },
    4 => Accepted { round, matched },
    5 => Rejected { round, retry_after },
});
