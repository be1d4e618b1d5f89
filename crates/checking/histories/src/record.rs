//! Operations as recorded in files: the request, the response, the times and the line.
//!
//! PROBLEM     Most files contain events, not operations. One event says that a process sent a
//!             request. Its outcome comes further down, among the events of other processes.
//! IDEA        A process has only one open operation at a time. So the next event of the process
//!             ends this operation: `ok`, `fail` (it did not happen) or `info` (the outcome is
//!             unknown).
//! RULES       The position of an operation is that of its two events in the file. If an operation
//!             never ends, its outcome is unknown.
//! CAVEATS     Events of the nemesis, which injects the faults in Jepsen, are no operations.
//! READ NEXT   format.rs → object.rs

use std::collections::BTreeMap;

use splitbrain_core::{End, ProcessId};

use crate::Value;
use crate::spec::Text;

/// One operation of any kind.
///
/// The function and the two values are those of Jepsen: `{:f :cas, :value [1 2]}` is a request for
/// the function `cas` with the value `[1 2]`.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Record {
    /// The process that sent the request.
    pub process: ProcessId,
    /// The node that received the request, if it is known.
    pub node: Option<Text>,
    /// The function: `read`, `cas`, `txn`.
    pub function: Text,
    /// The key, if it has its own field and is not part of the values.
    pub key: Option<Value>,
    /// The value of the request.
    pub asked: Value,
    /// The value of the event that ended the operation. It is the response only if the operation
    /// is ok.
    pub answered: Value,
    /// The moment of the request.
    pub invoked: Moment,
    /// The moment of the response, or when the client gave up. `None` if the file has neither.
    pub completed: Option<Moment>,
    /// The outcome.
    pub end: End,
    /// The reason for a failure or an unknown outcome.
    pub error: Value,
    /// Whether the request was sent in the last phase of the test, after all faults.
    pub last: bool,
}

impl Record {
    /// Returns the key of the operation, and the two values without it. `keyed` means that the
    /// history has independent keys; then the key may be part of the values.
    pub(crate) fn key_and_values(&self, keyed: bool) -> (Option<&Value>, &Value, &Value) {
        let pair = |value| match Value::list(value) {
            Some([key, inner]) if keyed && self.key.is_none() => (Some(key), inner),
            _ => (None, value),
        };
        let (key, asked) = pair(&self.asked);
        (self.key.as_ref().or(key), asked, pair(&self.answered).1)
    }
}

/// Whether the operations have independent keys. Then each operation has its own key, or all its
/// values are pairs that begin with the key, as in Jepsen: the value of `read` is `[k nil]`, and
/// that of `cas` is `[k [a b]]`.
pub(crate) fn independent(records: &[Record]) -> bool {
    let pair = |record: &Record| {
        let is_pair = match record.asked.list() {
            Some([_, inner]) => &*record.function != "cas" || inner.list().is_some(),
            _ => false,
        };
        record.key.is_some() || is_pair && &*record.function != "txn"
    };
    !records.is_empty() && records.iter().all(pair)
}

/// The position of an event in a history.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub struct Moment {
    /// The position in the order of all requests and responses.
    pub order: u32,
    /// The time in nanoseconds, if it is known. No judge depends on it.
    pub at_ns: Option<u64>,
    /// The line of the file, from 1.
    pub line: u64,
}

/// The type of an event.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum Kind {
    Invoke,
    Ok,
    Fail,
    Info,
}

impl Kind {
    pub(crate) fn named(name: &[u8]) -> Option<Self> {
        Some(match name {
            b"invoke" => Self::Invoke,
            b"ok" => Self::Ok,
            b"fail" => Self::Fail,
            b"info" => Self::Info,
            _ => return None,
        })
    }
}

/// The source of an event.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum Who {
    /// A client process.
    Process(ProcessId),
    /// The nemesis. Its events are not operations.
    Nemesis,
    /// Unknown. If no event of a file names a process, each operation gets its own process.
    Unnamed,
}

/// One event of a file.
#[derive(Clone, Debug)]
pub(crate) struct Event {
    pub(crate) kind: Kind,
    pub(crate) process: Who,
    pub(crate) node: Option<Text>,
    pub(crate) function: Option<Text>,
    pub(crate) key: Option<Value>,
    pub(crate) value: Value,
    pub(crate) error: Value,
    pub(crate) at_ns: Option<u64>,
    pub(crate) index: Option<u64>,
    pub(crate) last: bool,
    /// The fields to which Jepsen gives no meaning.
    pub(crate) extras: Vec<(Text, Value)>,
    pub(crate) is_json: bool,
    /// Whether a log has announced the start or the end of a run since the event before.
    pub(crate) is_announced: bool,
    pub(crate) line: u64,
}

/// The effect of an event on an operation.
#[derive(Debug)]
pub(crate) enum Paired {
    /// It begins an operation, which is now open.
    Begin(ProcessId),
    /// It ends this operation.
    End(Box<Record>),
}

/// Combines events into operations.
#[derive(Debug, Default)]
pub(crate) struct Pairing {
    open: BTreeMap<ProcessId, Box<Record>>,
    /// The position of the next event.
    order: u32,
    /// Whether events name their process. `None` before the first event.
    named: Option<bool>,
    /// The number of operations without a process that have begun.
    unnamed: u32,
}

