//! Safe primary-backup replication, in which a view service appoints the primary.
//!
//! In `primary_backup.rs`, a backup takes over when heartbeats stop. That can leave two primaries,
//! one of which acknowledges writes that the other never sees. A better timeout cannot fix this,
//! but two changes can. First, only the view service decides which node is the primary. Second, the
//! primary must hear from every backup in its view before it responds to a request. A replaced
//! primary may not know that it was replaced, but at least one of its backups is in the next view
//! and rejects its messages (Budhiraja and others 1993).
//!
//! Each request takes one round trip to all members, and a write also takes a sync on each. Clocks
//! on different nodes are never compared, so safety does not depend on timeouts.
//!
//! # Rules
//!
//! 1. The primary orders and deduplicates writes. It acknowledges a write once every member of the
//!    view has persisted it.
//! 2. The primary serves a read once every backup has acknowledged a message sent after the read
//!    arrived. This prevents a replaced primary from returning a stale value.
//! 3. Messages from other views are rejected.
//! 4. In a new view, the backups adopt the new primary's history and drop conflicting entries.
//!    Those entries had not reached every member, so they were never acknowledged.
//! 5. A new member starts empty, and can become primary only once it has the complete history.
//!
//! # Limitations
//!
//! The primary needs every member rather than a majority, so one partitioned backup blocks progress
//! until the service removes it. In exchange, one surviving replica is enough. The history grows
//! without bound.
//!
//! Read `raft.rs` next, in which the members elect a leader themselves.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use serde::{Deserialize, Serialize};
use splitbrain_core::workload::lin_kv::{LinKv, Request};
use splitbrain_core::{Context, Node, NodeId, RequestId, Shapes, Time, ms};

use super::replica::{Answer, Disk, Entry, Place, Table};
use super::service::{Service, View};

/// An invariant that is checked across all nodes.
const STABLE_ORDER: &str =
    "an answered request keeps its place in the history: place {subject} has request #{value}";

/// The view service.
const SERVICE: NodeId = NodeId(0);
/// How often a server sends heartbeats.
const HEARTBEAT_INTERVAL: Duration = ms(100);
/// How long to wait for a response before retrying a request.
const RETRY_INTERVAL: Duration = ms(100);

/// A replica or the view service. Every node also acts as a gateway for clients.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct Primary {
    /// The length of the history prefix that this backup knows to match the current primary's.
    agreed: usize,
    /// The prefix length that each backup has acknowledged, and when the primary sent that `Copy`.
    stored: BTreeMap<NodeId, (usize, Time)>,
    /// The number of entries that all members have stored. The primary has applied them to `table`.
    done: usize,
    table: Table,
    /// The primary's pending writes.
    writes: BTreeSet<(NodeId, RequestId)>,
    /// The primary's pending reads.
    reads: BTreeMap<(NodeId, RequestId), Read>,
    /// The view service, if it runs on this node.
    service: Option<Service>,
    /// The gateway's pending client requests.
    open: BTreeMap<RequestId, Request>,
}

/// A read that is waiting for confirmation that this node is still the primary.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
struct Read {
    key: u64,
    /// The history length when the read arrived, which covers every write acknowledged before it.
    after: usize,
    /// When the read arrived.
    asked: Time,
}

/// A message between nodes.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
#[serde(tag = "type", rename_all = "snake_case")]
pub enum Message {
    /// A heartbeat to the view service.
    Alive {
        /// The view in which the sender joined, or `None` if its history is incomplete.
        whole: Option<u64>,
    },
    /// The reply to `Alive`, with the current view.
    Now {
        /// The view.
        view: View,
    },
    /// Replicates the primary's history to a backup, starting at index `start`.
    Copy {
        /// The primary's view.
        view: u64,
        /// The index of the first entry.
        start: usize,
        /// All the primary's entries from there on.
        entries: Vec<Entry>,
        /// When the message was sent, on the primary's clock.
        sent: Time,
    },
    /// The reply to `Copy`.
    Stored {
        /// The view.
        view: u64,
        /// The length of the prefix that matches the primary's history.
        length: usize,
        /// The time at which the `Copy` was sent, by the primary's clock.
        sent: Time,
    },
    /// A client request, forwarded to the primary.
    Ask {
        /// The request ID.
        id: RequestId,
        /// The request.
        request: Request,
    },
    /// The response to a forwarded request.
    Answer {
        /// The request ID.
        id: RequestId,
        /// The response.
        answer: Answer,
    },
}

