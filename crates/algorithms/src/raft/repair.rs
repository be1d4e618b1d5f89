//! What a program needs to repair a server whose disk has lost synced data.
//!
//! PROBLEM     Raft assumes that a disk keeps what was synced. If it does not, the leader believes
//!             for ever that the follower has these entries, and never sends them again.
//! IDEA        The leader may always believe less: its commit index does not go back.
//! CAVEATS     The program must keep such a server from voting as if it still had the entries.

use splitbrain_core::NodeId;

use super::{Command, Index, Mode, Progress, Raft, Role};

impl<C: Command> Raft<C> {
    /// On a leader: if a follower refuses an entry that it has confirmed, forgets what it has
    /// confirmed. Returns whether it did. Call it before the refusal is handled.
    pub fn doubt(&mut self, follower: NodeId, refused: Index) -> bool {
        let Some(progress) = self.progress(follower) else { return false };
        let is_lost =
            refused <= progress.match_index && !matches!(progress.mode, Mode::Snapshot { .. });
        if is_lost {
            *progress = Progress { round: progress.round, ..Progress::new(refused) };
        }
        is_lost
    }

    /// On a follower that must not stand for election: handles the end of the election timer. It
    /// may then vote for others.
    pub fn miss_leader(&mut self) {
        if let Role::Follower { leader } = &mut self.role {
            (*leader, self.leader_alive) = (None, false);
        }
    }
}
