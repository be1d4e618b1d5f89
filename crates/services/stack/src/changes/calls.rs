//! Describes which calls each request makes, apart from their values.

use std::collections::{BTreeMap, BTreeSet};

use splitbrain_core::Fingerprint;
use splitbrain_stack_model::config::{Role, System};
use splitbrain_stack_model::ids::CallId;
use splitbrain_stack_model::protocol::Resource;
use splitbrain_stack_run::record::{Call, Record};

/// Stands in for the name of a request if a service makes a call by itself.
pub(super) const BACKGROUND: &str = "";

/// The calls of the clients and services, each with the name of the request that caused it.
pub(super) fn by_request<'r>(
    system: &'r System,
    record: &'r Record,
) -> impl Iterator<Item = (String, CallId, &'r Call)> {
    record.calls.iter_enumerated().filter_map(|(id, call)| {
        let root = &record.calls[record.root(id)];
        let sender = system.program(root.from);
        let name = match sender.role {
            Role::Check | Role::Setup | Role::Deploy => return None,
            Role::Machine if sender.builtin.is_none() => BACKGROUND.into(),
            Role::Machine | Role::Client => root.kind.signature.to_string(),
        };
        Some((name, id, call))
    })
}

/// A fingerprint of each request's calls.
pub(super) fn fingerprints(system: &System, record: &Record) -> BTreeMap<String, u64> {
    let mut shapes = BTreeMap::<_, BTreeSet<_>>::new();
    for (request, _, call) in by_request(system, record) {
        if call.is_work() {
            shapes.entry(request).or_default().insert((call.kind.name(system), statement(call)));
        }
    }
    shapes.into_iter().map(|(request, calls)| (request, Fingerprint::of(&calls).0)).collect()
}

/// The keywords and names in a SQL statement.
fn statement(call: &Call) -> Vec<&str> {
    if !matches!(call.resource, Resource::Table(_) | Resource::Function(_)) {
        return Vec::new();
    }
    let code = call.text.split('\'').step_by(2);
    let words =
        code.flat_map(|part| part.split(|letter: char| !letter.is_alphanumeric() && letter != '_'));
    let mut words =
        Vec::from_iter(words.filter(|word| !word.is_empty() && !word.contains(char::is_numeric)));
    // A long statement is cut off at a point that depends on its values.
    words.truncate(if call.text.len() > 500 { 40 } else { usize::MAX });
    words.dedup();
    words
}
