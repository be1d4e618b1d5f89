//! `list-append`: transactions that read lists and append to them.
//!
//! PROBLEM     After two writes to a register, only one value is left. It does not show which write
//!             was first.
//! IDEA        A list keeps its history. A read of [1 4 5] shows that 4 was appended after 1 and
//!             before 5. The longest read of a key shows the order of almost all its appends
//!             [kingsbury2020 §3]. So each read shows which appends came before it (wr). Each
//!             append shows which append it follows (ww). And each read shows which append it
//!             missed (rw).
//! RULES       The versions of a list are the beginnings of its longest read. An append that no
//!             read shows comes after all appends that reads show.
//!             `G1a`                 a read shows an append of a failed transaction.
//!             `G1b`                 a read ends between two appends of another transaction.
//!             `garbage-read`        a read shows an element that nobody appended.
//!             `internal`            a read contradicts the earlier operations of its transaction.
//!             `future-read`         a read shows a later append of its own transaction.
//!             `incompatible-order`  neither of two reads is the beginning of the other, or a read
//!                                   shows a transaction's appends in the wrong order.
//!             `duplicate-elements`  a read shows an element twice.
//!             `dirty-update`        a successful append builds on one of a failed transaction.
//!             `lost-update`         two transactions read the same version and append to it.
//!             The cycles of anomaly.rs are reported, too.
//! CAVEATS     An element must be appended to a list only once. Otherwise, it is unknown which
//!             append a read shows. The list is then left out, and the history is not called valid.
//!             A failed transaction may be sent again: see isolation/retries.rs.
//! READ NEXT   list_append/index.rs → isolation.rs

mod explain;
mod index;
mod reads;
mod within;

use splitbrain_core::{End, OperationId, Verdict, remark};

use crate::anomaly::{Anomalies, Anomaly};
use crate::graph::{Builder, Dependency};
use crate::isolation::{self, AnomalyCases, Inferred, Options, key_text};
use crate::transaction::{Key, Packed, Transactions, Value};
use index::{Index, NONE, NOTHING_READ};

/// Returns everything that is wrong with a history of list-append transactions.
///
/// ```
/// use splitbrain_checkers::isolation::Options;
/// use splitbrain_checkers::list_append;
/// use splitbrain_checkers::transaction::{MicroOp, Name, Seen, Transactions};
/// use splitbrain_core::{End, ProcessId};
///
/// // Each of two transactions reads what the other appends to, and sees nothing.
/// let mut history = Transactions::default();
/// let x = history.key(Name::Text("x"));
/// let y = history.key(Name::Text("y"));
/// let value = history.value(Name::Integer(1));
/// for (process, (read, append)) in [(0, (x, y)), (1, (y, x))] {
///     let read = MicroOp::Read { key: read, seen: Seen::Nothing };
///     let ops = [read, MicroOp::Append { key: append, value }];
///     let id = history.begin(ProcessId(process), process, &ops);
///     history.end(id, 2 + process, End::Ok, &ops);
/// }
/// let verdict = list_append::judge(&history, &Options::default());
/// assert_eq!(verdict.findings[0].id, "G2-item");
/// ```
pub fn judge(history: &Transactions, options: &Options) -> Verdict {
    isolation::judge(history, options, infer)
}

/// Returns the anomalies of a history, without explanations.
pub fn anomalies(history: &Transactions, options: &Options) -> Anomalies {
    isolation::anomalies(history, options, infer)
}

/// Derives facts from the reads of a history.
fn infer(history: &Transactions, _: &Options) -> Inferred<Index> {
    let (index, happened) = Index::new(history);
    let mut cases = AnomalyCases::default();
    let mut graph = Builder::new(history.len());
    for key in 0..index.appends.keys() {
        if !index.is_ambiguous(key) {
            reads::shown(history, &index, key, &mut cases);
            reads::orders(history, &index, key, &mut cases);
            dirty_updates(history, &index, key, &mut cases);
            edges(history, &index, &happened, key, &mut graph);
        }
    }
    within::transactions(history, &index, &mut cases);
    let mut undecided = duplicate_appends(history, &index);
    let is_foreign = |op: &Packed| matches!(op.form, Packed::WRITE | Packed::READ_VALUE);
    undecided.extend(isolation::foreign(history, "not list reads or appends", is_foreign));
    let remarks = unread(&index, &happened);
    // The order of appends is complete: those that no read shows come last, in any order, if
    // nothing contradicts this.
    let is_complete = true;
    Inferred { graph, happened, anomalies: cases, undecided, remarks, is_complete, index }
}

