//! What each log holds at the index of a committed entry that is lost later.

use std::collections::BTreeMap;

use splitbrain_core::EventId;

use super::log::Log;
use super::moment;
use super::timeline::Timeline;
use crate::evidence::Evidence;

/// A committed entry that is lost.
pub(crate) struct LostEntry {
    pub(crate) index: u64,
    /// The handler that has committed it first.
    pub(crate) commit: EventId,
    /// The handler that commits another one, or else the error.
    pub(crate) end: EventId,
    /// The changes at its index up to then, in order.
    pub(crate) steps: Vec<Step>,
    lanes: Vec<u16>,
}

/// The content of a log at the index.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum Holds {
    Nothing,
    Entry,
    Another,
}

/// A handler that changes this content.
pub(crate) struct Step {
    pub(crate) event: EventId,
    pub(crate) lane: u16,
    pub(crate) before: Holds,
    pub(crate) after: Holds,
}

impl LostEntry {
    pub(crate) fn find(evidence: &Evidence<'_>) -> Option<Self> {
        let timeline = Timeline::of(evidence.trace);
        let loss = moment::find(evidence, &timeline)?.loss?;
        let (index, lost) = loss.index.zip(loss.entry)?;
        let (mut logs, mut steps) = (BTreeMap::new(), Vec::new());
        for change in
            timeline.changes.iter().filter(|it| it.name == loss.name && it.event <= lost.end)
        {
            let Some(log) = change.shape.as_ref().and_then(Log::of) else { continue };
            let held = logs.entry(change.node.0).or_insert(Holds::Nothing);
            let after = match log.get(index) {
                None if index < log.first => *held, // a snapshot covers it
                None => Holds::Nothing,
                Some((term, text)) if *text == lost.text && lost.rival_term != Some(*term) => {
                    Holds::Entry
                }
                Some(_) => Holds::Another,
            };
            let before = std::mem::replace(held, after);
            steps.extend((before != after).then_some(Step {
                event: change.event,
                lane: change.node.0,
                before,
                after,
            }));
        }
        Some(Self {
            index,
            commit: lost.commit,
            end: lost.end,
            steps,
            lanes: logs.into_keys().collect(),
        })
    }

    /// Whether the log of a node has the entry after this event.
    pub(crate) fn has(&self, lane: u16, event: EventId) -> bool {
        let last = self.steps.iter().rfind(|step| step.lane == lane && step.event <= event);
        last.is_some_and(|step| step.after == Holds::Entry)
    }

    /// The number of nodes that have the entry after this event.
    pub(crate) fn copies(&self, event: EventId) -> usize {
        self.lanes.iter().copied().filter(|lane| self.has(*lane, event)).count()
    }

    /// The number of nodes with a log.
    pub(crate) const fn logs(&self) -> usize {
        self.lanes.len()
    }
}