impl Pairing {
    /// Returns the effect of the event on an operation, if it has one.
    pub(crate) fn event(&mut self, event: Event) -> Result<Option<Paired>, String> {
        if event.process == Who::Nemesis {
            return Ok(None);
        }
        let named = event.process != Who::Unnamed;
        if *self.named.get_or_insert(named) != named {
            return Err("some events have a process field and others do not".into());
        }
        let process = match event.process {
            Who::Process(process) => process,
            _ if event.kind == Kind::Invoke => {
                self.unnamed += 1;
                ProcessId(self.unnamed - 1)
            }
            _ => match self.asker(&event)? {
                Some(process) => process,
                None if event.kind == Kind::Info => return Ok(None),
                None => return Err("this completion has no matching invocation".into()),
            },
        };
        let moment = Moment { order: self.order, at_ns: event.at_ns, line: event.line };
        self.order = self.order.checked_add(1).ok_or("there are more than 4,294,967,295 events")?;
        if event.kind == Kind::Invoke {
            return self.invoke(process, moment, event).map(|()| Some(Paired::Begin(process)));
        }
        let Some(mut record) = self.open.remove(&process) else {
            if event.kind == Kind::Info {
                return Ok(None); // A remark: the process has no open operation.
            }
            return Err(format!("process {} got a response without a matching request", process.0));
        };
        if let Some(function) = &event.function
            && **function != *record.function
        {
            return Err(format!(
                "this event completes {function:?}, but process {} invoked {:?} on line {}",
                process.0, record.function, record.invoked.line
            ));
        }
        if let (Some(key), Some(other), Kind::Ok) = (&record.key, &event.key, event.kind)
            && key != other
            && !other.is_nil()
        {
            return Err(format!("the request has key {key}, but its response has {other}"));
        }
        record.end = match event.kind {
            Kind::Invoke | Kind::Info => End::Unknown,
            Kind::Ok => End::Ok,
            Kind::Fail => End::Failed,
        };
        record.answered = event.value;
        record.key = record.key.or(event.key);
        record.completed = Some(moment);
        record.error = event.error;
        record.last |= event.last;
        Ok(Some(Paired::End(record)))
    }

    /// Whether the events name no process.
    pub(crate) fn is_unnamed(&self) -> bool {
        self.named == Some(false)
    }

    /// An event without a process ends an open operation with the same function, whose request
    /// fits the response. Returns the process of this operation.
    fn asker(&self, event: &Event) -> Result<Option<ProcessId>, String> {
        /// Each response is compared with all open operations.
        const OPEN_MAX: usize = 1_000;
        if self.open.len() > OPEN_MAX {
            return Err(format!(
                "more than {OPEN_MAX} operations are open, and the events have no process field"
            ));
        }
        let is_its = |record: &&Record| {
            event.function.as_ref().is_none_or(|function| *function == record.function)
        };
        let open: Vec<&Record> = self.open.values().map(Box::as_ref).filter(is_its).collect();
        let that = |fits: &dyn Fn(&Value) -> bool| {
            open.iter().filter(|record| fits(&record.asked)).copied().collect::<Vec<_>>()
        };
        let same = that(&|asked| *asked == event.value && !asked.is_nil());
        let fitting = that(&|asked| may_answer(asked, &event.value));
        match (&same[..], &fitting[..], &open[..]) {
            ([one], ..) | ([], [one], _) | ([], [], [one]) => Ok(Some(one.process)),
            (_, _, []) => Ok(None),
            _ => Err(format!(
                "this event could complete any of {} open operations: add :process to each event",
                open.len()
            )),
        }
    }

    fn invoke(&mut self, process: ProcessId, moment: Moment, event: Event) -> Result<(), String> {
        if let Some(before) = self.open.get(&process) {
            return Err(format!(
                "process {} starts an operation before its operation on line {} has completed",
                process.0, before.invoked.line
            ));
        }
        let record = Record {
            process,
            node: event.node,
            function: event.function.unwrap_or_else(|| "txn".into()),
            key: event.key,
            asked: event.value,
            answered: Value::Nil,
            invoked: moment,
            completed: None,
            end: End::Unknown,
            error: Value::Nil,
            last: event.last,
        };
        self.open.insert(process, Box::new(record));
        Ok(())
    }

    /// The open operation of the process.
    pub(crate) fn open(&self, process: ProcessId) -> Option<&Record> {
        self.open.get(&process).map(Box::as_ref)
    }

    /// Removes and returns one of the operations that never ended.
    pub(crate) fn unfinished(&mut self) -> Option<Record> {
        self.open.pop_first().map(|(_, record)| *record)
    }
}

/// Whether `answered` can be the response to `asked`: it must be the same value, but may have other
/// values in place of nil.
pub(crate) fn may_answer(asked: &Value, answered: &Value) -> bool {
    match (asked, answered) {
        (Value::Nil, _) | (_, Value::Nil) => true,
        (Value::List(asked), Value::List(answered)) => {
            asked.len() == answered.len()
                && asked.iter().zip(answered).all(|(asked, answered)| may_answer(asked, answered))
        }
        _ => asked == answered,
    }
}
