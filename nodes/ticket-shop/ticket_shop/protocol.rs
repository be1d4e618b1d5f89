//! The remedies that a shop can have, and its messages and timers.

use serde::{Deserialize, Serialize};
use splitbrain_core::NodeId;

use super::ledger::{Entry, Line, Wish};

/// In the order of the story. A shop that has one remedy also has all earlier ones.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum Remedy {
    /// A customer who hears nothing orders again.
    Retry = 1,
    /// A server recognizes an order that it has seen.
    RequestId,
    /// Servers copy their sales to each other, and sort them by the wall clock.
    Copy,
    /// They sort them by a Lamport clock instead.
    LamportClock,
    /// Only the leader sells, so its order replaces the clock.
    Leader,
    /// A server that no longer hears the leader takes over.
    Takeover,
    /// Taking over and selling both need a majority.
    Majority,
    /// Each election has a higher number, and each server has one vote in it.
    Term,
    /// Entries are numbered, and followers make their ledgers match the leader's.
    Log,
    /// Nobody votes for a candidate whose log is behind their own. This completes Raft.
    CarefulVotes,
    /// A server turns orders away instead of letting its queue grow.
    BoundedQueue,
}

impl Remedy {
    pub(crate) const fn is_among(self, remedies: u64) -> bool {
        self as u64 <= remedies
    }
}

/// An entry's term and index. The log whose last position is greater is the more up to date.
pub(crate) type Position = (u64, usize);

/// A message between any two participants. Before there are terms, every `term` is 0.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Serialize, Deserialize)]
#[serde(tag = "type", rename_all = "snake_case")]
pub enum Message {
    /// From a customer. A retry has the same `id`.
    Order { id: u64, wish: Wish },
    /// The response to an order, with everything that the ledger says about its customer.
    Receipt { id: u64, lines: Vec<Line> },
    /// The response from a server that isn't the leader.
    Elsewhere { id: u64, leader: Option<NodeId> },
    /// The response from a server whose queue is full.
    Busy { id: u64 },
    /// Sales for the receiver to store. Without any, it is the leader's heartbeat.
    Copy { term: u64, entries: Vec<Entry> },
    /// The response to `Copy`, with the IDs of its orders.
    Stored { term: u64, ids: Vec<u64> },
    /// Replaces `Copy` once there is a log: the entries after `previous`, and the commit index.
    Append { term: u64, previous: Position, commit: usize, entries: Vec<Entry> },
    /// The response to `Append`: the logs match up to `index`.
    Matched { term: u64, index: usize },
    /// The response to `Append`: the leader should try again with the entries after `index`.
    Missing { term: u64, index: usize },
    /// The response to a leader that the receiver doesn't obey.
    Rejected { term: u64 },
    /// From a candidate, with the position of its last entry.
    RequestVote { term: u64, last: Position },
    /// The response to `RequestVote`.
    Vote { term: u64, granted: bool },
}

/// The timers of all participants.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub enum Timer {
    /// The order with this ID has had no useful response for too long.
    Timeout(u64),
    /// The next fan arrives.
    Arrival,
    /// A server has finished the first order in its queue.
    Work,
    /// A server has not heard from a leader for too long.
    Election,
    /// The leader's next heartbeat is due.
    Heartbeat,
}
