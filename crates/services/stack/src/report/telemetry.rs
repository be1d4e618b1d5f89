//! What production monitoring would have recorded about a run: its calls and log lines.
//!
//! Faults are left out, as are responses that never reached the caller. Times are in microseconds
//! since the clients started.

use std::collections::BTreeMap;
use std::mem::{replace, take};

use serde::Serialize;
use serde_json::{Value, json};
use splitbrain_stack_model::config::{Role, System};
use splitbrain_stack_model::ids::{CallId, HostId};
use splitbrain_stack_model::protocol::Flow;
use splitbrain_stack_model::time::MS;
use splitbrain_stack_run::record::{Call, Entry, EntryKind, Record};

const SLOW: u64 = 100 * MS;

/// A call as its caller saw it. The field names are part of `telemetry.json` and `calls.json`.
#[derive(Serialize)]
pub(super) struct Span<'a> {
    id: usize,
    parent: Option<usize>,
    from: &'a str,
    to: &'a str,
    connection: usize,
    request: &'a str,
    response: &'a str,
    succeeded: bool,
    served: bool,
    start_us: u64,
    end_us: u64,
}

pub(super) struct Spans<'a> {
    system: &'a System,
    record: &'a Record,
    times: Times,
}

/// When requests arrived and machines exited.
#[derive(Default)]
struct Times {
    arrivals: BTreeMap<CallId, u64>,
    exits: Vec<(HostId, u64)>,
}

/// Reads the telemetry of a run in progress, at a cost that depends only on what is new.
#[derive(Default)]
pub(crate) struct TelemetryFeed {
    entries_read: usize,
    calls_read: usize,
    pending: Vec<CallId>,
    times: Times,
}

pub(crate) fn telemetry(system: &System, record: &Record) -> Value {
    let calls = record.calls.iter_enumerated();
    let calls = calls.filter(|(_, call)| Span::matters(call) && is_traced(system, record, call));
    let spans = Spans::new(system, record);
    let calls = Vec::from_iter(calls.map(|it| spans.of(it.0)));
    let digest = format!("{:016x}", record.digest.unwrap_or(0));
    json!({ "digest": digest, "calls": calls, "logs": logs(system, record, &record.entries) })
}

impl TelemetryFeed {
    /// Returns the new calls and log lines. A call that is `pending` is returned again next time.
    pub(crate) fn read(&mut self, system: &System, record: &Record) -> [Value; 2] {
        let entries = &record.entries[replace(&mut self.entries_read, record.entries.len())..];
        let new = replace(&mut self.calls_read, record.calls.len())..record.calls.len();
        let new = new.map(CallId).filter(|it| is_traced(system, record, &record.calls[*it]));
        self.times.add(system, entries);
        let (spans, mut calls) = (Spans { system, record, times: take(&mut self.times) }, vec![]);
        for id in take(&mut self.pending).into_iter().chain(new) {
            let call = &record.calls[id];
            let is_pending = spans.times.end(call).is_none() && call.flow != Flow::OneWay;
            self.pending.extend(is_pending.then_some(id));
            let is_undecided = is_pending && call.is_prepare() && record.now <= call.sent + SLOW;
            if Span::matters(call) && !is_undecided {
                let mut span = json!(spans.of(id));
                span["pending"] = is_pending.into();
                span["blocking"] = call.is_blocking.into();
                for field in ["request", "response"] {
                    if let Value::String(text) = &mut span[field] {
                        record.secrets.hide(text);
                    }
                }
                calls.push(span);
            }
        }
        self.times = spans.times;
        [calls.into(), logs(system, record, entries)]
    }
}

fn is_traced(system: &System, record: &Record, call: &Call) -> bool {
    let program = system.program(call.from);
    program.preset.is_none() && program.role != Role::Check && call.sent >= record.begin
}

fn logs(system: &System, record: &Record, entries: &[Entry]) -> Value {
    let entries = entries.iter().filter(|it| system.role(it.host) != Role::Check);
    let logs = entries.filter_map(|entry| {
        let is_machine = system.role(entry.host) == Role::Machine;
        let text = match &entry.kind {
            EntryKind::Log(text, _) => text.clone(),
            EntryKind::Exited(cause) if is_machine => {
                format!("[supervisor] the process {}", cause.describe())
            }
            EntryKind::Restarted if is_machine => "[supervisor] the process starts".into(),
            _ => return None,
        };
        let host = system.name(entry.host);
        Some(json!({ "at_us": micros(record, entry.at), "host": host, "text": text }))
    });
    logs.collect()
}

pub(super) const fn micros(record: &Record, time: u64) -> u64 {
    time.saturating_sub(record.begin) / 1_000
}

impl Span<'_> {
    /// Housekeeping only matters if it fails, or if preparing a statement waits for a lock.
    pub(super) fn matters(call: &Call) -> bool {
        let is_slow = call.ended.is_none_or(|end| end > call.sent + SLOW);
        !call.is_housekeeping() || call.is_error() || call.is_prepare() && is_slow
    }
}

impl Times {
    fn add(&mut self, system: &System, entries: &[Entry]) {
        for entry in entries {
            match entry.kind {
                EntryKind::RequestReceived(call) => _ = self.arrivals.insert(call, entry.at),
                EntryKind::Exited(_) if system.role(entry.host) == Role::Machine => {
                    self.exits.push((entry.host, entry.at));
                }
                _ => {}
            }
        }
    }

    fn end(&self, call: &Call) -> Option<u64> {
        let exit = || Some(self.exits.iter().find(|it| it.0 == call.from && it.1 >= call.sent)?.1);
        call.ended.or_else(exit)
    }
}

impl<'a> Spans<'a> {
    pub(super) fn new(system: &'a System, record: &'a Record) -> Self {
        let mut times = Times::default();
        times.add(system, &record.entries);
        Self { system, record, times }
    }

    pub(super) fn of(&self, id: CallId) -> Span<'a> {
        let (system, record, call) = (self.system, self.record, &self.record.calls[id]);
        // A client's request first waits for the next burst, which is not the server's doing.
        let arrival =
            self.times.arrivals.get(&id).filter(|_| system.role(call.from) == Role::Client);
        Span {
            id: id.0,
            parent: call.parent.map(|it| it.0),
            from: system.name(call.from),
            to: system.name(call.to),
            connection: call.connection.0,
            request: &call.text,
            response: call.result_text(),
            succeeded: call.has_succeeded(),
            served: call.is_served(),
            start_us: micros(record, *arrival.unwrap_or(&call.sent)),
            end_us: micros(record, self.times.end(call).unwrap_or(record.now)),
        }
    }
}
