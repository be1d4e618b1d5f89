//! Rows that appear in the wrong order: a later write is visible, and an earlier one is not.
//!
//! PROBLEM     A client posts a comment, and the post is acknowledged. Then another client posts an
//!             answer to it. A reader sees the answer, but not the comment.
//! IDEA        If one write was acknowledged before another was requested, it comes first in every
//!             order that respects real time. A read that shows the later write must therefore show
//!             the earlier one.
//! RULES       `CAUSAL-REVERSE`  a read shows a row, but lacks an earlier one, which was
//!                               acknowledged before the visible row was requested.
//! CAVEATS     A missing row is no error if no visible row depends on it: a read may return an old
//!             state.
//!
//! This is Jepsen's comments test, also called causal-reverse. A serializable database may show
//! this behaviour; a strictly serializable one may not.

use std::collections::{BTreeMap, BTreeSet};

use splitbrain_core::Verdict;

use crate::cases::Cases;

/// The writes, and the results of reads of all rows.
#[derive(Clone, Default, Debug)]
pub struct Rows {
    /// The writes that may have happened.
    pub writes: Vec<Row>,
    /// The answered reads: the operation, and the rows that it shows.
    pub reads: Vec<(usize, BTreeSet<u32>)>,
    /// The names of the rows, by number.
    pub names: Vec<String>,
}

/// A write of a row.
#[derive(Clone, Copy, Debug)]
pub struct Row {
    /// The index of the operation in the history.
    pub operation: usize,
    /// The row.
    pub row: u32,
    /// The time of the request: its position in the order of all requests and responses.
    pub invoked: u32,
    /// The time of the acknowledgement, if there was one.
    pub acknowledged: Option<u32>,
}

/// Reports the missing rows. `what` describes an operation: `c1's read`.
///
/// ```
/// use splitbrain_histories::causal_reverse::{Row, Rows, judge};
///
/// let write = |operation, at| Row {
///     operation,
///     row: operation as u32,
///     invoked: at,
///     acknowledged: Some(at + 1),
/// };
/// let writes = vec![write(0, 0), write(1, 2)];
/// let names = vec!["comment".into(), "answer".into()];
/// let rows = Rows { writes, reads: vec![(2, [1].into())], names };
/// let verdict = judge(&rows, &|_| "a read".into());
/// assert_eq!(verdict.findings[0].id, "CAUSAL-REVERSE");
/// ```
pub fn judge(rows: &Rows, what: &dyn Fn(usize) -> String) -> Verdict {
    let mut verdict = Verdict::default();
    if rows.reads.is_empty() {
        verdict.undecided.push("no read completed".into());
    }
    let mut acknowledged: Vec<(u32, &Row)> =
        rows.writes.iter().filter_map(|write| Some((write.acknowledged?, write))).collect();
    acknowledged.sort_unstable_by_key(|(end, _)| *end);
    // If a row was written twice, a read may have seen the first write.
    let mut first: BTreeMap<u32, &Row> = BTreeMap::new();
    for write in &rows.writes {
        let known = first.entry(write.row).or_insert(write);
        if write.invoked < known.invoked {
            *known = write;
        }
    }
    let mut cases = Cases::new("CAUSAL-REVERSE");
    for (read, seen) in &rows.reads {
        // It is enough to check the visible row that was requested last. A write that was
        // acknowledged before the request of another visible row was also acknowledged before this
        // one.
        let shown = seen.iter().filter_map(|row| first.get(row).copied());
        let Some(last) = shown.max_by_key(|write| write.invoked) else { continue };
        let before = |(end, _): &&(u32, &Row)| *end < last.invoked;
        let missing = acknowledged.iter().filter(before).find(|it| !seen.contains(&it.1.row));
        let Some((_, missing)) = missing else { continue };
        let sentence = || {
            let name = |row: u32| rows.names.get(row as usize).map_or("?", String::as_str);
            format!(
                "{} shows {} but not {}, though {} was acknowledged before {} was invoked",
                what(*read),
                name(last.row),
                name(missing.row),
                what(missing.operation),
                what(last.operation)
            )
        };
        cases.add(sentence, [missing.operation, last.operation, *read]);
    }
    cases.into_verdict(&mut verdict);
    verdict
}
