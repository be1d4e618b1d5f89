//! The record of a run: its calls, the clients' operations, and a log of everything in order.

pub mod cluster;
mod details;
mod entry;
pub mod footprint;
pub mod lists;
pub mod logs;
mod power_cuts;
pub mod snapshot;
mod steps;
mod transactions;
mod wording;

use std::collections::{BTreeMap, BTreeSet};
use std::hash::{Hash, Hasher};
use std::ops::Range;
use std::sync::Arc;

pub use details::{ChangeKind, ColumnChange, Frame, Panic, RowChange, Waiter, hide_column};
pub use entry::{
    DeployEvent, Ending, Entry, EntryKind, ExitCause, FailoverCause, FaultEffect, Links,
    MessageKind, TrialEvent,
};
use litemap::LiteMap;
use serde::Deserialize;
use serde_json::Value;
use splitbrain_core::{End, Fingerprint};
use splitbrain_stack_model::collect::set_of;
use splitbrain_stack_model::config::{Role, System};
use splitbrain_stack_model::ids::{CallId, ConnectionId, HostId, OperationId, ProgramId};
use splitbrain_stack_model::messages::http::Message;
use splitbrain_stack_model::protocol::{
    self, CallClass, Flow, Outcome, Protocol, Resource, Response, SMTP, Signature, TransactionStep,
};
use splitbrain_stack_model::recipe::patterns::{Patterns, Sample};
use splitbrain_stack_model::text::bare;
use splitbrain_stack_model::text::secrets::Secrets;
use typed_index_collections::TiVec;

use lists::ListProgress;
use logs::{Log, LogFiles};
pub use power_cuts::PowerCut;
pub use transactions::Transactions;

/// What a caller got if it gave up waiting.
pub(crate) const NO_RESPONSE: &str = "no response";
/// The resource of every file operation, except for those with the verb [`SQLITE_COMMIT`].
pub(crate) const PLAIN_FILES: &str = "file";
pub(crate) const SQLITE_COMMIT: &str = "commit to";
pub(crate) const LISTING: &str = "list";

#[derive(Clone, Default)]
pub struct Record {
    /// When the clients started. Entries are logged only from then on.
    pub begin: u64,
    pub has_begun: bool,
    /// When the clients were killed at the end of the run.
    pub clients_killed: Option<u64>,
    /// The current time, or the end of a finished run.
    pub now: u64,
    pub calls: TiVec<CallId, Call>,
    pub transactions: LiteMap<ConnectionId, Transactions>,
    pub operations: TiVec<OperationId, Operation>,
    pub entries: Vec<Entry>,
    /// The machines that have connected directly to another one: the caller and the callee.
    pub links: BTreeSet<[HostId; 2]>,
    pub logs: LiteMap<HostId, Log>,
    /// What the simulator denied each host, in order.
    pub denials: LiteMap<HostId, Vec<String>>,
    pub secrets: Secrets,
    /// The progress of each client that has a request list.
    pub lists: LiteMap<HostId, ListProgress>,
    /// If the run was extended for its request lists, how long two passes through them took.
    pub list_time: u64,
    /// Why request lists could not read their responses.
    pub unreadable_responses: BTreeSet<String>,
    /// The `followed-by` checks that found repeated values, and a call for each of their rows.
    pub counted_checks: BTreeSet<String>,
    /// Whether each webhook that was sent has been accepted.
    pub webhooks: BTreeMap<WebhookId, bool>,
    /// The calls that a stub recognized by their idempotency key, and so did not repeat.
    pub replayed: BTreeSet<CallId>,
    /// The hosts on which a write has failed because the disk was full.
    pub full_disks: BTreeSet<HostId>,
    /// When each client was suspended, in order.
    pub suspensions: LiteMap<HostId, Vec<Range<u64>>>,
    /// The deploy steps that have ended.
    pub deploy: Vec<StepReport>,
    /// Where the programs were waiting when a hang was detected.
    pub waiting: Vec<Waiter>,
    /// The power cuts that have discarded something, in order.
    pub power_cuts: Vec<PowerCut>,
    /// The panics whose source lines are known, in order.
    pub panics: Vec<Panic>,
    /// How often a debugger has prompted the user.
    pub breakpoints: u64,
    /// Whether its steps have no numbers, because `replay --at` would stop in a different run.
    pub hides_steps: bool,
    /// Runs that are identical up to their checks have the same digest.
    pub digest: Option<u64>,
}

