//! Finds the calls of the fault-free run that have not worked since a deploy changed something.

use std::collections::BTreeSet;

use super::series::{self, Series};
use crate::config::System;
use crate::fault::{Expected, Recipe};
use crate::protocol::CallClass;
use crate::record::{Call, Position, Record};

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
    since: Position,
) -> Vec<Missing<'a>> {
    let mut worked = series::since(system, record, since, &BTreeSet::new());
    worked.retain(|it| it.is_work() && it.successes().next().is_some());
    // A redirect counts only if the write still happens, there or at a new route.
    let writers = writers(system, record, since);
    let has_moved = writers.iter().any(|it| !recipe.expected.contains_key(it));
    worked.retain(|series| {
        has_moved
            || writers.contains(&series.name)
            || recipe.expected.get(&series.name).is_none_or(|it| !it.causes_writes)
            || !series.successes().filter_map(|it| it.call_in(record)).all(Call::is_redirect)
    });
    let missing = recipe.expected.iter().filter(|(name, expected)| {
        expected.must_survive_deploy
            && !recipe.short_lived.contains(*name)
            && !system.deploy.iter().any(|it| it.removes.contains(name))
            && worked.iter().all(|it| it.name != **name)
    });
    let missing = missing.map(|(name, expected)| {
        let is_replaced = worked.iter().any(|it| replaces(system, recipe, it, expected));
        let is_required = expected.recurs && !is_replaced && !recipe.long_polls.contains(name);
        Missing { name, may_come: expected.recurs || expected.is_late, is_required }
    });
    missing.collect()
}

/// The names of the client requests that have made a service write something.
pub(super) fn writers(system: &System, record: &Record, since: Position) -> BTreeSet<String> {
    let calls = record.calls.iter_enumerated().skip(since.calls);
    let writes = calls.filter(|(_, it)| it.parent.is_some() && it.class > CallClass::Read);
    let requests = writes.map(|it| &record.calls[record.root(it.0)]);
    requests.filter(|it| it.is_client_request(system)).map(|it| it.kind.name(system)).collect()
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
