//! What production monitoring would have recorded about a run: its calls and log lines.
//!
//! Faults are left out, as are responses that never reached the caller. Times are in microseconds
//! since the clients started.

use std::collections::BTreeMap;

use serde::Serialize;
use serde_json::{Value, json};

use crate::config::{Role, System};
use crate::ids::{CallId, HostId};
use crate::protocol::CallClass;
use crate::record::{Call, EntryKind, Record};
use crate::time::MS;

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
    arrivals: BTreeMap<CallId, u64>,
    exits: Vec<(HostId, u64)>,
}

pub(crate) fn telemetry(system: &System, record: &Record) -> Value {
    let entries = record.entries.iter().filter(|it| system.role(it.host) != Role::Check);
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
    let calls = record.calls.iter_enumerated().filter(|(_, call)| {
        let is_own = system.program(call.from).preset.is_none();
        let is_traced = is_own && system.role(call.from) != Role::Check;
        Span::matters(call) && is_traced && call.sent >= record.begin
    });
    let spans = Spans::new(system, record);
    let calls = Vec::from_iter(calls.map(|it| spans.of(it.0)));
    let digest = format!("{:016x}", record.digest.unwrap_or(0));
    json!({ "digest": digest, "calls": calls, "logs": Vec::from_iter(logs) })
}

pub(super) const fn micros(record: &Record, time: u64) -> u64 {
    time.saturating_sub(record.begin) / 1_000
}

impl Span<'_> {
    /// Housekeeping only matters if it fails, or if preparing a statement waits for a lock.
    pub(super) fn matters(call: &Call) -> bool {
        let is_slow = call.ended.is_none_or(|end| end > call.sent + 100 * MS);
        call.class > CallClass::Housekeeping || call.is_error() || call.is_prepare() && is_slow
    }
}

impl<'a> Spans<'a> {
    pub(super) fn new(system: &'a System, record: &'a Record) -> Self {
        let (mut arrivals, mut exits) = (BTreeMap::new(), Vec::new());
        for entry in &record.entries {
            match entry.kind {
                EntryKind::RequestReceived(call) => _ = arrivals.insert(call, entry.at),
                EntryKind::Exited(_) if system.role(entry.host) == Role::Machine => {
                    exits.push((entry.host, entry.at));
                }
                _ => {}
            }
        }
        Self { system, record, arrivals, exits }
    }

    pub(super) fn of(&self, id: CallId) -> Span<'a> {
        let (system, record, call) = (self.system, self.record, &self.record.calls[id]);
        // A client's request first waits for the next burst, which is not the server's doing.
        let arrival = self.arrivals.get(&id).filter(|_| system.role(call.from) == Role::Client);
        let exit = || Some(self.exits.iter().find(|it| it.0 == call.from && it.1 >= call.sent)?.1);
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
            end_us: micros(record, call.ended.or_else(exit).unwrap_or(record.now)),
        }
    }
}
