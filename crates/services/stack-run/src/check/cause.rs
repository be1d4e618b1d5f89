//! Collects the facts behind a failure: logged exceptions, database errors, and denied features.

use std::collections::BTreeSet;

use splitbrain_core::SharedSort;
use splitbrain_stack_model::config::{Role, Rule, System};
use splitbrain_stack_model::ids::{CallId, HostId};
use splitbrain_stack_model::time::MS;
use splitbrain_term::text::{listed, shown};

use super::failure::{DUPLICATE, Failure};
use super::once::checks_of;
use crate::record::logs::{error_in, is_thread_death};
use crate::record::{Call, EntryKind, Record};

/// The notes for a failure.
pub fn of_failure(system: &System, record: &Record, failure: &Failure) -> Vec<String> {
    let of_operations = failure.operations.iter().flat_map(|it| &record.operations[*it].calls);
    let mut calls = Vec::from_iter(of_operations.chain(&failure.calls).copied());
    calls.extend(record.calls.rposition(|it| Some(it.from) == failure.host && it.is_error()));
    let call = calls.iter().rfind(|it| record.calls[**it].is_error()).or(calls.last());
    let mut notes = call.map(|it| of_call(system, record, *it)).unwrap_or_default();
    if notes.is_empty() && failure.id() != DUPLICATE {
        let mut services = Vec::from_iter(system.hosts.keys().filter(|it| is_own(system, *it)));
        services.shared_sort_by_key(|it| Some(*it) != failure.host);
        let logged = services.into_iter().filter_map(|host| {
            let line = logged(record, host, 0, u64::MAX)?;
            let is_new = !failure.finding.sentence.contains(&line);
            is_new.then(|| format!("{} logged: {line}", system.name(host)))
        });
        notes.extend(logged.take(2));
    }
    let exited =
        failure.host.filter(|it| failure.unrecovered.is_none() && system.role(*it) != Role::Check);
    // Most denials are harmless, so a server's are shown only if no fault explains its error.
    let has_faults = record.entries.iter().any(|it| matches!(it.kind, EntryKind::Fault { .. }));
    let server = call
        .map(|it| &record.calls[*it])
        .filter(|it| !it.is_served() && !has_faults)
        .map(|it| it.to);
    notes.extend([server, exited].into_iter().filter_map(|it| denied(system, record, it?)));
    notes.extend(dead_thread(system, record));
    notes.extend(which_check(system, failure));
    notes
}

/// Names the failed check if several checks count different effects of the same operation.
fn which_check(system: &System, failure: &Failure) -> Option<String> {
    let check = &system.checks[failure.check?];
    let Rule::Once { function, .. } = &check.rule else { return None };
    (checks_of(system, function) > 1).then(|| format!("the check that failed is {}", check.name))
}

/// Describes the last thread that died in a program that kept running. Such a program looks healthy
/// from the outside, but may have lost its scheduler or its heartbeat.
fn dead_thread(system: &System, record: &Record) -> Option<String> {
    let (mut active, mut exited) = (BTreeSet::new(), BTreeSet::new());
    for entry in record.entries.iter().rev().filter(|it| system.role(it.host) != Role::Check) {
        match &entry.kind {
            EntryKind::Exited(..) => _ = exited.insert(entry.host),
            EntryKind::RequestSent(_) | EntryKind::ResponseSent(_) => _ = active.insert(entry.host),
            EntryKind::Log(line, _)
                if is_thread_death(line)
                    && active.contains(&entry.host)
                    && !exited.contains(&entry.host) =>
            {
                let (name, line) =
                    (system.name(entry.host), shown(line.trim_end_matches(':'), 120));
                return Some(format!("{name} kept running after a thread or task crashed: {line}"));
            }
            _ => {}
        }
    }
    None
}

