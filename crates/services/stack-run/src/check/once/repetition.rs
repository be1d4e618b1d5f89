//! Explains how an ID came to be acknowledged more than once, because the fix depends on it.

use std::collections::BTreeSet;

use splitbrain_core::End;
use splitbrain_stack_model::ids::{HostId, OperationId};

use crate::record::{EntryKind, Record};

const OVERLAPPED: &str = "requests with this ID overlapped, so looking for the ID first is not \
    enough. Claim it atomically, for example with a unique constraint";
const CLIENTS_OVERLAPPED: &str = "several clients sent this ID at the same time. If that is one \
    operation, claim the ID atomically, for example with a unique constraint. If not, give each \
    its own ID";
const RESENT: &str = "a client sent this ID again after it was acknowledged. If that is a retry, \
    the server must remember the ID. If it is a separate operation, give it its own ID";
const UNORDERED: &str = "this ID was acknowledged more than once. If those are separate \
    operations, give each one its own ID";

/// An acknowledged operation. Its times are positions in the record, because a client can print
/// several lines in one instant.
struct Span {
    client: HostId,
    invoked: usize,
    completed: usize,
}

/// The note for operations that share an ID, which has this many effects.
pub(super) fn note(
    record: &Record,
    operations: &[OperationId],
    effects: u64,
) -> Option<&'static str> {
    let is_acknowledged = |id: &OperationId| record.operations[*id].end() == End::Ok;
    let acknowledged = Vec::from_iter(operations.iter().copied().filter(is_acknowledged));
    if acknowledged.len() < 2 {
        return None;
    }

    let Some(spans) = spans(record, &acknowledged) else { return Some(UNORDERED) };
    let overlapping = overlapping(&spans);
    let first_end = spans.iter().map(|span| span.completed).min()?;
    let was_resent = spans.iter().any(|span| span.invoked > first_end);

    // A server that loses the race often recognizes a later retry, which is then not to blame.
    let overlap_explains_all = overlapping.len() as u64 >= effects;
    if was_resent && !overlap_explains_all {
        return Some(RESENT);
    }

    let clients = BTreeSet::from_iter(overlapping.iter().map(|span| span.client));
    Some(if clients.len() > 1 { CLIENTS_OVERLAPPED } else { OVERLAPPED })
}

/// The operations in the order in which they began, or `None` if a client printed only an end.
fn spans(record: &Record, operations: &[OperationId]) -> Option<Vec<Span>> {
    let span = |id: &OperationId| {
        let operation = &record.operations[*id];
        let start = operation.invoked?;
        let first = record.entries.partition_point(|entry| entry.at < start);
        let later = || record.entries[first..].iter().map(|entry| &entry.kind);

        let invoked =
            later().position(|kind| matches!(kind, EntryKind::Invoked(it) if it == id))?;
        let completed =
            later().position(|kind| matches!(kind, EntryKind::Completed(it) if it == id))?;
        Some(Span {
            client: operation.host,
            invoked: first + invoked,
            completed: first + completed,
        })
    };
    operations.iter().map(span).collect()
}

/// The spans that overlap another one.
fn overlapping(spans: &[Span]) -> Vec<&Span> {
    let mut found = Vec::new();
    let mut latest_end = 0;

    for (index, span) in spans.iter().enumerate() {
        let overlaps_earlier = span.invoked < latest_end;
        let overlaps_next = spans.get(index + 1).is_some_and(|next| next.invoked < span.completed);
        if overlaps_earlier || overlaps_next {
            found.push(span);
        }
        latest_end = latest_end.max(span.completed);
    }
    found
}
