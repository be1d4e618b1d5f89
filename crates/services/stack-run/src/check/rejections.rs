//! Decides whether a failed request explains why a later one was accepted instead of rejected.
//!
//! If a signup fails, its duplicate may get a 201 instead of the expected 409. But a failed page
//! view is no reason to let a banned user in. The fault-free run shows which writes each expected
//! rejection depends on.

use std::collections::{BTreeMap, BTreeSet};

use splitbrain_stack_model::config::System;
use splitbrain_stack_model::ids::CallId;
use splitbrain_stack_model::protocol::CallClass;
use splitbrain_stack_model::recipe::fault::Recipe;

use crate::record::footprint::Footprint;
use crate::record::{Call, Record};

/// The calls that the services made for one kind of request.
#[derive(Default)]
struct Work<'r> {
    calls: Vec<&'r Call>,
    /// The words of its requests that contain a digit, such as generated IDs.
    ids: BTreeSet<&'r str>,
    is_write: bool,
    is_rejection: bool,
    /// Whether it is rejected with 401 or 403.
    is_denial: bool,
    is_rate_limit: bool,
}

impl Work<'_> {
    fn may_write(&self) -> bool {
        self.is_write || self.calls.iter().any(|call| call.may_write())
    }

    /// Whether the outcome of `reader` may depend on this work.
    fn affects(&self, system: &System, reader: &Self) -> bool {
        // A stub stores nothing that a later request could read.
        let is_stored =
            |call: &&Call| call.may_write() && system.program(call.to).builtin.is_none();
        let writes = Vec::from_iter(self.calls.iter().copied().filter(is_stored));
        // The service keeps the result somewhere else, such as in its memory or in a cookie.
        if writes.is_empty() {
            return self.is_write;
        }
        let shares_service = writes.iter().any(|write| {
            let is_service = system.program(write.to).is_service();
            is_service && reader.calls.iter().any(|read| read.kind.to == write.kind.to)
        });
        let written = Footprint { written: Footprint::of(writes).written, ..Footprint::default() };
        let read = Footprint::of(reader.calls.iter().copied());
        // The write may reach the rejection unseen, for example through a view.
        let shares_id = self.is_write && !self.ids.is_disjoint(&reader.ids);
        shares_service || shares_id || written.conflicts_with(&read)
    }
}

/// For each expected rejection in a fault-free run, the names of the requests that may affect it.
pub(super) fn dependencies(system: &System, record: &Record) -> BTreeMap<String, BTreeSet<String>> {
    let is_rejection = |call: &Call| call.has_succeeded() && call.code().starts_with('4');
    if !record.calls.iter().any(is_rejection) {
        return BTreeMap::new();
    }
    let mut requests = BTreeMap::<String, Work<'_>>::new();
    let mut background = Work::default();
    for (id, call) in record.calls.iter_enumerated() {
        let root = &record.calls[record.root(id)];
        let is_work = call.is_work() && call.sent >= record.begin;
        if call.is_client_request(system) {
            let work = requests.entry(call.kind.name(system)).or_default();
            let words = call.text.split(|letter: char| !letter.is_alphanumeric());
            work.ids.extend(words.filter(|word| word.contains(char::is_numeric)));
            work.is_write |= call.may_write();
            work.is_rejection |= is_rejection(call);
            work.is_denial |= matches!(call.code(), "401" | "403");
            work.is_rate_limit |= call.code() == "429";
        } else if is_work && root.is_client_request(system) {
            requests.entry(root.kind.name(system)).or_default().calls.push(call);
        } else if is_work && system.program(call.from).is_service() {
            background.calls.push(call);
        }
    }

    let mut all = BTreeMap::new();
    for (name, rejection) in requests.iter().filter(|(_, work)| work.is_rejection) {
        let is_opaque = rejection.calls.iter().any(|call| call.class == CallClass::Opaque);
        let is_hidden =
            rejection.calls.is_empty() || is_opaque || background.affects(system, rejection);

        // Even a GET can end a session that is kept in a cookie or in memory.
        let depends_on_session = rejection.is_denial && rejection.calls.is_empty();

        let writers = requests.iter().filter(|(_, work)| {
            depends_on_session || is_hidden && work.may_write() || work.affects(system, rejection)
        });
        let mut names = BTreeSet::from_iter(writers.map(|(name, _)| name.clone()));

        // A rate limit counts the requests of its own kind, even if they only read.
        names.extend(rejection.is_rate_limit.then(|| name.clone()));
        all.insert(name.clone(), names);
    }
    all
}

/// Whether a client's current `request` was accepted, although none of the requests that its
/// rejection depends on has recently failed.
pub(crate) fn is_wrongly_accepted(
    system: &System,
    recipe: &Recipe,
    record: &Record,
    request: Option<CallId>,
) -> bool {
    let Some(request) = request.map(|id| &record.calls[id]) else { return false };
    let Some(list) = record.lists.get(&request.from) else { return false };
    let expected = recipe.expected.get(&request.kind.name(system));
    let Some(dependencies) = expected.and_then(|it| it.depends_on.as_ref()) else { return false };

    let requests = system.program(request.from).requests();
    let is_dependency = |position: usize, call: Option<CallId>| match call {
        Some(call) => dependencies.contains(&record.calls[call].kind.name(system)),
        // It has not got through in this run, so only its method is known.
        None => {
            let method = &requests[position].method;
            dependencies.iter().any(|name| name.contains(&format!(": {method} ")))
        }
    };

    // Its own failed attempts are no excuse, unless they gave a rate limit time to expire.
    let is_rate_limit = requests[list.position()].expected.contains(&429);
    let is_explained = list
        .recently_disturbed()
        .any(|(position, call)| position != list.position() && is_dependency(position, call))
        || is_rate_limit && was_retried(record, request);

    // Another client may write what this one reads.
    let others = record.lists.iter().filter(|(host, _)| **host != request.from);
    let mut failures = others.flat_map(|(_, list)| list.recently_disturbed());
    let is_up_to_other =
        failures.any(|(position, call)| call.is_some() && is_dependency(position, call));

    request.code().starts_with('2') && !is_explained && !is_up_to_other
}

fn was_retried(record: &Record, request: &Call) -> bool {
    let mut own = record.calls.iter().rev().filter(|call| call.from == request.from);
    own.nth(1).is_some_and(|previous| !previous.is_served())
}
