//! Groups a run's calls and operations by kind, to see how each kind fared over time.

use std::collections::{BTreeMap, BTreeSet};

use splitbrain_core::{End, SharedSort};
use splitbrain_stack_model::collect::set_of;
use splitbrain_stack_model::config::{Role, System};
use splitbrain_stack_model::ids::CallId;
use splitbrain_stack_model::messages::http::names_call;
use splitbrain_stack_model::protocol::{CallClass, Outcome};
use splitbrain_stack_model::time::{MS, SECOND};

use crate::record::{Call, Position, Record};

/// A call that takes this long without faults either waits for an event or hangs.
pub(super) const LONG_WAIT: u64 = 500 * MS;
/// A write this soon after a poll was sent may have raced with it, and need not wake it.
const WAKE_RACE: u64 = 200 * MS;

#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum Source {
    ClientRequest,
    /// An operation, with the outcome that its client reported.
    Operation,
    /// A call that one of the user's services made.
    Service,
}

pub struct Series<'a> {
    /// Its name in recipes and reports.
    pub name: String,
    pub source: Source,
    /// Its first call. An operation has none.
    pub example: Option<&'a Call>,
    pub attempts: Vec<Attempt>,
}

#[derive(Clone, Copy)]
pub struct Attempt {
    /// For an operation, its last call.
    pub call: Option<CallId>,
    pub start: u64,
    pub end: Option<u64>,
    /// `None` if no response arrived.
    pub outcome: Option<Outcome>,
}

impl Attempt {
    pub fn call_in<'a>(&self, record: &'a Record) -> Option<&'a Call> {
        Some(&record.calls[self.call?])
    }

    pub fn has_succeeded(&self) -> bool {
        self.outcome == Some(Outcome::Success)
    }

    pub fn is_served(&self) -> bool {
        self.outcome.is_some_and(|it| it != Outcome::Failed)
    }

    pub fn has_failed(&self) -> bool {
        self.end.is_some() && !self.is_served()
    }

    pub(crate) fn waited(&self, now: u64) -> u64 {
        self.end.unwrap_or(now).saturating_sub(self.start)
    }
}

/// The clients' requests, without the calls that set up their connections.
pub fn requests<'a>(system: &System, record: &'a Record) -> impl Iterator<Item = &'a Call> {
    record.calls.iter().filter(|it| it.is_client_request(system))
}

/// All series since the clients started, with client requests first.
pub fn all<'a>(system: &System, record: &'a Record) -> Vec<Series<'a>> {
    since(system, record, Position::default(), &BTreeSet::new())
}

/// Whether a request had only just been sent when its client was killed, and got no response.
/// Servers such as axum cancel a request whose client has gone.
fn is_abandoned(record: &Record, request: &Call) -> bool {
    let is_late = record.clients_killed.is_some_and(|killed| request.sent + LONG_WAIT > killed);
    is_late && request.outcome().is_none()
}

/// The series from a position on, including some `earlier` calls.
pub(super) fn since<'a>(
    system: &System,
    record: &'a Record,
    start: Position,
    earlier: &BTreeSet<CallId>,
) -> Vec<Series<'a>> {
    let (mut calls, mut operations) = (BTreeMap::new(), BTreeMap::new());
    let earlier = earlier.range(..CallId(start.calls)).copied();
    for id in earlier.chain((start.calls..record.calls.len()).map(CallId)) {
        let call = &record.calls[id];
        let source = match system.role(call.from) {
            _ if call.ended.is_some_and(|it| it < record.begin) => continue,
            Role::Client if is_abandoned(record, call) => continue,
            Role::Client => Source::ClientRequest,
            Role::Machine if system.program(call.from).preset.is_none() => Source::Service,
            _ => continue,
        };
        let new = || Series::new(call.kind.name(system), source, Some(call));
        let attempt =
            Attempt { call: Some(id), start: call.sent, end: call.ended, outcome: call.outcome() };
        calls.entry(&call.kind).or_insert_with(new).attempts.push(attempt);
    }
    for operation in &record.operations.raw[start.operations..] {
        let (function, Some(end)) = (&operation.invocation.f, operation.completed) else {
            continue;
        };
        let new = || Series::new(format!("the {function} operation"), Source::Operation, None);
        let outcome = Some(match operation.end() {
            End::Ok => Outcome::Success,
            End::Failed => Outcome::Rejected,
            End::Unknown => Outcome::Failed,
        });
        let (call, start) = (operation.calls.last().copied(), operation.invoked.unwrap_or(end));
        let attempt = Attempt { call, start, end: Some(end), outcome };
        operations.entry(function).or_insert_with(new).attempts.push(attempt);
    }
    let mut all = Vec::from_iter(calls.into_values().chain(operations.into_values()));
    all.shared_sort_by_key(|it| it.source);
    all
}

