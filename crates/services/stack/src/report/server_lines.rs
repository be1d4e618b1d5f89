//! Finds the lines of a Rust server that sent the responses in a finding, or that panicked.

use serde_json::{Value, json};
use splitbrain_core::{End, SharedSort};
use splitbrain_stack_model::config::Role;
use splitbrain_stack_model::ids::{CallId, OperationId};
use splitbrain_stack_model::time::SECOND;
use splitbrain_stack_run::check::Failure;
use splitbrain_stack_run::record::{Call, EntryKind, ExitCause, Frame, Panic, Record};
use splitbrain_term::text::shown;

use super::rows::Formatter;

const REQUEST_COLUMNS: usize = 16;

#[derive(Default)]
pub(super) struct ServerLines<'a> {
    panic: Option<&'a Panic>,
    /// The write that was acknowledged, and the call whose response contradicts it.
    responses: Vec<&'a Call>,
}

impl<'a> ServerLines<'a> {
    pub(super) fn new(formatter: &Formatter<'a>, failure: &Failure) -> Self {
        let (system, record) = (formatter.system, &formatter.result.record);
        let responses = responses(formatter, failure);

        let is_relevant = |panic: &&Panic| {
            system.role(panic.host) == Role::Machine || Some(panic.host) == failure.host
        };
        let mut panics = record.panics.iter().filter(is_relevant);
        let fatal = panics.clone().find(|panic| is_fatal(record, panic));

        // Many handlers panic when their client is gone, which explains no wrong response.
        let panic = fatal.or_else(|| panics.next().filter(|_| failure.operations.is_empty()));
        Self { panic, responses }
    }

    pub(super) fn forget_responses(&mut self) {
        self.responses.clear();
    }

    /// Each place to quote: the start of a sentence about it, and its stack.
    pub(super) fn places(&self, formatter: &Formatter<'_>) -> Vec<(String, &'a [Frame])> {
        let mut all = Vec::from_iter(self.panic.map(|panic| {
            (format!("{} panicked", formatter.system.name(panic.host)), &panic.frames[..])
        }));

        let request = |call: &Call| shown(&call.text, REQUEST_COLUMNS);
        let sent = |call: &Call| format!("the response to {} was sent", request(call));
        match self.responses[..] {
            [first, second] if first.response_frames == second.response_frames => {
                all.push(("both responses were sent".into(), &first.response_frames[..]));
            }
            [first, second] => {
                let stacks = [&first.response_frames[..], &second.response_frames[..]];
                let helpers = shared_helpers(stacks);
                all.push((sent(first), &stacks[0][helpers..]));
                all.push((sent(second), &stacks[1][helpers..]));
            }
            [only] => all.push((sent(only), &only.response_frames[..])),
            _ => {}
        }
        all
    }

    /// The fields are documented in docs/reference/run-files.md.
    pub(super) fn add_json(&self, formatter: &Formatter<'_>, json: &mut Value) {
        let name = |host| formatter.system.name(host);
        let responses = self.responses.iter().map(|call| {
            json!({
                "machine": name(call.to),
                "request": call.text,
                "response": call.result_text(),
                "stack": call.response_frames,
            })
        });

        json["responses"] = responses.collect();
        json["panic"] = self.panic.map_or(
            Value::Null,
            |panic| json!({ "machine": name(panic.host), "stack": panic.frames }),
        );
    }
}

/// The last response in the finding, preceded by the last write before it or else any other.
fn responses<'a>(formatter: &Formatter<'a>, failure: &Failure) -> Vec<&'a Call> {
    let record = &formatter.result.record;
    let calls = failure.operations.iter().filter_map(|id| responding_call(formatter, *id));
    let mut calls = Vec::from_iter(calls.map(|id| &record.calls[id]));
    calls.shared_sort_by_key(|call| call.ended);

    let last = calls.pop();
    let earlier = calls.iter().rfind(|call| call.may_write()).or(calls.last()).copied();
    earlier.into_iter().chain(last).filter(|call| !call.response_frames.is_empty()).collect()
}

/// The call that gave a successful operation its result.
fn responding_call(formatter: &Formatter<'_>, id: OperationId) -> Option<CallId> {
    let record = &formatter.result.record;
    let operation = Some(&record.operations[id]).filter(|it| it.end() == End::Ok)?;

    let is_received = |call: &CallId| {
        let call = &record.calls[*call];
        call.is_work() && call.is_delivered && call.ended <= operation.completed
    };
    match &formatter.cluster {
        Some(cluster) => cluster.final_call(id).filter(is_received),
        None => {
            let calls = operation.calls.iter().copied().filter(is_received);
            calls.max_by_key(|call| record.calls[*call].ended)
        }
    }
}

/// The number of innermost frames that send both responses on behalf of different lines.
fn shared_helpers([first, second]: [&[Frame]; 2]) -> usize {
    first.iter().zip(second).position(|(one, other)| one != other).unwrap_or(0)
}

fn is_fatal(record: &Record, panic: &Panic) -> bool {
    let later = &record.entries[record.entries.partition_point(|entry| entry.at < panic.at)..];
    let mut soon = later.iter().take_while(|entry| entry.at <= panic.at + SECOND);

    soon.any(|entry| {
        entry.host == panic.host && matches!(entry.kind, EntryKind::Exited(ExitCause::Crashed(_)))
    })
}