/// The timers that a node can set.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum Timer {
    /// Triggers the next heartbeat. The primary also resends any unacknowledged entries.
    Tick,
    /// Retries a request that has not received a response.
    Retry(RequestId),
}

impl Node for Primary {
    type Api = LinKv;
    type Message = Message;
    type Timer = Timer;
    type Disk = Disk;

    fn start(cx: &mut Context<Self>) -> Self {
        if cx.disk.get().view.number == 0 {
            cx.disk.set(Place { view: View::first(cx.node_count()), whole: true });
            cx.sync();
        }
        let now = cx.now();
        cx.set_timer(Timer::Tick, Duration::ZERO);
        Self {
            agreed: 0,
            stored: BTreeMap::new(),
            done: 0,
            table: Table::default(),
            writes: BTreeSet::new(),
            reads: BTreeMap::new(),
            service: (cx.id() == SERVICE).then(|| Service::new(&cx.disk.get().view, now)),
            open: BTreeMap::new(),
        }
    }

    fn on_request(&mut self, cx: &mut Context<Self>, id: RequestId, request: Request) {
        self.open.insert(id, request);
        self.forward(cx, id);
    }

    fn on_message(&mut self, cx: &mut Context<Self>, from: NodeId, message: Message) {
        let known = cx.disk.get().view.number;
        match message {
            Message::Alive { whole } => self.on_alive(cx, from, whole),
            Message::Now { view } if view.number > known => self.enter(cx, view),
            Message::Now { .. } => {}
            Message::Copy { view, .. } | Message::Stored { view, .. } if view != known => {
                cx.sometimes("a message of another view is refused"); // rule 3
            }
            Message::Copy { start, entries, sent, .. } => {
                self.on_copy(cx, start, entries);
                cx.send(from, Message::Stored { view: known, length: self.agreed, sent });
            }
            Message::Stored { length, sent, .. } => {
                self.stored.insert(from, (length, sent));
                self.commit(cx);
            }
            Message::Ask { id, request } => self.on_ask(cx, from, id, request),
            Message::Answer { id, answer } => self.on_answer(cx, id, answer),
        }
    }

    fn on_timer(&mut self, cx: &mut Context<Self>, timer: Timer) {
        match timer {
            Timer::Tick => {
                if cx.id() != SERVICE || cx.node_count() == 1 {
                    let whole = cx.disk.get().whole_since(cx.id());
                    cx.send(SERVICE, Message::Alive { whole });
                }
                self.replicate(cx);
                cx.set_timer(Timer::Tick, HEARTBEAT_INTERVAL);
            }
            Timer::Retry(id) => self.forward(cx, id),
        }
    }

    fn show_shapes(&self, disk: &Self::Disk, shapes: &mut Shapes) {
        shapes.value("view", disk.get().view.number);
        self.table.show_shapes(shapes);
    }
}

/// The gateway.
impl Primary {
    fn forward(&mut self, cx: &mut Context<Self>, id: RequestId) {
        let Some(request) = self.open.get(&id) else { return };
        if let Some(primary) = cx.disk.get().view.head() {
            cx.send(primary, Message::Ask { id, request: request.clone() });
        }
        cx.set_timer(Timer::Retry(id), RETRY_INTERVAL);
    }

    fn on_answer(&mut self, cx: &mut Context<Self>, id: RequestId, answer: Answer) {
        if self.open.remove(&id).is_some() {
            cx.cancel_timer(Timer::Retry(id));
            match answer {
                Ok(response) => cx.reply(id, response),
                Err(code) => cx.reply_error(id, code, "the primary says so"),
            }
        }
    }
}

/// The primary.
impl Primary {
    fn is_primary(cx: &Context<Self>) -> bool {
        let Place { view, whole } = cx.disk.get();
        *whole && view.head() == Some(cx.id())
    }

