//! Elections [raft §5.2, §5.4.1], with two additions from Ongaro's thesis: pre-votes, and
//! protection of a live leader.
//!
//! PROBLEM     There must be a leader, never two in one term, and never one whose log lacks a
//!             committed entry. And a server that was cut off must not depose a leader that works
//!             well for all others.
//! IDEA        Each server has one vote per term, kept on disk. A majority of votes wins. A voter
//!             refuses candidates whose log is behind its own. Random timeouts keep candidates
//!             apart. Before a candidate increments its term, it asks whether it would win
//!             (pre-vote), and servers that hear a leader say no.
//! RULES       One vote per term. An elected leader has every committed entry. A vote is on disk
//!             before another server learns of it, even the candidate's own.
//! MESSAGES    PreVote, RequestVote and their replies.
//! CAVEATS     The server reads no clock, so it cannot tell how long ago it heard the leader. Its
//!             election timer therefore expires twice: after one election timeout, it considers the
//!             leader dead; after a further random time, it stands for election.
//! READ NEXT   replication.rs

use std::collections::BTreeSet;

use splitbrain_core::{NodeId, story};

use super::{Command, Message, Output, Patience, Raft, RequestVote, RequestVoteReply, Role};

/// The reason for an election.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) enum Reason {
    /// No leader was heard.
    Silence,
    /// The leader asked for it [thesis §3.10].
    Transfer,
}

impl<C: Command> Raft<C> {
    /// Handles the end of the election timer.
    pub fn on_election_timeout(&mut self, out: &mut Output<C>) {
        if self.is_leader() {
            self.check_quorum(out);
        } else if self.leader_alive {
            self.leader_alive = false;
            out.election = Some(Patience::Rest);
        } else if !self.may_stand() {
            // [thesis §6.2] It must not send clients to a leader that it no longer hears.
            self.role = Role::Follower { leader: None };
            out.election = Some(Patience::Both);
        } else if self.options.pre_vote {
            self.become_pre_candidate(out);
        } else {
            self.become_candidate(Reason::Silence, out);
        }
    }

    /// [thesis §9.6] Asks whether an election could be won. Changes neither term nor vote.
    fn become_pre_candidate(&mut self, out: &mut Output<C>) {
        out.election = Some(Patience::Both);
        self.role = Role::PreCandidate { votes: BTreeSet::from([self.id]) };
        let term = self.current_term.next();
        self.ask_voters(out, |last_log, candidate_id| {
            Message::PreVote(RequestVote { term, candidate_id, last_log, transfer: false })
        });
        self.count_pre_votes(out);
    }

    /// Begins an election.
    pub(super) fn become_candidate(&mut self, reason: Reason, out: &mut Output<C>) {
        out.election = Some(Patience::Both); // [raft §5.2] reset election timer
        if !self.may_stand() {
            return;
        }
        assert!(!self.is_leader(), "a leader does not begin an election");
        self.current_term = self.current_term.next(); // [raft §5.2] increment currentTerm
        self.voted_for = Some(self.id); // [raft §5.2] vote for self
        out.hard_state = true;
        self.role = Role::Candidate { votes: BTreeSet::from([self.id]) };
        let (term, transfer) = (self.current_term, reason == Reason::Transfer);
        // [raft §5.2] send RequestVote RPCs to all other servers
        self.ask_voters(out, |last_log, candidate_id| {
            Message::RequestVote(RequestVote { term, candidate_id, last_log, transfer })
        });
        self.count_votes(out);
    }

    /// [thesis §4.2.1] Voters stand for election. [thesis §4.2.2] So does a server whose removal is
    /// not committed yet, because it may be the only one with that entry. Its own vote does not
    /// count.
    fn may_stand(&self) -> bool {
        let is_committed = self.configuration_index() <= self.commit_index;
        let newest = self.configurations.iter().rev().take(if is_committed { 1 } else { 2 });
        newest.map(|(_, configuration)| configuration).any(|it| it.is_voter(self.id))
    }

    fn ask_voters(
        &self,
        out: &mut Output<C>,
        question: impl Fn(super::LogId, NodeId) -> Message<C>,
    ) {
        let configuration = self.configuration();
        for voter in configuration.members() {
            if voter != self.id && configuration.is_voter(voter) {
                out.post(voter, question(self.log.last_id(), self.id));
            }
        }
    }

