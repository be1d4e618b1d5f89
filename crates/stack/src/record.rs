//! The record of a run: its calls, the clients' operations, and a log of everything in order.

mod details;
mod digest;
mod entry;
mod steps;
mod wording;

use std::collections::{BTreeMap, BTreeSet};
use std::ops::Range;
use std::sync::Arc;

pub(crate) use details::{ChangeKind, ColumnChange, Frame, RowChange, Waiter, hide_column};
pub(crate) use entry::{
    DeployEvent, Effect, Ending, Entry, EntryKind, ExitCause, FailoverCause, Links, MessageKind,
    TrialEvent,
};
use serde::Deserialize;
use serde_json::Value;
use splitbrain_core::End;
use typed_index_collections::TiVec;

use crate::collect::set_of;
use crate::config::{Role, System};
use crate::http::Message;
use crate::ids::{CallId, ConnectionId, HostId, OperationId, ProgramId};
use crate::logs::{Log, LogFiles};
use crate::patterns::{Patterns, SEGMENTS, Sample};
use crate::protocol::{
    CallClass, Flow, Outcome, Protocol, Resource, Response, SMTP, Signature, TransactionStep,
};
use crate::secrets::Secrets;

/// What a caller got if it gave up waiting.
pub(crate) const NO_RESPONSE: &str = "no response";

#[derive(Clone, Default)]
pub(crate) struct Record {
    /// When the clients started. Entries are logged only from then on.
    pub(crate) begin: u64,
    pub(crate) has_begun: bool,
    /// The current time, or the end of a finished run.
    pub(crate) now: u64,
    pub(crate) calls: TiVec<CallId, Call>,
    pub(crate) operations: TiVec<OperationId, Operation>,
    pub(crate) entries: Vec<Entry>,
    /// The machines that have connected directly to another one: the caller and the callee.
    pub(crate) links: BTreeSet<[HostId; 2]>,
    pub(crate) logs: BTreeMap<HostId, Log>,
    /// What the simulator denied each host, in order.
    pub(crate) denials: BTreeMap<HostId, Vec<String>>,
    pub(crate) secrets: Secrets,
    /// When each client was suspended, in order.
    pub(crate) suspensions: BTreeMap<HostId, Vec<Range<u64>>>,
    /// The deploy steps that have ended.
    pub(crate) deploy: Vec<StepReport>,
    /// Where the programs were waiting when a hang was detected.
    pub(crate) waiting: Vec<Waiter>,
    /// How often a debugger has prompted the user.
    pub(crate) breakpoints: u64,
    /// Whether its steps have no numbers, because `replay --at` would stop in a different run.
    pub(crate) hides_steps: bool,
    /// Runs that are identical up to their checks have the same digest.
    pub(crate) digest: Option<u64>,
}

/// How a deploy step affected the traffic. The field names are part of the JSON output.
#[derive(Clone, serde::Serialize)]
pub(crate) struct StepReport {
    pub(crate) step: String,
    pub(crate) requests: u64,
    pub(crate) failed: u64,
    /// The requests that lost their connection to an instance while it restarted.
    pub(crate) interrupted: u64,
    pub(crate) blocked_queries: u64,
    pub(crate) blocked_ms: u64,
    /// The kinds of call that did not succeed after its last change.
    pub(crate) not_tested: BTreeSet<String>,
}

impl StepReport {
    /// The number of blocked queries, such as `3 queries`.
    pub(crate) fn queries(&self) -> String {
        match self.blocked_queries {
            1 => "1 query".into(),
            count => format!("{count} queries"),
        }
    }
}

/// What faults target: calls with the same signature between the same two programs.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub(crate) struct CallKind {
    pub(crate) from: ProgramId,
    pub(crate) to: ProgramId,
    pub(crate) signature: Signature,
}

impl CallKind {
    /// Such as `app → db`.
    pub(crate) fn link(&self, system: &System) -> String {
        format!("{} → {}", system.programs[self.from].name, system.programs[self.to].name)
    }

    /// Its name in recipes, such as `app → db: INSERT charges`. Names are never parsed.
    pub(crate) fn name(&self, system: &System) -> String {
        format!("{}: {}", self.link(system), self.signature)
    }
}