/// A webhook that `system.toml` declares.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub struct WebhookId {
    pub stub: HostId,
    /// The position of its route among the stub's responses.
    pub route: usize,
}

/// How a deploy step affected the traffic. The field names are part of the JSON output.
#[derive(Clone, serde::Serialize)]
pub struct StepReport {
    pub step: String,
    pub requests: u64,
    pub failed: u64,
    /// The requests that lost their connection to an instance while it restarted.
    pub interrupted: u64,
    pub blocked_queries: u64,
    pub blocked_ms: u64,
    /// The kinds of call that did not succeed after its last change.
    pub not_tested: BTreeSet<String>,
}

impl StepReport {
    /// The number of blocked queries, such as `3 queries`.
    pub fn queries(&self) -> String {
        match self.blocked_queries {
            1 => "1 query".into(),
            count => format!("{count} queries"),
        }
    }
}

/// What faults target: calls with the same signature between the same two programs.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub struct CallKind {
    pub from: ProgramId,
    pub to: ProgramId,
    pub signature: Signature,
}

impl CallKind {
    /// Such as `app → db`.
    pub fn link(&self, system: &System) -> String {
        format!("{} → {}", system.programs[self.from].name, system.programs[self.to].name)
    }

    /// Its name in recipes, such as `app → db: INSERT charges`. Names are never parsed.
    pub fn name(&self, system: &System) -> String {
        format!("{}: {}", self.link(system), self.signature)
    }
}

#[derive(Clone)]
pub struct Call {
    pub from: HostId,
    pub to: HostId,
    pub connection: ConnectionId,
    pub kind: CallKind,
    /// Its path, key or table, with any IDs and secrets still in it.
    pub resource: Resource,
    pub is_blocking: bool,
    pub flow: Flow,
    pub protocol: Option<&'static Protocol>,
    pub text: String,
    /// The body or arguments of a write. They are not redacted, so no report may show them.
    pub payload: Arc<[String]>,
    pub steps: Vec<TransactionStep>,
    pub class: CallClass,
    pub sent: u64,
    pub response: Option<Response>,
    /// What the end of its transaction has made of it. Ask [`Call::effect`] instead.
    pub final_effect: Option<protocol::DataEffect>,
    /// When the caller received the response, gave up, or saw the connection close.
    pub ended: Option<u64>,
    /// Whether the response reached the caller.
    pub is_delivered: bool,
    /// The request that the caller was probably handling.
    pub parent: Option<CallId>,
    /// The user's code that made it, starting with the innermost function.
    pub frames: Vec<Frame>,
    /// The same for the code that sent its response, which is only known for a Rust server.
    pub response_frames: Vec<Frame>,
    /// The rows that it committed.
    pub changes: Vec<RowChange>,
}

impl Call {
    /// The connection of a file operation, which a service makes to itself.
    pub(crate) const DISK: ConnectionId = ConnectionId(usize::MAX);

    pub fn is_file_operation(&self) -> bool {
        self.connection == Self::DISK
    }

    pub(crate) fn is_listing(&self) -> bool {
        self.is_file_operation() && self.kind.signature.verb == LISTING
    }

    pub(crate) fn is_sqlite_commit(&self) -> bool {
        self.is_file_operation() && self.kind.signature.verb == SQLITE_COMMIT
    }

    /// Whether it asks for a change, perhaps in a transaction that has yet to commit. The server
    /// may still have rejected it: [`Self::effect`] says what it did.
    pub const fn may_write(&self) -> bool {
        matches!(self.class, CallClass::UncommittedWrite | CallClass::Write)
    }

    /// Whether its change needs no later commit, like a commit itself or a write outside of any
    /// transaction.
    pub const fn is_durable_write(&self) -> bool {
        matches!(self.class, CallClass::Write)
    }

    /// Whether it may use data, instead of only managing a connection or a transaction.
    pub const fn is_work(&self) -> bool {
        !matches!(self.class, CallClass::Housekeeping | CallClass::Control)
    }

    /// Whether it only sets up a connection or keeps it alive.
    pub const fn is_housekeeping(&self) -> bool {
        matches!(self.class, CallClass::Housekeeping)
    }

    pub fn is_client_request(&self, system: &System) -> bool {
        system.role(self.from) == Role::Client && !self.is_housekeeping()
    }

    /// The outcome, if the caller received it.
    pub fn outcome(&self) -> Option<Outcome> {
        self.response.as_ref().filter(|_| self.is_delivered).map(|it| it.outcome)
    }

    pub fn has_succeeded(&self) -> bool {
        self.outcome() == Some(Outcome::Success)
    }

