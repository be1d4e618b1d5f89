//! What must happen in the end: the nodes' open work ends, and the goals of the test are reached.
//!
//! PROBLEM     A transaction that stays in doubt for ever harms only a client that needs its keys.
//!             No client may happen to need them.
//! IDEA        When all faults have ended and all clients are done, ask the nodes what is open. Run
//!             on until each of these things has ended, and each goal has held once.
//! RULES       Work that begins later does not count, so a node may always have some. A run
//!             without open work and goals is not lengthened.

use splitbrain_core::{Finding, NodeId, SharedSort, Time};

use super::{World, nanos};

/// The id of the finding for work that does not end.
pub const OPEN_WORK: &str = "LIVE-OPEN-WORK";
/// The id of the finding for a goal that is not reached.
pub const GOAL_MISSED: &str = "LIVE-GOAL-MISSED";

/// The work that has been open since the clients were done.
pub(super) struct Endings {
    since: u64,
    open: Vec<(NodeId, String)>,
}

impl World<'_> {
    /// Whether the run must go on to the event at this time, although the clients are done.
    #[cold]
    pub(super) fn waits_for_endings(&mut self, at: u64) -> bool {
        let grace = nanos(self.recipe.config.grace);
        self.unfinished().is_some()
            && self.endings.as_ref().is_some_and(|it| at <= it.since.saturating_add(grace))
    }

    pub(super) fn report_unfinished(&mut self) {
        if let Some(finding) = self.unfinished() {
            self.report(finding);
        }
    }

    /// The finding, if the run ended now. Another finding would explain more.
    fn unfinished(&mut self) -> Option<Finding> {
        if self.stopped || !self.findings.is_empty() || !self.is_done() {
            return None;
        }
        let (now, mut open) = (self.now.max(self.last_at), self.cluster.open_work());
        let endings =
            self.endings.get_or_insert_with(|| Endings { since: now, open: open.clone() });
        open.shared_sort();
        endings.open.retain(|work| open.binary_search(work).is_ok());
        let waited = Time::ZERO + self.recipe.config.grace;
        if let Some((name, why)) = self.cluster.missed_goal() {
            let sentence =
                format!("all faults ended, but {name:?} kept failing for {waited}: {why}");
            return Some(Finding::new(GOAL_MISSED, sentence));
        }
        let (node, work) = endings.open.first()?;
        let sentence = format!("all faults ended, but {node} left {work} unfinished for {waited}");
        Some(Finding::new(OPEN_WORK, sentence))
    }
}
