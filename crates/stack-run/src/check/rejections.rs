//! Decides whether a failed request explains why a later one was accepted instead of rejected.
//!
//! If a signup fails, its duplicate may get a 201 instead of the expected 409. But a failed page
//! view is no reason to let a banned user in. The fault-free run shows which writes each expected
//! rejection depends on.

use std::collections::{BTreeMap, BTreeSet};

use splitbrain_stack_model::config::{Builtin, System};
use splitbrain_stack_model::ids::CallId;
use splitbrain_stack_model::protocol::CallClass;
use splitbrain_stack_model::recipe::fault::Recipe;

use crate::record::footprint::{Footprint, is_write};
use crate::record::{Call, Record};

/// A failed request can leave data behind that affects the next pass through a list.
const PASSES: usize = 3;

/// The calls that the services made for one kind of request.
#[derive(Default)]
struct Work<'r> {
    calls: Vec<&'r Call>,
    /// The words of its requests that contain a digit, such as generated IDs.
    ids: BTreeSet<&'r str>,
    is_write: bool,
    is_rejection: bool,
}

impl Work<'_> {
    /// Whether the outcome of `reader` may depend on this work.
    fn affects(&self, system: &System, reader: &Self) -> bool {
        // A stub stores nothing that a later request could read.
        let is_stored = |call: &&Call| is_write(call) && system.program(call.to).builtin.is_none();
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
/// A rejection is left out if its calls don't show that.
pub(super) fn dependencies(system: &System, record: &Record) -> BTreeMap<String, BTreeSet<String>> {
    let is_rejection = |call: &Call| call.has_succeeded() && call.code().starts_with('4');
    if !record.calls.iter().any(is_rejection) {
        return BTreeMap::new();
    }
    let mut requests = BTreeMap::<String, Work<'_>>::new();
    let mut background = Work::default();
    for (id, call) in record.calls.iter_enumerated() {
        let root = &record.calls[record.root(id)];
        let is_work = call.class > CallClass::Control && call.sent >= record.begin;
        if call.is_client_request(system) {
            let work = requests.entry(call.kind.name(system)).or_default();
            let words = call.text.split(|letter: char| !letter.is_alphanumeric());
            work.ids.extend(words.filter(|word| word.contains(char::is_numeric)));
            work.is_write |= is_write(call);
            work.is_rejection |= is_rejection(call);
        } else if is_work && root.is_client_request(system) {
            requests.entry(root.kind.name(system)).or_default().calls.push(call);
        } else if is_work && system.program(call.from).is_service() {
            background.calls.push(call);
        }
    }

    let mut all = BTreeMap::new();
    for (name, rejection) in requests.iter().filter(|(_, work)| work.is_rejection) {
        let is_opaque = rejection.calls.iter().any(|call| call.class == CallClass::Opaque);
        if rejection.calls.is_empty() || is_opaque || background.affects(system, rejection) {
            continue;
        }
        let writers = requests.iter().filter(|(_, work)| work.affects(system, rejection));
        all.insert(name.clone(), writers.map(|(name, _)| name.clone()).collect());
    }
    all
}

/// Whether the last of a client's `requests` was accepted, although every write that its rejection
/// depends on has recently succeeded.
pub(crate) fn is_wrongly_accepted(
    system: &System,
    recipe: &Recipe,
    record: &Record,
    requests: &[CallId],
) -> bool {
    let Some(last) = requests.last().map(|id| &record.calls[*id]) else { return false };
    let Some(Builtin::Client(list)) = &system.program(last.from).builtin else { return false };
    let expected = recipe.expected.get(&last.kind.name(system));
    let Some(dependencies) = expected.and_then(|it| it.depends_on.as_ref()) else { return false };
    let recent = requests.iter().rev().take(PASSES * list.requests.len());
    let recent = Vec::from_iter(recent.map(|id| &record.calls[*id]));
    let has_succeeded = |name: &String| {
        let attempts = Vec::from_iter(recent.iter().filter(|call| call.kind.name(system) == *name));
        let is_repeated = recipe.expected.get(name).is_some_and(|it| it.is_steady);
        let was_skipped = is_repeated && attempts.len() < PASSES;
        !was_skipped && attempts.iter().all(|call| call.has_succeeded())
    };
    last.code().starts_with('2') && dependencies.iter().all(has_succeeded)
}