impl<'r> Series<'r> {
    pub(super) const fn new(name: String, source: Source, example: Option<&'r Call>) -> Self {
        Self { name, source, example, attempts: Vec::new() }
    }

    /// Whether it does real work, as opposed to connecting or beginning a transaction.
    pub fn is_work(&self) -> bool {
        self.example.is_none_or(Call::is_work)
    }

    /// Whether it has no notion of success, because its protocol is unknown.
    pub fn is_opaque(&self) -> bool {
        self.example.is_some_and(|it| it.class == CallClass::Opaque)
    }

    /// A short name for messages, such as `POST /charge`.
    pub fn label(&self) -> String {
        let request = self.example.filter(|_| self.source == Source::ClientRequest);
        request.map_or_else(|| self.name.clone(), |it| it.kind.signature.to_string())
    }

    pub fn successes(&self) -> impl DoubleEndedIterator<Item = &Attempt> {
        self.attempts.iter().filter(|it| it.has_succeeded())
    }

    /// The error codes and redirect statuses that its calls got.
    pub(super) fn unusual_codes(&self, record: &Record) -> BTreeSet<String> {
        let calls = self
            .attempts
            .iter()
            .filter(|_| self.example.is_some())
            .filter_map(|it| it.call_in(record));
        calls.filter(|it| it.is_error() || it.is_redirect()).map(|it| it.code().into()).collect()
    }

    /// The attempts since the last one that was served.
    pub(crate) fn unserved_tail(&self) -> &[Attempt] {
        &self.attempts[self.attempts.iter().rposition(Attempt::is_served).map_or(0, |it| it + 1)..]
    }

    /// Whether the protocol or the user says that it may wait indefinitely.
    pub(crate) fn is_declared_long_poll(&self, system: &System) -> bool {
        self.example.is_some_and(|it| {
            let call = it.kind.signature.to_string();
            let is_listed = system.long_polls.iter().any(|name| names_call(name, &call));

            // The response to a request with `stream = true` starts, but may never end.
            let mut streams = system.program(it.from).requests().iter().filter(|it| it.is_stream);
            let is_stream = it.response.is_some()
                && streams.any(|request| request.method == it.kind.signature.verb);
            it.is_blocking || is_listed || is_stream
        })
    }

    /// The successful client requests that could wake a long poll: those from other clients, or
    /// from other threads of the same client.
    pub fn concurrent<'a>(&self, system: &System, record: &'a Record) -> Vec<&'a Call> {
        let own = Vec::from_iter(self.attempts.iter().filter_map(|it| it.call_in(record)));
        let hosts = set_of(own.iter().map(|it| it.from));
        let overlaps = |call: &Call| {
            let previous = own[..own.partition_point(|it| it.sent <= call.sent)]
                .iter()
                .rfind(|it| it.from == call.from);
            previous.is_some_and(|it| it.ended.is_none_or(|end| end > call.sent))
        };
        let others = requests(system, record).filter(|call| {
            call.has_succeeded() && self.example.is_some_and(|it| it.kind != call.kind)
        });
        others.filter(|it| !hosts.contains(&it.from) || overlaps(it)).collect()
    }

    /// Whether it is waiting only because the clients that write have stopped.
    pub(crate) fn is_starved(&self, system: &System, record: &Record) -> bool {
        let Some(first) = self.unserved_tail().iter().find(|it| it.outcome.is_none()) else {
            return false;
        };
        let last_write =
            self.concurrent(system, record).into_iter().rfind(|it| it.class != CallClass::Read);
        last_write.is_some_and(|it| it.sent <= first.start + WAKE_RACE)
    }

    /// Whether, in a fault-free run, it waits for events rather than hanging.
    pub fn is_long_poll(&self, system: &System, record: &Record) -> bool {
        if self.is_declared_long_poll(system) {
            return true;
        }
        let Some(example) = self.example else { return false };
        let mut slow = self.attempts.iter().filter(|it| it.waited(record.now) >= LONG_WAIT);
        let is_slow = slow.clone().next().is_some();
        if !is_slow || self.source == Source::Service || self.is_opaque() {
            return is_slow;
        }
        let never_responds = self.attempts.iter().all(|it| it.outcome.is_none());
        let may_wait =
            slow.any(Attempt::is_served) || never_responds && example.class == CallClass::Read;
        may_wait && !self.concurrent(system, record).is_empty() || self.is_starved(system, record)
    }
}

