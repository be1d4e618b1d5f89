//! Recognizes common ways of mishandling a lost connection.
//!
//! In each of them the evidence is a call that never happens, so a timeline does not show it.

use std::collections::BTreeSet;

use litemap::LiteMap;
use splitbrain_stack_model::config::System;
use splitbrain_stack_model::recipe::fault::{Fault, Recipe};
use splitbrain_stack_model::time::SECOND;

use super::failure::Failure;
use crate::record::{Call, EntryKind, Record};

/// The fewest repetitions of a fault that suggest a leak.
const LEAKS_MIN: usize = 3;
/// How long after a fault the requests that were already running may still make calls.
const AFTERMATH: u64 = 3 * SECOND;

/// A fault, and the service's call that it hit.
type Hit<'a> = (&'a Fault, &'a Call);

/// The notes for a failure.
pub fn notes(system: &System, record: &Record, recipe: &Recipe, failure: &Failure) -> Vec<String> {
    if failure.unrecovered.is_none() && !failure.follows_outage {
        return Vec::from_iter(lost_watch(system, record));
    }
    let hits = Vec::from_iter(record.entries.iter().filter_map(|entry| {
        let EntryKind::Fault { fault, call, .. } = entry.kind else { return None };
        let call = &record.calls[call?];
        system.program(call.from).is_service().then(|| (recipe.fault(fault), call))
    }));
    Vec::from_iter(endless_wait(system, &hits).or_else(|| pool_leak(system, record, &hits)))
}

fn endless_wait(system: &System, hits: &[Hit<'_>]) -> Option<String> {
    let (_, call) = hits.iter().rfind(|(fault, call)| fault.forever && call.ended.is_none())?;
    Some(format!(
        "{} is still waiting for {} on the silent connection; set a read timeout or a short TCP keepalive",
        system.name(call.from),
        call.kind.signature,
    ))
}

fn pool_leak(system: &System, record: &Record, hits: &[Hit<'_>]) -> Option<String> {
    let (fault, last) = hits.last().filter(|it| it.0.kind.is_network())?;
    let count = hits.iter().filter(|it| it.1.from == last.from && it.1.kind == last.kind).count();
    let quiet_since = last.sent + fault.duration() + AFTERMATH;
    let mut later = record.calls.iter().rev().take_while(|it| it.sent > quiet_since);
    let has_resumed = later.any(|it| it.from == last.from && it.kind.to == last.kind.to);
    let [caller, callee] = [last.from, last.to].map(|it| system.name(it));
    (count >= LEAKS_MIN && record.now > quiet_since && !has_resumed).then(|| {
        format!(
            "{caller} stopped calling {callee} after {count} faults at {}; check whether that error path leaks a pooled connection or worker",
            last.kind.signature,
        )
    })
}

/// Finds a Redis transaction that ran on a new connection, while its `WATCH` stayed on an old one.
fn lost_watch(system: &System, record: &Record) -> Option<String> {
    let (mut watching, mut guarded, mut used) =
        (LiteMap::new_vec(), BTreeSet::new(), BTreeSet::new());
    for call in record.calls.iter().filter(|it| it.is_served()) {
        let signature = &call.kind.signature;
        match signature.commit.unwrap_or(&signature.verb) {
            "WATCH" => _ = watching.insert(call.connection, call.from),
            "UNWATCH" | "DISCARD" => _ = watching.remove(&call.connection),
            "EXEC" => {
                let is_first = used.insert(call.connection);
                if watching.remove(&call.connection).is_some() {
                    guarded.insert(&call.kind);
                } else if is_first
                    && guarded.contains(&call.kind)
                    && watching.iter().any(|(id, host)| *id < call.connection && *host == call.from)
                {
                    return Some(format!(
                        "{} sent EXEC on a new connection without repeating WATCH, so Redis did not check that transaction for conflicts",
                        system.name(call.from),
                    ));
                }
            }
            _ => {}
        }
    }
    None
}

#[cfg(test)]
mod tests {
    use splitbrain_stack_model::config::parse;
    use splitbrain_stack_model::recipe::fault::FaultKind;
    use splitbrain_stack_model::time::MS;

    use super::*;
    use crate::backend::scripted::{Input, Script};
    use crate::testing::{WALLET, execute, lost_response, recipe, record_of};

    const POLL: &str = "worker → app: GET /jobs";

    /// The notes for a worker that has no timeout, and loses one of its slots with each error.
    fn notes_for(mut slots: u32, faults: Vec<Fault>) -> String {
        let file = "machines = { app = 'x', worker = 'x {app}' }\nclients.client = 'x {app}'";
        let system = parse(file).unwrap();
        let script: Script = Box::new(move |io, name, input| match (name, input) {
            (_, Input::Request(connection, _)) => io.respond(connection, 200),
            ("worker", Input::Start | Input::Timer) if slots > 0 => io.request("app", "GET /jobs"),
            ("client", Input::Start | Input::Timer) => io.request("app", "GET /"),
            (_, Input::Response(status)) => {
                slots -= u32::from(status.is_none());
                io.set_timer(50 * MS);
            }
            _ => {}
        });
        // This fault only makes the run longer.
        let delay = Fault::injected(FaultKind::Delay, "client", 0, 10_000);
        let recipe = recipe([faults, vec![delay]].concat());
        let record = execute(&system, script, &recipe).ok().unwrap().record;
        let failure = Failure { follows_outage: true, ..Failure::new("ID", String::new()) };
        notes(&system, &record, &recipe, &failure).concat()
    }

    #[test]
    fn suggests_a_leak_only_if_calls_stop_after_repeated_faults() {
        let faults = |count| Vec::from_iter((1..=count).map(|it| lost_response(POLL, 2 * it)));
        let note = notes_for(4, faults(4));
        assert!(note.contains("worker stopped calling app after 4 faults at GET /jobs"), "{note}");
        assert_eq!(notes_for(5, faults(4)), "");
        assert!(notes_for(3, faults(3)).contains("after 3 faults"));
        assert_eq!(notes_for(2, faults(2)), "");
    }

    #[test]
    fn names_the_call_that_waits_on_a_silent_connection() {
        let (kind, duration_ms) = (FaultKind::Blackhole, 1_000);
        let fault = |forever| vec![Fault { kind, forever, duration_ms, ..lost_response(POLL, 2) }];
        let note = notes_for(5, fault(true));
        assert!(note.contains("worker is still waiting for GET /jobs"), "{note}");
        assert_eq!(notes_for(5, fault(false)), "");
    }

    #[test]
    fn notices_a_transaction_that_lost_its_watch() {
        let is_lost = |retry: &[_]| {
            let calls = [&[(0, "WATCH"), (0, "EXEC"), (0, "WATCH")], retry].concat();
            lost_watch(&parse(WALLET).unwrap(), &record_of(&calls)).is_some()
        };
        assert!(is_lost(&[(1, "EXEC")]));
        assert!(!is_lost(&[(1, "WATCH"), (1, "EXEC")]));
        assert!(!is_lost(&[(0, "UNWATCH"), (1, "EXEC")]));
    }
}
