//! `rw-register`: transactions that read and write registers.
//!
//! PROBLEM     A register forgets its old values. A read shows who wrote its value (wr), but not
//!             which of two writes came first. Without this order there is no ww and no rw, and few
//!             anomalies can be found.
//! IDEA        Assume that the store gives some guarantees for each key, and name these assumptions
//!             in the verdict. For example: a key begins without a value; a write follows the read
//!             in its transaction; each process, or every client, sees the values of a key in order
//!             [kingsbury2020 §5]. Each assumption orders some values. If the assumptions
//!             contradict each other, that is a separate finding.
//! RULES       `G1a`              a read shows a write of a failed transaction.
//!             `G1b`              a read shows a value that its own writer replaced.
//!             `garbage-read`     a read shows a value that nobody wrote.
//!             `internal`         a read contradicts the earlier operations of its transaction.
//!             `future-read`      a read shows a later write of its own transaction.
//!             `lost-update`      two transactions read the same value and replace it.
//!             `cyclic-versions`  two values of a key each come before the other.
//!             The cycles of anomaly.rs are reported, too.
//!             A write with an unknown outcome counts as soon as a transaction has read its value.
//! CAVEATS     Only one transaction may write a value to a key. Otherwise, it is unknown whose
//!             write a read shows. The key is then left out, and the history is not called valid.
//!             A failed transaction may be sent again: see isolation/retries.rs.
//! READ NEXT   rw_register/index.rs → rw_register/versions.rs → rw_register/serial.rs →
//!             isolation.rs

mod explain;
mod index;
mod serial;
mod versions;

use std::collections::BTreeSet;

use splitbrain_core::{End, OperationId, Validity, Verdict};

use crate::anomaly::{Anomalies, Anomaly};
use crate::consistency::Model;
use crate::graph::{Builder, Dependency};
use crate::isolation::{
    self, AnomalyCases, Assume, Inferred, Options, Repeats, Update, key_text, lost_updates,
};
use crate::transaction::{Key, Packed, Transactions, Value};

use index::{Index, NOTHING};

/// Returns everything that is wrong with a history of transactions over registers. Remarks name the
/// assumptions.
///
/// ```
/// use splitbrain_checkers::isolation::Options;
/// use splitbrain_checkers::rw_register;
/// use splitbrain_checkers::transaction::{MicroOp, Name, Seen, Transactions};
/// use splitbrain_core::{End, ProcessId};
///
/// // Each of two transactions reads what the other wrote: neither can come first.
/// let mut history = Transactions::default();
/// let x = history.key(Name::Text("x"));
/// let y = history.key(Name::Text("y"));
/// let value = history.value(Name::Integer(1));
/// for (process, (read, write)) in [(0, (x, y)), (1, (y, x))] {
///     let read = MicroOp::Read { key: read, seen: Seen::Value(value) };
///     let ops = [read, MicroOp::Write { key: write, value }];
///     let id = history.begin(ProcessId(process), process, &ops);
///     history.end(id, 2 + process, End::Ok, &ops);
/// }
/// let verdict = rw_register::judge(&history, &Options::default());
/// assert_eq!(verdict.findings[0].id, "G1c");
/// ```
pub fn judge(history: &Transactions, options: &Options) -> Verdict {
    let verdict = isolation::judge(history, options, infer);
    let promised = |weaker| options.models.iter().any(|model| model.is_at_least(weaker));
    let Assume { sequential_keys, linearizable_keys, .. } = options.assume;
    let assume = Assume {
        sequential_keys: sequential_keys || promised(Model::Sequential),
        linearizable_keys: linearizable_keys || promised(Model::Linearizable),
        ..options.assume
    };
    // With this many transactions, the judge cannot prove that they have no order. Instead, it uses
    // the guarantees for single registers that follow from the models.
    let is_large = !isolation::fits(history.len(), options.budget);
    let is_decided = verdict.validity() == Validity::Invalid || isolation::is_exact(&verdict);
    if is_decided || assume == options.assume || !is_large {
        return verdict;
    }
    isolation::judge(history, &Options { assume, ..options.clone() }, infer)
}

