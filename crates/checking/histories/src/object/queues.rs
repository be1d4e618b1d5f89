//! Histories of queues, ordered or not, that may be drained at the end.
//!
//! PROBLEM     Jepsen's tests of queues end with `:drain`: a client removes one element after
//!             another until the queue is empty, and its response is the list of these elements.
//! IDEA        A drain is a sequence of dequeues. If no other event happens during the drain, each
//!             dequeue has its own interval. Otherwise, each has the interval of the whole drain.
//! RULES       The drain that ends last found the queue empty. An earlier drain does not prove
//!             this: elements that others had taken but not confirmed may have returned later.
//! CAVEATS     A drain with an unknown outcome may have removed any elements. If the history is
//!             invalid without it, the verdict is unknown.

use splitbrain_core::{End, OperationId, Proof, Verdict};

use super::Question;
use super::linearizable::{Meant, found_nothing, judge};
use super::names::{Call, Names};
use crate::record::{Record, independent};
use crate::spec::{Bag, Queue, QueueCall, Spec};
use crate::{FileError, Value};

/// Judges a queue: first in, first out.
pub(super) fn queue(question: &Question<'_>) -> Result<Verdict, FileError> {
    judge_drained(question, &Queue)
}

/// Judges a queue without an order.
pub(super) fn bag(question: &Question<'_>) -> Result<Verdict, FileError> {
    judge_drained(question, &Bag)
}

fn queue_call(names: &mut Names, call: Call<'_>) -> Meant<QueueCall> {
    Ok(match (call.function, call.end) {
        ("enqueue", End::Failed) => None,
        ("enqueue", _) => Some(QueueCall::Enqueue(names.value(call.asked))),
        ("dequeue" | "drain", _) if found_nothing(&call) => Some(QueueCall::Empty),
        ("dequeue" | "drain", End::Ok) => Some(QueueCall::Dequeue(names.value(call.answered))),
        ("dequeue", End::Unknown) => Some(QueueCall::Lost),
        ("dequeue", End::Failed) => None,
        _ => return call.unknown("enqueue, dequeue and drain"),
    })
}

fn judge_drained<S: Spec<Call = QueueCall>>(
    question: &Question<'_>,
    spec: &S,
) -> Result<Verdict, FileError> {
    if !question.records.iter().any(is_drain) {
        return judge(question, Names::default(), spec, queue_call);
    }
    let drained = Drained::new(question.records)?;
    let question = Question { records: &drained.records, ..*question };
    let mut verdict = judge(&question, Names::default(), spec, queue_call)?;
    verdict.findings.iter_mut().for_each(|finding| {
        finding.operations.iter_mut().for_each(|id| drained.restore(id));
        finding.operations.dedup();
        if let Some(Proof::Stuck { order, next }) = &mut finding.proof {
            for point in order {
                drained.restore(&mut point.operation);
                point.after = drained.orders.get(point.after as usize).copied().unwrap_or_default();
            }
            next.iter_mut().for_each(|refused| drained.restore(&mut refused.operation));
        }
    });
    if drained.is_unknown && !verdict.findings.is_empty() {
        let why = "the missing elements may have been removed by a drain that got no response";
        verdict = Verdict { undecided: vec![why.into()], ..Verdict::NOTHING };
    }
    Ok(verdict)
}

fn is_drain(record: &Record) -> bool {
    &*record.function == "drain"
}

/// A history in which drains are replaced by dequeues.
struct Drained {
    records: Vec<Record>,
    /// For each record, the index of the original operation.
    origins: Vec<usize>,
    /// For each new position in the order of requests and responses, the original position.
    orders: Vec<u32>,
    /// Whether a drain has an unknown outcome.
    is_unknown: bool,
}

impl Drained {
    fn new(records: &[Record]) -> Result<Self, FileError> {
        let keyed = independent(records);
        let mut events = Vec::new();
        for (at, record) in records.iter().enumerate() {
            events.push((record.invoked.order, at, false));
            events.extend(record.completed.map(|end| (end.order, at, true)));
        }
        events.sort_unstable();
        let answered = |(_, at, is_end): &&(u32, usize, bool)| {
            *is_end && is_drain(&records[*at]) && records[*at].end == End::Ok
        };
        let last = events.iter().rfind(answered).map(|(_, at, _)| *at);
        let mut new = Self {
            records: Vec::new(),
            origins: Vec::new(),
            orders: Vec::new(),
            is_unknown: records.iter().any(|it| is_drain(it) && it.end == End::Unknown),
        };
        // For each open operation, the range of its new records.
        let mut open = vec![0..0; records.len()];
        for (next, (order, at, is_end)) in (1..).zip(&events) {
            let (record, at) = (&records[*at], *at);
            if *is_end {
                for part in open[at].clone() {
                    new.end(part, *order);
                }
                continue;
            }
            let from = new.records.len();
            let parts = match record.end {
                _ if !is_drain(record) => vec![record.clone()],
                End::Ok => dequeues(record, keyed, last == Some(at))?,
                End::Failed | End::Unknown => Vec::new(),
            };
            let is_alone = is_drain(record) && events.get(next).is_some_and(|it| it.1 == at);
            for part in parts {
                new.begin(part, at, *order);
                if is_alone {
                    new.end(new.records.len() - 1, *order);
                }
            }
            open[at] = if is_alone { 0..0 } else { from..new.records.len() };
        }
        Ok(new)
    }

    fn begin(&mut self, mut record: Record, origin: usize, order: u32) {
        record.invoked.order = self.order(order);
        self.records.push(record);
        self.origins.push(origin);
    }

    fn end(&mut self, at: usize, order: u32) {
        let place = self.order(order);
        if let Some(completed) = &mut self.records[at].completed {
            completed.order = place;
        }
    }

    /// Returns the next position in the new order, and stores the original position.
    fn order(&mut self, order: u32) -> u32 {
        self.orders.push(order);
        u32::try_from(self.orders.len() - 1).unwrap_or(u32::MAX)
    }

    fn restore(&self, id: &mut OperationId) {
        let origin = self.origins.get(id.index()).copied().unwrap_or_default();
        *id = OperationId(u32::try_from(origin).unwrap_or(u32::MAX));
    }
}

/// Returns the dequeues of a drain. The last drain also has a dequeue that found the queue empty.
fn dequeues(drain: &Record, keyed: bool, is_last: bool) -> Result<Vec<Record>, FileError> {
    let (key, _, taken) = drain.key_and_values(keyed);
    let refuse = |why| FileError { line: drain.invoked.line, column: None, why };
    let elements = elements_of(taken).map_err(refuse)?;
    let dequeue = |element: &Value| Record {
        key: key.cloned(),
        asked: Value::Nil,
        answered: element.clone(),
        ..drain.clone()
    };
    Ok(elements.iter().chain(is_last.then_some(&Value::Nil)).map(dequeue).collect())
}

/// The elements that a drain removed.
pub(super) fn elements_of(taken: &Value) -> Result<&[Value], String> {
    match taken {
        Value::Nil => Ok(&[]),
        taken => taken
            .items()
            .ok_or_else(|| format!("a drain must return a list of elements, not {taken}")),
    }
}
