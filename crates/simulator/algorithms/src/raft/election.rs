//! Leader election [raft §5.2, §5.4.1], with Pre-Vote and leader stickiness from Ongaro's thesis.
//!
//! An election must produce at most one leader per term, and that leader must have every committed
//! entry. Each server votes at most once per term, and rejects candidates whose log is less
//! up-to-date than its own. A vote, including a candidate's vote for itself, is persisted before
//! any other server learns of it. A candidate needs a majority to win, and randomized timeouts make
//! split votes unlikely.
//!
//! A server that rejoins after a partition should not disrupt a healthy leader. Before it
//! increments its term and sends RequestVote, it therefore sends PreVote to find out whether it
//! could win. Servers that have recently heard from a leader reject the pre-vote.
//!
//! The server never reads a clock, so it cannot tell how long ago it heard from the leader.
//! Instead, its election timer fires in two stages. After one election timeout, the server
//! considers the leader dead. After a further random delay, it starts a campaign.
//!
//! Read `replication.rs` next.

use std::collections::BTreeSet;

use splitbrain_core::{NodeId, story};

use super::{Command, Message, Output, Patience, Raft, RequestVote, RequestVoteReply, Role};

/// The reason for an election.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) enum Reason {
    /// The election timer expired.
    Timeout,
    /// The leader requested a leadership transfer [thesis §3.10].
    Transfer,
}

impl<C: Command> Raft<C> {
    /// Handles an election timeout.
    pub fn on_election_timeout(&mut self, out: &mut Output<C>) {
        if self.is_leader() {
            self.check_quorum(out);
        } else if self.leader_alive {
            self.leader_alive = false;
            out.election = Some(Patience::Rest);
        } else if !self.can_campaign() {
            // [thesis §6.2] Stop redirecting clients to a leader that has gone silent.
            self.role = Role::Follower { leader: None };
            out.election = Some(Patience::Both);
        } else if self.options.pre_vote {
            self.become_pre_candidate(out);
        } else {
            self.become_candidate(Reason::Timeout, out);
        }
    }

    /// [thesis §9.6] Starts a pre-vote, which leaves the current term and vote unchanged.
    fn become_pre_candidate(&mut self, out: &mut Output<C>) {
        out.election = Some(Patience::Both);
        self.role = Role::PreCandidate { votes: BTreeSet::from([self.id]) };
        let term = self.current_term.next();
        self.send_to_voters(out, |last_log, candidate_id| {
            Message::PreVote(RequestVote { term, candidate_id, last_log, transfer: false })
        });
        self.count_pre_votes(out);
    }

    /// Starts an election.
    pub(super) fn become_candidate(&mut self, reason: Reason, out: &mut Output<C>) {
        out.election = Some(Patience::Both); // [raft §5.2] reset election timer
        if !self.can_campaign() {
            return;
        }
        assert!(!self.is_leader(), "a leader does not begin an election");
        self.current_term = self.current_term.next(); // [raft §5.2] increment currentTerm
        self.voted_for = Some(self.id); // [raft §5.2] vote for self
        out.hard_state = true;
        self.role = Role::Candidate { votes: BTreeSet::from([self.id]) };
        let (term, transfer) = (self.current_term, reason == Reason::Transfer);
        // [raft §5.2] send RequestVote RPCs to all other servers
        self.send_to_voters(out, |last_log, candidate_id| {
            Message::RequestVote(RequestVote { term, candidate_id, last_log, transfer })
        });
        self.count_votes(out);
    }

    /// Returns whether this server may start an election. Voters may [thesis §4.2.1]. So may a
    /// server whose removal is still uncommitted, because it could be the only one with that entry,
    /// although its own vote does not count [thesis §4.2.2].
    fn can_campaign(&self) -> bool {
        let is_committed = self.configuration_index() <= self.commit_index;
        let newest = self.configurations.iter().rev().take(if is_committed { 1 } else { 2 });
        newest.map(|(_, configuration)| configuration).any(|config| config.is_voter(self.id))
    }

    fn send_to_voters(
        &self,
        out: &mut Output<C>,
        request: impl Fn(super::LogId, NodeId) -> Message<C>,
    ) {
        let configuration = self.configuration();
        for voter in configuration.members() {
            if voter != self.id && configuration.is_voter(voter) {
                out.post(voter, request(self.log.last_id(), self.id));
            }
        }
    }

    /// [thesis §4.2.3] Returns whether to ignore a vote request. A leader, or a server that has
    /// recently heard from one, neither grants its vote nor adopts the candidate's term. Leadership
    /// transfers are exempt.
    pub(super) fn should_ignore(&self, message: &Message<C>) -> bool {
        let Message::RequestVote(request) = message else { return false };
        self.options.check_quorum && !request.transfer && self.has_live_leader()
    }

    fn has_live_leader(&self) -> bool {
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
                let [theirs, own] = [request.last_log, self.log.last_id()]
                    .map(|last| format!("entry {} of term {}", last.index.0, last.term.0));
                format!("votes for {from}, whose log ends with {theirs}; its own ends with {own}")
            });
            // [raft §5.2] Reset the election timer only when granting a vote.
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

    /// [thesis §9.6] Tells the sender whether it would get our vote. The reply is not binding.
    pub(super) fn on_pre_vote(&self, from: NodeId, request: RequestVote, out: &mut Output<C>) {
        let vote_granted = request.term > self.current_term
            && !self.has_live_leader()
            && request.last_log >= self.log.last_id();
        // A rejection carries our own term, so that a stale candidate can catch up.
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
            self.become_candidate(Reason::Timeout, out);
        }
    }

    /// Follows the current term's leader after receiving a message from it.
    pub(super) fn follow_leader(&mut self, leader: NodeId, out: &mut Output<C>) {
        assert!(!self.is_leader(), "two leaders in one term");
        // [raft §5.2] A candidate that hears from the new leader becomes a follower.
        self.role = Role::Follower { leader: Some(leader) };
        self.leader_alive = true;
        out.election = Some(Patience::Whole);
    }
}
