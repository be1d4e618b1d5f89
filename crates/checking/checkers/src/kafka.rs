//! `kafka`: a log keeps all messages in one order, and shows them to everyone.
//!
//! PROBLEM     No client sees a whole log. A sender learns one offset, and a poll shows a part of
//!             the log. Offsets may have gaps, and a poll may stop early. How can a missing message
//!             be recognised?
//! IDEA        Combine the answers to all clients: they show which message is at which offset. Then
//!             compare every answer with this log. A poll may stop anywhere, but if it skips an
//!             offset, it claims that no message is there. If a last poll shows nothing, it claims
//!             that the log ends there.
//! RULES       `KAFKA-LOST-WRITE`             a message was certainly sent, then skipped, and never
//!                                            shown.
//!             `KAFKA-UNSEEN`                 a known message is beyond the end that a last poll
//!                                            found.
//!             `KAFKA-INCONSISTENT-OFFSET`    two messages have the same offset.
//!             `KAFKA-DUPLICATE`              one message has two offsets.
//!             `KAFKA-ABORTED-READ`           a poll shows a message whose send failed.
//!             `KAFKA-PHANTOM`                a poll shows a message that no client had sent.
//!             `KAFKA-PRECOMMITTED-READ`      a transaction is shown its own message before it is
//!                                            complete.
//!             `KAFKA-CIRCULAR-READ`          transactions are shown each other's messages, in a
//!                                            cycle.
//!             `KAFKA-POLL-SKIP`              a poll starts after the first message that it should
//!                                            show.
//!             `KAFKA-INT-POLL-SKIP`          a poll omits a message in the middle.
//!             `KAFKA-NONMONOTONIC-POLL`      a poll starts before the offset where it should
//!                                            start.
//!             `KAFKA-INT-NONMONOTONIC-POLL`  the offsets within one poll do not increase.
//!             `KAFKA-NONMONOTONIC-SEND`      a client's second message is before its first.
//!             `KAFKA-INT-NONMONOTONIC-SEND`  the same within one transaction.
//!             `KAFKA-COMMIT-AHEAD`           a node reports a committed offset that nobody
//!                                            committed.
//! CAVEATS     Except for the last polls, nothing limits how late a message appears: a log may lag
//!             by any amount. The names are Jepsen's; docs/reference/differences.md lists where the
//!             meaning differs.
//! READ NEXT   kafka/logs.rs → kafka/polls.rs → kafka/sends.rs → kafka/cycles.rs

mod cycles;
mod logs;
mod polls;
mod sends;

use std::collections::BTreeMap;

use splitbrain_core::workload::kafka::{Kafka, LogName, Request, Response};
use splitbrain_core::{End, History, NodeId, Operation, Outcome, ProcessId, Stamp, Verdict};

use crate::Judge;
use logs::Logs;

/// A history of operations on logs, from any source.
#[derive(Clone, Default, Debug)]
pub struct Recording {
    /// The operations, in the order in which they began.
    pub steps: Vec<Step>,
    /// The names of the logs, by number.
    pub logs: Vec<String>,
    /// The names of the messages, by number.
    pub messages: Vec<String>,
}

/// An operation on logs. If it has more than one act, it is a transaction.
#[derive(Clone, Debug)]
pub struct Step {
    /// The process that sent the request.
    pub process: ProcessId,
    /// The node that received the request, if it is known.
    pub node: Option<NodeId>,
    /// The time of the request: [`Time::MAX`](splitbrain_core::Time::MAX) if the history has no
    /// time.
    pub invoked: Stamp,
    /// The time of the response, or of the client's timeout.
    pub completed: Option<Stamp>,
    /// The outcome.
    pub end: End,
    /// Whether the operation belongs to the last phase.
    pub last: bool,
    /// The known effects of the operation.
    pub acts: Vec<Act>,
}

/// One action of an operation on a log.
#[derive(Clone, Debug)]
pub enum Act {
    /// Appends a message.
    Send {
        /// The log.
        log: u32,
        /// The message.
        message: u32,
        /// The offset of the message, if the response contains it.
        offset: Option<u64>,
    },
    /// Reads messages.
    Poll {
        /// The log.
        log: u32,
        /// The start of the poll.
        start: Start,
        /// The offsets and messages in the response.
        shown: Vec<(u64, u32)>,
    },
    /// Assigns these logs to the process. The process forgets its position in all other logs.
    Assign {
        /// The logs.
        logs: Vec<u32>,
    },
    /// Stores on the server how far a log was read.
    Commit {
        /// The log.
        log: u32,
        /// The last offset that was read.
        offset: u64,
    },
    /// Returns the stored offset: how far a log was read.
    Committed {
        /// The log.
        log: u32,
        /// The last offset that was read.
        offset: u64,
    },
}

