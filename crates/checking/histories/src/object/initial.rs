//! Registers that seem to have a value before the first write.
//!
//! PROBLEM     Without `--initial`, a register is empty at first. Jepsen's models often begin with
//!             0, and a history does not say so.
//! IDEA        If a read returned a value that nobody had written, and the history is
//!             valid with this value as the initial one, tell the user.
//! RULES       The verdict does not change, because a value without a write may also be the error.

use std::collections::BTreeMap;

use splitbrain_core::{End, Validity, Verdict, remark};

use super::Question;
use crate::record::{Record, independent};
use crate::{FileError, Value};

/// Returns a hint for the user if another initial value makes an invalid history valid.
pub(super) fn hint(
    question: &Question<'_>,
    judge: fn(&Question<'_>) -> Result<Verdict, FileError>,
) -> Option<(String, String)> {
    if !question.initial.is_nil() {
        return None;
    }
    let found = found_first(question.records);
    let first = found.values().next()?;
    let initial = if found.values().all(|value| value == first) {
        first.clone()
    } else {
        Value::Map(found.into_iter().collect())
    };
    let verdict = judge(&Question { initial: &initial, ..*question }).ok()?;
    (verdict.validity() == Validity::Valid).then(|| advice(&initial))
}

/// The hint that registers may begin with this value.
pub(super) fn advice(initial: &Value) -> (String, String) {
    let what = format!(
        "{initial} was read before it was written. If that is the initial value, pass --initial \
         '{initial}', which makes the history valid"
    );
    (remark::HINT.into(), what)
}

/// For each key, returns the first value that was read although nobody had written it.
fn found_first(records: &[Record]) -> BTreeMap<Value, Value> {
    let keyed = independent(records);
    let mut events: Vec<(u32, usize, bool)> = Vec::new();
    // A failed write, or a `cas` that may have failed, does not explain a value.
    let counts = |it: &Record| it.end == End::Ok || it.end == End::Unknown && it.function != "cas";
    for (at, record) in records.iter().enumerate().filter(|(_, record)| counts(record)) {
        events.push((record.invoked.order, at, false));
        let end = record.completed.filter(|_| record.end == End::Ok);
        events.extend(end.map(|end| (end.order, at, true)));
    }
    events.sort_unstable();
    let mut written = std::collections::BTreeSet::new();
    let mut found = BTreeMap::new();
    for (_, at, is_end) in events {
        let (key, asked, answered) = records[at].key_and_values(keyed);
        let key = key.cloned().unwrap_or_default();
        let mut note = |key: &Value, value: &Value, is_write: bool| {
            let place = (key.clone(), value.clone());
            if is_write {
                written.insert(place);
            } else if is_end && !value.is_nil() && !written.contains(&place) {
                found.entry(place.0).or_insert(place.1);
            }
        };
        match (&*records[at].function, asked.list(), is_end) {
            ("write" | "put", _, false) => note(&key, asked, true),
            ("cas", Some([_, to]), false) => note(&key, to, true),
            ("cas", Some([from, _]), true) => note(&key, from, false),
            ("read" | "get", _, true) => note(&key, answered, false),
            ("txn", Some(ops), _) => {
                let ops = if is_end { answered.list().unwrap_or(ops) } else { ops };
                for op in ops {
                    let Some([what, key, value]) = op.list() else { continue };
                    let is_write = matches!(what.name(), Some("w" | "write"));
                    if is_write != is_end {
                        note(key, value, is_write);
                    }
                }
            }
            _ => (),
        }
    }
    found
}
