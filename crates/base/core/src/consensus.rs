//! Status reports from Raft replicas, which let a checker name the safety rule that was violated.
//!
//! A forgotten vote may affect clients only once in thousands of runs, and then it looks like a
//! lost write. To catch such bugs directly, each replica reports its [`Status`] whenever it
//! changes. An [`Observer`] compares it with earlier reports and with those of the other replicas.
//!
//! Reporting is not an effect, so it does not change a run that follows the rules.

use std::hash::Hash;

use crate::{EventId, Finding, Fingerprint, NodeId, Time};

/// A Raft replica's term, vote and log. Reporting it enables precise findings, such as "two leaders
/// in term 1: n3 voted twice, and restarted in between".
///
/// Report the status in `start` and at the end of every handler that changes it. Call `cx.sync()`
/// first, because the checker assumes that the reported term, vote and log are durable. Real
/// servers ignore reports.
///
/// ```
/// # use splitbrain_core::{NodeId, consensus::Status};
/// let status = Status::new(0, 3) //     group 0, term 3
///     .vote(Some(NodeId(1)))
///     .leads(false)
///     .members([0, 1, 2].map(NodeId))
///     .snapshot(16, 1) //               the snapshot ends at index 16, in term 1
///     .log([1, 3, 3]) //                the terms of entries 17 to 19
///     .commit(18);
/// // status.report(cx);
/// ```
#[derive(Clone, PartialEq, Eq, Default, Debug)]
#[non_exhaustive]
pub struct Status {
    #[doc(hidden)]
    pub group: usize,
    #[doc(hidden)]
    pub term: u64,
    #[doc(hidden)]
    pub vote: Option<NodeId>,
    #[doc(hidden)]
    pub leads: bool,
    #[doc(hidden)]
    pub members: Vec<NodeId>,
    /// The index and the term of the last entry that is gone.
    #[doc(hidden)]
    pub snapshot: (usize, u64),
    /// The terms of the entries after the snapshot, run-length encoded as `(length, term)`.
    #[doc(hidden)]
    pub rows: Vec<(usize, u64)>,
    #[doc(hidden)]
    pub commit: usize,
    /// The index of the last applied entry, and the hash of the state after it.
    #[doc(hidden)]
    pub state: Option<(usize, u64)>,
}

impl Status {
    /// Creates the status of a follower in `group` and `term`, with no vote and an empty log.
    pub fn new(group: usize, term: u64) -> Self {
        Self { group, term, ..Self::default() }
    }

    /// Sets the candidate that the replica voted for in this term (Raft's `votedFor`).
    #[must_use]
    pub fn vote(self, vote: Option<NodeId>) -> Self {
        Self { vote, ..self }
    }

    /// Sets whether the replica is the leader in this term.
    #[must_use]
    pub fn leads(self, leads: bool) -> Self {
        Self { leads, ..self }
    }

    /// Sets the voting members, according to the replica's log. Membership may change by one server
    /// at a time. If no members are set, the checker skips its majority checks.
    #[must_use]
    pub fn members(self, members: impl IntoIterator<Item = NodeId>) -> Self {
        Self { members: members.into_iter().collect(), ..self }
    }

    /// Sets the index and term of the last entry included in the snapshot. Log indexes start at 1.
    #[must_use]
    pub fn snapshot(self, index: usize, term: u64) -> Self {
        Self { snapshot: (index, term), ..self }
    }

    /// Sets the term of each log entry after the snapshot.
    #[must_use]
    pub fn log(mut self, terms: impl IntoIterator<Item = u64>) -> Self {
        self.rows.clear();
        for term in terms {
            match self.rows.last_mut() {
                Some((length, last)) if *last == term => *length += 1,
                _ => self.rows.push((1, term)),
            }
        }
        self
    }

    /// Sets the index of the last entry known to be committed (Raft's `commitIndex`).
    #[must_use]
    pub fn commit(self, commit: usize) -> Self {
        Self { commit, ..self }
    }

    /// Records a hash of the state machine after applying the entry at index `applied`. All
    /// replicas must have the same state at that index.
    #[must_use]
    pub fn state(self, applied: usize, state: &impl Hash) -> Self {
        Self { state: Some((applied, Fingerprint::of(state).0)), ..self }
    }
}

/// The name of a parameter that is set to 0 when no checker reads the reports.
pub const JUDGED: &str = "judged";

/// A point in a run. The event ID is available only if the run is traced.
pub type At = (Time, Option<EventId>);

/// Checks the statuses reported during one run.
pub trait Observer {
    /// Called with the statuses that a handler reported. They may reach the disk from now on.
    fn on_reports(&mut self, node: NodeId, at: At, statuses: Vec<Status>);
    /// Called when the handler's effects have completed, so its statuses are durable.
    fn on_synced(&mut self, node: NodeId);
    /// Called when a node crashes.
    fn on_crash(&mut self, node: NodeId, at: At);
    /// Whether the rest of the run would show nothing new.
    fn has_seen_enough(&self, now: Time) -> bool;
    /// Returns the violations, most informative first. If `needs_leader` is set, each group must
    /// also end with a stable leader.
    fn findings(&self, now: Time, needs_leader: bool) -> Vec<Finding>;
    /// Explains why a group cannot currently commit, if the statuses reveal the reason.
    fn standstill(&self) -> Option<String>;
}