/// Returns the anomalies of a history, without explanations.
pub fn anomalies(history: &Transactions, options: &Options) -> Anomalies {
    isolation::anomalies(history, options, infer)
}

/// Derives facts from the reads of a history.
fn infer(history: &Transactions, options: &Options) -> Inferred<Index> {
    let (mut index, happened) = Index::new(history);
    let mut cases = AnomalyCases::default();
    let mut undecided = twice_written(history, &index);
    let is_foreign = |op: &Packed| {
        op.form == Packed::APPEND || (op.form != Packed::READ_NOTHING && op.form < Packed::LIST)
    };
    undecided.extend(isolation::foreign(history, "not register reads or writes", is_foreign));
    reads(history, &index, &mut cases);
    within(history, &index, &mut cases);
    let is_long = history.len() > isolation::MANY;
    let is_plausible = undecided.is_empty() && cases.kinds() == Anomalies::NONE;
    let is_complete = is_long && is_plausible && serial::exists(history, &index, &happened);
    // A serial order satisfies every assumption, so none of them can reveal an anomaly.
    let assume = if is_complete { Assume::NOTHING } else { options.assume };
    let options = &Options { assume, ..options.clone() };
    let remarks = versions::order(history, options, &mut index, &mut cases);
    undecided.extend(remarks.undecided);
    let mut graph = Builder::new(history.len());
    for key in (0..index.writes.keys()).filter(|key| !index.is_ambiguous(*key)) {
        edges(history, &index, &happened, key, options.assume, &mut graph);
    }
    let remarks = remarks.assumed;
    Inferred { graph, happened, anomalies: cases, undecided, remarks, is_complete, index }
}

/// Adds the dependencies that one register shows.
fn edges(
    history: &Transactions,
    index: &Index,
    happened: &[bool],
    key: u32,
    assume: Assume,
    graph: &mut Builder,
) {
    let assumes_more = assume.sequential_keys || assume.linearizable_keys;
    let writer = |value: u32| {
        let write = index.write(key, value).filter(|write| write.is_final)?;
        Some(write.transaction).filter(|writer| happened[*writer as usize])
    };
    // The reads of each value are consecutive.
    let reads = index.reads.of(key);
    for (node, value) in index.versions(key) {
        let begin = reads.partition_point(|read| read.value < value);
        let end = reads.partition_point(|read| read.value <= value);
        let readers: Vec<u32> = reads[begin..end].iter().map(|read| read.transaction).collect();
        let wrote = writer(value);
        for reader in &readers {
            if let Some(wrote) = wrote {
                graph.edge(wrote, Dependency::Wr, *reader);
            }
        }
        let mut next: Vec<u32> =
            index.order.out(node).filter_map(|(_, next)| writer(index.value(next))).collect();
        next.sort_unstable();
        next.dedup();
        if let Some(wrote) = wrote {
            // If `next` has also read this value, only that read shows that it comes later. The wr
            // edge above says so already. A ww edge would need more assumptions.
            let is_known = |next: &&u32| assumes_more || readers.binary_search(next).is_err();
            for next in next.iter().filter(is_known) {
                graph.edge(wrote, isolation::overwrites(history, wrote, *next), *next);
            }
        }
        graph.all_to_all(&readers, Dependency::Rw, &next);
    }
}

