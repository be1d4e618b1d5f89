//! The `followed-by` checker, which requires a side effect for each new row.

#[cfg(test)]
mod tests;

use std::collections::{BTreeMap, BTreeSet};

use splitbrain_stack_model::collect::set_of;
use splitbrain_stack_model::config::{Role, System};
use splitbrain_stack_model::ids::CallId;
use splitbrain_stack_model::protocol::{BODY_MAX, CallClass, DataEffect, Outcome, Signature};
use splitbrain_stack_model::recipe::side_effect::{Expectation, Finder, SideEffect, url_decoded};
use splitbrain_term::text::shown;

use super::failure::{CHECK, CheckResult, Failure};
use crate::record::{Call, EntryKind, Record};

/// A `DEL` of a key that is not cached has done its job, unlike a `SET … XX` that stored nothing.
const DONE_EITHER_WAY: [&str; 11] =
    ["DEL", "GETDEL", "HDEL", "LREM", "PFADD", "SADD", "SREM", "UNLINK", "XACK", "XDEL", "ZREM"];
const NAMES_MAX: usize = 12;
const NAME_BYTES_MAX: usize = 100;

/// What a query or command printed before the clients started, and at the end.
#[derive(Clone, Copy)]
pub struct Rows<'a> {
    pub source: &'a str,
    pub before: &'a str,
    pub after: &'a str,
}

/// Whether the rows that share a value also have a side effect each.
pub(crate) enum Tally {
    /// Every new row has a value of its own.
    Distinct,
    Complete,
    Short(Box<Failure>),
}

impl<'a> Rows<'a> {
    /// Each value, with the number of rows that it has gained.
    fn new_values(self) -> BTreeMap<&'a str, usize> {
        let values = |printed: &'a str| {
            printed.lines().map(str::trim).filter(|it| !["", "NULL"].contains(it))
        };
        let mut counts = BTreeMap::<_, usize>::new();
        values(self.after).for_each(|value| *counts.entry(value).or_default() += 1);
        // A value that was there before the clients started needs no side effect.
        values(self.before).for_each(|value| _ = counts.remove(value));
        counts
    }
}

/// Counts the side effects of each value that several rows have.
pub(crate) fn tally(
    system: &System,
    record: &Record,
    expected: &Expectation,
    rows: Rows<'_>,
) -> Tally {
    let mut repeated = rows.new_values();
    repeated.retain(|_, count| *count > 1);
    if repeated.is_empty() {
        return Tally::Distinct;
    }
    let effects = side_effects(system, record, &|call| call.kind.to == expected.server);
    let calls = expected.counts(&set_of(repeated.keys().copied()), &effects);
    let Some((value, stored)) = repeated.iter().find(|(value, stored)| calls[*value] < **stored)
    else {
        return Tally::Complete;
    };
    let sentence = format!(
        "{} was stored {stored} times, but {} got only {} {} for it. If one is enough, use SELECT DISTINCT",
        shown(value, 200),
        system.programs[expected.server].name,
        calls[value],
        expected.call
    );
    Tally::Short(Failure::new(CHECK, sentence).into())
}

pub fn followed_by(
    system: &System,
    record: &Record,
    expected: &Expectation,
    rows: Rows<'_>,
) -> CheckResult {
    let values = set_of(rows.new_values().into_keys());
    let server = &system.programs[expected.server].name;
    if values.is_empty() {
        return CheckResult::Undecided("it found no new rows after the clients had run".into());
    }
    let is_to_server = |call: &Call| call.kind.to == expected.server;
    let mut effects = side_effects(system, record, &is_to_server);
    let missing = expected.missing(&values, &effects);
    let Some(first) = missing.iter().min_by_key(|it| it.len()) else {
        let count = effects.len();
        effects.retain(|effect| effect.is_acknowledged);
        if effects.len() == count || expected.missing(&values, &effects).is_empty() {
            return CheckResult::Passed;
        }
        let call = &expected.call;
        return CheckResult::Undecided(format!("{server} got a {call}, but never responded to it"));
    };
    let mut opaque = record.calls.iter().filter(|it| it.class == CallClass::Opaque);
    if opaque.any(|it| is_to_server(it) && system.program(it.from).is_service()) {
        return CheckResult::Undecided(format!("some calls to {server} could not be decoded"));
    }
    let mut calls = effects.iter().filter(|it| expected.is_call(it)).map(|it| &record.calls[it.id]);
    // If some values were found, the part of a call that is kept is enough to find the others.
    if calls.any(|it| may_lack_rows(it) || missing.len() == values.len() && may_lack_values(it)) {
        let call = &expected.call;
        return CheckResult::Undecided(format!(
            "{call} has data that is binary or too long to search"
        ));
    }
    let sentence =
        format!("{} was stored, but {server} got no {} for it", shown(first, 200), expected.call);
    let write = write_of(record, rows.source, first);
    CheckResult::Failed(Failure {
        count: Some(format!("{} of {} lost", missing.len(), values.len())),
        calls: write.into_iter().flat_map(|it| [it, record.root(it)]).collect(),
        notes: Vec::from_iter(misspelling(server, expected, &effects).filter(|_| {
            !record.entries.iter().any(|it| matches!(it.kind, EntryKind::Fault { .. }))
        })),
        ..Failure::new(CHECK, sentence)
    })
}