    /// [thesis §4.2.3] Whether to ignore a request for votes: a server that hears a leader, or is
    /// one, neither votes for the candidate nor adopts its term, unless the leader has asked for
    /// the election.
    pub(super) fn disregards(&self, message: &Message<C>) -> bool {
        let Message::RequestVote(request) = message else { return false };
        self.options.check_quorum && !request.transfer && self.hears_leader()
    }

    fn hears_leader(&self) -> bool {
        self.is_leader() || self.leader_alive
    }

    pub(super) fn on_request_vote(
        &mut self,
        from: NodeId,
        request: RequestVote,
        out: &mut Output<C>,
    ) {
        // [raft §5.2, §5.4] 1. Reply false if term < currentTerm. 2. If votedFor is null or
        // candidateId, and the candidate's log is at least as up-to-date as ours, grant the vote.
        let vote_granted = request.term == self.current_term
            && self.voted_for.is_none_or(|candidate| candidate == request.candidate_id)
            && request.last_log >= self.log.last_id();
        if vote_granted {
            self.voted_for = Some(request.candidate_id);
            out.hard_state = true;
            self.leader_alive = false;
            story::decided(|| {
                let [its, own] = [request.last_log, self.log.last_id()]
                    .map(|last| format!("entry {} of term {}", last.index.0, last.term.0));
                format!("votes for {from}, whose log ends with {its}; its own ends with {own}")
            });
            // [raft §5.2] A vote that was granted restarts the election timer; any other does not.
            out.election = Some(Patience::Both);
        }
        let reply = RequestVoteReply { term: self.current_term, vote_granted };
        out.post(from, Message::RequestVoteReply(reply));
    }

    pub(super) fn on_request_vote_reply(
        &mut self,
        from: NodeId,
        reply: RequestVoteReply,
        out: &mut Output<C>,
    ) {
        if reply.term != self.current_term || !reply.vote_granted {
            return;
        }
        // The election may be over.
        let Role::Candidate { votes } = &mut self.role else { return };
        votes.insert(from);
        self.count_votes(out);
    }

    /// [raft §5.2] If votes are received from a majority of servers: become leader.
    fn count_votes(&mut self, out: &mut Output<C>) {
        let Role::Candidate { votes } = &self.role else { panic!("only a candidate counts") };
        if self.configuration().is_quorum(|voter| votes.contains(&voter)) {
            self.become_leader(out);
        }
    }

    /// [thesis §9.6] Answers whether the candidate would get this vote. This promises nothing.
    pub(super) fn on_pre_vote(&self, from: NodeId, request: RequestVote, out: &mut Output<C>) {
        let vote_granted = request.term > self.current_term
            && !self.hears_leader()
            && request.last_log >= self.log.last_id();
        // A refusal contains our own term, so that a candidate with an old term learns it.
        let term = if vote_granted { request.term } else { self.current_term };
        let reply = RequestVoteReply { term, vote_granted };
        out.post(from, Message::PreVoteReply(reply));
    }

    pub(super) fn on_pre_vote_reply(
        &mut self,
        from: NodeId,
        reply: RequestVoteReply,
        out: &mut Output<C>,
    ) {
        if reply.term != self.current_term.next() || !reply.vote_granted {
            return;
        }
        // The election may be over.
        let Role::PreCandidate { votes } = &mut self.role else { return };
        votes.insert(from);
        self.count_pre_votes(out);
    }

    fn count_pre_votes(&mut self, out: &mut Output<C>) {
        let Role::PreCandidate { votes } = &self.role else {
            panic!("only a pre-candidate counts")
        };
        if self.configuration().is_quorum(|voter| votes.contains(&voter)) {
            self.become_candidate(Reason::Silence, out);
        }
    }

    /// Follows the leader of this term, which has just sent a message.
    pub(super) fn hear_leader(&mut self, leader: NodeId, out: &mut Output<C>) {
        assert!(!self.is_leader(), "two leaders in one term");
        // [raft §5.2] A candidate that hears from the new leader follows.
        self.role = Role::Follower { leader: Some(leader) };
        self.leader_alive = true;
        out.election = Some(Patience::Whole);
    }
}