#[derive(Clone)]
pub(crate) struct Call {
    pub(crate) from: HostId,
    pub(crate) to: HostId,
    pub(crate) connection: ConnectionId,
    pub(crate) kind: CallKind,
    /// Its path, key or table, with any IDs and secrets still in it.
    pub(crate) resource: Resource,
    pub(crate) is_blocking: bool,
    pub(crate) flow: Flow,
    pub(crate) protocol: Option<&'static Protocol>,
    pub(crate) text: String,
    /// The body or arguments of a write. They are not redacted, so no report may show them.
    pub(crate) payload: Arc<[String]>,
    pub(crate) steps: Vec<TransactionStep>,
    pub(crate) class: CallClass,
    pub(crate) sent: u64,
    pub(crate) response: Option<Response>,
    /// When the caller received the response, gave up, or saw the connection close.
    pub(crate) ended: Option<u64>,
    /// Whether the response reached the caller.
    pub(crate) is_delivered: bool,
    /// The request that the caller was probably handling.
    pub(crate) parent: Option<CallId>,
    /// The user's code that made it, starting with the innermost function.
    pub(crate) frames: Vec<Frame>,
    /// The rows that it committed.
    pub(crate) changes: Vec<RowChange>,
}

impl Call {
    pub(crate) fn is_client_request(&self, system: &System) -> bool {
        system.role(self.from) == Role::Client && self.class > CallClass::Housekeeping
    }

    /// The outcome, if the caller received it.
    pub(crate) fn outcome(&self) -> Option<Outcome> {
        self.response.as_ref().filter(|_| self.is_delivered).map(|it| it.outcome)
    }

    pub(crate) fn has_succeeded(&self) -> bool {
        self.outcome() == Some(Outcome::Success)
    }

    pub(crate) fn code(&self) -> &str {
        self.response.as_ref().and_then(|it| it.code.as_deref()).unwrap_or("")
    }

    /// Whether it got an error that matters. Drivers probe for optional features when they connect,
    /// which is harmless, but a statement that cannot be prepared is not.
    pub(crate) fn is_error(&self) -> bool {
        match self.outcome() {
            Some(Outcome::Rejected) => self.class > CallClass::Housekeeping || self.is_prepare(),
            outcome => outcome == Some(Outcome::Failed),
        }
    }

    /// The possible IDs in its request and response.
    pub(crate) fn values(&self) -> impl Iterator<Item = &str> {
        values(&self.text).chain(self.response.iter().flat_map(|it| values(&it.text)))
    }

    /// Whether it contains one of a request's IDs.
    pub(crate) fn has_input_of(&self, request: &Self) -> bool {
        values(&request.text).any(|it| self.text.contains(it))
    }

    pub(crate) fn is_redirect(&self) -> bool {
        self.has_succeeded() && matches!(self.code(), "301" | "302" | "303" | "307" | "308")
    }

    pub(crate) fn is_http1(&self) -> bool {
        self.kind.signature.is_http() && self.protocol.is_none_or(|it| it.name == "http")
    }

    pub(crate) fn is_mail(&self) -> bool {
        self.class == CallClass::Write && self.protocol.is_some_and(|it| it.name == SMTP.name)
    }

    pub(crate) fn is_prepare(&self) -> bool {
        self.kind.signature.verb == "prepare"
    }

    /// What the caller got, such as `500` or `no response`.
    pub(crate) fn result_text(&self) -> &str {
        self.response.as_ref().filter(|_| self.is_delivered).map_or(NO_RESPONSE, |it| &it.text)
    }

    /// The body of its HTTP response, if that is JSON and short enough to have been kept.
    pub(crate) fn response_json(&self) -> Option<Value> {
        let response = self.response.as_ref().filter(|_| self.is_http1())?;
        serde_json::from_str(response.text.split_once(' ')?.1).ok()
    }

    pub(crate) fn is_served(&self) -> bool {
        self.outcome().is_some_and(|it| it != Outcome::Failed)
    }
}

#[derive(Clone)]
pub(crate) struct Operation {
    pub(crate) host: HostId,
    pub(crate) invocation: Line,
    pub(crate) completion: Option<Line>,
    /// `None` if the client has printed only its end.
    pub(crate) invoked: Option<u64>,
    pub(crate) completed: Option<u64>,
    /// The calls that its client has made meanwhile.
    pub(crate) calls: Vec<CallId>,
}

