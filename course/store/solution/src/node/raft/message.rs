//! The messages that the members of a Raft group exchange [raft fig. 2].

use serde::{Deserialize, Serialize};

use super::log::{Entry, Index, LogId, Members, Term};

/// A sequence number for the leader's broadcasts. Followers echo it in their replies, so the leader
/// can tell how recent a reply is.
pub type Round = u64;

#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Serialize, Deserialize)]
pub struct Message<C, S> {
    pub body: Body<C, S>,
    pub term: Term,
}

#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Serialize, Deserialize)]
pub enum Body<C, S> {
    RequestVote {
        is_pre_vote: bool,
        last: LogId,
    },
    Vote {
        is_pre_vote: bool,
    },
    /// Replicates log entries, or acts as a heartbeat if there are none.
    AppendEntries(AppendEntries<C>),
    InstallSnapshot {
        snapshot: Box<Snapshot<S>>,
        round: Round,
    },
    /// The follower's log matches the leader's up to `match_index`.
    Accepted {
        match_index: Index,
        round: Round,
    },
    /// The follower needs the entries starting at `next_index`.
    Rejected {
        next_index: Index,
        round: Round,
    },
    /// Tells the recipient that its term is out of date.
    StaleTerm,
    //<4
    /// Transfers leadership by telling a follower to start an election immediately [thesis §3.10].
    TimeoutNow,
    //>
}

#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Serialize, Deserialize)]
pub struct AppendEntries<C> {
    pub entries: Vec<Entry<C>>,
    pub previous: LogId,
    pub commit: Index,
    pub round: Round,
}

/// The state after applying all entries up to and including `last` [raft §7].
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Serialize, Deserialize)]
pub struct Snapshot<S> {
    pub last: LogId,
    pub members: Members,
    pub state: S,
}
