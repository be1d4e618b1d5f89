//! One of a client's requests, and what it was seen to do when it ran on its own.

use std::collections::{BTreeMap, BTreeSet};

use splitbrain_stack_model::config::{Request, System};
use splitbrain_stack_model::ids::{HostId, ProgramId};

use super::facts::{Fact, FactKind};
use crate::record::CallKind;
use crate::record::footprint::Footprint;

/// The part of a client's list that one user sends.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Default)]
pub struct Session {
    pub client: ProgramId,
    pub number: usize,
}

#[derive(Default)]
pub struct Step {
    pub session: Session,
    /// Such as `POST /orders/*/pay`.
    pub name: String,
    pub request: Request,
    /// If it is a webhook instead, its position among those that the earlier steps caused.
    pub webhook: Option<usize>,
    pub has_succeeded: bool,
    pub writes: bool,
    /// Whether its method says that it changes nothing.
    pub(crate) is_read: bool,
    /// The names of what its calls write to, or may write to in an unknown protocol.
    pub(crate) stores: BTreeSet<String>,
    /// Whether it writes to something that `[races]` ignores.
    pub(crate) writes_ignored: bool,
    /// The tables and keys that it reads as well as writes.
    pub(crate) consulted: BTreeSet<String>,
    /// Whether it is a read that leaves nothing behind, so that later steps don't need it.
    pub is_optional: bool,
    pub(crate) returns_json: bool,
    /// Its latest response, and whether that differs from the first user's.
    pub(crate) content: Option<Fact>,
    pub(crate) has_varied: bool,
    pub(crate) footprint: Footprint,
    /// What it changed for the first user, and for the second.
    pub facts: [Vec<Fact>; 2],
    /// The Redis keys that it used for both of them.
    pub(crate) shared_keys: BTreeSet<String>,
    pub duration: u64,
    /// How many calls it causes, as a measure of its cost.
    pub(crate) calls: usize,
    pub background: Option<Background>,
    /// The captures whose values came from a stub, each with its JSON pointer in that response.
    pub(crate) from_stub: Vec<(String, String)>,
    /// An earlier step whose page offers something that this one takes away.
    pub(crate) outdated_page: Option<usize>,
    pub(crate) reads_replica: bool,
    /// The stores without tables that it writes to, each with the names of what it writes.
    pub(crate) uncompared: BTreeMap<Uncompared, BTreeSet<String>>,
    pub(crate) sets_cookie: bool,
    /// Whether it sets, renews or deletes a cookie.
    pub(crate) has_cookie_header: bool,
    pub(crate) commits_to_sqlite: bool,
    /// Whether it may need two slots of a pool, because it uses two connections to one server or
    /// calls its own service.
    pub(crate) nests_calls: bool,
    /// The call at which it already has its first slot.
    pub(crate) burst_point: Option<CallKind>,
}

/// A store whose contents the trials can only see through later reads.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Uncompared {
    /// A machine such as Redis.
    Server(String),
    /// The files of this service.
    Files(String),
    /// A SQLite database with this path.
    Sqlite(String),
}

/// The work that a request leaves to a worker, a timer or another thread.
#[derive(Clone)]
pub struct Background {
    /// After this long without a call, the work is done.
    pub(crate) quiet: u64,
    /// The same, once the work has started.
    pub pause: u64,
    pub poll: Option<Poll>,
    pub(crate) footprint: Footprint,
}

/// How a worker finds its work.
#[derive(Clone)]
pub enum Poll {
    /// With this periodic call.
    Call(CallKind),
    /// These hosts look at shared storage. `call` is the text of a poll, unless it leaves no call.
    Storage { hosts: Vec<HostId>, call: Option<String> },
}

impl Poll {
    pub(crate) fn hosts<'a>(&'a self, system: &'a System) -> &'a [HostId] {
        match self {
            Self::Call(kind) => &system.programs[kind.from].hosts,
            Self::Storage { hosts, .. } => hosts,
        }
    }
}

impl Step {
    /// Whether several workers poll for its background work.
    pub(crate) fn has_rivals(&self, system: &System) -> bool {
        let poll = self.background.as_ref().and_then(|work| work.poll.as_ref());
        poll.is_some_and(|poll| poll.hosts(system).len() > 1)
    }

    /// Whether it is meant to write, and does, if only to a log or a session.
    pub(crate) fn writes_anything(&self) -> bool {
        self.writes || !self.is_read && !self.footprint.written.is_empty()
    }

    pub(crate) fn reads(&self, name: &str) -> bool {
        let Footprint { touched, written } = &self.footprint;
        self.consulted.contains(name) || touched.contains(name) && !written.contains(name)
    }

    pub(crate) fn changed_tables(&self) -> BTreeSet<&String> {
        self.facts.iter().flatten().filter(|it| it.is_row()).map(|it| &it.subject.1).collect()
    }

    /// How much damage it can do: whether it calls a stub, and how many tables it changes.
    pub(crate) fn reach(&self) -> (bool, usize) {
        let calls_stub = self.facts.iter().flatten().any(|fact| fact.subject.0 == FactKind::Called);
        (calls_stub, self.changed_tables().len())
    }

    /// Whether it is a read that could show what another step did.
    pub fn observes(&self, other: &Self) -> bool {
        self.has_succeeded
            && !self.writes
            && self.webhook.is_none()
            && (self.footprint.conflicts_with(&other.footprint)
                || self.returns_json
                    && (self.footprint.touched.is_empty() || other.commits_to_sqlite))
    }
}
