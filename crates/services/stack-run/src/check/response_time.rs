//! Checks that a service responds in time, whatever happens to the servers that it depends on.
//!
//! The time runs from when a request arrives until the response is sent, so the client's own
//! network doesn't count. Neither does a request that the service was paused or killed for.

use std::collections::BTreeMap;

use splitbrain_stack_model::config::System;
use splitbrain_stack_model::ids::{CallId, HostId};
use splitbrain_stack_model::messages::http::{Message, Route};
use splitbrain_stack_model::time::duration;

use super::failure::{CHECK, CheckResult, Failure};
use crate::record::{Call, Entry, EntryKind, FaultEffect, Record};

/// Looks at the log from the entry at `first`. `name` is that of the check.
pub(crate) fn response_time(
    system: &System,
    (record, first): (&Record, usize),
    name: &str,
    (route, limit): (&Route, u64),
) -> CheckResult {
    let mut arrivals = BTreeMap::<CallId, u64>::new();
    let mut paused_until = BTreeMap::<HostId, u64>::new();
    let mut times = Vec::new();

    for entry @ Entry { at, host, kind } in &record.entries[first..] {
        match kind {
            EntryKind::RequestReceived(id) if is_checked(system, route, &record.calls[*id]) => {
                let is_paused = paused_until.get(host).is_some_and(|end| at <= end);
                arrivals.extend((!is_paused).then_some((*id, *at)));
            }
            EntryKind::ResponseSent(id) => {
                times.extend(arrivals.remove(id).map(|arrival| (at - arrival, *id)));
            }
            _ => {
                for (host, time) in stopped_hosts(entry) {
                    arrivals.retain(|id, _| record.calls[*id].to != host);
                    paused_until.insert(host, at + time);
                }
            }
        }
    }

    let waiting = arrivals.into_iter().map(|(id, arrival)| {
        (record.calls[id].ended.unwrap_or(record.now).saturating_sub(arrival), id)
    });
    times.extend(waiting.filter(|(time, _)| *time > limit));

    match times.iter().find(|(time, _)| *time > limit) {
        Some(&(time, id)) => {
            let (limit, time) = (duration(limit), duration(time));
            let sentence = format!("{name}: {route} must respond within {limit}, but took {time}");
            CheckResult::Failed(Failure { calls: vec![id], ..Failure::new(CHECK, sentence) })
        }
        None if times.is_empty() => {
            CheckResult::Undecided(format!("no client got a response to {route}"))
        }
        None => CheckResult::Passed,
    }
}

fn is_checked(system: &System, route: &Route, call: &Call) -> bool {
    let (method, target) = (call.kind.signature.verb.to_string(), call.resource.name().into());
    call.is_client_request(system)
        && call.is_http1()
        && route.matches(&Message { method, target, ..Message::default() })
}

/// The hosts that an entry has stopped, each with how long it stays paused.
fn stopped_hosts(entry: &Entry) -> Vec<(HostId, u64)> {
    let (hosts, effect) = match &entry.kind {
        EntryKind::Exited(_) | EntryKind::Paused | EntryKind::Resumed | EntryKind::Restarted => {
            return vec![(entry.host, 0)];
        }
        EntryKind::Fault { effect, .. } => match &**effect {
            FaultEffect::Together { hosts, effect } => (&hosts[..], &**effect),
            effect => (std::slice::from_ref(&entry.host), effect),
        },
        _ => return Vec::new(),
    };

    let time = match effect {
        FaultEffect::Paused { time } => *time,
        FaultEffect::Killed | FaultEffect::PowerLost => 0,
        _ => return Vec::new(),
    };
    hosts.iter().map(|host| (*host, time)).collect()
}
