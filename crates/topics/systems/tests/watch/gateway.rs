//! The workload's requests, sent to the JSON gateway of etcd.
//!
//! RULES       1. etcd's empty store has revision 1, and the workload's has 0.
//!             2. etcd takes bytes in Base64. Any eight digits are valid Base64, so a number is
//!                sent as its digits.

use std::io::{BufRead, BufReader, Write};
use std::net::TcpStream;

use serde_json::{Value, json};
use splitbrain_core::ms;

use splitbrain_systems::watch::{EVENTS_MAX, Event, Request, Response};

/// A zero byte. As both ends of a range, it means all keys.
const ALL: &str = "AA==";

/// Sends a request. Returns the objects of the answer as they arrive.
pub(super) fn post(
    port: u16,
    path: &str,
    body: &Value,
) -> Option<impl Iterator<Item = Value> + use<>> {
    let (mut stream, body) = (TcpStream::connect(("127.0.0.1", port)).ok()?, body.to_string());
    stream.set_read_timeout(Some(ms(1_000))).ok()?;
    let text = format!("POST /v3/{path} HTTP/1.0\r\nContent-Length: {}\r\n\r\n{body}", body.len());
    stream.write_all(text.as_bytes()).ok()?;
    let lines = BufReader::new(stream).lines().map_while(Result::ok);
    Some(lines.filter_map(|line| serde_json::from_str(&line).ok()))
}

/// `None` if the outcome is unknown.
pub(super) fn ask(port: u16, request: &Request) -> Option<Response> {
    let call = |path, body| post(port, path, &body)?.next();
    match *request {
        Request::Write { ref changes, lease } => write(port, changes, lease),
        Request::List => {
            let answer = call("kv/range", json!({"key": ALL, "range_end": ALL}))?;
            let row = |row: &Value| number(&row["key"]).zip(number(&row["value"])).unwrap();
            let rows = items(&answer["kvs"]).map(row).collect();
            Some(Response::Listed { revision: revision(&answer)?, rows })
        }
        // The stream begins with the revision that the client has, so that etcd refuses exactly
        // the watches that the workload calls too old.
        Request::Watch { after } => events(watch(port, Some(after))?, after),
        Request::Compact { revision: last } => {
            revision(&call("kv/compaction", json!({"revision": last + 1}))?)?;
            Some(Response::Compacted { revision: last })
        }
        Request::Grant { lease, ttl_ms } => {
            let answer = call("lease/grant", json!({"ID": lease, "TTL": ttl_ms / 1_000}))?;
            Some(Response::Granted { lease: number(&answer["ID"])? })
        }
        Request::Renew { lease } => {
            let answer = call("lease/keepalive", json!({"ID": lease}))?;
            let ttl = number(&answer.get("result")?["TTL"]);
            Some(if ttl > Some(0) { Response::Renewed } else { Response::NoLease })
        }
    }
}

fn write(port: u16, changes: &[(u64, Option<u64>)], lease: Option<u64>) -> Option<Response> {
    let bytes = |number| format!("{number:08}");
    let step = |&(key, value): &(u64, Option<u64>)| match value.map(bytes) {
        Some(value) => {
            json!({"request_put": {"key": bytes(key), "value": value, "lease": lease.unwrap_or(0)}})
        }
        None => json!({"request_delete_range": {"key": bytes(key)}}),
    };
    let steps: Vec<Value> = changes.iter().map(step).collect();
    let answer = post(port, "kv/txn", &json!({"success": steps}))?.next()?;
    if answer["message"] == "etcdserver: requested lease not found" {
        return Some(Response::NoLease);
    }
    let steps = changes.iter().zip(items(&answer["responses"]));
    let deleted = steps.filter(|(_, done)| done["response_delete_range"]["deleted"] == "1");
    let deleted = deleted.map(|(change, _)| change.0).collect();
    Some(Response::Written { revision: revision(&answer)?, deleted })
}

/// Opens a stream of the events from this revision on, or from now on.
pub(super) fn watch(port: u16, first: Option<u64>) -> Option<impl Iterator<Item = Value>> {
    let start = first.map_or(0, |first| first + 1);
    let body = json!({"create_request": {"key": ALL, "range_end": ALL, "start_revision": start}});
    let mut stream = post(port, "watch", &body)?;
    (stream.next()?["result"]["created"] == true).then_some(stream)
}

/// The first events of a stream, without those of the revision `known`.
pub(super) fn events(mut stream: impl Iterator<Item = Value>, known: u64) -> Option<Response> {
    let event = |event: &Value| Event {
        revision: number(&event["kv"]["mod_revision"]).unwrap() - 1,
        key: number(&event["kv"]["key"]).unwrap(),
        value: number(&event["kv"]["value"]),
    };
    stream.find_map(|answer| {
        if number(&answer["result"]["compact_revision"]) > Some(0) {
            return Some(Response::TooOld);
        }
        let all = items(&answer["result"]["events"]).map(event);
        let mut events: Vec<Event> = all.skip_while(|event| event.revision == known).collect();
        let first = events.first()?.revision;
        if let Some(cut) = events.get(EVENTS_MAX).map(|event| event.revision) {
            events.retain(|event| event.revision < cut || event.revision == first);
        }
        Some(Response::Events { events })
    })
}

fn revision(answer: &Value) -> Option<u64> {
    Some(number(&answer["header"]["revision"])? - 1)
}

fn number(text: &Value) -> Option<u64> {
    text.as_str()?.parse().ok()
}

fn items(list: &Value) -> impl Iterator<Item = &Value> {
    list.as_array().into_iter().flatten()
}
