//! Lists what each kind of client request got, and what the services wrote for it.

use std::collections::{BTreeMap, BTreeSet};

use serde::Serialize;
use splitbrain_stack_model::config::{Role, System};
use splitbrain_stack_model::protocol::{CallClass, DataEffect, Outcome, Resource};
use splitbrain_term::text::{count, listed, shown};

use crate::record::{Call, CallKind, NO_RESPONSE, Record};

const WRITES_SHOWN: usize = 6;

/// The kinds of request in the fault-free run, with their results in all runs.
#[derive(Default)]
pub struct Requests(BTreeMap<CallKind, Request>);

/// The serialized fields are part of the JSON output.
#[derive(Clone, Default, Serialize)]
pub struct Request {
    client: String,
    #[serde(rename = "request")]
    name: String,
    statuses: BTreeMap<String, u64>,
    /// Where the first redirect led.
    redirect: Option<String>,
    /// The tables, keys and stub routes that were written.
    pub writes: BTreeSet<String>,
    /// Whether one client sent it more than once without faults, unlike a login.
    #[serde(skip)]
    pub is_repeated: bool,
    #[serde(skip)]
    pub is_write: bool,
    /// Whether it may have had an effect that the traffic does not show.
    #[serde(skip)]
    may_write_unseen: bool,
    /// Whether a server accepted a write without saying what it did, as with a script.
    #[serde(skip)]
    has_unknown_write: bool,
    #[serde(skip)]
    has_failed_without_faults: bool,
    #[serde(skip)]
    is_served: bool,
    /// Whether a write contained one of its IDs, unlike a write that only opens a session.
    #[serde(skip)]
    stores_input: bool,
    /// The statuses of the attempts that succeeded.
    #[serde(skip)]
    successes: BTreeSet<String>,
}

impl Requests {
    pub fn iter(&self) -> impl Iterator<Item = (&CallKind, &Request)> {
        self.0.iter()
    }

    pub fn add(&mut self, system: &System, record: &Record) {
        let (is_first, mut seen) = (self.0.is_empty(), BTreeSet::new());
        for (id, call) in record.calls.iter_enumerated().filter(|it| it.1.is_work()) {
            if is_first && system.role(call.from) == Role::Client {
                let request = self.0.entry(call.kind.clone());
                let request = request.or_insert_with(|| Request::new(system, call));
                request.is_repeated |= !seen.insert((call.from, &call.kind));
                request.has_failed_without_faults |= call.outcome() == Some(Outcome::Failed);
            }
            if let Some(request) = self.0.get_mut(&call.kind) {
                request.add_attempt(record, call);
            } else if let Some(request) = self.0.get_mut(&record.calls[record.root(id)].kind) {
                request.add_effect(system, call, &record.calls[record.root(id)]);
            } else if is_first && call.parent.is_none() && call.class != CallClass::Read {
                // This write could belong to any request that its caller serves.
                let served = self.0.iter_mut().filter(|it| it.0.to == call.kind.from);
                served.for_each(|it| it.1.may_write_unseen = true);
            }
        }
    }
}

impl Request {
    fn new(system: &System, call: &Call) -> Self {
        let server = system.program(call.to);
        Self {
            client: system.program(call.from).name.clone(),
            name: call.kind.signature.to_string(),
            is_write: call.may_write() && server.is_service(),
            may_write_unseen: server.has_disk
                || system.programs.iter().all(|it| it.preset.is_none()),
            ..Self::default()
        }
    }

    fn add_attempt(&mut self, record: &Record, call: &Call) {
        let status = match (call.outcome(), call.code()) {
            (None, _) => NO_RESPONSE,
            (Some(Outcome::Success), "") => "ok",
            (_, "") => "error",
            (_, code) => code,
        };
        *self.statuses.entry(status.into()).or_default() += 1;
        self.is_served |= call.is_served();
        self.successes.extend(call.has_succeeded().then(|| status.into()));
        if self.redirect.is_none() {
            self.redirect =
                call.response.as_ref().and_then(|it| it.redirect.as_deref()).map(Into::into);
            self.redirect.iter_mut().for_each(|it| record.secrets.hide(it));
        }
    }

    fn add_effect(&mut self, system: &System, call: &Call, request: &Call) {
        if call.is_commit() {
            return;
        }
        match call.effect() {
            DataEffect::Changed => {
                self.stores_input = self.stores_input || call.has_input_of(request);
                self.writes.insert(written_name(system, call));
            }
            // A dry run rolls back on purpose, so it must not make the test inconclusive.
            DataEffect::RolledBack => self.may_write_unseen = true,
            DataEffect::Unknown if call.class == CallClass::Opaque => self.may_write_unseen = true,
            DataEffect::Unknown if call.has_succeeded() => {
                self.stores_input = self.stores_input || call.has_input_of(request);
                self.has_unknown_write = true;
            }
            // A write that met an injected fault says nothing about the request in general.
            DataEffect::Unknown | DataEffect::Read | DataEffect::Unchanged => {}
        }
    }

