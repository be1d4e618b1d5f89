//! Compact Raft log summaries for scenario diagrams.

use splitbrain_algorithms::raft::{RaftChurn, RaftKv};

/// Summarizes the log of a [`RaftKv`] node.
pub(crate) fn store(store: &RaftKv) -> String {
    let server = store.server();
    let base = server.log().base().index;
    let entries = server.log().tail(base.next());
    terms(base.0, entries.map(|(index, entry)| (entry.term.0, index <= server.commit_index())))
}

/// Summarizes the log of a [`RaftChurn`] node.
pub(crate) fn churn(churn: &RaftChurn) -> String {
    store(churn.store())
}

/// Lists the term of each log entry, where `1×20` means 20 entries from term 1 and `|` marks the
/// commit index. If a snapshot has replaced the first `base` entries, that number is shown in
/// brackets.
fn terms(base: u64, entries: impl Iterator<Item = (u64, bool)>) -> String {
    let mut runs: Vec<(u64, usize, bool)> = Vec::new();
    for (term, is_committed) in entries {
        match runs.last_mut() {
            Some((last, count, committed)) if (*last, *committed) == (term, is_committed) => {
                *count += 1;
            }
            _ => runs.push((term, 1, is_committed)),
        }
    }
    let mut text = if base > 0 { format!("[{base}]") } else { String::new() };
    let mut was_long = false;
    for (nth, (term, count, committed)) in runs.iter().enumerate() {
        let is_long = *count > 3;
        if was_long && runs[nth - 1].2 == *committed {
            text.push(' ');
        }
        was_long = is_long;
        text += &if is_long { format!("{term}×{count}") } else { term.to_string().repeat(*count) };
        if *committed && runs.get(nth + 1).is_none_or(|(_, _, committed)| !committed) {
            text.push('|');
        }
    }
    text
}
