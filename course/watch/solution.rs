//! An etcd-style store on top of the provided Raft, with revisions, watches, compaction and leases.

use std::collections::BTreeMap;
use std::time::Duration; //<

use splitbrain::workload::key_name;
use splitbrain::{Context, Node, NodeId, RequestId, Shapes, ms}; //<
//| use splitbrain::{Context, Node, NodeId, RequestId, Shapes};
use splitbrain_systems::watch::raft::{self, Committed, Raft};
use splitbrain_systems::watch::{self, Event, Request, Response};

#[derive(Clone, PartialEq, Eq, Hash, Debug)]
struct Server {
    raft: Raft,
    store: Store,
    //<
    /// The pending watches on this node, and the last revision that each client has seen.
    watches: BTreeMap<RequestId, u64>,
    //>
}

/// The replicated state machine. Only committed entries may change it.
#[derive(Clone, PartialEq, Eq, Hash, Debug, Default)]
struct Store {
    revision: u64,
    rows: BTreeMap<u64, Row>,
    /// The events that have not been compacted, oldest first.
    history: Vec<Event>,
    //<
    /// The highest revision whose events have been discarded.
    compacted: u64,
    leases: BTreeMap<u64, Lease>,
    //>
}

#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
struct Row {
    value: u64,
    lease: Option<u64>,
}

//<
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
struct Lease {
    ttl: Duration,
    renewals: u64,
}

//>
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
enum Timer {
    Raft(raft::Timer),
    //<
    /// A watch has timed out without any new events.
    Watch(RequestId),
    /// A lease was not renewed in time.
    Lease(u64),
    //>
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
        //| Self { raft: Raft::start(cx), store: Store::default() }
        Self { raft: Raft::start(cx), store: Store::default(), watches: BTreeMap::new() } //<
    }

    fn on_request(&mut self, cx: &mut Context<Self>, id: RequestId, request: Request) {
        match request {
            //<
            Request::Watch { after } => {
                self.watches.insert(id, after);
                cx.set_timer(Timer::Watch(id), watch::WAIT);
                self.notify_watchers(cx);
            }
            //>
            //| // TODO 2: respond from the history, or wait up to `watch::WAIT` for new events.
            //| Request::Watch { .. } => cx.reply(id, Response::Events { events: Vec::new() }),
            _ => self.raft.propose(id, request),
        }
        self.apply(cx);
    }

    fn on_message(&mut self, cx: &mut Context<Self>, from: NodeId, message: raft::Message) {
        self.raft.on_message(from, message);
        self.apply(cx);
    }

    fn on_timer(&mut self, cx: &mut Context<Self>, timer: Timer) {
        match timer {
            Timer::Raft(timer) => self.raft.on_timer(timer),
            //<
            Timer::Watch(id) => {
                self.watches.remove(&id);
                cx.reply(id, Response::Events { events: Vec::new() });
            }
            Timer::Lease(lease) => {
                if let Some(&Lease { renewals, .. }) = self.store.leases.get(&lease) {
                    self.raft.propose_expiry(lease, renewals);
                }
                //>
            } //<
        }
        self.apply(cx);
    }

    fn show_shapes(&self, _disk: &Self::Disk, shapes: &mut Shapes) {
        let Store { revision, rows, history, .. } = &self.store;
        shapes.value("revision", revision);
        shapes.table("keys", rows.iter().map(|(key, row)| (key_name(*key), row.value)));
        let revisions = history.chunk_by(|a, b| a.revision == b.revision).map(|events| {
            let changes: Vec<String> = events.iter().map(Event::to_string).collect();
            (format!("r{}", events[0].revision), changes.join(" "))
        });
        shapes.table("history", revisions);
        //<
        let leases = self.store.leases.iter();
        shapes.table(
            "leases",
            leases.map(|(id, lease)| (id, format!("renewed {}×", lease.renewals))),
        );
        //>
    }
}

impl Server {
    /// Drives Raft and applies newly committed entries. Every handler calls this last.
    fn apply(&mut self, cx: &mut Context<Self>) {
        while let Some(committed) = self.raft.next(cx) {
            match committed {
                Committed::Request { request, client } => {
                    let response = self.store.execute(&request);
                    //<
                    if let Request::Grant { lease, .. } | Request::Renew { lease } = request {
                        self.reset_lease_timer(cx, lease);
                    }
                    //>
                    if let Some(id) = client {
                        cx.reply(id, response);
                    }
                }
                //| // TODO 5: expire leases that are not renewed, even if the leader changes.
                //| Committed::Expiry { .. } | Committed::Election => {}
                //<
                Committed::Expiry { lease, tag } => self.store.expire(lease, tag),
                // [etcdlessor] A new leader has not been timing the leases, so each gets a full
                // TTL.
                Committed::Election => {
                    self.store.leases.keys().for_each(|lease| self.reset_lease_timer(cx, *lease));
                    //>
                } //<
            }
            self.notify_watchers(cx); //<
        }
    }
    //<

