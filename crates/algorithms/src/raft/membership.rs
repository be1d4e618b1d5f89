//! Changes of the members [raft §6] [thesis §4], and the leader's check that it has a majority
//! [thesis §6.2].
//!
//! PROBLEM     If each server switches to the new configuration at a different time, two majorities
//!             may make different decisions.
//! IDEA        A configuration is an entry of the log, and applies as soon as it is there. The
//!             leader first adds one that needs both majorities (joint consensus). When that is
//!             committed, it adds the new one alone.
//! RULES       1. One change at a time: the last configuration must be committed first.
//!             2. A leader begins no change before an entry of its own term is committed.
//!             3. When the new configuration is committed, a leader that is not in it steps down.
//!             4. A leader that hears from no majority steps down, so that its clients can ask
//!                another server.
//! READ NEXT   transfer.rs

use std::collections::BTreeSet;

use splitbrain_core::NodeId;

use super::{
    Command, Configuration, Entry, NotLeader, Output, Patience, Payload, Progress, Raft, Role,
};

impl<C: Command> Raft<C> {
    /// Begins a change to these voters and learners. Returns whether it has begun: another change
    /// may be in progress.
    ///
    /// # Errors
    /// If this server does not lead.
    pub fn change(
        &mut self,
        voters: BTreeSet<NodeId>,
        learners: &BTreeSet<NodeId>,
        out: &mut Output<C>,
    ) -> Result<bool, NotLeader> {
        let Role::Leader(leader) = &self.role else { return Err(self.not_leader()) };
        let current = self.configuration();
        let settled = self.configuration_index() <= self.commit_index && !current.is_joint();
        let knows = leader.first_index <= self.commit_index;
        // rules 1 and 2; [thesis §4.3] equal voters need no joint step; a cluster needs a voter
        if !settled || !knows || leader.transfer.is_some() || voters.is_empty() {
            return Ok(false);
        }
        let outgoing =
            if voters == current.voters { BTreeSet::new() } else { current.voters.clone() };
        let learners = learners.difference(&voters).copied().collect();
        self.configure(Configuration { voters, outgoing, learners }, out);
        Ok(true)
    }

    /// Continues a change after a commit: a committed configuration allows the next step.
    pub(super) fn continue_change(&mut self, out: &mut Output<C>) {
        assert!(self.is_leader(), "only a leader changes the members");
        if self.configuration_index() > self.commit_index {
            return;
        }
        let current = self.configuration();
        if current.is_joint() {
            // [raft §6] C-old,new is committed: it is safe to add C-new.
            let next = Configuration { outgoing: BTreeSet::new(), ..current.clone() };
            self.configure(next, out);
        } else if !current.is_voter(self.id) {
            self.become_follower(self.current_term, None, out); // rule 3
        }
    }

    fn configure(&mut self, configuration: Configuration, out: &mut Output<C>) {
        let payload = Payload::Configuration(Box::new(configuration));
        self.append([Entry { term: self.current_term, payload }].into(), out);
        self.follow_configuration();
    }

    /// Creates a progress for each follower in the current configuration, and removes all others.
    pub(super) fn follow_configuration(&mut self) {
        let mut members = self.configuration().members();
        members.remove(&self.id);
        let last = self.log.last_index();
        let leader = self.role.as_leader_mut();
        leader.peers.retain(|peer, _| members.contains(peer));
        for member in members {
            leader.peers.entry(member).or_insert_with(|| Progress::new(last));
        }
    }

    /// Handles the end of an election timeout on a leader.
    pub(super) fn check_quorum(&mut self, out: &mut Output<C>) {
        out.election = Some(Patience::Whole);
        self.age_transfer();
        let leader = self.role.as_leader();
        let active = |voter: NodeId| match leader.peers.get(&voter) {
            Some(progress) => progress.recently_active,
            None => voter == self.id,
        };
        if self.options.check_quorum && !self.configuration().is_quorum(active) {
            return self.become_follower(self.current_term, None, out); // rule 4
        }
        for (_, progress) in &mut self.role.as_leader_mut().peers {
            progress.recently_active = false;
        }
    }
}
