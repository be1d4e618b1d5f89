//! The messages that machines exchange, and the outbox that holds them until the next sync.

use std::collections::VecDeque;

use serde::{Deserialize, Serialize};
use splitbrain::NodeId;

use super::acceptor::{Ballot, Record, Vote};
use super::command::{Command, Config, Group, Outcome, Tag};
use super::state::State;

/// A batch of messages for one machine, with the Lamport clock used to timestamp transactions.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Serialize, Deserialize)]
pub struct Bundle {
    pub clock: u64,
    pub messages: Vec<(Group, Message)>,
}

#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Serialize, Deserialize)]
pub enum Message {
    Call(Command),
    Reply(Tag, Outcome),
    /// Polls a pending call. The leader replies with `Unknown` if it has no record of it.
    Poll(Tag),
    Unknown(Tag),
    FindLeader,
    /// Announces that the sender is the leader for this epoch and ballot.
    NewLeader(u32, Ballot),
    /// A Paxos message for a member of the given epoch.
    Paxos(u32, Paxos),
    /// Requests the commands after this slot, or a snapshot if it is `None`.
    Fetch(Option<u64>),
    Chosen(Vec<(u64, Command)>),
    Snapshot(Box<State>),
    /// The new members no longer depend on the previous ones.
    Settled(Config),
}

#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Serialize, Deserialize)]
pub enum Paxos {
    Prepare(Ballot),
    Promise {
        ballot: Ballot,
        applied: u64,
        votes: Vec<Vote>,
    },
    Accept(Vote),
    Accepted(Ballot, u64),
    /// A heartbeat, which says that all slots up to this one are chosen.
    Commit(Ballot, u64),
    Nack(Ballot),
    /// The sender has applied this slot and can serve a `Fetch`.
    Offer(u64),
}

#[derive(Clone, PartialEq, Eq, Hash, Debug, Default)]
pub struct Outbox {
    pub records: Vec<(Group, Record)>,
    /// A message without a recipient is broadcast to all machines.
    pub messages: VecDeque<(Option<NodeId>, Group, Message)>,
}

impl Outbox {
    pub fn send(&mut self, to: NodeId, group: Group, message: Message) {
        self.messages.push_back((Some(to), group, message));
    }

    pub fn broadcast(&mut self, group: Group, message: Message) {
        self.messages.push_back((None, group, message));
    }
}
