//! What production monitoring would have recorded about a run: its calls and log lines.
//!
//! Faults are left out, as are responses that never reached the caller. Times are in microseconds
//! since the clients started.

use std::collections::BTreeMap;

use serde_json::{Value, json};

use crate::config::{Role, System};
use crate::protocol::CallClass;
use crate::record::{EntryKind, Record};

pub(crate) fn telemetry(system: &System, record: &Record) -> Value {
    let micros = |time: u64| time.saturating_sub(record.begin) / 1_000;
    let (mut arrivals, mut exits, mut logs) = (BTreeMap::new(), Vec::new(), Vec::new());
    for entry in record.entries.iter().filter(|it| system.role(it.host) != Role::Check) {
        let is_machine = system.role(entry.host) == Role::Machine;
        let text = match &entry.kind {
            EntryKind::RequestReceived(call) => {
                arrivals.insert(*call, entry.at);
                continue;
            }
            EntryKind::Log(text, _) => text.clone(),
            EntryKind::Exited(cause) if is_machine => {
                exits.push((entry.host, entry.at));
                format!("[supervisor] the process {}", cause.describe())
            }
            EntryKind::Restarted if is_machine => "[supervisor] the process starts".into(),
            _ => continue,
        };
        let host = system.name(entry.host);
        logs.push(json!({ "at_us": micros(entry.at), "host": host, "text": text }));
    }
    let calls = record.calls.iter_enumerated().filter(|(_, call)| {
        let matters = call.class > CallClass::Housekeeping || call.is_error();
        let is_slow = call.ended.is_none_or(|end| end > call.sent + 100 * crate::time::MS);
        let is_own = system.program(call.from).preset.is_none();
        let is_traced = is_own && system.role(call.from) != Role::Check;
        (matters || call.is_prepare() && is_slow) && is_traced && call.sent >= record.begin
    });
    let calls = calls.map(|(id, call)| {
        // A client's request first waits for the next burst, which is not the server's doing.
        let arrival = arrivals.get(&id).filter(|_| system.role(call.from) == Role::Client);
        let exit = exits.iter().find(|it| it.0 == call.from && it.1 >= call.sent).map(|it| it.1);
        json!({
            "id": id.0,
            "parent": call.parent.map(|it| it.0),
            "from": system.name(call.from),
            "to": system.name(call.to),
            "connection": call.connection.0,
            "request": call.text,
            "response": call.result_text(),
            "succeeded": call.has_succeeded(),
            "served": call.is_served(),
            "start_us": micros(*arrival.unwrap_or(&call.sent)),
            "end_us": micros(call.ended.or(exit).unwrap_or(record.now)),
        })
    });
    let digest = format!("{:016x}", record.digest.unwrap_or(0));
    json!({ "digest": digest, "calls": Vec::from_iter(calls), "logs": logs })
}
