//! The decisions that quote a request: its way through a system with many layers.
//!
//! PROBLEM     A transaction is prepared in one group and committed in another. The messages on its
//!             way are acknowledgements of log entries, and do not say what they are about.
//! RULES       Replicas repeat a decision, and only the first one is told. A node that makes the
//!             same decision again without a restart is told again.

use std::collections::{BTreeMap, BTreeSet};

use splitbrain_core::{Described, EventId, EventKind, SharedSort};

use super::{Bearing, StoryBuilder};

/// In a run with at most so many different requests, each of them matters.
const FEW_REQUESTS: usize = 6;
/// At most so many decisions are told: those that bear most, and of those the last.
const TOLD_MAX: usize = 8;

impl StoryBuilder<'_> {
    /// Adds the decisions that quote a request of the finding, or a part of one.
    pub(super) fn add_mentions(&mut self, is_standstill: bool) {
        let (threads, operations) = (self.threads, self.evidence.operations);
        let named: Vec<&Described> =
            self.operations.iter().map(|id| &operations[id.index()]).collect();
        let others: BTreeSet<&str> = operations.iter().map(|it| &*it.request).collect();
        let others = if others.len() <= FEW_REQUESTS { others } else { BTreeSet::new() };
        let mut first_told = BTreeMap::new();
        let mut told = Vec::new();
        for (handler, source, words) in self.citations.all_decisions(self.end) {
            let begun = named.iter().filter(|it| it.invoked <= threads.at(handler));
            let parts: Vec<&str> = begun.flat_map(|it| quoted(words, &it.request)).collect();
            let bearing = match parts.is_empty() {
                false if parts.iter().any(|it| is_shared(it, &named)) => Bearing::Error,
                false => Bearing::Flow,
                true if others.iter().any(|it| quoted(words, it).next().is_some()) => {
                    Bearing::Obstacle
                }
                true => continue,
            };
            let first = *first_told.entry((words, bearing)).or_insert(handler);
            // Clients of a cluster that stands still repeat their requests.
            if first == handler || !is_standstill && self.is_same_process(first, handler) {
                told.push((bearing, handler, source, words));
            }
        }
        told.shared_sort_by_key(|(bearing, handler, ..)| (*bearing, *handler));
        for (bearing, handler, source, words) in told.into_iter().rev().take(TOLD_MAX) {
            let name = threads.name_at(handler);
            self.add(bearing, handler, &format!("{name} {words}"), None);
            self.cite(Some(source));
            self.lines.last_mut().into_iter().for_each(|(_, line)| line.says.clear());
        }
    }

    /// Whether two events happen at one node, without a restart between them.
    fn is_same_process(&self, first: EventId, later: EventId) -> bool {
        let lane = self.threads.lane(first);
        let mut between =
            self.threads.trace.events.iter().take(later.index() + 1).skip(first.index() + 1);
        self.threads.lane(later) == lane
            && !between.any(|event| event.lane == lane && event.kind == EventKind::Start)
    }
}

/// The operations of a request that the words contain. One word, such as `read`, is no quotation.
fn quoted<'a>(words: &str, request: &'a str) -> impl Iterator<Item = &'a str> {
    request.split(", ").filter(|part| part.contains(' ')).filter(move |part| {
        let mut places = words.match_indices(part);
        places.any(|(at, _)| !words[at + part.len()..].starts_with(char::is_alphanumeric))
    })
}

/// Whether several of the requests use the key of this operation: there, they are in conflict.
fn is_shared(part: &str, requests: &[&Described]) -> bool {
    fn key(part: &str) -> Option<&str> {
        part.split([' ', '=', ':']).nth(1)
    }
    requests.iter().filter(|it| it.request.split(", ").any(|it| key(it) == key(part))).count() > 1
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_quotation_is_a_whole_operation() {
        let found = |words| quoted(words, "read k1, append y 7, read").collect::<Vec<_>>();
        assert_eq!(found("prepares [append y 7]"), ["append y 7"]);
        assert!(found("prepares [append y 70, read k12]").is_empty());
    }
}
