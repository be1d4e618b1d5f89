//! Reads the requests and answers in the reports of etcd's robustness tests.
//!
//! The reports have Go's structs with all their fields. Only those that are set remain, under short
//! names: docs/internals/formats/histories.md lists them.

use splitbrain_core::End;

use super::events::short;
use super::fields::is_zero;
use crate::Value;
use crate::record::Record;

/// Whether this is a request to etcd.
pub(super) fn is_request(input: &Value) -> bool {
    ["Type", "Txn", "LeaseGrant"].iter().all(|name| input.field(name).is_some())
}

/// Sets the function, the values and the outcome of the record.
pub(super) fn read(input: &Value, output: &Value, record: &mut Record) -> Result<(), String> {
    let (txn, done) = (part(input, "Txn"), part(output, "Txn"));
    let operations = |name| each(part(txn, name), operation);
    let (function, asked) = match part(input, "Type").name() {
        Some("range") => ("range", range(part(input, "Range"))?),
        Some("txn") if txn.field("OperationsOnSuccess").is_some() => {
            let conditions = each(part(txn, "Conditions"), condition)?;
            let (then, other) =
                (operations("OperationsOnSuccess")?, operations("OperationsOnFailure")?);
            ("commit", map([("if", conditions), ("then", then), ("else", other)]))
        }
        Some("leaseGrant") => ("grant", copy(part(input, "LeaseGrant"), "LeaseID")),
        Some("leaseRevoke") => ("revoke", copy(part(input, "LeaseRevoke"), "LeaseID")),
        Some("compact") => ("compact", copy(part(input, "Compact"), "Revision")),
        Some("defragment") => ("defragment", Value::Nil),
        _ => return Err(format!("unrecognized etcd request: {}", short(input))),
    };
    (record.function, record.asked) = (function.into(), asked);
    let is_set = |name: &str| !is_zero(part(output, name));
    if output.is_nil() || ["Error", "Persisted", "PartialResponse"].into_iter().any(is_set) {
        (record.end, record.error) = (End::Unknown, copy(output, "Error"));
    } else if is_set("ClientError") {
        (record.end, record.error) = (End::Failed, copy(output, "ClientError"));
    } else if record.end == End::Ok {
        let results = match function {
            "range" => Value::from([result(part(output, "Range"))?]),
            _ => each(part(done, "Results"), result)?,
        };
        let (revision, failed) = (copy(output, "Revision"), copy(done, "Failure"));
        record.answered = map([("revision", revision), ("failed", failed), ("results", results)]);
    }
    Ok(())
}

fn range(range: &Value) -> Result<Value, String> {
    let key = range.field("Start").ok_or("an etcd range has no \"Start\"")?;
    Ok(map([
        ("get", key.clone()),
        ("end", copy(range, "End")),
        ("limit", copy(range, "Limit")),
        ("revision", copy(range, "Revision")),
        ("keys-only", copy(range, "KeysOnly")),
    ]))
}

fn condition(condition: &Value) -> Result<Value, String> {
    let key = condition.field("Key").ok_or("an etcd condition has no \"Key\"")?;
    let revision = ("revision", copy(condition, "ExpectedRevision"));
    Ok(map([("key", key.clone()), revision, ("version", copy(condition, "ExpectedVersion"))]))
}

fn operation(operation: &Value) -> Result<Value, String> {
    // Older reports have the fields of all kinds side by side.
    let of = |kind| operation.field(kind).unwrap_or(operation);
    match part(operation, "Type").name() {
        Some("range-operation") => range(of("Range")),
        Some("delete-operation") => Ok(map([("delete", copy(of("Delete"), "Key"))])),
        Some("put-operation") => {
            let (put, key) = (of("Put"), copy(of("Put"), "Key"));
            Ok(map([("put", key), ("value", value(put)), ("lease", copy(put, "LeaseID"))]))
        }
        _ => Err(format!("unrecognized etcd operation: {}", short(operation))),
    }
}

fn result(result: &Value) -> Result<Value, String> {
    let pair = |pair: &Value| {
        let key = pair.field("Key").ok_or("an etcd result has no \"Key\"")?;
        let pair = [key.clone(), value(pair), copy(pair, "ModRevision")].into_iter();
        Ok(Value::List(pair.collect()))
    };
    let with_version = |it: &Value| {
        let mut pair: Result<Value, String> = pair(it);
        if let (Ok(Value::List(pair)), Value::Int(1..)) = (&mut pair, part(it, "Version")) {
            pair.push(copy(it, "Version"));
        }
        pair
    };
    let pairs = each(part(result, "KVs"), with_version)?;
    Ok(map([
        ("kvs", pairs),
        ("count", copy(result, "Count")),
        ("deleted", copy(result, "Deleted")),
    ]))
}

/// A text, or the hash that stands for a long one. The empty text is nil.
fn value(of: &Value) -> Value {
    let both = ["Value", "Hash"].map(|name| copy(part(of, "Value"), name));
    both.into_iter().find(|value| !is_zero(value)).unwrap_or_default()
}

fn part<'a>(of: &'a Value, name: &str) -> &'a Value {
    of.field(name).unwrap_or(&Value::Nil)
}

fn copy(of: &Value, name: &str) -> Value {
    part(of, name).clone()
}

/// The converted items of a list, or nil if there are none.
fn each(list: &Value, item: impl Fn(&Value) -> Result<Value, String>) -> Result<Value, String> {
    let items = list.list().filter(|items| !items.is_empty());
    items
        .map_or(Ok(Value::Nil), |it| it.iter().map(item).collect::<Result<_, _>>().map(Value::List))
}

/// A map with those of the fields that are set.
fn map<const N: usize>(fields: [(&str, Value); N]) -> Value {
    let set = fields.into_iter().filter(|(_, value)| !is_zero(value));
    Value::Map(set.map(|(name, value)| (Value::keyword(name), value)).collect())
}
