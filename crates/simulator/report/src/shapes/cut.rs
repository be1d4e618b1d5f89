//! The last time that a node has cut entries off its log.

use std::collections::BTreeMap;

use splitbrain_core::{EventId, Trace};

use super::log::Log;
use super::timeline::Timeline;

/// The last handler up to `end`, at its node, that drops or replaces entries, and the first index
/// of these. What a snapshot covers is not dropped.
pub(crate) fn last_cut(trace: &Trace, end: EventId) -> Option<(EventId, u64)> {
    let lane = trace.events.get(end.index())?.lane;
    let timeline = Timeline::of(trace);
    let own = timeline.changes.iter().filter(|it| it.node.0 == lane && it.event <= end);
    let mut logs = BTreeMap::new();
    let cuts = own.filter_map(|change| {
        let new = Log::of(change.shape.as_ref()?)?;
        let old: Log<'_> = logs.insert(&change.name, new)?;
        let is_gone =
            |index, term| index >= new.first && new.get(index).is_none_or(|it| it.0 != term);
        let (index, _) = old.entries().find(|(index, entry)| is_gone(*index, entry.0))?;
        Some((change.event, index))
    });
    cuts.last()
}
