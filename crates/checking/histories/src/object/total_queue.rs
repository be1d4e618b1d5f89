//! A queue that delivers every element at least once: each element that went in must come out.
//!
//! PROBLEM     Many queues have no order. If a client stays silent for too long, they deliver its
//!             element to another client. They promise only one thing: no element is lost.
//! IDEA        At the end, a client drains the queue. By then, every acknowledged element must have
//!             been delivered to some client.
//! RULES       `QUEUE-LOST`     an element was acknowledged before the last drain, and never
//!                              delivered.
//!             `QUEUE-PHANTOM`  an element was delivered although nobody had requested to enqueue
//!                              it.
//! CAVEATS     A response that never arrived may have contained an element. So as many elements may
//!             be missing as there are such responses. Without a drain, missing elements may still
//!             be in the queue.
//!
//! This is Jepsen's total-queue test, which was used for RabbitMQ and Disque.

use splitbrain_core::{End, Verdict};

use super::Question;
use super::names::{Call, asked_and_answered};
use super::queues::elements_of;
use super::recorded::each_key;
use crate::cases::Cases;
use crate::record::Record;
use crate::table::Numbers;
use crate::{FileError, Value};

/// The facts about one element.
#[derive(Clone, Default)]
struct Element {
    /// The first request to enqueue the element that may have succeeded.
    asked: Option<u32>,
    /// An enqueue that failed.
    failed: Option<usize>,
    /// The acknowledged enqueues: the time and the operation.
    acknowledged: Vec<(u32, usize)>,
    /// The deliveries: the time and the operation.
    handed: Vec<(u32, usize)>,
}

pub(super) fn judge(question: &Question<'_>) -> Result<Verdict, FileError> {
    let what = |at: usize| {
        let record = &question.records[at];
        format!("{}'s {}", record.process, asked_and_answered(record).0)
    };
    each_key(question, |part| {
        let mut seen = Seen::default();
        for (operation, record, call) in part.operations() {
            let line = record.invoked.line;
            let refuse = |why| FileError { line, column: None, why };
            seen.note(operation, record, call).map_err(refuse)?;
        }
        let mut verdict = Verdict::default();
        seen.report_lost(&what, &mut verdict);
        seen.report_phantoms(&what, &mut verdict);
        seen.report_remarks(&mut verdict);
        Ok(verdict)
    })
}

/// The facts in a history about a queue.
#[derive(Default)]
struct Seen {
    names: Numbers<Value>,
    /// The elements, by the numbers of their values.
    elements: Vec<Element>,
    /// The last answered drain, and the time of its request.
    drained: Option<(u32, usize)>,
    /// The maximum number of elements in responses that never arrived.
    unknown: usize,
}

impl Seen {
    fn element(&mut self, value: &Value) -> &mut Element {
        let number = self.names.number(&value.clone().canonical()) as usize;
        if number == self.elements.len() {
            self.elements.push(Element::default());
        }
        &mut self.elements[number]
    }

    fn note(&mut self, operation: usize, record: &Record, call: Call<'_>) -> Result<(), String> {
        let end = record.completed.map_or(u32::MAX, |moment| moment.order);
        let taken = match (call.function, call.end) {
            ("enqueue", End::Failed) => {
                self.element(call.asked).failed = Some(operation);
                &[][..]
            }
            ("enqueue", outcome) => {
                let element = self.element(call.asked);
                element.asked.get_or_insert(record.invoked.order);
                if outcome == End::Ok {
                    element.acknowledged.push((end, operation));
                }
                &[]
            }
            ("dequeue", End::Unknown) => {
                self.unknown = self.unknown.saturating_add(1);
                &[]
            }
            ("drain", End::Unknown) => {
                self.unknown = usize::MAX;
                &[]
            }
            ("dequeue" | "drain", End::Failed) => &[],
            ("dequeue", End::Ok) if call.answered.is_nil() => &[],
            ("dequeue", End::Ok) => std::slice::from_ref(call.answered),
            ("drain", End::Ok) => {
                self.drained = Some((record.invoked.order, operation));
                elements_of(call.answered)?
            }
            _ => return call.unknown("enqueue, dequeue and drain"),
        };
        taken.iter().for_each(|value| self.element(value).handed.push((end, operation)));
        Ok(())
    }

    fn report_lost(&self, what: &dyn Fn(usize) -> String, verdict: &mut Verdict) {
        let Some((drained, drain)) = self.drained else {
            let left =
                |element: &Element| element.acknowledged.len().saturating_sub(element.handed.len());
            let left: usize = self.elements.iter().map(left).sum();
            if left > 0 {
                let why = "some elements were never delivered, but they may still be in the queue \
                     because no drain completed";
                verdict.undecided.push(format!("{left} {why}"));
            }
            return;
        };
        let mut cases = Cases::new("QUEUE-LOST");
        let mut count = 0;
        for (element, name) in self.elements.iter().zip(self.names.values()) {
            let known = element.acknowledged.iter().filter(|(end, _)| *end < drained);
            // If several elements are equal, the last ones count as missing.
            for (_, enqueue) in known.skip(element.handed.len()) {
                count += 1;
                let sentence = || {
                    format!(
                        "{} was acknowledged, but {name} was never delivered, not even by the \
                         final drain",
                        what(*enqueue)
                    )
                };
                cases.add(sentence, [*enqueue, drain]);
            }
        }
        if count > self.unknown {
            cases.into_verdict(verdict);
        } else if count > 0 {
            verdict.undecided.push(format!(
                "{count} elements are missing, but may have been dequeued by requests that got \
                 no response"
            ));
        }
    }

    fn report_phantoms(&self, what: &dyn Fn(usize) -> String, verdict: &mut Verdict) {
        let mut cases = Cases::new("QUEUE-PHANTOM");
        for (element, name) in self.elements.iter().zip(self.names.values()) {
            let is_early =
                |(end, _): &&(u32, usize)| element.asked.is_none_or(|asked| asked > *end);
            let Some((_, taker)) = element.handed.iter().find(is_early) else { continue };
            let why = match (element.asked, element.failed) {
                (Some(_), _) => "which no client had tried to enqueue yet",
                (None, Some(_)) => "whose enqueue had failed",
                (None, None) => "which nobody ever enqueued",
            };
            let failed = element.failed.filter(|_| element.asked.is_none());
            let sentence = || format!("{} received {name}, {why}", what(*taker));
            cases.add(sentence, failed.into_iter().chain([*taker]));
        }
        cases.into_verdict(verdict);
    }

    fn report_remarks(&self, verdict: &mut Verdict) {
        if self.elements.iter().all(|element| element.acknowledged.is_empty()) {
            verdict.undecided.push("no enqueue was acknowledged".into());
        }
        let is_again = |it: &&Element| it.handed.len() > it.acknowledged.len().max(1);
        let again = self.elements.iter().filter(is_again).count();
        if again > 0 {
            verdict.remarks.push(("redelivered elements".into(), again.to_string()));
        }
    }
}
