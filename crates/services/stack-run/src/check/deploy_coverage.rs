//! Finds the calls of the fault-free run that have not worked since a deploy changed something.

use std::collections::BTreeSet;

use litemap::LiteMap;
use splitbrain_stack_model::config::{Check, DeployStep, Role, Rule, System};
use splitbrain_stack_model::messages::http::names_call;
use splitbrain_stack_model::protocol::{CallClass, Resource};
use splitbrain_stack_model::recipe::fault::{Expected, Recipe};

use super::series::{self, Series};
use crate::record::{Call, CallKind, Position, Record};

/// The verbs with which a worker takes a job, which does not show that it can finish one.
const DEQUEUE: [&str; 4] = ["POP", "LMOVE", "XREAD", "ACK"];
/// Reads that a metric for a dead-letter queue would also make.
const SIZE_READS: [&str; 6] = ["LLEN", "SCARD", "ZCARD", "XLEN", "HLEN", "EXISTS"];

/// A kind of call that has not succeeded.
pub struct Missing<'a> {
    pub name: &'a str,
    /// Whether it is worth waiting for.
    pub(crate) may_come: bool,
    /// Whether the deploy is unproven without it.
    pub(crate) is_required: bool,
}

/// A new version may serve a request with different calls, so only requests and background work
/// count.
pub fn missing<'a>(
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
    let is_known = |it: &Call| recipe.expected.contains_key(&it.kind.name(system));
    let moved = writes(system, record, since).filter(|it| !is_known(it.0));
    let moved = moved.filter(|it| is_known(it.1) || it.1.has_input_of(it.0));
    let moved = moved.map(|(request, write)| write.has_input_of(request)).max();
    worked.retain(|series| {
        // A login page may write too, but only a session.
        let stores_input = writers.get(&series.name).copied().max(moved);
        let still_writes = |it: &Expected| stores_input.is_some_and(|now| now || !it.stores_input);
        recipe.expected.get(&series.name).is_none_or(|it| !it.causes_writes || still_writes(it))
            || !series.successes().filter_map(|it| it.call_in(record)).all(Call::is_redirect)
    });
    let so_far = || system.deploy.iter().take_while(|it| it.name != step.name).chain([step]);
    let missing = recipe.expected.iter().filter(|(name, expected)| {
        expected.must_survive_deploy
            && !recipe.short_lived.contains(*name)
            && !so_far().flat_map(|it| &it.removes).any(|it| names_call(it, name))
            && worked.iter().all(|it| it.name != **name)
    });
    let missing = missing.map(|(name, expected)| {
        let is_replaced = worked.iter().any(|it| {
            replaces(system, recipe, it, expected)
                && !(expected.is_write
                    && it
                        .example
                        .is_some_and(|it| is_dead_end(system, recipe, record, &it.kind, name)))
        });
        let is_required = expected.recurs && !is_replaced && !recipe.long_polls.contains(name);
        Missing { name, may_come: expected.recurs || expected.is_late, is_required }
    });
    missing.collect()
}

/// The client requests that have made a service write something, and whether it was their input.
pub(super) fn writers(system: &System, record: &Record, since: Position) -> LiteMap<String, bool> {
    let mut writers = LiteMap::new_vec();
    for (request, write) in writes(system, record, since) {
        *writers.entry(request.kind.name(system)).or_default() |= write.has_input_of(request);
    }
    writers
}

/// The tables and keys that the checks have read.
pub(super) fn checked(system: &System, record: &Record) -> BTreeSet<String> {
    let is_relevant = |it: &&Call| !system.deploy.is_empty() && system.role(it.from) == Role::Check;
    record
        .calls
        .iter()
        .filter(is_relevant)
        .map(|it| it.kind.signature.resource.name().into())
        .collect()
}

/// Pairs of a client request and a write that it caused.
fn writes<'a>(
    system: &System,
    record: &'a Record,
    since: Position,
) -> impl Iterator<Item = (&'a Call, &'a Call)> {
    let calls = record.calls.iter_enumerated().skip(since.calls);
    let writes = calls.filter(|(_, it)| it.parent.is_some() && it.may_write());
    let pairs = writes.map(|(id, write)| (&record.calls[record.root(id)], write));
    pairs.filter(|it| it.0.is_client_request(system))
}

