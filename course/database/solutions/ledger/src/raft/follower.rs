//! The follower's half of replication, which makes its log a copy of the leader's.

use super::message::Round;
use super::{Message, Node};
use crate::storage::{Entry, Index, Position, Snapshot};

impl Node {
    pub(super) fn on_append(
        &mut self,
        round: Round,
        previous: Position,
        entries: Vec<Entry>,
        leader_committed: Index,
    ) -> Message {
        self.become_follower();
        self.postpone_election();

        if !self.has_entry(previous) {
            // If our log conflicts, going back to the commit index settles that in one step.
            let last = self.storage.log.last().index;
            let retry_after = if last < previous.index { last } else { self.committed };

            return Message::Rejected { round, retry_after };
        }

        let matched = previous.index + entries.len() as u64;

        for (index, entry) in (previous.index + 1..).zip(entries) {
            // A late message must not remove entries that we have accepted since.
            if !self.has_entry(Position { term: entry.term, index }) {
                self.storage.log.remove_after(index - 1);
                self.storage.log.push(entry);
            }
        }

        // Beyond `matched`, our log may still differ from the leader's.
        self.committed = self.committed.max(leader_committed.min(matched));

        Message::Accepted { round, matched }
    }

    pub(super) fn on_install_snapshot(&mut self, round: Round, snapshot: Snapshot) -> Message {
        self.become_follower();
        self.postpone_election();

        let matched = snapshot.last.index;

        if matched > self.committed {
            eprintln!("server {} installed a snapshot at index {matched}", self.id);

            self.store = snapshot.store.clone();
            self.committed = matched;
            self.applied = matched;
            self.applied_bytes = 0;
            self.storage.compact(snapshot);
        }

        Message::Accepted { round, matched }
    }

    /// Committed entries are the same everywhere, including those that a snapshot has replaced.
    fn has_entry(&self, position: Position) -> bool {
        position.index <= self.committed || self.storage.log.contains(position)
    }
}
