//! A compact notation for the records in the checkers' test tables.
//!
//! `c app POST /pay: @500 +30 200*3 lost` means that `c` sends `POST /pay` to `app` four times,
//! starting at 500 ms and 100 ms apart, and that each call takes 30 ms. A result is `ok`, an error
//! code, `lost` if the call ends without a response, or `open` if it is still waiting. Several such
//! lines are separated by semicolons.

#![expect(clippy::unwrap_used, reason = "only tests use this module")]

use splitbrain_stack_model::config::{System, parse};
use splitbrain_stack_model::ids::{ConnectionId, HostId};
use splitbrain_stack_model::protocol::{CallClass, Flow, Outcome, Resource, Response, Signature};
use splitbrain_stack_model::time::MS;

use crate::record::{Call, CallKind, Entry, EntryKind, Record};

/// A database, two services and a client, followed by `extra`.
pub fn system(extra: &str) -> System {
    let file = "
        machines.db = 'postgres'
        machines.app = 'x {db}'
        machines.worker = { run = 'x {db}', copies = 2 }
        clients.c = 'x {app}'
    ";
    parse(&format!("{file}{extra}")).unwrap()
}

pub fn host(system: &System, name: &str) -> HostId {
    system.hosts.keys().find(|it| system.name(*it) == name).expect(name)
}

pub fn record(system: &System, now_ms: u64, lines: &str) -> Record {
    let mut record = Record { now: now_ms * MS, ..Record::default() };
    for line in lines.split(';').map(str::trim).filter(|it| !it.is_empty()) {
        let (request, words) = line.rsplit_once(": ").expect(line);
        let (mut sent, mut latency) = (0, 10 * MS);
        for word in words.split(' ') {
            let number = || word[1..].parse::<u64>().unwrap();
            let (result, times) = word.split_once('*').unwrap_or((word, "1"));
            match &word[..1] {
                "@" => sent = number() * MS,
                "+" => latency = number() * MS,
                _ => {
                    for _ in 0..times.parse().unwrap() {
                        record.calls.push(call(system, request, result, sent, latency));
                        sent += 100 * MS;
                    }
                }
            }
        }
    }
    record.calls.sort_by_key(|it| it.sent);
    for (id, call) in record.calls.iter_enumerated() {
        let kind = EntryKind::RequestReceived(id);
        record.entries.push(Entry { at: call.sent, host: call.to, kind });
    }
    for id in record.calls.keys() {
        if let Some(response) = record.calls[id].response.take() {
            record.set_response(id, response);
        }
    }
    record
}

/// Checks that `actual` contains `expected`, or that both are empty.
#[track_caller]
pub fn assert_says(case: &str, actual: &str, expected: &str) {
    let is_match = actual.contains(expected) && actual.is_empty() == expected.is_empty();
    assert!(is_match, "{case}\n  expected {expected:?}\n  got      {actual:?}");
}

fn call(system: &System, request: &str, result: &str, sent: u64, latency: u64) -> Call {
    let words = Vec::from_iter(request.split(' '));
    let [from, to] = [words[0], words[1]].map(|name| host(system, name));
    let program = |host| system.programs.position(|it| it.hosts.contains(&host)).unwrap();
    let resource = match words.get(3) {
        Some(&path) if path.starts_with('/') => Resource::Path(path.into()),
        Some(&table) => Resource::Table(table.into()),
        None => Resource::None,
    };
    let class = match words[2] {
        "connect" | "prepare" => CallClass::Housekeeping,
        "BEGIN" | "ROLLBACK" => CallClass::Control,
        "bytes" => CallClass::Opaque,
        "GET" | "SELECT" | "BLPOP" => CallClass::Read,
        "LOCK" => CallClass::UncommittedWrite,
        _ => CallClass::Write,
    };
    let outcome = match result {
        "lost" | "open" => None,
        "ok" | "200" => Some(Outcome::Success),
        "500" | "503" | "refused" => Some(Outcome::Failed),
        _ => Some(Outcome::Rejected),
    };
    let signature = Signature::new(words[2], resource.clone());
    Call {
        from,
        to,
        connection: ConnectionId(from.0),
        kind: CallKind { from: program(from), to: program(to), signature },
        resource,
        is_blocking: words[2] == "BLPOP",
        flow: Flow::RoundTrip,
        protocol: None,
        text: words[2..].join(" "),
        payload: [].into(),
        steps: Vec::new(),
        class,
        sent,
        response: outcome
            .map(|it| Response { code: Some(result.into()), ..Response::new(result.into(), it) }),
        final_effect: None,
        ended: (result != "open").then_some(sent + latency),
        frames: Vec::new(),
        response_frames: Vec::new(),
        changes: Vec::new(),
        is_delivered: outcome.is_some(),
        parent: None,
    }
}
