//! Readiness: whether a server may get clients, and whether the next server may be stopped.
//!
//! PROBLEM     A server's own commit index says little. After a restart it is that of its last
//!             saved state, and a follower that lacks entries keeps it low for ever.
//! RULES       A server is ready if it votes, knows a leader, and has applied
//!             1. an entry of the current term, and so all that earlier leaders have committed;
//!             2. all that the leader has said to be committed.

use splitbrain_algorithms::raft::{self, Index};
use splitbrain_core::NodeId;

use super::super::machine::Command;
use super::Store;

/// What people and their tools may know of a server.
#[derive(Clone, Copy, PartialEq, Eq, Default, Debug)]
pub(crate) struct State {
    /// Why it is not ready; `None` if it is.
    pub(crate) hindrance: Option<Hindrance>,
    pub(crate) leader: Option<NodeId>,
    pub(crate) is_leader: bool,
    pub(crate) term: u64,
    pub(crate) committed: u64,
    pub(crate) applied: u64,
    pub(crate) keys: u64,
}

/// Why a server is not ready.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum Hindrance {
    Gap,
    NoLeader,
    Behind,
    NoVoter,
}

impl Hindrance {
    pub(crate) const fn text(self) -> &'static str {
        match self {
            Self::Gap => "the server may be missing data, and must first catch up with its peers",
            Self::NoLeader => "the server cannot reach a leader",
            Self::Behind => "the server has not applied all committed writes",
            Self::NoVoter => "the server is not a voting member",
        }
    }
}

impl Store {
    /// Its state, for people.
    pub(crate) fn state(&self) -> State {
        let (term, applied) = (self.raft.current_term(), self.raft.last_applied());
        let committed = self.raft.commit_index().max(self.leader_commit); // rule 2
        let is_current = self.raft.log().term_at(applied) == Some(term); // rule 1
        let votes = self.removed.is_none() && self.raft.configuration().is_voter(self.owner.node);
        let hindrances = [
            (self.joining.is_some(), Hindrance::Gap),
            (self.raft.leader().is_none(), Hindrance::NoLeader),
            (applied < committed || !is_current, Hindrance::Behind),
            (!votes, Hindrance::NoVoter),
        ];
        State {
            hindrance: hindrances.into_iter().find_map(|(holds, why)| holds.then_some(why)),
            leader: self.raft.leader(),
            is_leader: self.raft.is_leader(),
            term: term.0,
            committed: committed.0,
            applied: applied.0,
            keys: self.machine.keys(),
        }
    }

    /// Notes what a leader says to be committed. That stays true after its term.
    pub(super) fn hear_commit(&mut self, message: &raft::Message<Command>) {
        self.leader_commit = self.leader_commit.max(match message {
            raft::Message::AppendEntries(append) => append.leader_commit,
            raft::Message::InstallSnapshot(install) => install.last_included.index,
            _ => Index(0),
        });
    }
}
