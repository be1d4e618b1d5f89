//! Multi-Paxos for one group, with no I/O. This file implements the follower's side.
//!
//! A machine has a `Replica` for every group. On a non-member, the state is either empty or kept
//! only until the new members no longer need it.

mod learner;
mod proposer;

use std::collections::VecDeque;

use splitbrain::NodeId;

use super::acceptor::{Acceptor, Ballot, Record, Vote};
use super::command::{Command, Outcome, Tag};
use super::message::{Message, Outbox, Paxos};
use super::state::State;
use proposer::Role;

/// The first member's election timeout, and the extra delay for each later member.
const ELECTION_TIMEOUT_TICKS: usize = 6;
const STAGGER_TICKS: usize = 2;

#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub struct Replica {
    me: NodeId,
    pub acceptor: Acceptor,
    role: Role,
    election_elapsed: usize,
    /// Recently chosen commands, for members that are slightly behind.
    recent: VecDeque<(u64, Command)>,
    /// The ticks until the next `Fetch` is allowed.
    fetch_pause: u32,
}

impl Replica {
    pub fn new(me: NodeId, acceptor: Acceptor, out: &mut Outbox) -> Self {
        let mut replica = Self {
            me,
            acceptor,
            role: Role::Follower,
            election_elapsed: 0,
            recent: VecDeque::new(),
            fetch_pause: 0,
        };
        replica.begin_epoch(out);
        replica
    }

    pub fn state(&self) -> &State {
        &self.acceptor.state
    }

    pub fn is_leader(&self) -> bool {
        matches!(self.role, Role::Leader(_))
    }

    pub fn tick(&mut self, out: &mut Outbox) {
        self.fetch_pause = self.fetch_pause.saturating_sub(1);
        match (&self.role, self.rank()) {
            (Role::Leader(_), _) => self.heartbeat(out),
            (Role::Candidate(_), _) => {
                self.broadcast(&Paxos::Prepare(self.acceptor.promised), out);
            }
            (Role::Follower, Some(rank)) => {
                self.election_elapsed += 1;
                if self.election_elapsed > ELECTION_TIMEOUT_TICKS + STAGGER_TICKS * rank {
                    self.campaign(out);
                }
            }
            (Role::Follower, None) if !self.state().settled => self.offer(out),
            (Role::Follower, None) => {}
        }
    }

    pub fn on_paxos(&mut self, from: NodeId, epoch: u32, message: Paxos, out: &mut Outbox) {
        let State { config, settled, group, .. } = self.state();
        if epoch > config.epoch {
            return self.fetch(from, out);
        }
        if *settled && !config.members.contains(&from) {
            return out.send(from, *group, Message::Settled(config.clone()));
        }
        if epoch < config.epoch || self.rank().is_none() {
            return;
        }
        match message {
            Paxos::Prepare(ballot) if self.promise(ballot, out) => {
                let votes = self.acceptor.votes.values().cloned().collect();
                let applied = self.state().applied;
                self.send(from, Paxos::Promise { ballot, applied, votes }, out);
            }
            Paxos::Promise { ballot, applied, votes } if ballot == self.acceptor.promised => {
                self.on_promise(from, applied, votes, out);
            }
            Paxos::Accept(vote) => self.on_accept(from, vote, out),
            Paxos::Accepted(ballot, slot) if ballot == self.acceptor.promised => {
                self.on_accepted(from, slot, out);
            }
            Paxos::Commit(ballot, slot) => self.on_commit(ballot, slot, out),
            Paxos::Nack(ballot) if ballot > self.acceptor.promised => {
                self.promise(ballot, out);
            }
            Paxos::Offer(applied) if applied > self.state().applied => self.fetch(from, out),
            _ => {}
        }
    }

    /// Promises to follow a ballot. If a higher one was promised, sends a `Nack` and returns false.
    fn promise(&mut self, ballot: Ballot, out: &mut Outbox) -> bool {
        if ballot < self.acceptor.promised {
            self.send(ballot.1, Paxos::Nack(self.acceptor.promised), out);
            return false;
        }
        if ballot > self.acceptor.promised {
            self.write(Record::Promise(ballot), out);
            self.role = Role::Follower;
        }
        self.election_elapsed = 0;
        true
    }

    fn on_accept(&mut self, from: NodeId, vote: Vote, out: &mut Outbox) {
        let Vote { slot, ballot, .. } = vote;
        if !self.promise(ballot, out) {
            return;
        }
        if slot <= self.state().applied {
            // Another command may have been chosen, so this must not count as a vote.
            return self.send(from, Paxos::Offer(self.state().applied), out);
        }
        if !self.voted(slot, ballot) {
            self.write(Record::Vote(vote), out);
        }
        self.send(from, Paxos::Accepted(ballot, slot), out);
    }

    fn on_commit(&mut self, ballot: Ballot, slot: u64, out: &mut Outbox) {
        if !self.promise(ballot, out) {
            return;
        }
        while self.state().applied < slot {
            if !self.voted(self.state().applied + 1, ballot) {
                return self.fetch(ballot.1, out);
            }
            self.confirm(out);
        }
    }

    fn voted(&self, slot: u64, ballot: Ballot) -> bool {
        self.acceptor.votes.get(&slot).is_some_and(|vote| vote.ballot == ballot)
    }

    fn rank(&self) -> Option<usize> {
        self.state().config.members.iter().position(|member| *member == self.me)
    }

    fn write(&mut self, record: Record, out: &mut Outbox) -> Vec<(Tag, Outcome)> {
        let epoch = self.state().config.epoch;
        let replies = self.acceptor.apply(&record);
        out.records.push((self.state().group, record));
        if self.state().config.epoch != epoch {
            if self.is_leader() && !self.state().settled {
                self.offer(out);
            }
            self.begin_epoch(out);
        }
        replies
    }

    fn send(&self, to: NodeId, message: Paxos, out: &mut Outbox) {
        out.send(to, self.state().group, Message::Paxos(self.state().config.epoch, message));
    }

    fn broadcast(&self, message: &Paxos, out: &mut Outbox) {
        for member in self.state().config.members.iter().filter(|member| **member != self.me) {
            self.send(*member, message.clone(), out);
        }
    }
}
