//! Support for repairing a server that has lost synced data.
//!
//! Raft assumes that synced data is never lost. If a follower does lose entries, the leader still
//! considers them replicated and never resends them. The fix is to reset that follower's progress,
//! which is safe because the leader's commit index never decreases.
//!
//! The caller must prevent the damaged server from voting as though it still had those entries.

use splitbrain_core::NodeId;

use super::{Command, Index, Mode, Progress, Raft, Role};

impl<C: Command> Raft<C> {
    /// Resets a follower's progress if it rejects an entry that it previously acknowledged, and
    /// returns whether it was reset. Call this on the leader before handling the rejection.
    pub fn doubt(&mut self, follower: NodeId, refused: Index) -> bool {
        let Some(progress) = self.progress(follower) else { return false };
        let is_lost =
            refused <= progress.match_index && !matches!(progress.mode, Mode::Snapshot { .. });
        if is_lost {
            *progress = Progress { round: progress.round, ..Progress::new(refused) };
        }
        is_lost
    }

    /// Handles an election timeout on a follower that must not campaign. The follower forgets its
    /// leader, which allows it to vote for other servers.
    pub fn miss_leader(&mut self) {
        if let Role::Follower { leader } = &mut self.role {
            (*leader, self.leader_alive) = (None, false);
        }
    }
}