/// Reports `G1a`, `G1b` and `garbage-read`: values that acknowledged transactions must not read.
fn reads(history: &Transactions, index: &Index, cases: &mut AnomalyCases) {
    for id in history.ids().filter(|id| history.outcome(*id) == End::Ok) {
        let reads = history.packed_ops(id).iter().filter(|op| op.form == Packed::READ_VALUE);
        for op in reads.filter(|op| !index.is_ambiguous(op.key)) {
            let name = || {
                let value = history.value_name(Value(op.value));
                format!("T{}'s read of {} shows {value}", id.0, key_text(history, Key(op.key)))
            };
            let Some(write) = index.write(op.key, op.value) else {
                // Some nodes use a map of numbers, which returns 0 for a missing key.
                let is_zero = history.value_name(Value(op.value)).to_string() == "0";
                let hint = if is_zero { "; reading an unwritten key must return null" } else { "" };
                let sentence = || format!("{}, which nobody wrote{hint}", name());
                cases.add(Anomaly::GarbageRead, sentence, [id.0]);
                continue;
            };
            let writer = write.transaction;
            if history.outcome(OperationId(writer)) == End::Failed {
                let sentence =
                    || format!("{}, which T{writer} wrote, but T{writer} aborted", name());
                cases.add(Anomaly::G1a, sentence, [id.0, writer]);
            }
            if !write.is_final && writer != id.0 {
                let sentence = || format!("{}, which T{writer} wrote and then overwrote", name());
                cases.add(Anomaly::G1b, sentence, [id.0, writer]);
            }
        }
    }
}

/// Reports `internal`, `future-read` and `lost-update` in acknowledged transactions.
fn within(history: &Transactions, index: &Index, cases: &mut AnomalyCases) {
    let mut updates = Vec::new();
    let mut repeats = Repeats::new(history.key_count());
    for id in history.ids().filter(|id| history.outcome(*id) == End::Ok) {
        for ops in repeats.of(history, id) {
            within_key(history, index, id, ops, cases);
            let key = ops[0].key;
            let writes = ops.iter().any(|op| op.form == Packed::WRITE);
            if let Some(seen) = index::seen(&ops[0]).filter(|_| writes && !index.is_ambiguous(key))
            {
                updates.push(Update { key, version: u64::from(seen), transaction: id.0 });
            }
        }
    }
    lost_updates(history, updates, cases);
}

/// Checks the operations of one transaction on one register.
fn within_key(
    history: &Transactions,
    index: &Index,
    id: OperationId,
    ops: &[Packed],
    cases: &mut AnomalyCases,
) {
    let key = ops[0].key;
    let name = || key_text(history, Key(key));
    let show = |value: u32| match value {
        NOTHING => history.nothing(Key(key)),
        value => history.value_name(Value(value)).to_string(),
    };
    let mut last: Option<(u32, &str)> = None;
    let mut told_internal = false;
    let mut written = BTreeSet::new();
    for op in ops {
        if op.form == Packed::WRITE {
            last = Some((op.value, "wrote"));
            written.insert(op.value);
            continue;
        }
        let Some(seen) = index::seen(op) else { continue };
        let expected = last.filter(|(value, _)| *value != seen && !told_internal);
        if let Some((value, did)) = expected {
            let sentence = || {
                let (seen, value) = (show(seen), show(value));
                format!("T{} read {} as {seen}, though it {did} {value} before", id.0, name())
            };
            cases.add(Anomaly::Internal, sentence, [id.0]);
            told_internal = true;
        }
        let own = index.write(key, seen).is_some_and(|write| write.transaction == id.0);
        if own && !written.contains(&seen) {
            let sentence =
                || format!("T{} read {} as {} before writing that value", id.0, name(), show(seen));
            cases.add(Anomaly::FutureRead, sentence, [id.0]);
        }
        last = Some((seen, "read"));
    }
}

/// Reports the registers to which two transactions wrote the same value.
fn twice_written(history: &Transactions, index: &Index) -> Vec<String> {
    let mut ambiguous = (0..index.writes.keys()).filter(|key| index.is_ambiguous(*key));
    let Some(key) = ambiguous.next() else { return Vec::new() };
    let mut pairs = index.writes.of(key).windows(2);
    let Some(pair) = pairs.find(|pair| index::is_twice(pair)) else { return Vec::new() };
    let more = match ambiguous.count() {
        0 => String::new(),
        more => format!("; the same applies to {more} more registers"),
    };
    vec![format!(
        "{} was written to {} by both T{} and T{}, so this register cannot be checked{more}",
        history.value_name(Value(pair[0].value)),
        key_text(history, Key(key)),
        pair[0].transaction,
        pair[1].transaction,
    )]
}