    pub fn code(&self) -> &str {
        self.response.as_ref().and_then(|it| it.code.as_deref()).unwrap_or("")
    }

    /// Whether it got an error that matters. Drivers probe for optional features when they connect,
    /// which is harmless, but a statement that cannot be prepared is not.
    pub fn is_error(&self) -> bool {
        match self.outcome() {
            Some(Outcome::Rejected) => !self.is_housekeeping() || self.is_prepare(),
            outcome => outcome == Some(Outcome::Failed),
        }
    }

    /// The possible IDs in its request and response.
    pub fn values(&self) -> impl Iterator<Item = &str> {
        values(&self.text).chain(self.response.iter().flat_map(|it| values(&it.text)))
    }

    /// Whether it contains one of a request's IDs.
    pub(crate) fn has_input_of(&self, request: &Self) -> bool {
        values(&request.text).any(|it| self.text.contains(it))
    }

    pub(crate) fn is_redirect(&self) -> bool {
        self.has_succeeded() && matches!(self.code(), "301" | "302" | "303" | "307" | "308")
    }

    pub fn is_http1(&self) -> bool {
        self.kind.signature.is_http() && self.protocol.is_none_or(|it| it.name == "http")
    }

    pub fn is_mail(&self) -> bool {
        self.is_durable_write() && self.protocol.is_some_and(|it| it.name == SMTP.name)
    }

    pub fn is_prepare(&self) -> bool {
        self.kind.signature.verb == "prepare"
    }

    /// What the caller got, such as `500` or `no response`.
    pub fn result_text(&self) -> &str {
        self.response.as_ref().filter(|_| self.is_delivered).map_or(NO_RESPONSE, |it| &it.text)
    }

    /// The body of its HTTP response, if that is JSON and short enough to have been kept.
    pub(crate) fn response_json(&self) -> Option<Value> {
        let response = self.response.as_ref().filter(|_| self.is_http1())?;
        serde_json::from_str(response.text.split_once(' ')?.1).ok()
    }

    pub fn is_served(&self) -> bool {
        self.outcome().is_some_and(|it| it != Outcome::Failed)
    }
}

#[derive(Clone)]
pub struct Operation {
    pub host: HostId,
    pub invocation: Line,
    pub completion: Option<Line>,
    /// `None` if the client has printed only its end.
    pub invoked: Option<u64>,
    pub completed: Option<u64>,
    /// The calls that its client has made meanwhile.
    pub calls: Vec<CallId>,
}

/// A line that a client has printed.
#[derive(Clone, Deserialize)]
pub struct Line {
    #[serde(rename = "type")]
    pub step: Step,
    pub f: String,
    #[serde(default)]
    pub value: Value,
    #[serde(default)]
    pub key: Value,
    #[serde(default)]
    pub process: Value,
}

#[derive(Clone, Copy, PartialEq, Eq, Deserialize, serde::Serialize)]
#[serde(rename_all = "lowercase")]
pub enum Step {
    Invoke,
    Ok,
    Fail,
    Info,
}

/// The words of a text that may be ids or amounts.
pub fn values(text: &str) -> impl Iterator<Item = &str> {
    let words = text.split(|it: char| !it.is_alphanumeric() && it != '-' && it != '_');
    words.filter(|word| word.len() >= 3 && word.contains(|it: char| it.is_ascii_digit()))
}

impl Operation {
    pub fn end(&self) -> End {
        match self.completion.as_ref().map(|it| it.step) {
            Some(Step::Ok) => End::Ok,
            Some(Step::Fail) => End::Failed,
            _ => End::Unknown,
        }
    }

    /// Such as `write x 7`.
    pub fn text(&self) -> String {
        let words =
            [self.invocation.f.clone(), bare(&self.invocation.key), bare(&self.invocation.value)];
        Vec::from_iter(words.into_iter().filter(|it| !it.is_empty())).join(" ")
    }
}

/// A point in a record: the number of calls and operations up to it.
#[derive(Clone, Copy, Default)]
pub struct Position {
    pub calls: usize,
    pub operations: usize,
}

impl Record {
    pub fn position(&self) -> Position {
        Position { calls: self.calls.len(), operations: self.operations.len() }
    }

    pub fn log(&mut self, host: HostId, kind: EntryKind) {
        if self.has_begun {
            self.entries.push(Entry { at: self.now, host, kind });
        }
    }

    pub(crate) fn log_dropped(&mut self, sender: HostId, calls: Vec<CallId>) {
        calls.into_iter().for_each(|call| self.log(sender, EntryKind::Dropped(call)));
    }

