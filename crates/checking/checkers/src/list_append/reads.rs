//! Reads of lists that show wrong elements, or elements in a wrong order.

use std::collections::BTreeSet;
use std::iter::once_with;

use splitbrain_core::{End, OperationId};

use crate::anomaly::Anomaly;
use crate::isolation::{AnomalyCases, key_text};
use crate::transaction::{Key, Transactions, Value};

use super::index::{Index, NONE, Read, Shown};

/// Reports `G1a`, `garbage-read` and `duplicate-elements`: elements that should not be there.
pub(super) fn shown(history: &Transactions, index: &Index, key: u32, cases: &mut AnomalyCases) {
    let mut strange = BTreeSet::new();
    let name = key_text(history, Key(key));
    for shown in index.shown(key) {
        let list = history.list(shown.list, shown.length);
        for (at, value) in list.iter().enumerate() {
            let append = index.append(key, value.0);
            let failed = append
                .filter(|append| history.outcome(OperationId(append.transaction)) == End::Failed);
            if (append.is_some() && failed.is_none()) || !strange.insert(value.0) {
                continue;
            }
            let element = history.value_name(*value);
            let who = || transaction(reader(history, index, key, shown, at));
            match failed {
                Some(failed) => {
                    let writer = failed.transaction;
                    let sentence = || {
                        format!(
                            "T{}'s read of {name} shows {element}, which T{writer} appended, but \
                             T{writer} aborted",
                            who()
                        )
                    };
                    cases.add(Anomaly::G1a, sentence, once_with(who).chain([writer]));
                }
                None => {
                    let sentence = || {
                        format!(
                            "T{}'s read of {name} shows {element}, which nobody appended",
                            who()
                        )
                    };
                    cases.add(Anomaly::GarbageRead, sentence, once_with(who));
                }
            }
        }
        repeats(history, index, key, shown, cases);
    }
}

/// Reports `duplicate-elements` in one list.
fn repeats(
    history: &Transactions,
    index: &Index,
    key: u32,
    shown: &Shown,
    cases: &mut AnomalyCases,
) {
    let is_longest = index.shown(key).first().is_some_and(|first| first.list == shown.list);
    if is_longest && !index.has_repeats(key) {
        return;
    }
    let list = history.list(shown.list, shown.length);
    let mut seen = BTreeSet::new();
    let Some(at) = list.iter().position(|value| !seen.insert(*value)) else { return };
    let read = || reader(history, index, key, shown, at);
    let who = || transaction(read());
    let sentence = || {
        format!(
            "T{}'s read of {} shows {} twice: {}",
            who(),
            key_text(history, Key(key)),
            history.value_name(list[at]),
            history.describe_until(list_of(history, read()), at),
        )
    };
    cases.add(Anomaly::DuplicateElements, sentence, once_with(who));
}

/// The first acknowledged read that shows the element at `at` of a list; otherwise the first read
/// that shows it. The read may show only a beginning of the list.
fn reader(
    history: &Transactions,
    index: &Index,
    key: u32,
    shown: &Shown,
    at: usize,
) -> Option<Read> {
    let shows = |read: &&Read| read.list == shown.list && read.length as usize > at;
    let reads = || index.reads.of(key).iter().filter(shows);
    let is_ok = |read: &&Read| history.outcome(OperationId(read.transaction)) == End::Ok;
    reads().find(is_ok).or_else(|| reads().next()).copied()
}

fn transaction(read: Option<Read>) -> u32 {
    read.map_or(NONE, |read| read.transaction)
}

fn list_of(history: &Transactions, read: Option<Read>) -> &[Value] {
    read.map_or(&[], |read| history.list(read.list, read.length))
}

/// Reports `incompatible-order`: reads that contradict each other about the order of the appends;
/// and `G1b`: reads that show a list in the middle of a transaction.
pub(super) fn orders(history: &Transactions, index: &Index, key: u32, cases: &mut AnomalyCases) {
    let name = key_text(history, Key(key));
    if let [longest, others @ ..] = index.shown(key) {
        for shown in others.iter().filter(|shown| shown.common < shown.length) {
            let at = shown.common as usize;
            let one = || reader(history, index, key, shown, at);
            let other = || reader(history, index, key, longest, at);
            let sentence = || {
                let reads = [one(), other()];
                let [mine, theirs] =
                    reads.map(|read| history.describe_around(list_of(history, read), at));
                let [one, other] = reads.map(transaction);
                format!(
                    "T{one} read {name} as {mine}, and T{other} as {theirs}: neither is a prefix \
                     of the other"
                )
            };
            let who = once_with(one).chain(once_with(other)).map(transaction);
            cases.add(Anomaly::IncompatibleOrder, sentence, who);
        }
    }
    for read in index.reads.of(key) {
        let reader = read.transaction;
        if history.outcome(OperationId(reader)) != End::Ok || read.length == 0 {
            continue;
        }
        let Some((value, writer)) = intermediate(history, index, key, read) else { continue };
        if writer == reader {
            continue;
        }
        let sentence = || {
            format!(
                "T{reader}'s read of {name} ends in {}, so it saw only some of T{writer}'s \
                 appends",
                history.value_name(Value(value)),
            )
        };
        cases.add(Anomaly::G1b, sentence, [reader, writer]);
    }
}

/// The last element of a read and its writer, if the writer appended more to the list later.
fn intermediate(
    history: &Transactions,
    index: &Index,
    key: u32,
    read: &Read,
) -> Option<(u32, u32)> {
    if let Some(version) = index.version(history, key, read) {
        let version = index.versions(key).get(version as usize)?;
        return version.is_intermediate.then_some((version.value, version.writer));
    }
    let append = index.last_append(history, key, read)?;
    append.is_intermediate.then_some((append.value, append.transaction))
}