/// Adds the dependencies that one list shows.
fn edges(history: &Transactions, index: &Index, happened: &[bool], key: u32, graph: &mut Builder) {
    let versions = index.versions(key);
    let counts = |writer: u32| writer != NONE && happened[writer as usize];
    let mut last = NONE;
    // For each version, the next writer whose transaction happened.
    let mut next = vec![NONE; versions.len() + 1];
    for at in (0..versions.len()).rev() {
        let writer = versions[at].writer;
        next[at] = if counts(writer) { writer } else { next[at + 1] };
    }
    for version in versions.iter().filter(|version| counts(version.writer)) {
        if last != NONE {
            let kind = isolation::overwrites(history, last, version.writer);
            graph.edge(last, kind, version.writer);
        }
        last = version.writer;
    }

    let mut of_last = Vec::new();
    for read in index.reads.of(key).iter().filter(|read| happened[read.transaction as usize]) {
        let version = index.version(history, key, read);
        let writer = match version {
            Some(NOTHING_READ) => NONE,
            Some(version) => versions[version as usize].writer,
            None => index.last_append(history, key, read).map_or(NONE, |a| a.transaction),
        };
        if counts(writer) {
            graph.edge(writer, Dependency::Wr, read.transaction);
        }
        let Some(version) = version else { continue };
        let after = if version == NOTHING_READ { 0 } else { version as usize + 1 };
        match next[after] {
            NONE => of_last.push(read.transaction),
            writer => graph.edge(read.transaction, Dependency::Rw, writer),
        }
    }
    let is_unread = |append: &&index::Append| append.place == NONE && counts(append.transaction);
    let mut unread: Vec<u32> =
        index.appends.of(key).iter().filter(is_unread).map(|append| append.transaction).collect();
    for nodes in [&mut unread, &mut of_last] {
        nodes.sort_unstable();
        nodes.dedup();
    }
    for writer in unread.iter().filter(|_| last != NONE) {
        graph.edge(last, isolation::overwrites(history, last, *writer), *writer);
    }
    graph.all_to_all(&of_last, Dependency::Rw, &unread);
}

/// Reports `dirty-update`: a failed transaction left an append, and a later transaction built on
/// it.
fn dirty_updates(history: &Transactions, index: &Index, key: u32, cases: &mut AnomalyCases) {
    // The first failed version after the last successful one. Versions with an unknown outcome are
    // ignored.
    let mut dirty: Option<index::Version> = None;
    for version in index.versions(key).iter().filter(|version| version.writer != NONE) {
        match history.outcome(OperationId(version.writer)) {
            End::Failed if dirty.is_none() => dirty = Some(*version),
            End::Failed | End::Unknown => {}
            End::Ok => {
                let Some(failed) = dirty.take() else { continue };
                let sentence = || {
                    format!(
                        "T{} failed, but its append of {} to {} took effect, and T{} appended {} \
                         after it",
                        failed.writer,
                        history.value_name(Value(failed.value)),
                        key_text(history, Key(key)),
                        version.writer,
                        history.value_name(Value(version.value)),
                    )
                };
                cases.add(Anomaly::DirtyUpdate, sentence, [failed.writer, version.writer]);
            }
        }
    }
}

/// Reports the lists to which an element was appended twice.
fn duplicate_appends(history: &Transactions, index: &Index) -> Vec<String> {
    let mut ambiguous = (0..index.appends.keys()).filter(|key| index.is_ambiguous(*key));
    let Some(key) = ambiguous.next() else { return Vec::new() };
    let mut pairs = index.appends.of(key).windows(2);
    let Some(pair) = pairs.find(|pair| pair[0].value == pair[1].value) else { return Vec::new() };
    let more = match ambiguous.count() {
        0 => String::new(),
        more => format!("; the same applies to {more} more lists"),
    };
    vec![format!(
        "{} was appended to {} by both T{} and T{}, so this list cannot be checked{more}",
        history.value_name(Value(pair[0].value)),
        key_text(history, Key(key)),
        pair[0].transaction,
        pair[1].transaction,
    )]
}

/// Returns the reasons why the reads make the check weak.
fn unread(index: &Index, happened: &[bool]) -> Vec<(String, String)> {
    let appends = index.appends.all().iter().filter(|a| happened[a.transaction as usize]);
    let (unread, all) = appends.fold((0_usize, 0_usize), |(unread, all), append| {
        (unread + usize::from(append.place == NONE), all + 1)
    });
    if unread * 2 <= all {
        return Vec::new();
    }
    let text = format!("{unread} of {all} appends were never read, so their order is unknown");
    vec![(remark::WEAK_BECAUSE.into(), text)]
}
