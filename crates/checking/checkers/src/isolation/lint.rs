//! Remarks about weak checks: a workload may never have tested the guarantees of the expected
//! model.

use splitbrain_core::{End, Verdict, remark};

use crate::transaction::{MicroOp, Seen, Transactions};

/// The minimum share of transactions with a conflict, in percent. A transaction has a conflict if
/// it touches a key that another process writes.
const CONFLICTS_PERCENT: usize = 10;

/// How many transactions a history needs before its percentages mean something.
const ENOUGH: usize = 20;

/// How a key was used.
#[derive(Clone, Copy, Default)]
struct Use {
    is_read: bool,
    writer: Option<u32>,
    several_writers: bool,
}

/// Adds a remark for each reason why the check is weak.
pub(super) fn remarks(history: &Transactions, happened: &[bool], verdict: &mut Verdict) {
    let mut weak = |why: String| {
        verdict.remarks.push((remark::WEAK_BECAUSE.into(), why));
    };
    let count = happened.iter().filter(|happened| **happened).count();
    if count < ENOUGH {
        return;
    }
    let uses = uses(history, happened);
    let written = uses.iter().filter(|of| of.writer.is_some()).count();
    let unread = uses.iter().filter(|of| of.writer.is_some() && !of.is_read).count();
    if unread * 2 > written {
        weak(format!("{unread} of {written} keys were written and never read"));
    }
    let conflicts = conflicts(history, happened, &uses);
    if conflicts * 100 < count * CONFLICTS_PERCENT {
        weak(format!(
            "only {conflicts} of {count} transactions touch a key that another process writes"
        ));
    }
    if written > 0
        && let Some(reads) = blind_reads(history)
    {
        weak(format!("none of {reads} reads returned a value, though {written} keys were written"));
    }
    if !overlaps(history, happened) {
        weak("no two transactions overlap in time, so most anomalies cannot occur".into());
    }
}

fn uses(history: &Transactions, happened: &[bool]) -> Vec<Use> {
    let mut uses = vec![Use::default(); history.key_count()];
    for id in history.ids().filter(|id| happened[id.index()]) {
        let process = history.process(id).0;
        for op in history.ops(id) {
            let of = &mut uses[op.key().index()];
            match op {
                MicroOp::Read { .. } => of.is_read |= history.outcome(id) == End::Ok,
                _ => {
                    of.several_writers |= of.writer.is_some_and(|writer| writer != process);
                    of.writer = Some(process);
                }
            }
        }
    }
    uses
}

/// The number of reads, if none of them found a value.
fn blind_reads(history: &Transactions) -> Option<usize> {
    let answered = history.ids().filter(|id| history.outcome(*id) == End::Ok);
    let mut reads = 0;
    for op in answered.flat_map(|id| history.ops(id)) {
        match op {
            MicroOp::Read { seen: Seen::Nothing | Seen::List([]), .. } => reads += 1,
            MicroOp::Read { seen: Seen::Unknown, .. } => (),
            MicroOp::Read { .. } => return None,
            _ => (),
        }
    }
    Some(reads).filter(|reads| *reads > 0)
}

/// The number of transactions that touch a key which another process writes.
fn conflicts(history: &Transactions, happened: &[bool], uses: &[Use]) -> usize {
    let conflicts = |id: &splitbrain_core::OperationId| {
        let process = history.process(*id).0;
        history.ops(*id).any(|op| {
            let of = uses[op.key().index()];
            of.several_writers || of.writer.is_some_and(|writer| writer != process)
        })
    };
    history.ids().filter(|id| happened[id.index()]).filter(conflicts).count()
}

/// Whether two transactions overlap in time.
fn overlaps(history: &Transactions, happened: &[bool]) -> bool {
    let mut spans: Vec<(u32, u32)> = history
        .ids()
        .filter(|id| happened[id.index()])
        .map(|id| {
            let ended = history.completed(id).filter(|_| history.outcome(id) == End::Ok);
            (history.invoked(id), ended.unwrap_or(u32::MAX))
        })
        .collect();
    spans.sort_unstable();
    let mut latest = 0;
    spans.iter().enumerate().any(|(at, (from, to))| {
        let overlaps = at > 0 && *from <= latest;
        latest = latest.max(*to);
        overlaps
    })
}
