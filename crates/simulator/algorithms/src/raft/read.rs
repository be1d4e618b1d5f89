//! Linearizable reads that bypass the log, using ReadIndex [thesis §6.4] or leases [thesis §6.4.1].
//!
//! A leader may not know that it has been replaced, so its local state could be stale. Sending
//! reads through the log would be safe, but costs disk writes. With ReadIndex, the leader records
//! its commit index, confirms that a majority still follows it, and waits for the state machine to
//! reach that index. One heartbeat round confirms all the reads that were pending when it started.
//!
//! # Rules
//!
//! 1. A new leader's commit index may be too low until it has committed an entry from its own term.
//! 2. A read can be confirmed only by heartbeats that were sent after it arrived.
//! 3. The state machine must apply all entries up to the read index before serving the read.
//! 4. A lease starts when the heartbeats are sent, not when they are acknowledged.
//!
//! # Limitations
//!
//! Leases assume that clock drift stays within the lease's safety margin. They also require
//! `check_quorum`, so that voters reject other candidates while the leader is active. A leadership
//! transfer bypasses that protection, so a leader gives up its lease when it starts one.
//!
//! Read `snapshot.rs` next.

use splitbrain_core::Time;

use super::leader::Read;
use super::{Command, NotLeader, Progress, Raft, Role};

impl<C: Command> Raft<C> {
    /// Requests a linearizable read, which can be served once [`take_reads`](Self::take_reads)
    /// returns its `token`. If leadership is lost first, the read is dropped and must be retried.
    ///
    /// # Errors
    /// Returns [`NotLeader`] if this server is not the leader.
    pub fn read(&mut self, token: u64, now: Time) -> Result<(), NotLeader> {
        let (commit_index, lease) = (self.commit_index, self.options.lease);
        let Role::Leader(leader) = &mut self.role else { return Err(self.not_leader()) };
        // [thesis §6.4] Step 1: save the commit index, once an entry of this term is committed.
        let index = commit_index.max(leader.first_index); // rule 1
        let leased = !leader.has_handed_over
            && leader.lease_from.zip(lease).is_some_and(|(from, lease)| now < from + lease);
        let round = if leased { 0 } else { leader.round + 1 }; // rule 2
        leader.reads.push_back(Read { token, index, round });
        Ok(())
    }

    /// Removes and returns the tokens of all reads that are now safe to serve.
    pub fn take_reads(&mut self) -> Vec<u64> {
        if !self.is_leader() {
            return Vec::new();
        }
        let (confirmed, applied) = (self.confirmed_round(), self.last_applied);
        let leader = self.role.as_leader_mut();
        let is_due = |read: &Read| read.round <= confirmed;
        if self.options.lease.is_none() && !leader.reads.front().is_some_and(is_due) {
            return Vec::new(); // later reads wait for later rounds
        }
        let mut ready = Vec::new();
        // [thesis §6.4] Step 3: wait until the state machine has applied up to the index.
        leader.reads.retain(|read| {
            let waits = read.round > confirmed || read.index > applied; // rule 3
            if !waits {
                ready.push(read.token);
            }
            waits
        });
        ready
    }

    /// [thesis §6.4] Step 2: starts a new heartbeat round if a pending read needs one.
    pub(super) fn begin_round(&mut self, now: Time) -> bool {
        let lease = self.options.lease;
        let leader = self.role.as_leader_mut();
        let wanted = leader.reads.back().is_some_and(|read| read.round > leader.round);
        if wanted {
            leader.round += 1;
            if lease.is_some() {
                leader.rounds.push_back((leader.round, now)); // rule 4
                self.confirm_rounds(); // a sole voter has no replies to wait for
            }
        }
        wanted
    }

    /// Extends the lease based on the rounds that a majority has acknowledged.
    pub(super) fn confirm_rounds(&mut self) {
        let confirmed = self.confirmed_round();
        let leader = self.role.as_leader_mut();
        while let Some((round, sent)) = leader.rounds.front().copied() {
            if round > confirmed {
                break;
            }
            leader.lease_from = Some(sent);
            leader.rounds.pop_front();
        }
    }

    /// Returns the latest round that a majority has acknowledged.
    fn confirmed_round(&self) -> u64 {
        let leader = self.role.as_leader();
        self.configuration().quorum_reached(|voter| {
            let own = if voter == self.id { leader.round } else { 0 };
            leader.peers.get(&voter).map_or(own, |Progress { round, .. }| *round)
        })
    }
}
