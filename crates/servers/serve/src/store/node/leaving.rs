//! A leader that ends: its clients shall not wait for an election timeout.
//!
//! PROBLEM     After the end of a leader, the others wait for it for half a second and longer,
//!             because it may only be slow.
//! IDEA        A leader that is asked to end hands over to the follower with the newest log
//!             [thesis §3.10]. If it was killed, the system closes its connections at once, and
//!             its followers need not wait any longer.
//! RULES       A closed connection proves nothing. So a follower only stops believing in its
//!             leader, and asks the others before it begins an election: see raft/election.rs.

use std::time::Duration;

use splitbrain_algorithms::raft::{Patience, Role};
use splitbrain_core::{Context, NodeId, ms};

use super::{Host, Store, Timer};

/// The followers of a leader that is gone stand for election within this time, at random moments.
const GONE: Duration = ms(100);

impl Store {
    /// Hands the leadership over, if this server has it. The handover has ended when another server
    /// leads.
    pub(crate) fn hand_over(&mut self, cx: &mut Context<impl Host>) {
        let Role::Leader(leader) = self.raft.role() else { return };
        let voters = &self.raft.configuration().voters;
        let able = leader.peers().iter().filter(|(peer, progress)| {
            progress.recently_active && voters.contains(peer) && **peer != cx.id()
        });
        let newest = able.max_by_key(|(_, progress)| progress.match_index);
        if let Some(target) = newest.map(|(peer, _)| *peer) {
            let _ = self.raft.transfer(target, &mut self.out); // it leads, as we have seen
            self.plan_work(cx);
        }
    }

    /// The connection on which this peer sends its messages was closed.
    pub(crate) fn lose(&mut self, cx: &mut Context<impl Host>, peer: NodeId) {
        if self.joining.is_some() || self.raft.leader() != Some(peer) {
            return;
        }
        self.raft.on_election_timeout(&mut self.out);
        if self.out.election == Some(Patience::Rest) {
            self.out.election = None;
            cx.set_timer(Timer::Election, ms(0)..=GONE);
        }
        self.plan_work(cx);
    }
}
