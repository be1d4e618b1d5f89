//! Who leads: first whoever takes over, then whoever a majority elects, and at last with terms.

use splitbrain_core::{NodeId, ms};

use super::{Role, Server, is_majority, other_servers};
use crate::ticket_shop::Cx;
use crate::ticket_shop::protocol::{Message, Position, Remedy, Timer};

const HEARTBEAT_INTERVAL_MS: u64 = 80;
/// The shortest election timeout. The parameter `patience` multiplies it.
const ELECTION_TIMEOUT_MS: u64 = 160;

impl Server {
    /// Handles a message from a server that claims to lead. Returns whether this one obeys it.
    pub(super) fn follows(&mut self, cx: &mut Cx, leader: NodeId, term: u64) -> bool {
        if self.has(Remedy::Term) {
            let my_term = self.saved.term;
            let obeys = term >= my_term;

            if !obeys {
                cx.send(leader, Message::Rejected { term: my_term });
                return false;
            }
            self.learn_term(cx, term);
        } else if self.role == Role::Leader {
            // Without terms, nothing tells two leaders which of them is out of date.
            return false;
        }

        self.become_follower(cx, Some(leader));
        self.restart_election_timer(cx);
        true
    }

    /// [raft §5.1] A server that sees a higher term adopts it, and becomes a follower.
    pub(super) fn learn_term(&mut self, cx: &mut Cx, term: u64) {
        if term > self.saved.term {
            (self.saved.term, self.saved.voted_for) = (term, None);
            self.save(cx);
            self.become_follower(cx, None);
        }
    }

    pub(super) fn become_candidate(&mut self, cx: &mut Cx) {
        if !self.has(Remedy::Majority) {
            return self.become_leader(cx);
        }

        self.saved.term += u64::from(self.has(Remedy::Term));
        self.saved.voted_for = Some(cx.id());
        self.save(cx);

        (self.role, self.leader) = (Role::Candidate, None);
        self.votes.clear();
        self.restart_election_timer(cx);

        let (term, last) = (self.saved.term, self.last_position());
        for server in other_servers(cx) {
            cx.send(server, Message::RequestVote { term, last });
        }
        self.on_vote(cx, cx.id(), term, true);
    }

    pub(super) fn on_request_vote(&mut self, cx: &mut Cx, from: NodeId, term: u64, last: Position) {
        self.learn_term(cx, term);

        // [raft §5.2] A server votes for at most one candidate in each term.
        let can_vote = match self.has(Remedy::Term) {
            true => term == self.saved.term && self.saved.voted_for.is_none_or(|it| it == from),
            false => self.role == Role::Follower,
        };
        // [raft §5.4.1] It never votes for a candidate whose log is behind its own.
        let is_behind = self.has(Remedy::CarefulVotes) && last < self.last_position();

        let granted = can_vote && !is_behind;
        if granted {
            self.saved.voted_for = Some(from);
            self.save(cx);
            self.restart_election_timer(cx);
        }
        cx.send(from, Message::Vote { term: self.saved.term, granted });
    }

    pub(super) fn on_vote(&mut self, cx: &mut Cx, from: NodeId, term: u64, granted: bool) {
        self.learn_term(cx, term);
        if !granted || term != self.saved.term || self.role != Role::Candidate {
            return;
        }

        self.votes.insert(from);
        if is_majority(cx, self.votes.len()) {
            self.become_leader(cx);
        }
    }

    pub(super) fn become_leader(&mut self, cx: &mut Cx) {
        (self.role, self.leader) = (Role::Leader, Some(cx.id()));
        cx.cancel_timer(Timer::Election);

        if self.has(Remedy::Log) {
            self.take_over_log(cx);
        }
        self.replicate(cx);
    }

    /// Sends the followers what they may lack, or else only a heartbeat.
    pub(super) fn replicate(&mut self, cx: &mut Cx) {
        match self.has(Remedy::Log) {
            true => self.replicate_log(cx),
            false => self.repeat_copies(cx),
        }
        self.restart_heartbeat(cx);
    }

    pub(super) fn restart_heartbeat(&self, cx: &mut Cx) {
        if self.has(Remedy::Takeover) {
            cx.set_timer(Timer::Heartbeat, ms(HEARTBEAT_INTERVAL_MS));
        }
    }

    pub(super) fn restart_election_timer(&self, cx: &mut Cx) {
        if self.has(Remedy::Takeover) {
            let timeout = ms(ELECTION_TIMEOUT_MS * cx.parameter("patience", 1));
            cx.set_timer(Timer::Election, timeout..=timeout * 2);
        }
    }

    fn become_follower(&mut self, cx: &mut Cx, leader: Option<NodeId>) {
        if self.role == Role::Leader {
            cx.cancel_timer(Timer::Heartbeat);
            self.restart_election_timer(cx);
        }
        (self.role, self.leader) = (Role::Follower, leader);

        // These customers retry with the same IDs, so it is safe whatever becomes of their entries.
        for (id, customer) in std::mem::take(&mut self.waiting) {
            cx.send(customer, Message::Elsewhere { id, leader });
        }
    }
}
