//! Tells from the records of a file whether writes were lost, executed twice, or read too late.

use splitbrain_core::symptom::{Outage, Step, Symptom};
use splitbrain_core::workload::Access;
use splitbrain_core::{End, Finding, NodeId};

use super::names::{Call, Names};
use super::{Fact, Object};
use crate::Value;
use crate::format::Nemesis;
use crate::record::{Record, independent};

/// The symptom behind a finding. The lines of the file are the clock of the faults.
pub fn symptom(
    object: &Object,
    records: &[Record],
    nemesis: &[Nemesis],
    finding: &Finding,
) -> Option<Symptom> {
    let is_plain = |it: &Record| {
        matches!(&*it.function, "read" | "write" | "cas" | "txn" | "get" | "put" | "add")
    };
    let has_values =
        [Fact::Initial, Fact::Register, Fact::Lists, Fact::Writes].map(|it| object.is(it));
    if !has_values.contains(&true) && object.name != "set-full" || !records.iter().all(is_plain) {
        return None;
    }
    let (keyed, mut names, mut nodes) = (independent(records), Names::default(), Names::default());
    let mut step = |record: &Record| {
        let end = record.completed.unwrap_or(record.invoked);
        let node = nodes.value(&record.node.as_deref().map_or(Value::Nil, Value::text));
        Step {
            accesses: accesses(object, Call::new(record, keyed).1, &mut names),
            node: NodeId(node.try_into().unwrap_or_default()),
            order: record.invoked.order..=end.order,
            times: record.invoked.line..=end.line,
            is_answered: record.end == End::Ok,
            is_last: record.last,
        }
    };
    let steps: Vec<Step> = records.iter().map(&mut step).collect();
    let is_end =
        |it: &Nemesis| ["stop", "heal", "resume"].iter().any(|word| it.function.contains(word));
    let (mut outages, mut end) = (Vec::new(), u64::MAX);
    for event in nemesis.iter().rev() {
        if is_end(event) {
            end = event.line;
        } else {
            let words = format!("the fault {} in line {}", event.function, event.line);
            outages.push(Outage { words, crashed: None, times: event.line..=end });
        }
    }
    Symptom::among(&steps, &outages, finding)
}

fn accesses(object: &Object, call: Call<'_>, names: &mut Names) -> Vec<(u64, Access)> {
    let has_elements = object.is(Fact::Lists) || object.is(Fact::OnlyGrows);
    let mut access = |function: &str, key: &Value, value: &Value| {
        let key = names.key(key);
        let mut name = |value: &Value| names.value(value);
        let access = match function {
            _ if call.end == End::Failed => return None,
            "r" | "read" if has_elements => {
                Access::Lists(value.items().unwrap_or_default().iter().map(name).collect())
            }
            "r" | "read" | "get" => Access::Finds((!value.is_nil()).then(|| name(value))),
            "w" | "write" | "put" => Access::Puts(name(value)),
            "cas" => Access::Puts(name(value.list()?.last()?)),
            "append" => Access::Appends(name(value)),
            "add" => Access::Adds(name(value)),
            _ => return None,
        };
        Some((key, access))
    };
    let is_read = matches!(call.function, "read" | "get" | "txn") && call.end == End::Ok;
    let value = if is_read { call.answered } else { call.asked };
    if call.function != "txn" {
        return access(call.function, call.key.unwrap_or(&Value::Nil), value).into_iter().collect();
    }
    let of = |op: &Value| match op.list()? {
        [what, key, value] => access(what.name()?, key, value),
        _ => None,
    };
    value.list().unwrap_or_default().iter().filter_map(of).collect()
}