/// Whether a worker now does comparable work with another call.
fn replaces(system: &System, recipe: &Recipe, series: &Series<'_>, old: &Expected) -> bool {
    let is_own = |it: &&Call| Some(&system.program(it.from).name) == old.machine.as_ref();
    series.example.filter(is_own).is_some_and(|call| {
        let is_write =
            call.may_write() && !DEQUEUE.iter().any(|it| call.kind.signature.verb.contains(it));
        let known = recipe.expected.get(&series.name);
        (is_write || !old.is_write) && known.is_none_or(|it| !old.is_write || !it.recurs)
    })
}

/// Whether a new write goes to a table, key or queue that nothing else uses. Only a check can tell
/// that apart from a worker that sends every job to a dead-letter queue.
fn is_dead_end(
    system: &System,
    recipe: &Recipe,
    record: &Record,
    kind: &CallKind,
    old_name: &str,
) -> bool {
    let resource = &kind.signature.resource;
    let is_other_use = |it: &Call| {
        it.kind.signature.resource == *resource
            && (it.kind.from != kind.from || it.class == CallClass::Read)
            && !SIZE_READS.contains(&&*it.kind.signature.verb)
    };
    // The recorded reads leave out joined tables, and checks that only run after the deploy.
    let covers = |check: &Check| {
        let may_be_unseen = matches!(resource, Resource::Table(_)) || check.after.is_some();
        !matches!(check.rule, Rule::Passes | Rule::Responds(..))
            || may_be_unseen && names(&check.source, resource.name())
    };
    !system.checks.iter().any(covers)
        && !recipe.checked.contains(resource.name())
        && matches!(resource, Resource::Table(_) | Resource::Key(_))
        && old_name.rsplit(' ').next() != Some(resource.name())
        && !record.calls.iter().any(is_other_use)
}

/// Whether a query or command contains a name, other than as part of a longer word.
fn names(source: &str, name: &str) -> bool {
    let is_word = |it: char| it.is_alphanumeric() || it == '_';
    source.match_indices(name).any(|(start, _)| {
        !source[..start].ends_with(is_word) && !source[start + name.len()..].starts_with(is_word)
    })
}

/// Updates a recipe with what also happens in a control run without the deploy.
pub fn learn(system: &System, recipe: &mut Recipe, control: &Record, clients_exited: bool) {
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
    use splitbrain_stack_model::config::parse;

    use super::*;
    use crate::testing::{WALLET, recipe, record_of};

    #[test]
    fn a_check_has_to_name_the_whole_table() {
        let source = "select deadline from billing.archive join old_orders";
        let named = ["billing.archive", "archive", "dead", "orders"].map(|it| names(source, it));
        assert_eq!(named, [true, true, false, false]);
    }

    #[test]
    fn a_write_to_a_new_key_needs_a_reader_or_a_check() {
        for (written, verb, read, has_check, expected) in [
            ("dead", "LRANGE", "orders", false, true),
            ("dead", "LRANGE", "orders", true, false),
            ("dead", "LLEN", "dead", false, true),
            ("checked", "LRANGE", "orders", false, false),
            ("archive", "LRANGE", "archive", false, false),
            ("orders", "LRANGE", "jobs", false, false),
        ] {
            let recipe = Recipe { checked: ["checked".into()].into(), ..recipe(Vec::new()) };
            let mut system = parse(WALLET).unwrap();
            system.checks.retain(|_| has_check);
            let mut record = record_of(&[(0, "LPUSH"), (0, verb)]);
            record.calls.raw[1].class = CallClass::Read;
            for (call, key) in record.calls.iter_mut().zip([written, read]) {
                call.kind.signature.resource = Resource::Key(key.into());
            }
            let (new, old) = (&record.calls.raw[0].kind, "worker → db: SADD orders");
            assert_eq!(is_dead_end(&system, &recipe, &record, new, old), expected, "{written}");
        }
    }
}