    fn reset_lease_timer(&self, cx: &mut Context<Self>, lease: u64) {
        match self.store.leases.get(&lease).filter(|_| self.raft.is_leader()) {
            Some(&Lease { ttl, .. }) => cx.set_timer(Timer::Lease(lease), ttl),
            // Cancel any timer from an earlier term as leader, so that it cannot outlive a renewal.
            None => cx.cancel_timer(Timer::Lease(lease)),
        }
    }

    fn notify_watchers(&mut self, cx: &mut Context<Self>) {
        self.watches.retain(|&id, &mut after| {
            let Some(response) = self.store.watch(after) else { return true };
            cx.cancel_timer(Timer::Watch(id));
            cx.reply(id, response);
            false
        });
    }
    //>
}

impl Store {
    fn execute(&mut self, request: &Request) -> Response {
        match *request {
            //<
            Request::Write { lease: Some(lease), .. } | Request::Renew { lease }
                if !self.leases.contains_key(&lease) =>
            {
                Response::NoLease
            }
            //>
            Request::Write { ref changes, lease } => self.write(changes, lease),
            Request::List => {
                let rows = self.rows.iter().map(|(key, row)| (*key, row.value)).collect();
                Response::Listed { revision: self.revision, rows }
            }
            //<
            Request::Compact { revision } => {
                self.compacted = revision.clamp(self.compacted, self.revision);
                self.history.retain(|event| event.revision > revision);
                Response::Compacted { revision }
            }
            Request::Grant { lease, ttl_ms } => {
                self.leases.insert(lease, Lease { ttl: ms(ttl_ms), renewals: 0 });
                Response::Granted { lease }
            }
            Request::Renew { lease } => {
                self.leases.entry(lease).and_modify(|lease| lease.renewals += 1);
                Response::Renewed
            }
            //>
            //| // TODO 3: discard old events.
            //| Request::Compact { revision } => Response::Compacted { revision },
            //| // TODO 4: track leases, and reject requests for a lease that doesn't exist.
            //| Request::Grant { lease, .. } => Response::Granted { lease },
            //| Request::Renew { .. } => Response::Renewed,
            Request::Watch { .. } => unreachable!("a watch is not in the log"),
        }
    }

    fn write(&mut self, changes: &[(u64, Option<u64>)], lease: Option<u64>) -> Response {
        //| // TODO 1: create the next revision, and record its events.
        let revision = self.revision + 1; //<
        let mut deleted = Vec::new();
        for &(key, value) in changes {
            match value {
                Some(value) => _ = self.rows.insert(key, Row { value, lease }),
                None if self.rows.remove(&key).is_some() => deleted.push(key),
                //| None => {}
                None => continue, //<
            }
            //<
            self.revision = revision;
            self.history.push(Event { revision, key, value });
            //>
        }
        Response::Written { revision: self.revision, deleted }
    }
    //<

    fn expire(&mut self, lease: u64, renewals: u64) {
        // Ignore the expiry if a renewal committed first, since that client relies on the lease.
        if self.leases.get(&lease).is_some_and(|lease| lease.renewals == renewals) {
            self.leases.remove(&lease);
            let attached = self.rows.iter().filter(|(_, row)| row.lease == Some(lease));
            let deletions: Vec<_> = attached.map(|(key, _)| (*key, None)).collect();
            self.write(&deletions, None);
        }
    }

    /// Returns the response to a watch, or `None` if it has to wait for new events.
    fn watch(&self, after: u64) -> Option<Response> {
        if after < self.compacted {
            return Some(Response::TooOld);
        }
        let first = self.history.partition_point(|event| event.revision <= after);
        let mut events = Vec::new();
        // [etcdapi] Clients resume after a whole revision, so a response must never split one.
        for revision in self.history[first..].chunk_by(|a, b| a.revision == b.revision) {
            if !events.is_empty() && events.len() + revision.len() > watch::EVENTS_MAX {
                break;
            }
            events.extend_from_slice(revision);
        }
        (!events.is_empty()).then_some(Response::Events { events })
    }
    //>
}

fn main() -> std::process::ExitCode {
    splitbrain::exercise::<Server>()
}
