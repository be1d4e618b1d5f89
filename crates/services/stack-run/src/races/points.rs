//! The points at which a trial can interrupt a request, and those that matter for a race.

use splitbrain_core::SharedSort;
use splitbrain_stack_model::ids::{CallId, Side};
use splitbrain_stack_model::protocol::Flow;

use crate::record::footprint::{Footprint, is_redis};
use crate::record::{CallKind, Record};

/// The request or the response of a call, after `skip` others of its kind.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Point {
    pub kind: CallKind,
    pub sender: Side,
    pub skip: usize,
    pub is_file_operation: bool,
}

/// A fault in a trial. The request or response at its point is lost.
#[derive(Clone, PartialEq, Eq, Debug)]
pub(crate) struct Cut {
    pub(crate) point: Point,
    /// What a report calls the call.
    pub(crate) name: String,
    pub(crate) stage: Stage,
    /// Whether the caller is killed too.
    pub(crate) is_crash: bool,
    /// Whether the service cannot know afterwards that it has sent a message.
    pub(crate) leaves_doubt: bool,
    /// Whether the request has an idempotency key, so that sending it twice must change nothing.
    pub(crate) has_key: bool,
}

/// How far a request has got. Faults are tried in this order, which starts with the most harmful.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub(crate) enum Stage {
    AfterEffect,
    Response,
    Background,
    AfterCommit,
    Early,
}

/// Where to hold a request with these calls, starting with the most promising point. A hold only
/// matters between two calls that conflict with the other side. Without one, all calls conflict.
pub fn holds(record: &Record, ids: &[CallId], other: Option<&Footprint>) -> Vec<Point> {
    let calls = Vec::from_iter(ids.iter().map(|it| &record.calls[*it]));
    let conflicts = Vec::from_iter((0..calls.len()).filter(|it| {
        calls[*it].kind.signature.commit.is_some()
            || other.is_none_or(|other| Footprint::of([calls[*it]]).conflicts_with(other))
    }));
    let first_write = conflicts.iter().find(|it| calls[**it].may_write());
    let mut ranked = Vec::from_iter(conflicts.windows(2).map(|pair| {
        let (call, next) = (calls[pair[0]], calls[pair[1]]);
        let rank = match (call.may_write(), next.may_write()) {
            _ if first_write == Some(&pair[1]) => 0,
            _ if conflicts.last() == Some(&pair[1]) => 1,
            (false, true) => 2,
            (true, _) => 3,
            (false, false) => 4,
        };
        (rank, pair[0])
    }));
    // A request that only reads may still put the result into a cache in its own memory.
    ranked.extend(conflicts.last().filter(|_| first_write.is_none()).map(|it| (0, *it)));
    ranked.shared_sort();
    let point = |(_, at): (_, usize)| match calls.get(at + 1) {
        // Async services share one Redis connection, so holding its response would stop both sides.
        Some(next)
            if is_redis(calls[at]) && !is_redis(next)
                || calls[at].flow != Flow::RoundTrip
                || calls[at].is_file_operation() =>
        {
            point_at(record, ids, at + 1, Side::Caller)
        }
        _ => point_at(record, ids, at, Side::Callee),
    };
    // SQLite's reads cannot be seen, and neither can an attempt to read a missing file.
    let file_writes =
        conflicts.iter().filter(|it| calls[**it].is_file_operation() && calls[**it].may_write());
    let mut points = Vec::from_iter(file_writes.map(|at| point_at(record, ids, *at, Side::Caller)));
    for other in ranked.into_iter().map(point) {
        let is_file = calls.iter().any(|call| call.is_file_operation() && call.kind == other.kind);
        // A file operation has no response that could be held.
        if !is_file || other.sender == Side::Caller && !points.contains(&other) {
            points.push(other);
        }
    }
    points
}

pub(super) fn point_at(record: &Record, ids: &[CallId], at: usize, sender: Side) -> Point {
    let kind = record.calls[ids[at]].kind.clone();
    let skip = ids[..at].iter().filter(|it| record.calls[**it].kind == kind).count();
    Point { kind, sender, skip, is_file_operation: record.calls[ids[at]].is_file_operation() }
}