/// A line that a client has printed.
#[derive(Clone, Deserialize)]
pub(crate) struct Line {
    #[serde(rename = "type")]
    pub(crate) step: Step,
    pub(crate) f: String,
    #[serde(default)]
    pub(crate) value: Value,
    #[serde(default)]
    pub(crate) key: Value,
    #[serde(default)]
    pub(crate) process: Value,
}

#[derive(Clone, Copy, PartialEq, Eq, Deserialize, serde::Serialize)]
#[serde(rename_all = "lowercase")]
pub(crate) enum Step {
    Invoke,
    Ok,
    Fail,
    Info,
}

/// A value as a program would print it: a text has no quotes.
pub(crate) fn bare(value: &Value) -> String {
    match value {
        Value::String(text) => text.clone(),
        Value::Null => String::new(),
        other => other.to_string(),
    }
}

/// The words of a text that may be ids or amounts.
pub(crate) fn values(text: &str) -> impl Iterator<Item = &str> {
    let words = text.split(|it: char| !it.is_alphanumeric() && it != '-' && it != '_');
    words.filter(|word| word.len() >= 3 && word.contains(|it: char| it.is_ascii_digit()))
}

impl Operation {
    pub(crate) fn end(&self) -> End {
        match self.completion.as_ref().map(|it| it.step) {
            Some(Step::Ok) => End::Ok,
            Some(Step::Fail) => End::Failed,
            _ => End::Unknown,
        }
    }

    /// Such as `write x 7`.
    pub(crate) fn text(&self) -> String {
        let words =
            [self.invocation.f.clone(), bare(&self.invocation.key), bare(&self.invocation.value)];
        Vec::from_iter(words.into_iter().filter(|it| !it.is_empty())).join(" ")
    }
}

/// A point in a record: the number of calls and operations up to it.
#[derive(Clone, Copy, Default)]
pub(crate) struct Position {
    pub(crate) calls: usize,
    pub(crate) operations: usize,
}

impl Record {
    pub(crate) fn position(&self) -> Position {
        Position { calls: self.calls.len(), operations: self.operations.len() }
    }

    pub(crate) fn log(&mut self, host: HostId, kind: EntryKind) {
        if self.has_begun {
            self.entries.push(Entry { at: self.now, host, kind });
        }
    }

    pub(crate) fn log_dropped(&mut self, sender: HostId, calls: Vec<CallId>) {
        calls.into_iter().for_each(|call| self.log(sender, EntryKind::Dropped(call)));
    }

    /// The paths and keys that the programs used.
    pub(crate) fn samples(&self, system: &System, seed: u64) -> impl Iterator<Item = Sample> {
        let calls = self
            .calls
            .iter()
            .filter(|it| it.class > CallClass::Control && system.role(it.from) != Role::Check);
        calls.map(move |call| {
            let mut resource = call.resource.clone();
            resource.name_mut().into_iter().for_each(|it| self.secrets.hide_in_call_name(it));
            Sample { seed, server: system.programs[call.kind.to].name.clone(), resource }
        })
    }

    /// Derives the kind of each call again. Returns whether any changed.
    pub(crate) fn reclassify(&mut self, system: &System, patterns: &Patterns) -> bool {
        let mut has_changed = false;
        for call in self.calls.iter_mut().filter(|it| it.class > CallClass::Control) {
            let server = &system.programs[call.kind.to].name;
            let resource = patterns.apply_redacted(server, &call.resource, SEGMENTS, &self.secrets);
            has_changed |= resource != call.kind.signature.resource;
            call.kind.signature.resource = resource;
        }
        has_changed
    }

    /// Every program's log, with secrets redacted.
    pub(crate) fn log_files(&self, system: &System) -> LogFiles {
        let redact = |line: &str| {
            let mut line = line.to_owned();
            self.secrets.hide(&mut line);
            line + "\n"
        };
        self.logs
            .iter()
            .map(|(host, log)| {
                (system.name(*host).into(), log.text().lines().map(redact).collect())
            })
            .collect()
    }

