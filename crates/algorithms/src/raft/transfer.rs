//! Transfer of leadership [thesis §3.10].
//!
//! PROBLEM     If a leader is shut down, its clients wait for an election timeout. And no other
//!             server may start an election while the leader is alive.
//! IDEA        The leader stops accepting commands, brings one follower up to date, and asks it to
//!             start an election at once. The log of that candidate is as good as any, so it wins.
//! RULES       1. During a transfer nothing is added to the log, because the target must catch up.
//!             2. It ends after two election timeouts at most, because the target may be dead.
//!             3. The target sets `transfer` in its request, and skips the pre-vote. Otherwise the
//!                voters would protect the leader that wants to go.
//! READ NEXT   session.rs

use splitbrain_core::NodeId;

use super::election::Reason;
use super::leader::Transfer;
use super::{Command, Message, NotLeader, Output, Raft, Role, TimeoutNow};

impl<C: Command> Raft<C> {
    /// Begins the transfer to `target`, a voter.
    ///
    /// # Errors
    /// If this server does not lead.
    pub fn transfer(&mut self, target: NodeId, out: &mut Output<C>) -> Result<(), NotLeader> {
        let known = self.configuration().voters.contains(&target) && target != self.id;
        let Role::Leader(leader) = &mut self.role else { return Err(self.not_leader()) };
        if known && leader.transfer.is_none() {
            leader.transfer = Some(Transfer { target, overdue: false });
            leader.has_handed_over = true;
            self.continue_transfer(target, out);
        }
        Ok(())
    }

    /// Continues after a follower has stored more: an up-to-date target is asked to take over.
    pub(super) fn continue_transfer(&self, peer: NodeId, out: &mut Output<C>) {
        let leader = self.role.as_leader();
        let target = leader.transfer.as_ref().map(|transfer| transfer.target);
        let stored = leader.peers.get(&peer).map(|progress| progress.match_index);
        if target == Some(peer) && stored == Some(self.log.last_index()) {
            let message = Message::TimeoutNow(TimeoutNow { term: self.current_term });
            out.post(peer, message);
        }
    }

    /// Counts an election timeout of the leader: the second one ends the transfer.
    pub(super) fn age_transfer(&mut self) {
        let leader = self.role.as_leader_mut();
        let overdue = leader.transfer.as_ref().is_some_and(|transfer| transfer.overdue);
        if overdue {
            leader.transfer = None; // rule 2
        } else if let Some(transfer) = &mut leader.transfer {
            transfer.overdue = true;
        }
    }

    pub(super) fn on_timeout_now(&mut self, request: TimeoutNow, out: &mut Output<C>) {
        if self.is_stale(request.term) || !matches!(self.role, Role::Follower { .. }) {
            return;
        }
        self.become_candidate(Reason::Transfer, out); // rule 3
    }
}
