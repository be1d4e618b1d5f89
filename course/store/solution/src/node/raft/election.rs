//! Elections [raft §5.2], each after a trial.
//!
//! RULES       Nobody who hears a leader supports a trial. So a machine that was cut off, or is no
//!             member any more, cannot depose a working leader.

use std::collections::BTreeSet;

use splitbrain::NodeId;

use super::log::LogId;
use super::message::Body;
use super::{Data, Raft, Role};

/// A follower waits for its leader between this and twice as many ticks.
pub const ELECTION_TICKS: u32 = 8;

impl<C: Data, S: Data + Default> Raft<C, S> {
    /// The first member of a new group stands at once, and so does an only member.
    pub fn start(&mut self) {
        let members = self.log.members();
        if members[0] == self.id && (self.term == 0 || members.len() == 1) {
            self.stand(false);
        }
    }

    /// One tick of a replica that does not lead. `dice` is drawn anew for each tick.
    pub(super) fn wait_for_leader(&mut self, dice: u32) {
        //|pre-vote // TODO store-pre-vote: forget a silent leader, and begin with a trial.
        //|election // TODO store-election: count `silence`, and stand at `ELECTION_TICKS + dice`.
        //<election
        self.silence += 1;
        //<pre-vote
        if self.silence >= ELECTION_TICKS {
            self.role = Role::Follower { leader: None };
        }
        //>
        if self.silence >= ELECTION_TICKS + dice {
            //|pre-vote self.stand(false);
            self.stand(true); //<pre-vote
        }
        //>
    }

    /// Begins an election, or a trial. Only a member may.
    pub(super) fn stand(&mut self, is_trial: bool) {
        self.silence = 0;
        if !self.log.members().contains(&self.id) {
            return;
        }
        //|pre-vote // TODO store-pre-vote: a trial enters no term.
        //|election // TODO store-election: this is right only for a single machine.
        //|election if self.log.members().len() == 1 {
        //|election     self.enter_term(self.term + 1, Some(self.id));
        //|election     self.lead();
        //|election }
        //<election
        //|pre-vote self.enter_term(self.term + 1, Some(self.id));
        //<pre-vote
        if !is_trial {
            self.enter_term(self.term + 1, Some(self.id));
        }
        //>
        self.role = Role::Candidate { is_trial, votes: BTreeSet::new() };
        for member in self.log.members().clone() {
            if member != self.id {
                self.send(member, Body::RequestVote { is_trial, last: self.log.last() });
            }
        }
        self.on_vote(self.id, is_trial);
        //>
    }

    /// A candidate of this term asks for a vote. `last` is the end of its log.
    pub(super) fn on_request_vote(&mut self, from: NodeId, is_trial: bool, last: LogId) {
        //|replicas // TODO store-replicas: may every candidate lead?
        //<replicas
        // [raft §5.4.1] A candidate with an older log may lack a committed entry.
        if last < self.log.last() {
            return;
        }
        //>
        //|pre-vote // TODO store-pre-vote: who must refuse, and what does a trial change?
        //<pre-vote
        if self.is_leader() || self.follows().is_some() {
            return;
        }
        if is_trial {
            return self.send(from, Body::Vote { is_trial });
        }
        //>
        //|election // TODO store-election: vote with `enter_term`, if you may, and say so.
        //<election
        if self.voted_for.is_none_or(|candidate| candidate == from) {
            self.enter_term(self.term, Some(from));
            self.silence = 0;
            self.send(from, Body::Vote { is_trial });
        }
        //>
    }

    /// A vote of this term has arrived, for an election or for a trial.
    pub(super) fn on_vote(&mut self, from: NodeId, in_trial: bool) {
        //|pre-vote // TODO store-pre-vote: after a trial comes the election. Do not mix their
        //|pre-vote // votes.
        //|election // TODO store-election: count it. With a majority, call `lead`.
        //<election
        let Role::Candidate { is_trial, votes } = &mut self.role else { return };
        //<pre-vote
        if *is_trial != in_trial {
            return;
        }
        //>
        votes.insert(from);
        let votes = votes.clone();
        if self.is_majority(|member| votes.contains(&member)) {
            //|pre-vote self.lead();
            if in_trial { self.stand(false) } else { self.lead() } //<pre-vote
        }
        //>
    }
}
