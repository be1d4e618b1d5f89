//! Histories of transactions on lists and on registers.

use std::collections::{BTreeMap, BTreeSet};
use std::ops::Range;

use splitbrain_core::{End, OperationId, Validity, Verdict};

use super::Question;
use super::contradictions::{describe, has_other_micro_ops};
use super::either::either;
use super::initial::advice;
use super::invariants::NEGATIVE_BALANCES;
use super::names::micro_op;
use crate::anomaly::Anomaly;
use crate::cases::Cases;
use crate::consistency::Model;
use crate::isolation::{Assume, Options};
use crate::record::Record;
use crate::transaction::{Key, MicroOp, Name, Seen, Transactions};
use crate::{FileError, Value, list_append, long_fork, rw_register, transaction};

/// Judges transactions that read lists and append to them.
pub(super) fn appends(question: &Question<'_>) -> Result<Verdict, FileError> {
    Ok(Reading::of(question.records, Kind::Lists)?.judge(question))
}

/// Judges transactions that read and write registers.
pub(super) fn writes(question: &Question<'_>) -> Result<Verdict, FileError> {
    Ok(Reading::of(question.records, Kind::Registers)?.judge(question))
}

/// Judges transactions on registers, which may also be a test for long forks: keys that are written
/// once, whose readers must agree on an order.
pub(super) fn writes_or_long_fork(question: &Question<'_>) -> Result<Verdict, FileError> {
    Ok(Reading::of(question.records, Kind::Registers)?.judge_guessed(question))
}

fn options(question: &Question<'_>) -> Options {
    let models: Vec<Model> = question.models.iter().filter_map(|name| name.parse().ok()).collect();
    let usual = Options::default();
    let options = Options::expecting(if models.is_empty() { usual.models } else { models });
    let assumed = |name: &str| question.assumptions.iter().any(|assumed| assumed == name);
    let assume = Assume {
        writes_follow_reads: options.assume.writes_follow_reads || assumed(ASSUMPTIONS[0]),
        sequential_keys: assumed(ASSUMPTIONS[1]),
        linearizable_keys: assumed(ASSUMPTIONS[2]),
    };
    Options { assume, budget: question.budget, ..options }
}

/// The possible assumptions: about registers, under Elle's names, and about a bank.
pub const ASSUMPTIONS: [&str; 4] =
    ["wfr-keys", "sequential-keys", "linearizable-keys", NEGATIVE_BALANCES];

/// The objects that transactions use.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) enum Kind {
    /// Lists with appends.
    Lists,
    /// Registers with writes.
    Registers,
}

/// A history of transactions that is being read, and the responses that do not fit their requests.
#[derive(Debug)]
pub(super) struct Reading {
    kind: Kind,
    reader: Reader,
    pub(super) history: Transactions,
    wrong: Cases,
    /// The earliest unsuccessful transaction whose completion does not match its invocation.
    mismatch: Option<(OperationId, String)>,
}

impl Reading {
    pub(super) fn new(kind: Kind) -> Self {
        let (reader, wrong) = (Reader::new(kind), Cases::new("TXN-WRONG-ANSWER"));
        Self { kind, reader, history: Transactions::default(), wrong, mismatch: None }
    }

    fn of(records: &[Record], kind: Kind) -> Result<Self, FileError> {
        let mut reading = Self::new(kind);
        for record in records {
            let id = reading.begin(record)?;
            reading.end(id, record)?;
        }
        Ok(reading)
    }

    /// Adds the beginning of a transaction.
    pub(super) fn begin(&mut self, record: &Record) -> Result<OperationId, FileError> {
        let Self { reader, history, .. } = self;
        reader.read(history, &record.asked, false).map_err(refused(record.invoked.line))?;
        Ok(reader.with(|ops| history.begin(record.process, record.invoked.order, ops)))
    }

