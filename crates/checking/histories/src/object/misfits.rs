//! Histories whose values have another form than their object expects.
//!
//! PROBLEM     A judge takes each value as it stands. If a file means something else by it, the
//!             verdict is about another history.
//! RULES       An answer for another key is an error. If the reads of registers do not look like
//!             their writes, a finding proves nothing, and the verdict is unknown.

use std::collections::BTreeSet;
use std::mem::{Discriminant, discriminant};

use splitbrain_core::{End, Verdict, remark};

use super::Question;
use crate::record::{Record, independent};
use crate::{FileError, Value};

/// Checks that each answer has the key of its request.
pub(super) fn check_keys(records: &[Record]) -> Result<(), FileError> {
    let other = |record: &Record| match (record.asked.list()?, record.answered.list()?) {
        ([key, _], [other, _]) if record.end == End::Ok && record.key.is_none() && key != other => {
            let why = format!("the request has key {key}, but its response has {other}");
            let line = record.completed.unwrap_or(record.invoked).line;
            let is_other = key.clone().canonical() != other.clone().canonical();
            is_other.then_some(FileError { line, column: None, why })
        }
        _ => None,
    };
    if independent(records) { records.iter().find_map(other).map_or(Ok(()), Err) } else { Ok(()) }
}

/// The reason to think that the reads of registers have a form of their own, if there is one.
pub(super) fn other_form(question: &Question<'_>) -> Option<String> {
    let keyed = independent(question.records);
    let (mut written, mut found): (Vec<Discriminant<Value>>, Vec<(&Value, u64)>) = (vec![], vec![]);
    for record in question.records {
        let ((_, asked, answered), line) = (record.key_and_values(keyed), record.invoked.line);
        let value = match (&*record.function, asked) {
            ("read" | "get", _) if record.end != End::Ok || answered.is_nil() => continue,
            ("read" | "get", Value::List(_) | Value::Map(_)) if asked != answered => {
                return Some(format!(
                    "the read request on line {line} already has a value ({asked}), so this may \
                     not be a register history"
                ));
            }
            ("read" | "get", _) => {
                found.push((answered, line));
                continue;
            }
            ("cas", asked) => asked.list().and_then(<[Value]>::last).unwrap_or(asked),
            (_, asked) => asked,
        };
        if !written.contains(&form(value)) {
            written.push(form(value));
        }
    }
    let fits = |value: &Value| written.contains(&form(value)) || value == question.initial;
    let (value, line) = found.first().filter(|_| !written.is_empty())?;
    (!found.iter().any(|(value, _)| fits(value))).then(|| {
        format!(
            "reads and writes use different value formats; the read on line {line} returns \
             {value}. A read must return only the value, without a version or a key"
        )
    })
}

/// The reason to think that fields were taken for the wrong thing: a store that works at all does
/// not invent most of the values that it returns.
pub fn mostly_phantoms(records: &[Record], initial: &Value) -> Option<String> {
    /// Fewer may well be errors of the store.
    const MANY: usize = 10;
    let (mut written, mut found) = (BTreeSet::new(), Vec::new());
    for Record { function, key, asked, answered, .. } in records {
        match &**function {
            "read" | "get" => found.extend((!answered.is_nil()).then_some((key, answered))),
            "write" | "put" | "delete" => _ = written.insert((key, asked)),
            "cas" => written.extend(asked.list()?.last().map(|to| (key, to))),
            _ => return None,
        }
    }
    found.retain(|(_, value)| {
        *value != initial
            && value.name() != Some("")
            && value.int() != Some(0)
            && value.items().is_none()
    });
    let phantoms = found.iter().filter(|read| !written.contains(read)).count();
    (phantoms >= MANY && phantoms * 2 > found.len()).then(|| {
        format!(
            "{phantoms} of {} reads return a value that was never written to their key. Check \
             that the fields are mapped correctly and that the store started empty",
            found.len()
        )
    })
}

/// Whether a value is a list, a set, a map, or a single value.
const fn form(value: &Value) -> Discriminant<Value> {
    let is_single = !matches!(value, Value::List(_) | Value::Set(_) | Value::Map(_));
    discriminant(if is_single { &Value::Nil } else { value })
}

/// Turns an invalid verdict into an unknown one, because its findings may have this other cause.
pub fn doubt(verdict: &mut Verdict, why: &str) {
    if let Some(finding) = std::mem::take(&mut verdict.findings).first() {
        verdict.undecided.push(why.into());
        let found = format!("{}  {}", finding.id, finding.sentence);
        verdict.remarks.push((remark::OTHERWISE.into(), found));
    }
}
