//! `unique-ids`: no id may be issued twice.

use std::fmt::Display;

use splitbrain_core::workload::unique_ids::{Id, Response, UniqueIds};
use splitbrain_core::{History, Operation, SharedSort, Verdict};

use crate::Judge;
use crate::cases::Cases;
use crate::details::Details;

impl Judge for UniqueIds {
    const NEEDS_MESSAGES: bool = false;

    /// Finds `ID-DUPLICATE`: two responses have the same id.
    fn judge(history: &History<Self>) -> Verdict {
        judge(history.operations.iter().enumerate().filter_map(id).collect(), history)
    }
}

/// Judges the ids in the responses. An id may have any type.
pub fn judge<T: Ord + Display>(mut given: Vec<(T, usize)>, details: &dyn Details) -> Verdict {
    let mut verdict = Verdict::default();
    given.sort_unstable();
    let mut duplicates: Vec<&[(T, usize)]> =
        given.chunk_by(|a, b| a.0 == b.0).filter(|group| group.len() > 1).collect();
    duplicates.shared_sort_by_key(|group| (std::cmp::Reverse(group.len()), group[1].1));

    let mut cases = Cases::new("ID-DUPLICATE");
    for group in duplicates {
        let to = |at: usize| {
            let by = details.node(at).map_or_else(String::new, |node| format!("by {node} "));
            format!("{by}to {}{}", details.process(at), details.at_end(at))
        };
        let (first, second) = (group[0].1, group[1].1);
        let sentence = || {
            let times = match group.len() {
                2 => "twice".into(),
                many => format!("{many} times"),
            };
            format!("{} was issued {times}: {} and {}", group[0].0, to(first), to(second))
        };
        cases.add(sentence, [first, second]);
    }
    cases.into_verdict(&mut verdict);
    if given.is_empty() {
        verdict.undecided.push("no ID was ever issued".into());
    }
    verdict
}

fn id((at, operation): (usize, &Operation<UniqueIds>)) -> Option<(&Id, usize)> {
    let Response::GenerateOk { id } = operation.response()?;
    Some((id, at))
}