    /// Whether the last call that a host made was rejected.
    pub(crate) fn was_rejected_last(&self, host: HostId) -> bool {
        self.calls.iter().rfind(|it| it.from == host).and_then(Call::outcome)
            == Some(Outcome::Rejected)
    }

    /// How long a client was suspended during a period.
    pub(crate) fn suspended(&self, host: HostId, period: Range<u64>) -> u64 {
        let all = self.suspensions.get(&host).map_or(&[][..], |it| it);
        let later = all[all.partition_point(|it| it.end <= period.start)..].iter();
        let overlap =
            |it: &Range<u64>| it.end.min(period.end).saturating_sub(it.start.max(period.start));
        later.take_while(|it| it.start < period.end).map(overlap).sum()
    }

    /// Whether a fault cut off a call's response.
    pub(crate) fn was_truncated(&self, call: &Call) -> bool {
        let later = self.entries[self.entries.partition_point(|it| it.at < call.sent)..].iter();
        later.take_while(|it| Some(it.at) <= call.ended).any(|entry| match &entry.kind {
            EntryKind::Fault { effect, call: Some(hit), .. } => {
                matches!(**effect, Effect::BodyTruncated | Effect::Truncated { .. })
                    && self.calls[*hit].connection == call.connection
            }
            _ => false,
        })
    }

    /// The stubs that got a request for one of their routes, other than from a check. A stub does
    /// not count if it has both an unused route and an unknown one, which suggests a typo.
    pub(crate) fn called_stubs(&self, system: &System) -> Vec<ProgramId> {
        let called = system.stubs().filter(|(host, stub)| {
            if stub.is_mail {
                return self.calls.iter().any(|it| it.to == *host && it.is_mail());
            }
            let calls = self.calls.iter().filter(|it| {
                it.to == *host && it.is_http1() && system.role(it.from) != Role::Check
            });
            let routes = set_of(calls.map(|call| {
                let (method, target) =
                    (call.kind.signature.verb.clone(), call.resource.name().into());
                let request = Message { method, target, ..Message::default() };
                stub.responses.iter().position(|it| it.route.matches(&request))
            }));
            routes.len() > if routes.contains(&None) { stub.responses.len() } else { 0 }
        });
        called.map(|it| system.hosts[it.0].program).collect()
    }

    /// The first call of the chain that has led to this one.
    pub(crate) fn root(&self, call: CallId) -> CallId {
        std::iter::successors(Some(call), |it| self.calls[*it].parent).last().unwrap_or(call)
    }

    /// Sets the digest, unless it is set.
    pub(crate) fn seal(&mut self, system: &System) {
        self.digest = self.digest.or_else(|| Some(digest::of(self, system)));
    }

    pub(crate) fn hide_secrets(&mut self) {
        let (mut texts, mut rows) = (Vec::new(), Vec::new());
        for Call { kind, text, response, changes, .. } in &mut self.calls {
            rows.extend(changes);
            texts.extend(kind.signature.resource.name_mut());
            texts.push(&mut kind.signature.action);
            texts.extend([text].into_iter().chain(response.as_mut().map(|it| &mut it.text)));
        }
        for entry in &mut self.entries {
            if let EntryKind::Log(text, _) = &mut entry.kind {
                texts.push(text);
            }
        }
        let mut values = Vec::new();
        for Operation { invocation, completion, .. } in &mut self.operations {
            values.extend(
                [invocation]
                    .into_iter()
                    .chain(completion)
                    .flat_map(|line| [&mut line.value, &mut line.key]),
            );
        }
        texts.iter().for_each(|text| self.secrets.learn(text));
        values.iter().for_each(|value| self.secrets.learn(&value.to_string()));
        for (field, value) in rows.iter_mut().flat_map(|it| it.named_values()) {
            self.secrets.learn(&field);
            self.secrets.learn(value);
        }
        rows.into_iter().for_each(|it| it.hide_secrets(&self.secrets));
        texts.into_iter().for_each(|text| self.secrets.hide(text));
        for value in values {
            let mut text = value.to_string();
            self.secrets.hide(&mut text);
            *value = serde_json::from_str(&text).unwrap_or(Value::String(text));
        }
    }
}