    /// The paths and keys that the programs used.
    pub fn samples(&self, system: &System, seed: u64) -> impl Iterator<Item = Sample> {
        let calls =
            self.calls.iter().filter(|it| it.is_work() && system.role(it.from) != Role::Check);
        calls.map(move |call| {
            let mut resource = call.resource.clone();
            resource.name_mut().into_iter().for_each(|it| self.secrets.hide_in_call_name(it));
            Sample { seed, server: system.programs[call.kind.to].name.clone(), resource }
        })
    }

    /// Derives the kind of each call again. Returns whether any changed.
    pub fn reclassify(&mut self, system: &System, patterns: &Patterns) -> bool {
        let mut has_changed = false;
        for call in self.calls.iter_mut().filter(|it| it.is_work()) {
            let server = &system.programs[call.kind.to].name;
            let resource = patterns.apply_redacted(server, &call.resource, &self.secrets);
            has_changed |= resource != call.kind.signature.resource;
            call.kind.signature.resource = resource;
        }
        has_changed
    }

    /// Every program's log, with secrets redacted.
    pub fn log_files(&self, system: &System) -> LogFiles {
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
    pub fn was_rejected_last(&self, host: HostId) -> bool {
        self.calls.iter().rfind(|it| it.from == host).and_then(Call::outcome)
            == Some(Outcome::Rejected)
    }

    /// How long a client was suspended during a period.
    pub fn suspended(&self, host: HostId, period: Range<u64>) -> u64 {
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
                matches!(**effect, FaultEffect::BodyTruncated | FaultEffect::Truncated { .. })
                    && self.calls[*hit].connection == call.connection
            }
            _ => false,
        })
    }

    /// The stubs that got a request for one of their routes, other than from a check. A stub does
    /// not count if it has both an unused route and an unknown one, which suggests a typo.
    pub fn called_stubs(&self, system: &System) -> Vec<ProgramId> {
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
    pub fn root(&self, call: CallId) -> CallId {
        std::iter::successors(Some(call), |it| self.calls[*it].parent).last().unwrap_or(call)
    }

    /// Sets the digest, unless it is set.
    pub(crate) fn seal(&mut self, system: &System) {
        self.digest = self.digest.or_else(|| Some(self.digest_so_far(system)));
    }

    pub(crate) fn digest_so_far(&self, system: &System) -> u64 {
        let hasher = &mut Fingerprint::default();
        for call in &self.calls {
            let response = call.response.as_ref().map(|it| (&it.text, it.outcome));
            (call.from, call.to, call.kind.name(system), &call.text, call.class).hash(hasher);
            (call.sent, response, call.ended, call.is_delivered, call.parent).hash(hasher);
        }
        self.entries.hash(hasher);
        hasher.finish()
    }

    /// Reduces the log to the entries of one race trial, without those of the checks.
    pub(crate) fn keep_only(&mut self, system: &System, entries: Range<usize>) {
        self.entries = self.entries[entries].into();
        self.entries.retain(|it| system.role(it.host) != Role::Check);
        let is_own = |call: CallId| system.role(self.calls[call].from) == Role::Check;
        self.entries.retain(|it| !it.kind.call().is_some_and(is_own));
        self.begin = self.entries.first().map_or(self.begin, |it| it.at);
        self.operations.clear();
    }

    pub fn hide_secrets(&mut self) {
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
        // Most texts occur many times.
        let distinct = BTreeSet::from_iter(texts.iter().map(|text| text.as_str()));
        distinct.into_iter().for_each(|text| self.secrets.learn(text));
        values.iter().for_each(|value| self.secrets.learn(&value.to_string()));
        for (field, value) in rows.iter_mut().flat_map(|it| it.named_values()) {
            self.secrets.learn(&field);
            self.secrets.learn(value);
        }
        rows.into_iter().for_each(|it| it.hide_secrets(&self.secrets));
        let mut hidden = BTreeMap::new();
        for text in texts {
            let safe = hidden.entry(std::mem::take(text)).or_insert_with_key(|original| {
                let mut safe = original.clone();
                self.secrets.hide(&mut safe);
                safe
            });
            text.clone_from(safe);
        }
        self.power_cuts.iter_mut().for_each(|cut| cut.hide_secrets(&self.secrets));
        for value in values {
            let mut text = value.to_string();
            self.secrets.hide(&mut text);
            *value = serde_json::from_str(&text).unwrap_or(Value::String(text));
        }
    }
}
