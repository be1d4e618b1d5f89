//! The story of something that should have happened in the end: where each node has got stuck.

use splitbrain_core::EventId;

use super::{StoryBuilder, weight};

/// The number of changes of each node that get a line.
const LAST_CHANGES: u32 = 3;

impl StoryBuilder<'_> {
    /// Adds the last handlers that have changed the state of each node, the latest as the heaviest.
    pub(super) fn add_last_changes(&mut self) {
        let threads = self.threads;
        let mut changes = std::collections::BTreeMap::new();
        for event in (0..self.end.0).rev().map(EventId) {
            let is_shown = self.changes.of(event).iter().any(|it| !super::is_increment(it));
            let later: &mut u32 = changes.entry(threads.lane(event)).or_default();
            if is_shown && *later < LAST_CHANGES {
                self.add_handler(weight::RARE - *later * 8, event);
                *later += 1;
            }
        }
    }
}