/// Where a poll begins.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Start {
    /// At the first message with this offset or a greater one.
    At(u64),
    /// After the last message that was shown to the process.
    Position,
    /// Anywhere.
    Anywhere,
}

impl Judge for Kafka {
    /// Finds the same errors as [`judge`].
    fn judge(history: &History<Self>) -> Verdict {
        judge(&recorded(history))
    }
}

/// Returns everything that is wrong with a recording.
pub fn judge(recording: &Recording) -> Verdict {
    let logs = Logs::new(recording);
    let mut verdict = Verdict::default();
    let lost = logs.report_lost(&mut verdict);
    logs.report_unseen(&lost, &mut verdict);
    logs.report_inconsistent(&mut verdict);
    logs.report_duplicates(&mut verdict);
    logs.report_sources(&mut verdict);
    logs.report_precommitted(&mut verdict);
    logs.report_cycles(&mut verdict);
    logs.report_gaps(&lost, &mut verdict);
    logs.report_sends(&mut verdict);
    logs.report_commits(&mut verdict);
    logs.report_undecided(&mut verdict);
    logs.report_remarks(&mut verdict);
    verdict
}

/// Converts the typed history to a recording.
fn recorded(history: &History<Kafka>) -> Recording {
    let mut names = Names::default();
    let steps = history.operations.iter().map(|operation| step(operation, &mut names)).collect();
    let Names { logs, messages } = names;
    Recording { steps, logs: logs.names, messages: messages.names }
}

#[derive(Default)]
struct Names {
    logs: Numbered<LogName>,
    messages: Numbered<u64>,
}

/// Numbers values in the order of their first occurrence.
struct Numbered<T> {
    numbers: BTreeMap<T, u32>,
    names: Vec<String>,
}

impl<T> Default for Numbered<T> {
    fn default() -> Self {
        Self { numbers: BTreeMap::new(), names: Vec::new() }
    }
}

impl<T: Ord + Copy + std::fmt::Display> Numbered<T> {
    fn number(&mut self, value: T) -> u32 {
        let next = u32::try_from(self.names.len()).unwrap_or(u32::MAX);
        *self.numbers.entry(value).or_insert_with(|| {
            self.names.push(value.to_string());
            next
        })
    }
}

fn step(operation: &Operation<Kafka>, names: &mut Names) -> Step {
    Step {
        process: operation.process,
        node: Some(operation.node),
        invoked: operation.invoked,
        completed: operation.completed,
        end: match operation.outcome {
            Outcome::Ok(_) => End::Ok,
            Outcome::Failed { .. } => End::Failed,
            Outcome::Unknown => End::Unknown,
        },
        last: operation.last,
        acts: acts(&operation.request, operation.response(), names),
    }
}

fn acts(request: &Request, response: Option<&Response>, names: &mut Names) -> Vec<Act> {
    match (request, response) {
        (Request::Send { key, msg }, response) => {
            let offset = match response {
                Some(Response::SendOk { offset }) => Some(*offset),
                _ => None,
            };
            let (log, message) = (names.logs.number(*key), names.messages.number(*msg));
            vec![Act::Send { log, message, offset }]
        }
        (Request::Poll { offsets }, Some(Response::PollOk { msgs })) => {
            let mut poll = |name: LogName, start| {
                let records = msgs.get(&name).map_or(&[][..], Vec::as_slice);
                let shown = records.iter().map(|it| (it.0, names.messages.number(it.1))).collect();
                Act::Poll { log: names.logs.number(name), start, shown }
            };
            let mut acts: Vec<Act> =
                offsets.iter().map(|(log, from)| poll(*log, Start::At(*from))).collect();
            let unasked = msgs.keys().filter(|log| !offsets.contains_key(log));
            acts.extend(unasked.map(|log| poll(*log, Start::Anywhere)));
            acts
        }
        (Request::CommitOffsets { offsets }, _) => offsets
            .iter()
            .map(|(log, offset)| Act::Commit { log: names.logs.number(*log), offset: *offset })
            .collect(),
        (_, Some(Response::ListCommittedOffsetsOk { offsets })) => offsets
            .iter()
            .map(|(log, offset)| Act::Committed { log: names.logs.number(*log), offset: *offset })
            .collect(),
        _ => Vec::new(),
    }
}
