//! Timers, elections and changes of role.
//!
//! A server votes once in each term, and only for a log that is at least as up to date as its
//! own. So a term has at most one leader, and that leader has every committed entry.

use std::collections::BTreeSet;
use std::hash::{BuildHasher, RandomState};
use std::mem;
use std::time::Duration;

use tokio::time::Instant;

use super::{Leader, Message, Node, Role};
use crate::config::ServerId;
use crate::storage::{Ballot, Position, Term};

const HEARTBEAT_INTERVAL: Duration = Duration::from_millis(75);

/// The actual timeout is random, and up to twice as long, so that split votes are rare.
const MIN_ELECTION_TIMEOUT_MS: u64 = 300;

impl Node {
    pub(super) fn on_deadline(&mut self) {
        match &mut self.role {
            Role::Leader(leader) if leader.hears_majority() => {
                leader.request_heartbeat();
                self.deadline = Instant::now() + HEARTBEAT_INTERVAL;
            }
            // Stepping down frees our clients to try another server.
            Role::Leader(_) => self.become_follower(),
            Role::Follower | Role::Candidate { .. } => self.start_election(),
        }
    }

    pub(super) fn start_election(&mut self) {
        self.storage.ballot = Ballot { term: self.term() + 1, vote: Some(self.id) };
        self.change_role(Role::Candidate { votes: BTreeSet::new() });
        self.postpone_election();

        for peer in self.peers.ids() {
            self.send(peer, Message::RequestVote { last: self.storage.log.last() });
        }

        self.on_vote(self.id);
    }

    pub(super) fn on_request_vote(&mut self, candidate: ServerId, last: Position) {
        let is_vote_free = self.storage.ballot.vote.is_none_or(|vote| vote == candidate);
        let is_up_to_date = last >= self.storage.log.last();

        if is_vote_free && is_up_to_date {
            self.storage.ballot.vote = Some(candidate);
            self.postpone_election();
            self.send(candidate, Message::Vote);
        }
    }

    pub(super) fn on_vote(&mut self, voter: ServerId) {
        let Role::Candidate { votes } = &mut self.role else { return };
        votes.insert(voter);

        if votes.len() >= self.majority() {
            let leader =
                Leader::new(self.term(), self.peers.ids(), self.majority(), &mut self.storage.log);

            self.change_role(Role::Leader(leader));
            self.deadline = Instant::now() + HEARTBEAT_INTERVAL;
        }
    }

    /// A follower's timer keeps running. Otherwise, a candidate that can't win could keep the
    /// others from ever starting an election.
    pub(super) fn enter_term(&mut self, term: Term) {
        self.storage.ballot = Ballot { term, vote: None };
        self.become_follower();
    }

    pub(super) fn become_follower(&mut self) {
        if !matches!(self.role, Role::Follower) {
            self.change_role(Role::Follower);
        }
    }

    pub(super) fn postpone_election(&mut self) {
        // Each `RandomState` has new random keys, which saves us a dependency.
        let jitter_ms = RandomState::new().hash_one(self.id) % MIN_ELECTION_TIMEOUT_MS;
        self.deadline = Instant::now() + Duration::from_millis(MIN_ELECTION_TIMEOUT_MS + jitter_ms);
    }

    fn change_role(&mut self, role: Role) {
        let name = match role {
            Role::Follower => "follower",
            Role::Candidate { .. } => "candidate",
            Role::Leader(_) => "leader",
        };
        eprintln!("server {} became {name} in term {}", self.id, self.term());

        if let Role::Leader(leader) = mem::replace(&mut self.role, role) {
            leader.resign();
            self.postpone_election();
        }
    }
}
