//! Judges histories of transactions without storing their records.
//!
//! PROBLEM     The records of a history need five times as much memory as its file has bytes,
//!             because every element of every list is a separate value.
//! IDEA        The judges of transactions need columns of numbers (transaction.rs). So create these
//!             columns while reading the file, and drop the records.
//! RULES       The verdict is the same as with records.
//! CAVEATS     This works only if the events in the file are in order. That is true in every format
//!             except splitbrain's own.

use std::collections::BTreeMap;

use splitbrain_core::evidence::{Counts, Successes};
use splitbrain_core::{End, OperationId, ProcessId, Verdict};

use super::successes::unread;
use super::transactions::{Kind, Reading};
use super::{Fact, Object, Question};
use crate::record::Record;
use crate::show::Shown;
use crate::transaction::MicroOp;
use crate::{FileError, Value};

/// A history of transactions that is being read.
#[derive(Debug)]
pub struct Stream {
    reading: Reading,
    open: BTreeMap<ProcessId, OperationId>,
    /// For each transaction, the lines in which it began and ended. 0 if it did not end.
    lines: Vec<[u64; 2]>,
}

impl Stream {
    /// Creates a stream for histories of this object. Returns `None` if the object has no
    /// transactions.
    ///
    /// ```
    /// use splitbrain_histories::object::{Object, Stream};
    ///
    /// assert!(Object::named("list-append").and_then(Stream::new).is_some());
    /// assert!(Object::named("register").and_then(Stream::new).is_none());
    /// ```
    pub fn new(object: &Object) -> Option<Self> {
        let kind = match object.facts {
            [Fact::Lists] => Kind::Lists,
            [Fact::Writes] => Kind::Registers,
            _ => return None,
        };
        Some(Self { reading: Reading::new(kind), open: BTreeMap::new(), lines: Vec::new() })
    }

    /// Returns the object of this transaction, lists or registers, according to its micro-ops.
    /// Returns `None` if they don't show it yet, and `Some(None)` if the operation is not a
    /// transaction.
    pub fn object_of(record: &Record) -> Option<Option<&'static Object>> {
        if &*record.function != "txn" {
            return Some(None);
        }
        let ops = [&record.asked, &record.answered].into_iter().filter_map(|value| value.list());
        let name = ops.flatten().find_map(|op| {
            let op = op.list()?;
            match (op.first()?.name()?, op.get(2)) {
                ("append", _) | ("r", Some(Value::List(_))) => Some(Some("list-append")),
                ("r", None | Some(Value::Nil)) => None,
                ("w", _) | ("r", Some(_)) => Some(Some("rw-register")),
                _ => Some(None),
            }
        })?;
        Some(name.and_then(Object::named))
    }

    /// Adds the beginning of an operation. Call this in the order in which operations begin.
    ///
    /// # Errors
    /// If the operation is not a transaction. The error names its line.
    pub fn begin(&mut self, record: &Record) -> Result<(), FileError> {
        let id = self.reading.begin(record)?;
        self.open.insert(record.process, id);
        self.lines.push([record.invoked.line, 0]);
        Ok(())
    }

    /// Adds the end of an operation whose beginning was added before.
    ///
    /// # Errors
    /// If the operation is not a transaction. The error names its line.
    pub fn end(&mut self, record: &Record) -> Result<(), FileError> {
        let Some(id) = self.open.remove(&record.process) else { return Ok(()) };
        let Some(completed) = record.completed else { return Ok(()) };
        self.reading.end(id, record)?;
        self.lines[id.index()][1] = completed.line;
        Ok(())
    }

    /// The number of operations.
    pub fn len(&self) -> usize {
        self.reading.history.len()
    }

    /// Whether there are no operations.
    pub fn is_empty(&self) -> bool {
        self.reading.history.is_empty()
    }

    /// The approximate size in bytes.
    pub fn bytes(&self) -> u64 {
        self.reading.history.kept_bytes() + size_of_val(&self.lines[..]) as u64
    }

    /// Says what is missing, if the transactions are too little evidence.
    pub fn evidence_gap(&self) -> Option<String> {
        let history = &self.reading.history;
        let is_read = |op: MicroOp<'_>| matches!(op, MicroOp::Read { .. });

        let (mut successes, mut has_read) = (Successes::default(), false);
        for id in history.ids() {
            let is_ok = history.outcome(id) == End::Ok;
            let kind = if history.ops(id).all(is_read) { "read-only txn" } else { "txn" };
            successes.count(kind, Counts { sent: 1, succeeded: is_ok.into(), unsupported: 0 });
            has_read |= is_ok && history.ops(id).any(is_read);
        }
        successes.gap(1).or_else(|| unread(history.len(), has_read))
    }

    /// Judges the history. Ignores the records in `question`.
    pub fn judge(&self, question: &Question<'_>) -> Verdict {
        self.reading.judge(question)
    }

    /// Judges a history whose object was guessed.
    pub fn judge_guessed(&self, question: &Question<'_>) -> Verdict {
        self.reading.judge_guessed(question)
    }

    /// Returns the operation in the form in which it is shown.
    ///
    /// # Panics
    /// If the operation does not exist.
    pub fn shown(&self, operation: OperationId) -> Shown {
        Shown {
            lane: self.reading.history.process(operation).to_string(),
            text: self.reading.history.describe(operation),
            invoked: self.reading.history.invoked(operation),
            completed: self.reading.history.completed(operation),
            end: self.reading.history.outcome(operation),
        }
    }

    /// The lines of the file with the beginning and the end of an operation.
    pub fn lines(&self, operation: OperationId) -> impl Iterator<Item = u64> {
        let lines = self.lines.get(operation.index()).copied().unwrap_or_default();
        lines.into_iter().filter(|line| *line > 0)
    }
}