fn may_lack_rows(call: &Call) -> bool {
    !call.steps.is_empty()
        && (call.kind.signature.verb == "COPY" || call.payload.iter().any(|it| it.ends_with('…')))
}

/// A long SQL parameter ends with an ellipsis, and a binary one is shown by its size.
fn may_lack_values(call: &Call) -> bool {
    call.payload.iter().any(|it| match call.steps[..] {
        [] => it.len() >= BODY_MAX && !call.is_mail(),
        _ => it.contains("…'") || it.contains(" bytes)'"),
    })
}

/// The wanted writes that were accepted and, if they were in a transaction, committed. A request
/// that arrived but got no response may have taken effect, so it is listed as unacknowledged.
pub fn side_effects(
    system: &System,
    record: &Record,
    is_wanted: &dyn Fn(&Call) -> bool,
) -> Vec<SideEffect> {
    let arrived = set_of(record.entries.iter().filter_map(|it| match it.kind {
        EntryKind::RequestReceived(call) => Some(call),
        _ => None,
    }));
    let mut committed = Vec::new();
    let mut transactions = BTreeMap::<_, Vec<_>>::new();
    for (id, call) in record.calls.iter_enumerated() {
        if !call.may_write() {
            continue;
        }
        let is_accepted = match (call.effect(), &call.response) {
            (DataEffect::Changed, _) => true,
            // The check asks for a call to a script, whatever that script does.
            (DataEffect::Unknown, Some(response)) => response.outcome == Outcome::Success,
            (DataEffect::Unknown, None) => arrived.contains(&id),
            (DataEffect::Unchanged, Some(response)) => {
                let verb = call.kind.signature.verb.as_str();
                let had_nothing_to_do = call.is_commit() || DONE_EITHER_WAY.contains(&verb);
                response.outcome == Outcome::Success && response.rows.is_none() && had_nothing_to_do
            }
            (DataEffect::Read | DataEffect::Unchanged | DataEffect::RolledBack, _) => false,
        };
        if is_accepted && system.role(call.from) != Role::Check && is_wanted(call) {
            transactions.entry(call.connection).or_default().push(id);
        }
        if call.is_durable_write() {
            let writes = transactions.remove(&call.connection).unwrap_or_default();
            if is_accepted {
                let effect = |write: CallId| side_effect(write, &record.calls[write], call);
                committed.extend(writes.into_iter().map(effect));
            }
        }
    }
    committed
}

/// A write outside a transaction is its own commit.
fn side_effect(id: CallId, call: &Call, commit: &Call) -> SideEffect {
    let signature = &call.kind.signature;
    let [name, exact_name] = [&signature.resource, &call.resource]
        .map(|it| Signature::new(&signature.verb, it.clone()).to_string());
    let url = call.text.split(' ').nth(1).filter(|_| signature.is_http());
    let fields = Vec::from_iter(url.map(|it| ("url".into(), url_decoded(it))));
    let is_acknowledged = call.response.is_some() && commit.response.is_some();
    let mut effect =
        SideEffect { id, server: call.kind.to, name, exact_name, fields, is_acknowledged };
    let text = call.payload.is_empty().then_some(&call.text);
    call.payload.iter().chain(text).for_each(|it| effect.add_payload(it));
    effect
}

/// The call that most likely stored a value: a write that returned it, or else one that sent it.
fn write_of(record: &Record, source: &str, value: &str) -> Option<CallId> {
    let finder = Finder::new([value]);
    let words = Vec::from_iter(source.split(|it: char| !it.is_alphanumeric() && it != '_'));
    let mut writes = record.calls.iter_enumerated().filter(|(_, call)| {
        let table = call.resource.name().rsplit('.').next().filter(|it| !it.is_empty());
        call.may_write()
            && table.is_some_and(|table| words.iter().any(|it| it.eq_ignore_ascii_case(table)))
    });
    let returned = writes.clone().find(|(_, call)| {
        call.response.as_ref().is_some_and(|it| finder.find(&it.text).iter().any(|it| it.0 <= 1))
    });
    // A short number could be any amount.
    let is_short_number = value.parse::<u16>().is_ok();
    let sent = || writes.find(|it| !is_short_number && !finder.find(&it.1.text).is_empty());
    returned.or_else(sent).map(|it| it.0)
}

/// Lists the actual calls or fields, if the check names one that never occurred.
fn misspelling(server: &str, expected: &Expectation, effects: &[SideEffect]) -> Option<String> {
    // Long names are omitted, because a secret that has been cut short cannot be redacted.
    let list = |names: BTreeSet<&String>| {
        let short = names.iter().filter(|it| it.len() <= NAME_BYTES_MAX).take(NAMES_MAX);
        Vec::from_iter(short.map(|it| shown(it, NAME_BYTES_MAX))).join(", ")
    };
    effects.first().filter(|_| expected.texts(effects).next().is_none())?;
    Some(match effects.iter().find(|it| expected.is_call(it)) {
        Some(effect) => {
            let fields = list(effect.fields.iter().map(|it| &it.0).collect());
            format!("no {} matches `with`; its fields are {fields}", expected.call)
        }
        None => format!("{server} only got {}", list(effects.iter().map(|it| &it.name).collect())),
    })
}
