//! Membership changes [raft §6] [thesis §4] and the leader's quorum check [thesis §6.2].
//!
//! If servers switched directly to a new configuration at different times, two disjoint majorities
//! could make conflicting decisions. Raft stores configurations as log entries that take effect as
//! soon as they are appended. The leader first appends a joint configuration, which requires both
//! the old and the new majority. Once that is committed, it appends the new configuration.
//!
//! # Rules
//!
//! 1. Only one change runs at a time, so the previous configuration must be committed first.
//! 2. A leader must commit an entry from its own term before it starts a change.
//! 3. A leader that is not in the new configuration steps down once it is committed.
//! 4. A leader that stops hearing from a majority steps down, so that clients can try another
//!    server.
//!
//! Read `transfer.rs` next.

use std::collections::BTreeSet;

use splitbrain_core::NodeId;

use super::{
    Command, Configuration, Entry, NotLeader, Output, Patience, Payload, Progress, Raft, Role,
};

impl<C: Command> Raft<C> {
    /// Starts a change to the given voters and learners. Returns `false` if it cannot start, for
    /// example because another change is in progress.
    ///
    /// # Errors
    /// Returns [`NotLeader`] if this server is not the leader.
    pub fn change(
        &mut self,
        voters: BTreeSet<NodeId>,
        learners: &BTreeSet<NodeId>,
        out: &mut Output<C>,
    ) -> Result<bool, NotLeader> {
        let Role::Leader(leader) = &self.role else { return Err(self.not_leader()) };
        let current = self.configuration();
        let settled = self.configuration_index() <= self.commit_index && !current.is_joint();
        let committed_in_term = leader.first_index <= self.commit_index;
        // Enforce rules 1 and 2, and require at least one voter. The joint phase is needed only if
        // the voters change [thesis §4.3].
        if !settled || !committed_in_term || leader.transfer.is_some() || voters.is_empty() {
            return Ok(false);
        }
        let outgoing =
            if voters == current.voters { BTreeSet::new() } else { current.voters.clone() };
        let learners = learners.difference(&voters).copied().collect();
        self.configure(Configuration { voters, outgoing, learners }, out);
        Ok(true)
    }

    /// Moves a membership change to its next phase once the current configuration is committed.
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
        self.update_peers();
    }

    /// Starts tracking progress for new members and stops tracking removed ones.
    pub(super) fn update_peers(&mut self) {
        let mut members = self.configuration().members();
        members.remove(&self.id);
        let last = self.log.last_index();
        let leader = self.role.as_leader_mut();
        leader.peers.retain(|peer, _| members.contains(peer));
        for member in members {
            leader.peers.entry(member).or_insert_with(|| Progress::new(last));
        }
    }

    /// Handles an election timeout on the leader, which steps down if it has lost its quorum.
    pub(super) fn check_quorum(&mut self, out: &mut Output<C>) {
        out.election = Some(Patience::Whole);
        self.tick_transfer();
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
