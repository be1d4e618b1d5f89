//! What a replica of a Raft group says about itself, so that a verdict can name a broken rule.
//!
//! PROBLEM     Clients notice a forgotten vote once in thousands of runs, and then as a lost write.
//! IDEA        Each replica reports its whole [`Status`] when it has changed. An [`Observer`]
//!             compares it with the earlier ones, and with those of the other replicas.
//! RULES       A report is no effect: a run that keeps the rules is the same without it.

use std::hash::Hash;

use crate::{EventId, Finding, Fingerprint, NodeId, Time};

/// The term, the vote and the log of one replica. A store that reports it gets verdicts such as
/// "two leaders in term 1: n3 voted twice, and restarted in between".
///
/// Report it in `start`, and after each handler that has changed it, when `cx.sync()` has been
/// called: it promises that term, vote and log are on the disk. A real server ignores it.
///
/// ```
/// # use splitbrain_core::{NodeId, consensus::Status};
/// let status = Status::new(0, 3) //     group 0, term 3
///     .vote(Some(NodeId(1)))
///     .leads(false)
///     .members([0, 1, 2].map(NodeId))
///     .snapshot(16, 1) //               the entries up to 16 are gone; that one had term 1
///     .log([1, 3, 3]) //                the terms of the entries 17 to 19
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
    /// The entries after it: for each row of equal terms, its length and its term.
    #[doc(hidden)]
    pub rows: Vec<(usize, u64)>,
    #[doc(hidden)]
    pub commit: usize,
    /// The index of the last applied entry, and the hash of the state after it.
    #[doc(hidden)]
    pub state: Option<(usize, u64)>,
}

impl Status {
    /// A follower of this group in this term, with no vote and an empty log.
    pub fn new(group: usize, term: u64) -> Self {
        Self { group, term, ..Self::default() }
    }

    /// Its vote in this term.
    #[must_use]
    pub fn vote(self, vote: Option<NodeId>) -> Self {
        Self { vote, ..self }
    }

    /// Whether it leads in this term.
    #[must_use]
    pub fn leads(self, leads: bool) -> Self {
        Self { leads, ..self }
    }

    /// The voting members, as its log has them. They may change by one at a time. Without them, no
    /// majority is checked.
    #[must_use]
    pub fn members(self, members: impl IntoIterator<Item = NodeId>) -> Self {
        Self { members: members.into_iter().collect(), ..self }
    }

    /// The last entry that a snapshot has replaced. The first entry of a log has the index 1.
    #[must_use]
    pub fn snapshot(self, index: usize, term: u64) -> Self {
        Self { snapshot: (index, term), ..self }
    }

    /// The term of each entry after the snapshot.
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

    /// The index of the last entry that it knows to be committed.
    #[must_use]
    pub fn commit(self, commit: usize) -> Self {
        Self { commit, ..self }
    }

    /// Its state machine after the entry `applied`. All replicas must have the same one there.
    #[must_use]
    pub fn state(self, applied: usize, state: &impl Hash) -> Self {
        Self { state: Some((applied, Fingerprint::of(state).0)), ..self }
    }
}

/// The parameter that is 0 where nobody reads reports.
pub const JUDGED: &str = "judged";

/// A moment of a run. Only a run with a trace has events.
pub type At = (Time, Option<EventId>);

/// Judges the statuses of one run.
pub trait Observer {
    /// A handler has reported these. They may be on the disk from now on.
    fn on_reports(&mut self, node: NodeId, at: At, statuses: Vec<Status>);
    /// The effects of this handler are done, so its statuses are on the disk.
    fn on_synced(&mut self, node: NodeId);
    /// The node has crashed.
    fn on_crash(&mut self, node: NodeId, at: At);
    /// Whether the rest of the run would show nothing new.
    fn has_seen_enough(&self, now: Time) -> bool;
    /// The broken rules, the most telling one first. If `needs_leader`, each group must have ended
    /// with a steady leader.
    fn findings(&self, now: Time, needs_leader: bool) -> Vec<Finding>;
    /// Why a group commits nothing now, if the statuses show it.
    fn standstill(&self) -> Option<String>;
}
