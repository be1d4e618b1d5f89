//! A replica's persistent state. Both normal operation and recovery change it by applying records.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};
use splitbrain::NodeId;

use super::command::{Command, Outcome, Tag};
use super::state::State;

/// A round number and the proposer that owns it.
pub type Ballot = (u32, NodeId);
pub const NO_BALLOT: Ballot = (0, NodeId(0));

#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Serialize, Deserialize)]
pub struct Vote {
    pub slot: u64,
    pub ballot: Ballot,
    pub command: Command,
}

#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Serialize, Deserialize)]
pub enum Record {
    Promise(Ballot),
    Vote(Vote),
    /// The command that we accepted for the next slot was chosen.
    Confirm,
    /// This command was chosen for the next slot, regardless of what we accepted.
    Learn(Command),
    Install(Box<State>),
    /// The group has moved away. This empty state lists its new members.
    Release(Box<State>),
    Checkpoint(Box<Acceptor>),
}

#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Serialize, Deserialize)]
pub struct Acceptor {
    pub state: State,
    pub promised: Ballot,
    /// The latest vote for each slot that hasn't been applied yet.
    pub votes: BTreeMap<u64, Vote>,
}

impl Acceptor {
    pub fn new(state: State) -> Self {
        Self { state, promised: NO_BALLOT, votes: BTreeMap::new() }
    }

    /// Applies a record, and returns the replies from any command that it executes.
    pub fn apply(&mut self, record: &Record) -> Vec<(Tag, Outcome)> {
        let (epoch, next) = (self.state.config.epoch, self.state.applied + 1);
        let mut replies = Vec::new();
        match record {
            Record::Promise(ballot) => self.promised = *ballot,
            Record::Vote(vote) => {
                self.votes.insert(vote.slot, vote.clone());
            }
            Record::Confirm => {
                if let Some(vote) = self.votes.remove(&next) {
                    replies = self.state.apply(&vote.command);
                }
            }
            Record::Learn(command) => {
                self.votes.remove(&next);
                replies = self.state.apply(command);
            }
            Record::Install(state) | Record::Release(state) => {
                self.state.clone_from(state);
                self.votes.retain(|slot, _| *slot > state.applied);
            }
            Record::Checkpoint(acceptor) => {
                self.clone_from(acceptor);
                return replies;
            }
        }
        // Each epoch runs a separate Paxos instance, so discard the votes for slots after a `Move`.
        if self.state.config.epoch != epoch {
            self.promised = NO_BALLOT;
            self.votes.clear();
        }
        replies
    }
}
