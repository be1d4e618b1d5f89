//! What a history loses in another format.
//!
//! PROBLEM     A format may have no place for something that decides the verdict.
//! IDEA        Read the converted file again, and compare each operation with its original. So no
//!             list of the limits of each format is needed.
//! RULES       If nothing is lost, the verdict stays: object/tests/conversions.rs. Times do not
//!             count, and neither does the notation of a value.

use std::collections::BTreeSet;

use splitbrain_core::End;

use super::guess::{guess, is_ambiguous};
use super::{Fact, Object};
use crate::format::{EventOrder, Portions, ReadOptions, failure_of};
use crate::record::{Record, independent};
use crate::{FileError, Limits, Records, Value};

/// What the converted file lacks. The records are in the order in which they began. `named` is
/// their object, unless it must be guessed.
pub fn losses(records: &[Record], named: Option<&'static Object>, converted: &[u8]) -> Vec<String> {
    let (named_now, back) = match read(converted) {
        Ok(read) if read.1.len() == records.len() => read,
        Ok(_) => return vec!["whole operations".into()],
        Err(_) if records.is_empty() => return Vec::new(),
        Err(why) => {
            return vec![format!("information needed to parse the output: {why}")];
        }
    };
    let keyed = [independent(records), independent(&back)];
    let mut lost: Vec<(&str, u64)> = Vec::new();
    for (before, after) in records.iter().zip(&back) {
        let [was, is] = [meaning(before, keyed[0]), meaning(after, keyed[1])];
        let code = |it: &Record| (it.end, (it.end == End::Failed).then(|| failure_of(&it.error).0));
        let parts = [
            ("the markers on final operations (:final?)", before.last != after.last),
            ("the node names", before.node != after.node),
            ("the errors of failed operations", code(before) != code(after)),
            ("keys or functions", was[0] != is[0] || before.function != after.function),
            ("request values", was[1] != is[1]),
            ("response values", was[2] != is[2]),
        ];
        for (what, is_lost) in parts {
            if is_lost && !lost.iter().any(|(known, _)| *known == what) {
                lost.push((what, before.invoked.line));
            }
        }
    }
    let mut lost: Vec<String> =
        lost.iter().map(|(what, line)| format!("{what}, first on line {line}")).collect();
    if has_twins(records) && !has_twins(&back) {
        lost.push("the difference between a keyword and a string with the same name".into());
    }
    lost.extend(lost_object([(named, records), (named_now, &back)]));
    lost
}

fn read(file: &[u8]) -> Result<(Option<&'static Object>, Vec<Record>), FileError> {
    let portions = Portions::open(file, Limits { file_bytes: u64::MAX, ..Limits::default() })?;
    let object = portions.workload().and_then(Object::named);
    let records = Records::of(portions).with(ReadOptions::default().order(EventOrder::Lines));
    let mut records: Vec<Record> = records.collect::<Result<_, _>>()?;
    records.sort_by_cached_key(|record| record.invoked.order);
    Ok((object, records))
}

/// Says it if the converted file is judged as another object.
fn lost_object(both: [(Option<&'static Object>, &[Record]); 2]) -> Option<String> {
    let [was, is] = both.map(|(named, records)| {
        let object = named.or_else(|| guess(records).ok())?;
        let is_register = object.is(Fact::Register);
        let is_open = named.is_none() && is_ambiguous(object);
        Some((if is_register { "cas-register" } else { object.name }, is_open))
    });
    match was.filter(|_| was != is)? {
        (name, true) => {
            Some(format!("the original data type, so the output can only be checked as {name}"))
        }
        (name, false) => Some(format!("the data type: check it with -m {name}")),
    }
}

/// The key, the request and the answer. What one of the two only repeats is nil.
fn meaning(record: &Record, keyed: bool) -> [Value; 3] {
    let (key, asked, answered) = record.key_and_values(keyed);
    let [key, asked, answered] = [key.unwrap_or(&Value::Nil), asked, answered].map(plain);
    let is_read = matches!(&*record.function, "read" | "get" | "dequeue" | "pop" | "echo");
    let has_both = matches!(&*record.function, "incr" | "decr" | "get-and-add" | "add-and-get");
    match (
        asked == answered && !(has_both && record.end == End::Ok),
        is_read && record.end == End::Ok,
    ) {
        (true, true) => [key, Value::Nil, answered],
        (true, false) => [key, asked, Value::Nil],
        (false, _) => [key, asked, answered],
    }
}

/// A value without its notation: names are texts, and sets are sorted lists.
fn plain(value: &Value) -> Value {
    match value {
        Value::Keyword(name) | Value::Symbol(name) => Value::Text(name.clone()),
        Value::List(items) => Value::List(items.iter().map(plain).collect()),
        Value::Set(_) => {
            let sorted = value.clone().canonical();
            Value::List(sorted.items().unwrap_or_default().iter().map(plain).collect())
        }
        Value::Map(entries) => match ["from", "to", "amount"].map(|name| value.field(name)) {
            [Some(from), Some(to), Some(amount)] => Value::from([from, to, amount].map(plain)),
            _ => {
                let name = |key: &Value| key.name().map_or_else(|| key.to_string(), String::from);
                let entry = |(key, value): &(Value, Value)| (Value::text(&name(key)), plain(value));
                Value::Map(entries.iter().map(entry).collect())
            }
        },
        other => other.clone(),
    }
}

/// Whether two values differ only in their notation, such as `:x` and `"x"`.
fn has_twins(records: &[Record]) -> bool {
    fn collect<'a>(value: &'a Value, names: &mut BTreeSet<&'a Value>) {
        match value {
            Value::Text(_) | Value::Keyword(_) | Value::Symbol(_) => drop(names.insert(value)),
            Value::List(items) | Value::Set(items) => {
                items.iter().for_each(|it| collect(it, names));
            }
            Value::Map(entries) => entries.iter().for_each(|(_, it)| collect(it, names)),
            _ => (),
        }
    }
    let mut names = BTreeSet::new();
    for record in records {
        for value in record.key.iter().chain([&record.asked, &record.answered]) {
            collect(value, &mut names);
        }
    }
    names.iter().filter_map(|value| value.name()).collect::<BTreeSet<_>>().len() < names.len()
}
