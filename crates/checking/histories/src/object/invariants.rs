//! Histories that must satisfy a single rule, as in Jepsen's tests of databases: a bank, long
//! forks, and rows in the wrong order.
//!
//! A read of a bank returns a map of accounts and balances, or a list of balances. `--initial` sets
//! the total amount: either a number, or such a map. If clients read one balance at a time, the
//! history is judged as splitbrain's workload `bank`, in which no balance may be negative.

use std::collections::{BTreeMap, BTreeSet};

use splitbrain_core::{End, Verdict, workload};

use super::names::{Call, asked_and_answered};
use super::recorded::each_key;
use super::{Question, typed};
use crate::bank::{self, Balances, Bank};
use crate::causal_reverse::{self, Row, Rows};
use crate::long_fork::{self, Sighting, Sightings};
use crate::record::Record;
use crate::table::Numbers;
use crate::{FileError, Value};

type Judged = Result<Verdict, FileError>;

/// The assumption that a balance may be negative.
pub(super) const NEGATIVE_BALANCES: &str = "negative-balances";

/// Judges accounts between which money is transferred.
pub(super) fn bank(question: &Question<'_>) -> Judged {
    if question.records.iter().any(|record| &*record.function == "balance") {
        return typed::judge::<workload::bank::Bank>(question);
    }
    let mut names = Numbers::default();
    let mut bank = Bank::default();
    match question.initial {
        Value::Nil => (),
        Value::Int(total) => bank.total = Some(i128::from(*total)),
        value => {
            let refuse = |why| FileError { line: 0, column: None, why };
            let balances = balances(&mut names, value).map_err(refuse)?;
            bank.total = Some(balances.values().flatten().map(|it| i128::from(*it)).sum());
        }
    }
    for (operation, record) in question.records.iter().enumerate() {
        match &*record.function {
            "read" if record.end == End::Ok => {
                let of = balances(&mut names, &record.answered).map_err(refused(record))?;
                bank.reads.push(Balances { operation, of });
            }
            "transfer" | "read" => (),
            _ => return unknown(record, "transfer, and read or balance"),
        }
    }
    bank.accounts = names.values().iter().map(Value::to_string).collect();
    let what = |operation: usize| words(&question.records[operation]);
    if question.assumptions.iter().any(|it| it == NEGATIVE_BALANCES) {
        return Ok(bank::judge_with_credit(&bank, &what));
    }
    let mut verdict = bank::judge(&bank, &what);
    let overdrawn = verdict.findings.iter_mut().find(|finding| finding.id == "BANK-OVERDRAWN");
    if let Some(finding) = overdrawn {
        let hint = format!("; if balances may be negative, pass --assume {NEGATIVE_BALANCES}");
        finding.sentence.push_str(&hint);
    }
    Ok(verdict)
}

/// Returns the balances in the result of a read.
fn balances(
    names: &mut Numbers<Value>,
    value: &Value,
) -> Result<BTreeMap<u32, Option<i64>>, String> {
    let wrong = || format!("a bank read must return a map of accounts to balances, not {value}");
    let balance = |value: &Value| match value {
        Value::Nil => Some(None),
        value => value.int().map(Some),
    };
    let entries: Vec<(Value, &Value)> = match value {
        Value::Map(entries) => entries.iter().map(|(key, value)| (key.clone(), value)).collect(),
        Value::List(items) => (0..).map(Value::Int).zip(items).collect(),
        _ => return Err(wrong()),
    };
    let entry = |(key, value): (Value, &Value)| Some((names.number(&key), balance(value)?));
    entries.into_iter().map(entry).collect::<Option<_>>().ok_or_else(wrong)
}

/// Judges keys that are written once, and reads of several of them.
pub(super) fn long_fork(question: &Question<'_>) -> Judged {
    let mut names = Numbers::default();
    let mut writes: BTreeMap<u32, usize> = BTreeMap::new();
    let mut sightings = Sightings::default();
    for (operation, record) in question.records.iter().enumerate() {
        // Some tools do not repeat the write in its response. The write still counts as
        // acknowledged.
        let is_answer = record.end == End::Ok && !record.answered.is_nil();
        let done = if is_answer { &record.answered } else { &record.asked };
        let wrong = |value: &Value| {
            let why = format!(
                "a transaction must be a list of [:w key value] and [:r key value], not {value}"
            );
            refused(record)(why)
        };
        let mut of = BTreeMap::new();
        for op in done.list().ok_or_else(|| wrong(done))? {
            let (what, key, value) = match op.list() {
                Some([what, key, value]) => (what.name(), key, value),
                Some([what, key]) => (what.name(), key, &Value::Nil),
                _ => return Err(wrong(op)),
            };
            let key = names.number(key);
            match what {
                Some("w" | "write") if record.end == End::Failed => (),
                Some("w" | "write") => *writes.entry(key).or_default() += 1,
                Some("r" | "read") => _ = of.insert(key, !value.is_nil()),
                _ => return Err(wrong(op)),
            }
        }
        if is_answer && !of.is_empty() {
            sightings.reads.push(Sighting { operation, of });
        }
    }
    sightings.keys = names.values().iter().map(Value::to_string).collect();
    let twice = writes.into_iter().filter(|(_, times)| *times > 1);
    sightings.written_twice = twice.map(|(key, _)| key).collect();
    Ok(long_fork::judge(sightings, &|operation| words(&question.records[operation])))
}

/// Judges writes of rows, and reads of all rows.
pub(super) fn comments(question: &Question<'_>) -> Judged {
    each_key(question, |part| {
        let mut names = Numbers::default();
        let mut rows = Rows::default();
        for (operation, record, call) in part.operations() {
            match (call.function, call.end) {
                ("write" | "insert", End::Failed) | ("read", End::Failed | End::Unknown) => (),
                ("write" | "insert", end) => {
                    let end = (end == End::Ok).then_some(record.completed).flatten();
                    rows.writes.push(Row {
                        operation,
                        row: names.number(call.asked),
                        invoked: record.invoked.order,
                        acknowledged: end.map(|moment| moment.order),
                    });
                }
                ("read", End::Ok) => {
                    let shown = match call.answered {
                        Value::Nil => &[][..],
                        answered => answered.items().ok_or_else(|| {
                            let why =
                                format!("a read must return a list or set of rows, not {answered}");
                            refused(record)(why)
                        })?,
                    };
                    let shown: BTreeSet<u32> = shown.iter().map(|row| names.number(row)).collect();
                    rows.reads.push((operation, shown));
                }
                _ => return unknown(record, "write and read"),
            }
        }
        rows.names = names.values().iter().map(Value::to_string).collect();
        Ok(causal_reverse::judge(&rows, &|operation| words(&question.records[operation])))
    })
}

/// `c1's read`, `c2's write 7`.
fn words(record: &Record) -> String {
    format!("{}'s {}", record.process, asked_and_answered(record).0)
}

fn refused(record: &Record) -> impl FnOnce(String) -> FileError {
    let line = record.invoked.line;
    move |why| FileError { line, column: None, why }
}

fn unknown(record: &Record, has: &str) -> Judged {
    Call::new(record, false).1.unknown(has).map_err(refused(record))
}