    /// Adds the end of a transaction, if it has one.
    pub(super) fn end(&mut self, id: OperationId, record: &Record) -> Result<(), FileError> {
        let Some(completed) = record.completed else { return Ok(()) };
        let is_earliest = self.mismatch.as_ref().is_none_or(|(first, _)| id < *first);
        if record.end != End::Ok && is_earliest && has_other_micro_ops(record) {
            self.mismatch = Some((id, describe(record)));
        }
        let Self { reader, history, wrong, .. } = self;
        let has_values = record.end != End::Failed;
        reader.read(history, &record.answered, has_values).map_err(refused(completed.line))?;
        if record.end != End::Ok || is_answer(&record.asked, &record.answered) {
            reader.with(|ops| history.end(id, completed.order, record.end, ops));
            return Ok(());
        }
        wrong.add(|| told_wrong(record), [id.index()]);
        // The outcome of the requested transaction is unknown.
        history.end(id, completed.order, End::Unknown, &[]);
        Ok(())
    }

    /// Like [`Self::judge`], for a history that may also be a test for long forks. If the user
    /// names a consistency model, the history counts as one of registers.
    pub(super) fn judge_guessed(&self, question: &Question<'_>) -> Verdict {
        let verdict = self.judge(question);
        let is_open = self.kind == Kind::Registers && question.models.is_empty();
        if !is_open || verdict.validity() != Validity::Invalid {
            return verdict;
        }
        let long_fork = long_fork::sightings(&self.history)
            .map(|sightings| long_fork::judge(sightings, &|_| String::new()));
        match long_fork.map(|verdict| verdict.validity()) {
            None | Some(Validity::Invalid) => verdict,
            Some(_) => either("rw-register", "long-fork"),
        }
    }

    /// Judges the history. Ignores the records in `question`.
    pub(super) fn judge(&self, question: &Question<'_>) -> Verdict {
        let options = options(question);
        let mut verdict = Verdict::default();
        self.wrong.clone().into_verdict(&mut verdict);
        verdict.undecided.extend(self.mismatch.clone().map(|(_, why)| why));
        if question.initial.is_nil() {
            let judged = self.judge_as(&self.history, &options);
            let from_nowhere = judged.findings.iter().any(|it| it.id == Anomaly::GarbageRead.id());
            let hint = from_nowhere.then(|| self.hint(&options)).flatten();
            verdict.merge(judged);
            verdict.remarks.extend(hint);
            return verdict;
        }
        let mut history = self.history.clone();
        let undecided = begin_with(&mut history, question.initial);
        verdict.merge(self.judge_as(&history, &options));
        verdict.undecided.extend(undecided);
        verdict
    }

    /// Returns a hint for an invalid history that is valid with other initial values: the values
    /// that were read although nobody wrote them.
    fn hint(&self, options: &Options) -> Option<(String, String)> {
        const LONG: usize = 2_000;
        let history = &self.history;
        let ops = || history.ids().flat_map(|id| history.ops(id));
        let written: BTreeSet<_> = ops()
            .filter_map(|op| match op {
                MicroOp::Write { key, value } => Some((key, value)),
                _ => None,
            })
            .collect();
        let mut found = BTreeMap::new();
        for op in ops() {
            if let MicroOp::Read { key, seen: Seen::Value(value) } = op
                && !written.contains(&(key, value))
            {
                found.entry(key).or_insert(value);
            }
        }
        let first = *found.values().next()?;
        let initial = if found.values().all(|value| *value == first) {
            unnamed(history.value_name(first))
        } else {
            let pair = |(key, value): (&Key, &transaction::Value)| {
                (unnamed(history.key_name(*key)), unnamed(history.value_name(*value)))
            };
            Value::Map(found.iter().map(pair).collect())
        };
        let mut history = history.clone();
        let undecided = begin_with(&mut history, &initial);
        // A long history that is valid only under a weaker model takes too long for a hint.
        let models =
            if history.len() > LONG { Options::default().models } else { options.models.clone() };
        let options = &Options { models, ..options.clone() };
        let is_valid = self.judge_as(&history, options).validity() == Validity::Valid;
        (undecided.is_none() && is_valid).then(|| advice(&initial))
    }