    pub fn has_accepted_write(&self) -> bool {
        !self.writes.is_empty() || self.has_unknown_write
    }

    pub const fn always_fails(&self) -> bool {
        self.has_failed_without_faults && !self.is_served
    }

    pub fn is_always_rejected(&self) -> bool {
        self.is_served && self.successes.is_empty()
    }

    pub fn is_redirected(&self) -> bool {
        self.succeeds_only_with(&["301", "302", "303", "307", "308"])
    }

    /// Whether it is a write that the server only ever asked to have sent somewhere else.
    pub fn is_moved(&self) -> bool {
        self.is_write && self.succeeds_only_with(&["301", "307", "308"])
    }

    /// Whether it leads to a login page, and is neither a signup nor a logout.
    pub fn is_sent_to_login(&self) -> bool {
        self.redirect.as_ref().is_some_and(|it| mentions(it, &["login", "signin"]))
            && !mentions(&self.name, &["logout", "signout", "signup", "register"])
            && !self.stores_input
    }

    fn succeeds_only_with(&self, statuses: &[&str]) -> bool {
        !self.successes.is_empty() && self.successes.iter().all(|it| statuses.contains(&&**it))
    }

    /// Whether it was accepted as a write, and yet changed nothing in any database.
    pub fn wrote_nothing(&self) -> bool {
        self.is_write
            && !self.successes.is_empty()
            && !self.has_accepted_write()
            && !self.may_write_unseen
    }

    /// Such as `12 × 200, 3 × 302 to /login`.
    pub fn results(&self) -> String {
        let results = self.statuses.iter().map(|(status, times)| {
            let target =
                self.redirect.as_ref().filter(|_| status.starts_with('3') && status != "304");
            let target = target.map(|it| format!(" to {}", shown(it, 60))).unwrap_or_default();
            format!("{} × {status}{target}", count(*times))
        });
        Vec::from_iter(results).join(", ")
    }

    /// Whether a test with many runs should still point it out.
    pub fn is_suspicious(&self) -> bool {
        self.is_repeated
            && (self.wrote_nothing() || self.is_redirected() && !self.has_accepted_write())
    }

    /// Whether any attempt failed, was rejected or got no response.
    pub fn has_failures(&self) -> bool {
        // The last request of a run is usually cut off.
        let is_failure = |(status, times): (&String, &u64)| {
            !self.successes.contains(status) && (status != NO_RESPONSE || *times > 1)
        };
        self.statuses.iter().any(is_failure)
    }

    /// Names its client if any other of `all` requests has the same name.
    pub fn describe(&self, all: &[Self]) -> String {
        let is_shared = all.iter().any(|it| it.name == self.name && it.client != self.client);
        let client = if is_shared { format!(" from {}", self.client) } else { String::new() };
        let mut writes = Vec::from_iter(self.writes.iter().take(WRITES_SHOWN).map(String::as_str));
        writes.extend((self.writes.len() > WRITES_SHOWN).then_some("others"));
        let effect = match writes.is_empty() {
            false => format!("; wrote to {}", listed(&writes)),
            true if self.wrote_nothing() => "; wrote nothing".into(),
            true if self.is_write => "; no writes seen".into(),
            true => String::new(),
        };
        format!("{}{client}: {}{effect}", self.name, self.results())
    }
}

/// A table or key, or else the server and the call.
fn written_name(system: &System, call: &Call) -> String {
    let signature = &call.kind.signature;
    match &signature.resource {
        Resource::Table(name) | Resource::Key(name) if !name.is_empty() => name.clone(),
        _ => format!("{} ({signature})", system.program(call.to).name),
    }
}

/// Whether a path has one of these words, with or without a separator in the middle.
fn mentions(path: &str, words: &[&str]) -> bool {
    let path = path.to_lowercase();
    let parts = Vec::from_iter(path.split(|it: char| !it.is_alphanumeric()));
    words.iter().any(|word| {
        parts.iter().any(|it| it.starts_with(word) || it.ends_with(word))
            || parts.windows(2).any(|it| it.concat() == *word)
    })
}

#[cfg(test)]
mod tests {
    use super::mentions;

    #[test]
    fn a_login_page_is_recognized_by_whole_words() {
        let is_login = |path| mentions(path, &["login", "signin"]);
        assert_eq!(["/users/sign_in", "/Account/LogIn", "/wp-login.php"].map(is_login), [true; 3]);
        assert_eq!(["/blog-index", "/catalog-info", "/design-inbox"].map(is_login), [false; 3]);
    }
}
