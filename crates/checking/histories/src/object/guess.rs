//! Finds out which object a history is about, if the user does not say.
//!
//! PROBLEM     `:f :read` may be a request to a register, a set, a table or a bank. With the wrong
//!             object, a correct history looks invalid.
//! IDEA        Functions and values distinguish most objects. If two objects remain, the history is
//!             judged as the stricter one first. If it is invalid, it is judged as the other one,
//!             too.
//! RULES       A history that is invalid as both objects is invalid. If it is invalid only as the
//!             stricter one, the verdict is unknown, and the user must name the object.

use std::collections::{BTreeMap, BTreeSet};

use splitbrain_core::{End, Validity, Verdict};

use super::either::either;
use super::{Fact, Object, Question, transactions};
use crate::record::{Record, independent};
use crate::{FileError, Value};

const KEY_VALUE: &[&str] =
    &["get", "read", "put", "write", "append", "delete", "cas", "incr", "decr", "get-and-add"];

/// The less strict object whose histories look the same, if there is one.
fn alike(object: &Object) -> Option<&'static str> {
    object
        .facts
        .iter()
        .find_map(|fact| if let Fact::Like(other) = fact { Some(*other) } else { None })
}

/// Whether the histories of another object look the same.
pub(super) fn is_ambiguous(object: &Object) -> bool {
    object.is(Fact::Writes) || alike(object).is_some()
}

/// Judges a history whose object was guessed.
///
/// # Errors
/// If the object does not understand an operation. The error names its line.
pub fn judge_guessed(object: &Object, question: &Question<'_>) -> Result<Verdict, FileError> {
    if object.is(Fact::Writes) {
        return transactions::writes_or_long_fork(question);
    }
    let verdict = object.judge(question)?;
    let Some(other) = alike(object).filter(|_| verdict.validity() == Validity::Invalid) else {
        return Ok(verdict);
    };
    let also = Object::named(other).map(|other| other.judge(question)).transpose()?;
    if also.is_none_or(|also| also.validity() == Validity::Invalid) {
        return Ok(verdict);
    }
    Ok(either(object.name, other))
}

/// Returns the object that has the functions and values of the history.
///
/// # Errors
/// If there is no such object. The message lists the functions of the history.
pub fn guess(records: &[Record]) -> Result<&'static Object, String> {
    let functions = functions_of(records);
    if functions.is_empty() {
        return Err("the history has no client operations".into());
    }
    let is = |names: &[&str]| functions.iter().all(|function| names.contains(function));
    // The reads of a bank, of a table and of a register look the same.
    if functions.len() == 1 && functions.contains("read") {
        return Err("the data type cannot be inferred because the history has only reads".into());
    }
    let name = if is(&["read", "write"]) {
        reads_and_writes(records)?
    } else if is(&["read", "write", "cas"]) {
        "cas-register"
    } else if is(&["get", "put", "append", "delete", "cas"]) {
        "key-value"
    } else if is(&["acquire", "release"]) {
        if tokens(records) { "lock" } else { "mutex" }
    } else if is(&["enqueue", "dequeue"]) {
        "queue"
    } else if is(&["enqueue", "dequeue", "drain"]) {
        "total-queue"
    } else if is(&["push", "pop"]) {
        "stack"
    } else if is(&["add", "read"]) {
        sets_and_counters(records)?
    } else if is(&["add", "remove", "contains", "read"]) {
        "set"
    } else if is(&["append", "read"]) {
        "log"
    } else if is(&["add", "add-and-get", "read"]) {
        "counter"
    } else if is(&["versioned-get", "versioned-put"]) {
        "versioned-kv"
    } else if is(KEY_VALUE) {
        "key-value"
    } else if is(&["transfer", "read"]) || is(&["transfer", "balance"]) {
        "bank"
    } else if is(&["range", "commit", "grant", "revoke", "compact", "defragment"]) {
        "etcd"
    } else if is(&["generate"]) {
        "unique-ids"
    } else if is(&["echo"]) {
        "echo"
    } else if ["poll", "send", "assign", "subscribe"].iter().any(|it| functions.contains(it)) {
        "kafka"
    } else if is(&["broadcast", "read", "topology"]) {
        "broadcast"
    } else if functions.contains("txn") && functions.len() == 1 {
        of_transactions(records)
    } else {
        let all: Vec<&str> = functions.into_iter().take(8).collect();
        return Err(format!("no data type supports the functions {}", all.join(", ")));
    };
    Object::named(name).ok_or_else(|| format!("no checker for {name} yet"))
}

fn functions_of(records: &[Record]) -> BTreeSet<&str> {
    let mut functions = BTreeSet::new();
    for record in records {
        // There are only a few functions. This check is much faster than collecting and sorting all
        // of them.
        if !functions.contains(&*record.function) {
            functions.insert(&*record.function);
        }
    }
    functions
}

/// Whether the response to an acquire contains a token.
fn tokens(records: &[Record]) -> bool {
    records.iter().any(|record| {
        &*record.function == "acquire" && matches!(record.answered, Value::Int(_) | Value::Map(_))
    })
}