    fn judge_as(&self, history: &Transactions, options: &Options) -> Verdict {
        match self.kind {
            Kind::Lists => list_append::judge(history, options),
            Kind::Registers => rw_register::judge(history, options),
        }
    }
}

/// Whether the response has the micro-ops of the request, with the results of the reads. If the
/// file lacks one of the two, the response counts as fitting.
fn is_answer(asked: &Value, answered: &Value) -> bool {
    let (Some(asked), Some(answered)) = (asked.list(), answered.list()) else { return true };
    let is_read = |op: &[Value]| matches!(op.first().and_then(Value::name), Some("r" | "read"));
    let answers = |(asked, answer): (&Value, &Value)| match (asked.list(), answer.list()) {
        (Some(asked), Some(answer)) if is_read(asked) => {
            is_read(answer) && asked.get(1) == answer.get(1)
        }
        _ => asked == answer,
    };
    asked.is_empty() || asked.len() == answered.len() && asked.iter().zip(answered).all(answers)
}

fn told_wrong(record: &Record) -> String {
    let ops = |value: &Value, is_answered| {
        let ops = value.list().unwrap_or_default().iter();
        ops.map(|op| micro_op(op, is_answered)).collect::<Vec<_>>().join(", ")
    };
    let (asked, answer) = (ops(&record.asked, false), ops(&record.answered, true));
    let answer = if answer.is_empty() { "nothing" } else { &answer };
    format!("{} tried to {asked}, but the response does not match: {answer}", record.process)
}

/// If a response belongs to another transaction, returns the same records with unknown outcomes for
/// such responses, and a verdict that reports them.
pub(super) fn wrongly_answered(records: &[Record]) -> Option<(Vec<Record>, Verdict)> {
    let is_wrong =
        |record: &Record| record.end == End::Ok && !is_answer(&record.asked, &record.answered);
    if !records.iter().any(is_wrong) {
        return None;
    }
    let (mut records, mut wrong) = (records.to_vec(), Cases::new("TXN-WRONG-ANSWER"));
    for (at, record) in records.iter_mut().enumerate() {
        if is_wrong(record) {
            wrong.add(|| told_wrong(record), [at]);
            record.end = End::Unknown;
        }
    }
    let mut verdict = Verdict::default();
    wrong.into_verdict(&mut verdict);
    Some((records, verdict))
}

/// Converts the name of a key or a value back into this key or value.
fn unnamed(name: Name<'_>) -> Value {
    match name {
        Name::Integer(number) => Value::Int(number),
        Name::Text(text) => match text.strip_prefix(':') {
            Some(keyword) => Value::Keyword(keyword.into()),
            None => Value::Text(text.into()),
        },
    }
}

fn refused(line: u64) -> impl FnOnce(String) -> FileError {
    move |why| FileError { line, column: None, why }
}

/// Sets the initial values of registers: one value for all of them, or a map. Returns the reason if
/// this leaves something undecided.
fn begin_with(history: &mut Transactions, initial: &Value) -> Option<String> {
    // `:x` and `x` are the same key.
    let plain = |name: Name<'_>| name.to_string().trim_start_matches(':').to_owned();
    let held = match initial {
        Value::Map(pairs) => {
            let held = pairs.iter().map(|(key, value)| (named(key, plain), value));
            held.filter(|(_, value)| !value.is_nil()).collect()
        }
        _ => BTreeMap::new(),
    };
    let held: BTreeMap<String, transaction::Value> = held
        .into_iter()
        .map(|(key, value)| (key, named(value, |name| history.value(name))))
        .collect();
    let each = match initial {
        Value::Map(_) => None,
        value => Some(named(value, |name| history.value(name))),
    };
    let written = history.begin_with(|name| each.or_else(|| held.get(&plain(name)).copied()));
    let first = history.key_name(*written.first()?);
    Some(format!(
        "a transaction sets {first} to its initial value, so reads of that value are ambiguous"
    ))
}