/// The longest stretch in which one kind of request only failed or stalled.
pub struct Outage {
    pub start: u64,
    pub length: u64,
    pub label: String,
}

pub fn longest_outage(all: &[Series<'_>], long_polls: &BTreeSet<String>) -> Option<Outage> {
    let mut visible = Vec::from_iter(
        all.iter().filter(|it| it.source != Source::Service && !long_polls.contains(&it.name)),
    );
    let has_worked = |it: &Series<'_>| it.is_work() && it.successes().next().is_some();
    visible.retain(|it| has_worked(it) || !it.is_work());
    // Refused connections belong to no kind of request, so all requests are also taken together.
    let requests = visible.iter().filter(|it| it.source == Source::ClientRequest);
    let mut together = Vec::from_iter(requests.flat_map(|it| it.attempts.iter().copied()));
    together.shared_sort_by_key(|it| it.start);
    let kinds = visible.iter().filter(|it| has_worked(it)).map(|it| (it.label(), &it.attempts));
    let outages =
        kinds.chain([("all requests".into(), &together)]).filter_map(|(label, attempts)| {
            let fastest =
                attempts.iter().filter(|it| it.is_served()).map(|it| it.waited(0)).min()?;
            let stretches = attempts.split(|it| it.is_served() && it.waited(0) < fastest + SECOND);
            let spans = stretches.filter_map(|stretch| {
                let end = stretch.iter().filter_map(|it| it.end).max()?;
                Some((end.saturating_sub(stretch[0].start), stretch[0].start))
            });
            spans.max().map(|(length, start)| Outage { start, length, label })
        });
    outages.max_by_key(|it| it.length)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::check::fixture::{record, system};

    #[test]
    fn a_long_poll_is_slow_and_has_something_to_wait_for() {
        let system = system("clients.d = 'x {app}'\ntest.long-polls = ['GET /declared']");
        for (calls, expected) in [
            ("c app GET /declared: 200", true),
            ("app db BLPOP jobs: ok", true),
            ("app db SELECT t: +500 ok", true),
            ("app db SELECT t: +499 ok", false),
            ("c app GET /a: +500 200", false),
            ("c app GET /a: +500 200; d app POST /b: 200", true),
            ("c app GET /a: +499 200; d app POST /b: 200", false),
            ("c app GET /a: +500 200; d app POST /b: 500", false),
            // Another thread of the same client can wake it, but its next request cannot.
            ("c app GET /a: +500 200; c app POST /b: @499 200", true),
            ("c app GET /a: +500 200; c app POST /b: @500 200", false),
            ("c app GET /a: open; d app POST /b: @900 200", true),
            ("c app PUT /a: open; d app POST /b: @900 200", false),
            // The writers stopped when it began to wait.
            ("c app GET /a: 200 open; d app POST /b: @300 200", true),
            ("c app GET /a: 200 open; d app POST /b: @301 200", false),
        ] {
            let record = record(&system, 2_000, calls);
            assert_eq!(
                all(&system, &record)[0].is_long_poll(&system, &record),
                expected,
                "{calls}"
            );
        }
    }
}
