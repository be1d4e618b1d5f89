//! Leadership transfer [thesis §3.10].
//!
//! Shutting down the leader leaves clients waiting for an election timeout, but no other server can
//! normally start an election while the leader is alive. To hand over without that delay, the
//! leader stops accepting commands, brings a follower up to date, and tells it to campaign
//! immediately. That follower's log is at least as up-to-date as any other, so it can win.
//!
//! # Rules
//!
//! 1. The leader appends nothing during a transfer, so that the target can catch up.
//! 2. The transfer is aborted after at most two election timeouts, in case the target is down.
//! 3. The target skips the pre-vote and sets `transfer` in its vote requests. Otherwise, voters
//!    would ignore it because they are still hearing from the old leader.
//!
//! Read `session.rs` next.

use splitbrain_core::NodeId;

use super::election::Reason;
use super::leader::Transfer;
use super::{Command, Message, NotLeader, Output, Raft, Role, TimeoutNow};

impl<C: Command> Raft<C> {
    /// Starts transferring leadership to `target`, which must be a voter.
    ///
    /// # Errors
    /// Returns [`NotLeader`] if this server is not the leader.
    pub fn transfer(&mut self, target: NodeId, out: &mut Output<C>) -> Result<(), NotLeader> {
        let is_eligible = self.configuration().voters.contains(&target) && target != self.id;
        let Role::Leader(leader) = &mut self.role else { return Err(self.not_leader()) };
        if is_eligible && leader.transfer.is_none() {
            leader.transfer = Some(Transfer { target, overdue: false });
            leader.has_handed_over = true;
            self.continue_transfer(target, out);
        }
        Ok(())
    }

    /// Sends TimeoutNow if `peer` is the transfer target and has caught up.
    pub(super) fn continue_transfer(&self, peer: NodeId, out: &mut Output<C>) {
        let leader = self.role.as_leader();
        let target = leader.transfer.as_ref().map(|transfer| transfer.target);
        let stored = leader.peers.get(&peer).map(|progress| progress.match_index);
        if target == Some(peer) && stored == Some(self.log.last_index()) {
            let message = Message::TimeoutNow(TimeoutNow { term: self.current_term });
            out.post(peer, message);
        }
    }

    /// Records an election timeout on the leader, and aborts the transfer on the second one.
    pub(super) fn tick_transfer(&mut self) {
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