/// Reads lists of micro-ops.
#[derive(Debug)]
struct Reader {
    kind: Kind,
    ops: Vec<Op>,
    /// The elements of all lists that reads returned.
    elements: Vec<transaction::Value>,
}

/// A micro-op. The elements of its list are in the reader.
#[derive(Debug)]
enum Op {
    Append(Key, transaction::Value),
    Write(Key, transaction::Value),
    Read(Key),
    ReadNothing(Key),
    ReadValue(Key, transaction::Value),
    ReadList(Key, Range<usize>),
}

impl Reader {
    const fn new(kind: Kind) -> Self {
        Self { kind, ops: Vec::new(), elements: Vec::new() }
    }

    /// Reads the micro-ops. Nil counts as an empty list. `has_values` says whether the values of
    /// reads are their results.
    fn read(
        &mut self,
        history: &mut Transactions,
        value: &Value,
        has_values: bool,
    ) -> Result<(), String> {
        self.ops.clear();
        self.elements.clear();
        if value.is_nil() {
            return Ok(());
        }
        let forms = match self.kind {
            Kind::Lists => "[:append key element] and [:r key list]",
            Kind::Registers => "[:w key value] and [:r key value]",
        };
        let wrong = |part: &Value| format!("a transaction must be a list of {forms}, not {part}");
        for op in value.list().ok_or_else(|| wrong(value))? {
            let read = self.op(history, op, has_values).ok_or_else(|| wrong(op))?;
            self.ops.push(read);
        }
        Ok(())
    }

    fn op(&mut self, history: &mut Transactions, op: &Value, has_values: bool) -> Option<Op> {
        let (what, key, value) = match op.list()? {
            [what, key, value] => (what.name()?, key, value),
            [what, key] => (what.name()?, key, &Value::Nil),
            _ => return None,
        };
        let key = named(key, |name| history.key(name));
        Some(match (what, self.kind, value) {
            ("append", Kind::Lists, element) => {
                Op::Append(key, named(element, |name| history.value(name)))
            }
            ("w" | "write", Kind::Registers, value) => {
                Op::Write(key, named(value, |name| history.value(name)))
            }
            ("r" | "read", _, _) if !has_values => Op::Read(key),
            ("r" | "read", _, Value::Nil) => Op::ReadNothing(key),
            ("r" | "read", Kind::Registers, value) => {
                Op::ReadValue(key, named(value, |name| history.value(name)))
            }
            ("r" | "read", Kind::Lists, list) => {
                let start = self.elements.len();
                for element in list.list()? {
                    self.elements.push(named(element, |name| history.value(name)));
                }
                Op::ReadList(key, start..self.elements.len())
            }
            _ => return None,
        })
    }

    /// Calls `then` with the micro-ops that were read.
    fn with<T>(&self, then: impl FnOnce(&[MicroOp<'_>]) -> T) -> T {
        let op = |op: &Op| match op {
            Op::Append(key, value) => MicroOp::Append { key: *key, value: *value },
            Op::Write(key, value) => MicroOp::Write { key: *key, value: *value },
            Op::Read(key) => MicroOp::Read { key: *key, seen: Seen::Unknown },
            Op::ReadNothing(key) => MicroOp::Read { key: *key, seen: Seen::Nothing },
            Op::ReadValue(key, value) => MicroOp::Read { key: *key, seen: Seen::Value(*value) },
            Op::ReadList(key, list) => {
                MicroOp::Read { key: *key, seen: Seen::List(&self.elements[list.clone()]) }
            }
        };
        let ops: Vec<MicroOp<'_>> = self.ops.iter().map(op).collect();
        then(&ops)
    }
}

/// Calls `then` with the name of a key or value.
fn named<T>(value: &Value, then: impl FnOnce(Name<'_>) -> T) -> T {
    match value {
        Value::Int(number) => then(Name::Integer(*number)),
        Value::Text(text) => then(Name::Text(text)),
        other => then(Name::Text(&other.clone().canonical().to_string())),
    }
}