/// Whether operations of this function returned lists or sets, and whether they returned other
/// values than nil.
fn answers(records: &[Record], function: &str) -> (bool, bool) {
    let keyed = independent(records);
    let of = records.iter().filter(|it| &*it.function == function && it.end == End::Ok);
    let answers = of.map(|record| record.key_and_values(keyed).2);
    answers.fold((false, false), |(lists, others), answered| match answered {
        Value::Nil => (lists, others),
        answered if answered.items().is_some() => (true, others),
        _ => (lists, true),
    })
}

/// Distinguishes objects with adds and reads: if a read shows a number, the object is a counter.
/// Histories of Maelstrom's counters have reads that are marked as last ones. Only these reads must
/// be correct.
fn sets_and_counters(records: &[Record]) -> Result<&'static str, String> {
    let keyed = independent(records);
    let is_less = |record: &Record| record.key_and_values(keyed).1.int().is_some_and(|it| it < 0);
    let shows_nil = |record: &Record| {
        let shown = record.key_and_values(keyed).2.items();
        &*record.function == "read" && shown.is_some_and(|shown| shown.iter().any(Value::is_nil))
    };
    if records.iter().any(shows_nil) {
        return Err("a read result includes nil, which is not a valid set element".into());
    }
    let mut reads = records.iter().filter(|record| &*record.function == "read").peekable();
    if reads.peek().is_some() && reads.all(|read| read.end != End::Ok) {
        return Err("no read completed, so the data type could be a set or a counter".into());
    }
    Ok(match answers(records, "read") {
        (_, false) => "set-full",
        _ if !records.iter().any(|record| record.last) => "counter",
        _ if records.iter().any(is_less) => "pn-counter",
        _ => "g-counter",
    })
}

/// Distinguishes objects with writes and reads: registers; tables whose reads show all rows; and
/// keys that are written once and read together.
fn reads_and_writes(records: &[Record]) -> Result<&'static str, String> {
    let keyed = independent(records);
    let asked = |function: &'static str| {
        let of = records.iter().filter(move |record| &*record.function == function);
        of.map(move |record| record.key_and_values(keyed).1)
    };
    let is_op = |op: &Value| {
        let name = op.list().and_then(|op| op.first()).and_then(Value::name);
        matches!(name, Some("r" | "w" | "read" | "write"))
    };
    let are_ops = |value: &Value| value.list().is_some_and(|ops| ops.first().is_some_and(is_op));
    if records.iter().all(|record| are_ops(&record.asked)) {
        let mut keys: BTreeMap<&Value, u32> = BTreeMap::new();
        for op in
            records.iter().filter(|it| &*it.function == "write").flat_map(|it| it.asked.list())
        {
            let key = op.first().and_then(|op| op.list()?.get(1)).filter(|_| op.len() == 1);
            *keys.entry(key.unwrap_or(&Value::Nil)).or_default() += 1;
        }
        return if keys.iter().all(|(key, times)| !key.is_nil() && *times == 1) {
            Ok("long-fork")
        } else {
            Err("the history has transactions that are labelled as plain reads and writes".into())
        };
    }
    let writes_lists = asked("write").any(|value| value.items().is_some());
    let reads = records.iter().filter(|it| &*it.function == "read" && it.end == End::Ok);
    let is_pair = |read: &Record| match read.key_and_values(keyed).2 {
        Value::Nil => true,
        answered => answered.list().is_some_and(|items| items.len() == 2),
    };
    Ok(match answers(records, "read") {
        (true, false) if !writes_lists && reads.clone().all(is_pair) && !shows_rows(records) => {
            return Err("each read returns a pair, which may be a value with its version".into());
        }
        (true, false) if !writes_lists => "comments",
        (true, true) if !writes_lists => {
            let why =
                "reads return both lists and single values, but writes only use single values";
            return Err(why.into());
        }
        _ => "register",
    })
}

/// Whether the reads show nothing but written values, each at most once.
fn shows_rows(records: &[Record]) -> bool {
    let keyed = independent(records);
    let of = |function| records.iter().filter(move |record| &*record.function == function);
    let written: BTreeSet<&Value> = of("write").map(|it| it.key_and_values(keyed).1).collect();
    let mut shown = of("read").filter_map(|read| read.key_and_values(keyed).2.list());
    shown.all(|rows| rows.first() != rows.last() && rows.iter().all(|row| written.contains(row)))
}

/// Returns the kind of transactions, according to their micro-ops.
fn of_transactions(records: &[Record]) -> &'static str {
    let values = records.iter().flat_map(|record| [&record.asked, &record.answered]);
    for op in values.filter_map(Value::list).flatten().filter_map(Value::list) {
        match (op.first().and_then(Value::name), op.get(2)) {
            (Some("append"), _) | (Some("r"), Some(Value::List(_))) => return "list-append",
            (Some("r"), None | Some(Value::Nil)) => (),
            (Some("w" | "r"), _) => return "rw-register",
            (Some("read" | "write"), _) => return "multi-register",
            (Some("send" | "poll"), _) => return "kafka",
            _ => (),
        }
    }
    "list-append"
}
