//! A multi-version store in which every node tracks lease deadlines.
//!
//! Instead of an event list, each key has a list of versions, as in etcd, and a watch merges them.
//! Leases are unaffected by elections, because every node times a lease from when it applies the
//! renewal, and any node can propose the expiry. Followers wait slightly longer to avoid duplicate
//! log entries. A single timer covers all deadlines.

use std::collections::{BTreeMap, BTreeSet};

use splitbrain::{Context, Node, NodeId, RequestId, Time, ms};
use splitbrain_systems::watch::raft::{self, Committed, Raft};
use splitbrain_systems::watch::{self, Event, Request, Response};

/// How much longer a follower waits, so that the leader can expire a lease first.
const FOLLOWER_DELAY_MS: u64 = 150;

#[derive(Clone, PartialEq, Eq, Hash, Debug)]
struct Server {
    raft: Raft,
    store: Store,
    /// The `after` revision and deadline of each pending watch.
    watches: BTreeMap<RequestId, (u64, Time)>,
    /// When this node will propose each lease's expiry.
    deadlines: BTreeMap<u64, Time>,
    alarm: Option<Time>,
}

#[derive(Clone, PartialEq, Eq, Hash, Debug, Default)]
struct Store {
    revision: u64,
    compacted: u64,
    /// Each key's revisions and values, oldest first. `None` is a tombstone.
    versions: BTreeMap<u64, Vec<(u64, Option<u64>)>>,
    leases: BTreeMap<u64, Lease>,
}

#[derive(Clone, PartialEq, Eq, Hash, Debug, Default)]
struct Lease {
    ttl_ms: u64,
    renewals: u64,
    keys: BTreeSet<u64>,
}

#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
enum Timer {
    Raft(raft::Timer),
    Alarm,
}

impl From<raft::Timer> for Timer {
    fn from(timer: raft::Timer) -> Self {
        Self::Raft(timer)
    }
}

impl Node for Server {
    type Api = watch::Watch;
    type Message = raft::Message;
    type Timer = Timer;
    type Disk = raft::Disk;

    fn start(cx: &mut Context<Self>) -> Self {
        Self {
            raft: Raft::start(cx),
            store: Store::default(),
            watches: BTreeMap::new(),
            deadlines: BTreeMap::new(),
            alarm: None,
        }
    }

    fn on_request(&mut self, cx: &mut Context<Self>, id: RequestId, request: Request) {
        match request {
            Request::Watch { after } => {
                self.watches.insert(id, (after, cx.now() + watch::WAIT));
            }
            _ => self.raft.propose(id, request),
        }
        self.apply_committed(cx);
    }

    fn on_message(&mut self, cx: &mut Context<Self>, from: NodeId, message: raft::Message) {
        self.raft.on_message(from, message);
        self.apply_committed(cx);
    }

    fn on_timer(&mut self, cx: &mut Context<Self>, timer: Timer) {
        match timer {
            Timer::Raft(timer) => self.raft.on_timer(timer),
            Timer::Alarm => {
                self.alarm = None;
                self.propose_expiries(cx.now());
            }
        }
        self.apply_committed(cx);
    }
}

impl Server {
    fn apply_committed(&mut self, cx: &mut Context<Self>) {
        while let Some(committed) = self.raft.next(cx) {
            match committed {
                Committed::Request { request, client } => {
                    let response = self.store.execute(&request);
                    if let Request::Grant { lease, .. } | Request::Renew { lease } = request {
                        self.reset_deadline(lease, cx.now());
                    }
                    if let Some(id) = client {
                        cx.reply(id, response);
                    }
                }
                Committed::Expiry { lease, tag } => self.store.expire(lease, tag),
                Committed::Election => {}
            }
        }
        self.deadlines.retain(|lease, _| self.store.leases.contains_key(lease));
        self.notify_watchers(cx);
        self.set_alarm(cx);
    }

    fn reset_deadline(&mut self, lease: u64, now: Time) {
        let Some(held) = self.store.leases.get(&lease) else { return };
        let delay = if self.raft.is_leader() { 0 } else { FOLLOWER_DELAY_MS };
        self.deadlines.insert(lease, now + ms(held.ttl_ms + delay));
    }

    fn propose_expiries(&mut self, now: Time) {
        self.deadlines.retain(|&lease, deadline| {
            if *deadline <= now {
                self.raft.propose_expiry(lease, self.store.leases[&lease].renewals);
            }
            *deadline > now
        });
    }

