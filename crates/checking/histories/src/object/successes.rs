//! Decides whether a recorded history gave its checker enough results.

use std::collections::BTreeMap;

use splitbrain_core::End;
use splitbrain_core::evidence::{Counts, Successes};

use crate::format::failure_of;
use crate::record::Record;

/// These functions are expected to fail often, and most tools don't record why.
const CONDITIONAL: [&str; 5] = ["acquire", "cas", "dequeue", "pop", "versioned-put"];

/// These functions return nothing that could be wrong.
const BLIND: [&str; 2] = ["put", "write"];
/// A shorter history is an example, which need not read anything.
const WRITES_MIN: usize = 10;

#[derive(Default)]
struct Function {
    counts: Counts,
    /// The failures that may only mean that its condition did not hold.
    declined: u64,
}

/// Says what is missing, if these records are too little evidence.
pub fn evidence_gap(records: &[Record]) -> Option<String> {
    let writes = records.iter().filter(|record| BLIND.contains(&&*record.function)).count();
    let has_read =
        records.iter().any(|record| has_result(record) && !BLIND.contains(&&*record.function));
    successes(records).gap(1).or_else(|| unread(writes, has_read))
}

/// Any order explains a history in which nothing was read.
pub(super) fn unread(writes: usize, has_read: bool) -> Option<String> {
    let why = "no read succeeded, so the writes could not be checked";
    (writes >= WRITES_MIN && !has_read).then(|| why.into())
}

fn has_result(record: &Record) -> bool {
    match record.end {
        End::Ok => true,
        End::Failed => !record.error.is_nil() && failure_of(&record.error).0.is_result(),
        End::Unknown => false,
    }
}

fn successes(records: &[Record]) -> Successes {
    let mut functions = BTreeMap::<&str, Function>::new();
    for record in records {
        let function = functions.entry(&record.function).or_default();
        function.counts.sent += 1;
        if has_result(record) {
            function.counts.succeeded += 1;
        } else if record.end == End::Failed && CONDITIONAL.contains(&&*record.function) {
            function.declined += 1;
        }
    }

    let mut successes = Successes::default();
    for (name, Function { mut counts, declined }) in functions {
        // A function that never worked may just as well be broken.
        if counts.succeeded > 0 {
            counts.succeeded += declined;
        }
        successes.count(name, counts);
    }
    successes
}
