//! Leader election [raft §5.2], with a pre-vote before each election.
//!
//! A replica rejects pre-votes while it is hearing from a leader. This stops a machine that was
//! partitioned or removed from the group from forcing a healthy leader to step down.

use std::collections::BTreeSet;

use splitbrain::NodeId;

use super::log::LogId;
use super::message::Body;
use super::{Data, Raft, Role};

/// The minimum election timeout. Random jitter makes the actual timeout up to twice as long.
pub const ELECTION_TIMEOUT_TICKS: u32 = 8;

impl<C: Data, S: Data + Default> Raft<C, S> {
    /// Campaigns immediately if this is the first member of a new group, or the only member.
    pub fn start(&mut self) {
        let members = self.log.members();
        if members[0] == self.id && (self.term == 0 || members.len() == 1) {
            self.campaign(false);
        }
    }

    /// Advances a follower's or candidate's election timer. `jitter` is chosen anew on every tick.
    pub(super) fn tick_election(&mut self, jitter: u32) {
        //|pre-vote // TODO store-pre-vote: forget the leader after `ELECTION_TIMEOUT_TICKS`, and
        //|pre-vote // start each campaign with a pre-vote.
        //|election // TODO store-election: increment `election_elapsed`, and call `campaign` when
        //|election // it reaches `ELECTION_TIMEOUT_TICKS + jitter`.
        //<election
        self.election_elapsed += 1;
        //<pre-vote
        if self.election_elapsed >= ELECTION_TIMEOUT_TICKS {
            self.role = Role::Follower { leader: None };
        }
        //>
        if self.election_elapsed >= ELECTION_TIMEOUT_TICKS + jitter {
            //|pre-vote self.campaign(false);
            self.campaign(true); //<pre-vote
        }
        //>
    }

    /// Starts an election or a pre-vote, provided that this replica is a member.
    pub(super) fn campaign(&mut self, is_pre_vote: bool) {
        self.election_elapsed = 0;
        if !self.log.members().contains(&self.id) {
            return;
        }
        //|pre-vote // TODO store-pre-vote: don't change the term for a pre-vote.
        //|election // TODO store-election: this only works for a single machine. Become a
        //|election // candidate, and request votes from the other members.
        //|election if self.log.members().len() == 1 {
        //|election     self.enter_term(self.term + 1, Some(self.id));
        //|election     self.become_leader();
        //|election }
        //<election
        //|pre-vote self.enter_term(self.term + 1, Some(self.id));
        //<pre-vote
        if !is_pre_vote {
            self.enter_term(self.term + 1, Some(self.id));
        }
        //>
        self.role = Role::Candidate { is_pre_vote, votes: BTreeSet::new() };
        for member in self.log.members().clone() {
            if member != self.id {
                self.send(member, Body::RequestVote { is_pre_vote, last: self.log.last() });
            }
        }
        self.on_vote(self.id, is_pre_vote);
        //>
    }

    /// Handles a vote request from the current term. `last` is the candidate's last log entry.
    pub(super) fn on_request_vote(&mut self, from: NodeId, is_pre_vote: bool, last: LogId) {
        //|replicas // TODO store-replicas: reject a candidate whose log is less up to date than
        //|replicas // yours.
        //<replicas
        // [raft §5.4.1] A candidate whose log is less up to date may be missing committed entries.
        if last < self.log.last() {
            return;
        }
        //>
        //|pre-vote // TODO store-pre-vote: reject the request if there is a leader. Otherwise,
        //|pre-vote // grant a pre-vote without changing any state.
        //<pre-vote
        if self.is_leader() || self.known_leader().is_some() {
            return;
        }
        if is_pre_vote {
            return self.send(from, Body::Vote { is_pre_vote });
        }
        //>
        //|election // TODO store-election: if you can vote for this candidate, record the vote with
        //|election // `enter_term` and send it a `Vote`.
        //<election
        if self.voted_for.is_none_or(|candidate| candidate == from) {
            self.enter_term(self.term, Some(from));
            self.election_elapsed = 0;
            self.send(from, Body::Vote { is_pre_vote });
        }
        //>
    }

    /// Handles a vote or a pre-vote from the current term.
    pub(super) fn on_vote(&mut self, from: NodeId, for_pre_vote: bool) {
        //|pre-vote // TODO store-pre-vote: start a real election after winning a pre-vote. Never
        //|pre-vote // count one kind of vote as the other.
        //|election // TODO store-election: count the vote, and call `become_leader` once you have a
        //|election // majority.
        //<election
        let Role::Candidate { is_pre_vote, votes } = &mut self.role else { return };
        //<pre-vote
        if *is_pre_vote != for_pre_vote {
            return;
        }
        //>
        votes.insert(from);
        let votes = votes.clone();
        if self.is_majority(|member| votes.contains(&member)) {
            //|pre-vote self.become_leader();
            if for_pre_vote { self.campaign(false) } else { self.become_leader() } //<pre-vote
        }
        //>
    }
}