    fn on_ask(&mut self, cx: &mut Context<Self>, from: NodeId, id: RequestId, request: Request) {
        if !Self::is_primary(cx) {
            return; // the gateway will learn of the next view, and ask again
        }
        let (asked, after) = (cx.now(), cx.disk.log().len());
        let known = |entry: &Entry| (entry.gateway, entry.id) == (from, id);
        if let Request::Read { key } = request {
            self.reads.entry((from, id)).or_insert(Read { key, after, asked }); // rule 2
        } else {
            self.writes.insert((from, id));
            if !cx.disk.log().iter().any(known) {
                cx.disk.append(Entry { gateway: from, id, request }); // rule 1
                cx.sync();
            }
        }
        self.replicate(cx);
        self.commit(cx);
    }

    /// Sends each backup its unacknowledged entries. A reply confirms that it is still in the view.
    fn replicate(&self, cx: &mut Context<Self>) {
        if !Self::is_primary(cx) {
            return;
        }
        let (view, sent) = (cx.disk.get().view.number, cx.now());
        for backup in Self::backups(cx) {
            let start = self.stored.get(&backup).map_or(0, |(length, _)| *length);
            let entries = cx.disk.log().get(start..).unwrap_or_default().to_vec();
            cx.send(backup, Message::Copy { view, start, entries, sent });
        }
    }

    /// Applies the entries that all members have stored, and responds to the waiting requests.
    fn commit(&mut self, cx: &mut Context<Self>) {
        let backups = Self::backups(cx);
        let stored = |backup: &NodeId| self.stored.get(backup).map_or(0, |(length, _)| *length);
        let done = backups.iter().map(stored).min().unwrap_or(cx.disk.log().len()); // rule 1
        for entry in cx.disk.log().get(self.done..done).unwrap_or_default().to_vec() {
            let name = (u64::from(entry.id.client) << 32) | u64::from(entry.id.sequence);
            cx.agree(STABLE_ORDER, self.done as u64, name);
            self.table.apply(&entry);
            self.done += 1;
        }
        let Self { table, stored, done, .. } = self;
        self.writes.retain(|(gateway, id)| match table.answer(*gateway, *id) {
            Some(answer) => {
                cx.send(*gateway, Message::Answer { id: *id, answer: answer.clone() });
                false
            }
            None => true,
        });
        self.reads.retain(|(gateway, id), read| {
            let since = |backup| stored.get(backup).is_some_and(|(_, sent)| *sent >= read.asked);
            let confirmed = read.after <= *done && backups.iter().all(since); // rule 2
            if confirmed {
                cx.send(*gateway, Message::Answer { id: *id, answer: table.read(read.key) });
            }
            !confirmed
        });
    }

    fn backups(cx: &Context<Self>) -> Vec<NodeId> {
        let members = cx.disk.get().view.members.iter().map(|member| member.node);
        members.filter(|node| *node != cx.id()).collect()
    }
}

/// A backup.
impl Primary {
    /// Copies the primary's entries into the local history, replacing any that conflict.
    fn on_copy(&mut self, cx: &mut Context<Self>, start: usize, entries: Vec<Entry>) {
        if start <= self.agreed {
            let known = (self.agreed - start).min(entries.len());
            for entry in entries.into_iter().skip(known) {
                if cx.disk.log().get(self.agreed) != Some(&entry) {
                    cx.disk.truncate(self.agreed); // rule 4
                    cx.disk.append(entry);
                }
                self.agreed += 1;
            }
            if !cx.disk.get().whole {
                let view = cx.disk.get().view.clone();
                cx.disk.set(Place { view, whole: true }); // rule 5
            }
            cx.sync();
        }
    }

    fn enter(&mut self, cx: &mut Context<Self>, view: View) {
        let me = cx.id();
        Place::enter(&mut cx.disk, me, view);
        cx.sync();
        (self.agreed, self.done, self.table) = (0, 0, Table::default()); // rule 4
        self.stored.clear();
        self.writes.clear();
        self.reads.clear(); // the gateways will ask again
        self.replicate(cx);
    }
}

/// The view service.
impl Primary {
    fn on_alive(&mut self, cx: &mut Context<Self>, from: NodeId, whole: Option<u64>) {
        let now = cx.now();
        let Some(service) = &mut self.service else { return };
        service.heard(now, from, whole);
        if let Some(view) = service.next(now, &cx.disk.get().view) {
            cx.note("a new view");
            self.enter(cx, view);
        }
        cx.send(from, Message::Now { view: cx.disk.get().view.clone() });
    }
}