/// The error that a call's server got from its own dependency, and what the servers logged.
pub fn of_call(system: &System, record: &Record, id: CallId) -> Vec<String> {
    let call = &record.calls[id];
    let end = call.ended.map_or(u64::MAX, |it| it + 20 * MS);
    let meanwhile = record.calls.iter().skip(id.0 + 1).take_while(|it| it.sent <= end);
    let errors = meanwhile
        .filter(|it| it.from == call.to && it.is_error() && it.parent.is_none_or(|it| it == id));
    let inner = errors.min_by_key(|it| it.parent.is_none());
    let mut notes = Vec::from_iter(inner.map(|it| describe(system, it)));
    let hosts = [Some(call.to), inner.map(|it| it.to), Some(call.from)].into_iter().flatten();
    for host in hosts.filter(|it| is_own(system, *it)) {
        let line = logged(record, host, call.sent, end);
        notes.extend(line.map(|line| format!("{} logged: {line}", system.name(host))));
    }
    notes
}

/// The shortest explanation for a failed request: a dependency's error, or else a logged one.
pub fn of_error(system: &System, record: &Record, id: CallId) -> Option<String> {
    let call = &record.calls[id];
    let mut meanwhile =
        record.calls.iter().skip(id.0 + 1).take_while(|it| Some(it.sent) <= call.ended);
    match meanwhile.find(|it| it.from == call.to && it.is_error()) {
        Some(inner) => Some(format!("{} returned {}", system.name(inner.to), inner.result_text())),
        None => of_call(system, record, id).pop(),
    }
}

/// Whether a host runs a server whose logs are worth quoting, which a preset's are not.
fn is_own(system: &System, host: HostId) -> bool {
    system.role(host) == Role::Machine && system.program(host).preset.is_none()
}

/// Such as `app → db: INSERT ... ⇒ error: deadlock detected`.
pub fn describe(system: &System, call: &Call) -> String {
    format!("{}: {} ⇒ {}", call.kind.link(system), shown(&call.text, 80), call.result_text())
}

/// The last things that the simulator denied a host.
pub fn denied(system: &System, record: &Record, host: HostId) -> Option<String> {
    let last = Vec::from_iter(record.denials.get(&host)?.iter().rev().take(3));
    Some(format!("the simulator denied {} {}", system.name(host), listed(&last)))
}

/// The error that a host logged between two times.
pub(super) fn logged(record: &Record, host: HostId, from: u64, to: u64) -> Option<String> {
    const LINES_MAX: usize = 500;
    let entries =
        record.entries.iter().filter(|it| it.host == host && (from..=to).contains(&it.at));
    let lines = Vec::from_iter(entries.filter_map(|it| match &it.kind {
        EntryKind::Log(text, _) => Some(text.as_str()),
        _ => None,
    }));
    error_in(&lines[lines.len().saturating_sub(LINES_MAX)..])
}

#[cfg(test)]
mod tests {
    use splitbrain_stack_model::config::parse;
    use splitbrain_stack_model::recipe::fault::{Fault, FaultKind};

    use super::*;
    use crate::backend::scripted::{Input, Script};
    use crate::testing::{WALLET, execute, recipe, wallet};

    #[test]
    fn the_failed_check_is_named_if_the_finding_could_come_from_another() {
        let note = |function: &str| {
            let other = format!("checks.receipt = {{ at-least-once = '{function}', run = 'x' }}");
            let system = parse(&format!("{WALLET}{other}")).unwrap();
            let check = system.checks.position(|it| it.name == "once");
            which_check(&system, &Failure { check, ..Failure::new(DUPLICATE, String::new()) })
        };
        assert_eq!(note("charge").unwrap(), "the check that failed is once");
        assert_eq!(note("refund"), None);
    }

    #[test]
    fn a_dead_thread_is_mentioned_unless_its_program_has_restarted() {
        let system = parse(WALLET).unwrap();
        let notes = |faults| {
            let (mut inner, mut line) = (wallet(true), Some("Exception in thread renewer:"));
            let script: Script = Box::new(move |io, name, input| {
                if let Some(line) = line.take_if(|_| matches!(input, Input::Request(..))) {
                    io.print(line);
                }
                inner(io, name, input);
            });
            let record = execute(&system, script, &recipe(faults)).ok().unwrap().record;
            of_failure(&system, &record, &Failure::new(DUPLICATE, String::new()))
        };
        let expected =
            "app kept running after a thread or task crashed: Exception in thread renewer";
        assert_eq!(notes(Vec::new()), [expected]);
        assert!(notes(vec![Fault::injected(FaultKind::Crash, "app", 500, 100)]).is_empty());
    }
}
