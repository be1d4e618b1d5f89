//! Finds the calls of the fault-free run that have not worked since a deploy changed something.

use std::collections::BTreeSet;

use super::series::{self, Series};
use crate::config::{Check, DeployStep, Rule, System};
use crate::fault::{Expected, Recipe};
use crate::protocol::{CallClass, Resource};
use crate::record::{Call, CallKind, Position, Record, values};

/// The verbs with which a worker takes a job, which does not show that it can finish one.
const DEQUEUE: [&str; 4] = ["POP", "LMOVE", "XREAD", "ACK"];

/// A kind of call that has not succeeded.
pub(crate) struct Missing<'a> {
    pub(crate) name: &'a str,
    /// Whether it is worth waiting for.
    pub(crate) may_come: bool,
    /// Whether the deploy is unproven without it.
    pub(crate) is_required: bool,
}

/// A new version may serve a request with different calls, so only requests and background work
/// count.
pub(crate) fn missing<'a>(
    system: &System,
    recipe: &'a Recipe,
    record: &Record,
    step: &DeployStep,
    since: Position,
) -> Vec<Missing<'a>> {
    let mut worked = series::since(system, record, since, &BTreeSet::new());
    worked.retain(|it| it.is_work() && it.successes().next().is_some());
    // A redirect counts only if the write still happens, there or at a new route.
    let writers = writers(system, record, since);
    let has_moved = writes(system, record, since).any(|(request, write)| {
        let is_known = |it: &Call| recipe.expected.contains_key(&it.kind.name(system));
        // A login page may write too, but only a session.
        !is_known(request)
            && (is_known(write) || values(&request.text).any(|it| write.text.contains(it)))
    });
    worked.retain(|series| {
        has_moved
            || writers.contains(&series.name)
            || recipe.expected.get(&series.name).is_none_or(|it| !it.causes_writes)
            || !series.successes().filter_map(|it| it.call_in(record)).all(Call::is_redirect)
    });
    let so_far = || system.deploy.iter().take_while(|it| it.name != step.name).chain([step]);
    let missing = recipe.expected.iter().filter(|(name, expected)| {
        expected.must_survive_deploy
            && !recipe.short_lived.contains(*name)
            && !so_far().any(|it| it.removes.contains(name))
            && worked.iter().all(|it| it.name != **name)
    });
    let missing = missing.map(|(name, expected)| {
        let is_replaced = worked.iter().any(|it| {
            replaces(system, recipe, it, expected)
                && !(expected.is_write
                    && it.example.is_some_and(|it| is_dead_end(system, record, &it.kind, name)))
        });
        let is_required = expected.recurs && !is_replaced && !recipe.long_polls.contains(name);
        Missing { name, may_come: expected.recurs || expected.is_late, is_required }
    });
    missing.collect()
}

/// The names of the client requests that have made a service write something.
pub(super) fn writers(system: &System, record: &Record, since: Position) -> BTreeSet<String> {
    writes(system, record, since).map(|it| it.0.kind.name(system)).collect()
}

/// Pairs of a client request and a write that it caused.
fn writes<'a>(
    system: &System,
    record: &'a Record,
    since: Position,
) -> impl Iterator<Item = (&'a Call, &'a Call)> {
    let calls = record.calls.iter_enumerated().skip(since.calls);
    let writes = calls.filter(|(_, it)| it.parent.is_some() && it.class > CallClass::Read);
    let pairs = writes.map(|(id, write)| (&record.calls[record.root(id)], write));
    pairs.filter(|it| it.0.is_client_request(system))
}

/// Whether a worker now does comparable work with another call.
fn replaces(system: &System, recipe: &Recipe, series: &Series<'_>, old: &Expected) -> bool {
    let is_own = |it: &&Call| Some(&system.program(it.from).name) == old.machine.as_ref();
    series.example.filter(is_own).is_some_and(|call| {
        let is_write = call.class > CallClass::Read
            && !DEQUEUE.iter().any(|it| call.kind.signature.verb.contains(it));
        let known = recipe.expected.get(&series.name);
        (is_write || !old.is_write) && known.is_none_or(|it| !old.is_write || !it.recurs)
    })
}

/// Whether a new write goes to a table, key or queue that nothing else uses. Only a check can tell
/// that apart from a worker that sends every job to a dead-letter queue.
fn is_dead_end(system: &System, record: &Record, kind: &CallKind, old_name: &str) -> bool {
    let resource = &kind.signature.resource;
    let is_other_use = |it: &Call| {
        it.kind.signature.resource == *resource
            && (it.kind.from != kind.from || it.class == CallClass::Read)
    };
    let covers =
        |it: &Check| !matches!(it.rule, Rule::Passes) || it.source.contains(resource.name());
    !system.checks.iter().any(covers)
        && matches!(resource, Resource::Table(_) | Resource::Key(_))
        && old_name.rsplit(' ').next() != Some(resource.name())
        && !record.calls.iter().any(is_other_use)
}

/// Updates a recipe with what also happens in a control run without the deploy.
pub(crate) fn learn(system: &System, recipe: &mut Recipe, control: &Record, clients_exited: bool) {
    let last = series::requests(system, control).last().map_or(control.begin, |it| it.sent);
    for series in series::all(system, control).iter().filter(|it| it.is_work()) {
        let mut calls = series.attempts.iter().filter_map(|it| it.call_in(control));
        let has_stopped =
            series.successes().all(|it| it.start < u64::midpoint(control.begin, last));
        let repeats = series.example.is_some_and(|it| system.program(it.from).repeats);
        let is_rejected = calls.next_back().is_some_and(Call::is_error);
        if has_stopped && !clients_exited && (is_rejected || !repeats) {
            recipe.short_lived.insert(series.name.clone());
        }
        let codes = series.unusual_codes(control);
        if !codes.is_empty() {
            let expected = recipe.expected.entry(series.name.clone()).or_default();
            expected.always_succeeded &= codes.is_subset(&expected.codes);
            expected.codes.extend(codes);
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::config::parse;
    use crate::testing::{WALLET, record_of};

    #[test]
    fn a_write_to_a_new_key_needs_a_reader_or_a_check() {
        for (written, read, has_check, expected) in [
            ("dead", "orders", false, true),
            ("dead", "orders", true, false),
            ("archive", "archive", false, false),
            ("orders", "jobs", false, false),
        ] {
            let mut system = parse(WALLET).unwrap();
            system.checks.retain(|_| has_check);
            let mut record = record_of(&[(0, "LPUSH"), (0, "LRANGE")]);
            record.calls.raw[1].class = CallClass::Read;
            for (call, key) in record.calls.iter_mut().zip([written, read]) {
                call.kind.signature.resource = Resource::Key(key.into());
            }
            let (new, old) = (&record.calls.raw[0].kind, "worker → db: SADD orders");
            assert_eq!(is_dead_end(&system, &record, new, old), expected, "{written}");
        }
    }
}
