//! Linearizable reads without writing to the log [thesis §6.4], and reads by lease [thesis §6.4.1].
//!
//! PROBLEM     A leader that was deposed may not know it yet, and would return old data. Reads
//!             could go through the log, but that would cost needless disk writes.
//! IDEA        Save the commit index, then make sure that a majority still follows, then wait until
//!             the state machine has reached that index (ReadIndex). One round of heartbeats serves
//!             all reads that were waiting when it began.
//! RULES       1. Until its own first entry is committed, a leader's commit index may be too low.
//!             2. A read is confirmed only by heartbeats that were sent after it arrived.
//!             3. The state machine has applied all entries up to the read's index.
//!             4. A lease counts from the sending of a round, not from its answers.
//! CAVEATS     A lease assumes that clocks differ by no more than its margin, and that voters
//!             refuse other candidates while they hear their leader: it needs `check_quorum`. A
//!             leader that begins a transfer lifts this rule, so it has no lease any more.
//! READ NEXT   snapshot.rs

use splitbrain_core::Time;

use super::leader::Read;
use super::{Command, NotLeader, Progress, Raft, Role};

impl<C: Command> Raft<C> {
    /// Requests a linearizable read, which may be done when [`take_reads`](Self::take_reads)
    /// returns its `token`. If it never does, the leadership was lost: ask again.
    ///
    /// # Errors
    /// If this server does not lead.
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

    /// The reads that may be done now.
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

    /// [thesis §6.4] Step 2: begins a round of heartbeats, if a read waits for a new one.
    pub(super) fn begin_round(&mut self, now: Time) -> bool {
        let lease = self.options.lease;
        let leader = self.role.as_leader_mut();
        let wanted = leader.reads.back().is_some_and(|read| read.round > leader.round);
        if wanted {
            leader.round += 1;
            if lease.is_some() {
                leader.rounds.push_back((leader.round, now)); // rule 4
                self.confirm_rounds(); // the only voter gets no answers
            }
        }
        wanted
    }

    /// Updates the lease with the rounds that a majority has answered.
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

    /// The last round that a majority has answered.
    fn confirmed_round(&self) -> u64 {
        let leader = self.role.as_leader();
        self.configuration().quorum_reached(|voter| {
            let own = if voter == self.id { leader.round } else { 0 };
            leader.peers.get(&voter).map_or(own, |Progress { round, .. }| *round)
        })
    }
}