    fn notify_watchers(&mut self, cx: &mut Context<Self>) {
        self.watches.retain(|&id, &mut (after, deadline)| {
            if after < self.store.compacted {
                cx.reply(id, Response::TooOld);
            } else if after < self.store.revision || deadline <= cx.now() {
                cx.reply(id, Response::Events { events: self.store.page(after) });
            } else {
                return true;
            }
            false
        });
    }

    fn set_alarm(&mut self, cx: &mut Context<Self>) {
        let watches = self.watches.values().map(|(_, deadline)| deadline);
        let Some(&next) = watches.chain(self.deadlines.values()).min() else { return };
        if self.alarm.is_none_or(|alarm| next < alarm) {
            self.alarm = Some(next);
            let now = cx.now();
            cx.set_timer(Timer::Alarm, next.max(now).since(now) + ms(1));
        }
    }
}

impl Store {
    fn execute(&mut self, request: &Request) -> Response {
        match *request {
            Request::Write { lease: Some(lease), .. } if !self.leases.contains_key(&lease) => {
                Response::NoLease
            }
            Request::Write { ref changes, lease } => {
                let deleted = self.write(changes, lease);
                Response::Written { revision: self.revision, deleted }
            }
            Request::List => {
                let rows = self.versions.keys().filter_map(|&key| Some((key, self.get(key)?)));
                Response::Listed { revision: self.revision, rows: rows.collect() }
            }
            Request::Compact { revision } => {
                self.compact(revision);
                Response::Compacted { revision }
            }
            Request::Grant { lease, ttl_ms } => {
                self.leases.insert(lease, Lease { ttl_ms, ..Lease::default() });
                Response::Granted { lease }
            }
            Request::Renew { lease } => {
                let Some(held) = self.leases.get_mut(&lease) else { return Response::NoLease };
                held.renewals += 1;
                Response::Renewed
            }
            Request::Watch { .. } => unreachable!("a watch is not in the log"),
        }
    }

    fn get(&self, key: u64) -> Option<u64> {
        self.versions.get(&key)?.last()?.1
    }

    /// Applies the changes as one revision, and returns the deleted keys.
    fn write(&mut self, changes: &[(u64, Option<u64>)], lease: Option<u64>) -> Vec<u64> {
        let next = self.revision + 1;
        let mut deleted = Vec::new();
        for &(key, value) in changes {
            if value.is_none() && self.get(key).is_none() {
                continue;
            }
            self.revision = next;
            self.versions.entry(key).or_default().push((next, value));
            for held in self.leases.values_mut() {
                held.keys.remove(&key);
            }
            if value.is_none() {
                deleted.push(key);
            } else if let Some(held) = lease.and_then(|lease| self.leases.get_mut(&lease)) {
                held.keys.insert(key);
            }
        }
        deleted
    }

    /// Expires a lease, unless it has been renewed since the expiry was proposed.
    fn expire(&mut self, lease: u64, renewals: u64) {
        let Some(held) = self.leases.get(&lease) else { return };
        if held.renewals == renewals {
            let changes: Vec<_> = held.keys.iter().map(|&key| (key, None)).collect();
            self.leases.remove(&lease);
            self.write(&changes, None);
        }
    }

    /// Discards versions up to `revision`, but always keeps each key's current value.
    fn compact(&mut self, revision: u64) {
        self.compacted = self.compacted.max(revision);
        self.versions.retain(|_, versions| {
            let current = versions.last().copied().filter(|(_, value)| value.is_some());
            versions.retain(|&version| version.0 > revision || Some(version) == current);
            !versions.is_empty()
        });
    }

    fn page(&self, after: u64) -> Vec<Event> {
        let mut page = Vec::new();
        for revision in after + 1..=self.revision {
            let events = self.versions.iter().filter_map(|(&key, versions)| {
                let at = versions.binary_search_by_key(&revision, |version| version.0).ok()?;
                Some(Event { revision, key, value: versions[at].1 })
            });
            let events: Vec<Event> = events.collect();
            if !page.is_empty() && page.len() + events.len() > watch::EVENTS_MAX {
                break;
            }
            page.extend(events);
        }
        page
    }
}

fn main() -> std::process::ExitCode {
    splitbrain::exercise::<Server>()
}
