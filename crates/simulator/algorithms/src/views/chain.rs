//! Chain replication, in which writes enter at the head and reads are served by the tail.
//!
//! Replicas must apply the same writes in the same order, and a read must see every acknowledged
//! write. A primary that coordinates every read and write does all the work while its backups sit
//! idle.
//!
//! In a chain, the *head* orders the writes, and each server forwards them to its successor. A
//! write is acknowledged only when it reaches the *tail*, by which point every server has it. The
//! tail can therefore serve reads on its own [vanrenesse2004 §3]. Each server has every write that
//! its successors have, so a failure never loses an acknowledged write.
//!
//! With n servers, a write takes n sequential messages and a sync on each server, and a read takes
//! two messages. Each server also sends two messages per heartbeat.
//!
//! # Rules
//!
//! 1. The head appends each write to its history only once, even if it is retried.
//! 2. A server persists a write before forwarding it, so its history is always a prefix of its
//!    predecessor's [vanrenesse2004 §3.1].
//! 3. Only the tail responds, both to reads and to writes that are in its history.
//! 4. When the view service removes an unresponsive server, its predecessor sends its successor any
//!    missing entries [vanrenesse2004 §3.1].
//! 5. A new server joins at the tail and discards its old data. It participates only once it has
//!    the complete history [vanrenesse2004 §3.1].
//! 6. Messages from other views are rejected.
//! 7. The tail serves reads only while it holds a lease. The paper assumes that a removed server
//!    has stopped, but here it may only be partitioned and could return stale values.
//!
//! # Limitations
//!
//! One slow server delays all writes until it is removed. No requests complete while a new server
//! is catching up, whereas in the paper the old tail keeps serving. The history grows without
//! bound.
//!
//! Read `primary.rs` next, which uses the same view service without a chain or leases.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use serde::{Deserialize, Serialize};
use splitbrain_core::workload::lin_kv::{LinKv, Request};
use splitbrain_core::{Context, Node, NodeId, RequestId, Shapes, Time, ms};

use super::replica::{Answer, Disk, Entry, Place, Table};
use super::service::{LEASE, Service, View};

/// An invariant that is checked across all nodes.
const STABLE_ORDER: &str =
    "an answered request keeps its place in the history: place {subject} has request #{value}";

/// The view service.
const SERVICE: NodeId = NodeId(0);
/// How often a server sends heartbeats.
const HEARTBEAT_INTERVAL: Duration = ms(100);
/// How long to wait for a response before retrying a request.
const RETRY_INTERVAL: Duration = ms(100);

/// A chain server or the view service. Every node also acts as a gateway for clients.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct Chain {
    /// The state produced by applying the stored history.
    table: Table,
    /// When this server's lease expires.
    lease: Time,
    /// The view service, if it runs on this node.
    service: Option<Service>,
    /// The gateway's pending client requests.
    open: BTreeMap<RequestId, Request>,
}

/// A message between nodes.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
#[serde(tag = "type", rename_all = "snake_case")]
pub enum Message {
    /// A heartbeat to the view service.
    Alive {
        /// The view in which the sender joined, or `None` if its history is incomplete.
        whole: Option<u64>,
        /// When the heartbeat was sent, on the sender's clock.
        asked: Time,
    },
    /// The reply to `Alive`, which grants a lease starting at `asked`.
    Lease {
        /// The newest view.
        view: View,
        /// The time of the request.
        asked: Time,
    },
    /// Periodically reports the length of the sender's history to its predecessor.
    Stored {
        /// The sender's view.
        view: u64,
        /// The number of entries.
        length: usize,
    },
    /// Forwards history entries to the sender's successor.
    Pass {
        /// The sender's view.
        view: u64,
        /// The index of the first entry.
        start: usize,
        /// All the sender's entries from there on.
        entries: Vec<Entry>,
    },
    /// A client request, forwarded to the head or the tail.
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
    /// Triggers the next heartbeat.
    Tick,
    /// Retries a request that has not received a response.
    Retry(RequestId),
}

impl Node for Chain {
    type Api = LinKv;
    type Message = Message;
    type Timer = Timer;
    /// The server's membership state and its history.
    type Disk = Disk;

    fn start(cx: &mut Context<Self>) -> Self {
        if cx.disk.get().view.number == 0 {
            cx.disk.set(Place { view: View::first(cx.node_count()), whole: true });
            cx.sync();
        }
        let now = cx.now();
        let service = (cx.id() == SERVICE).then(|| Service::new(&cx.disk.get().view, now));
        let table = Table::after(cx.disk.log());
        cx.set_timer(Timer::Tick, Duration::ZERO);
        Self { table, lease: Time::ZERO, service, open: BTreeMap::new() }
    }

    fn on_request(&mut self, cx: &mut Context<Self>, id: RequestId, request: Request) {
        let Place { view, .. } = cx.disk.get();
        let end = if matches!(request, Request::Read { .. }) { view.tail() } else { view.head() };
        if let Some(end) = end {
            cx.send(end, Message::Ask { id, request: request.clone() });
        }
        self.open.insert(id, request);
        cx.set_timer(Timer::Retry(id), RETRY_INTERVAL);
    }

    fn on_message(&mut self, cx: &mut Context<Self>, from: NodeId, message: Message) {
        let known = cx.disk.get().view.number;
        match message {
            Message::Alive { whole, asked } => self.on_alive(cx, from, whole, asked),
            Message::Lease { view, asked } => self.on_lease(cx, view, asked),
            Message::Stored { view, .. } | Message::Pass { view, .. } if view != known => {
                cx.sometimes("a message of another view is refused"); // rule 6
            }
            Message::Stored { length, .. } => Self::on_stored(cx, from, length),
            Message::Pass { start, entries, .. } => self.on_pass(cx, start, entries),
            Message::Ask { id, request } => self.on_ask(cx, from, id, request),
            Message::Answer { id, answer } => self.on_answer(cx, id, answer),
        }
    }

    fn on_timer(&mut self, cx: &mut Context<Self>, timer: Timer) {
        match timer {
            Timer::Tick => {
                Self::send_heartbeats(cx);
                cx.set_timer(Timer::Tick, HEARTBEAT_INTERVAL);
            }
            Timer::Retry(id) => self.retry(cx, id),
        }
    }

    fn show_shapes(&self, disk: &Self::Disk, shapes: &mut Shapes) {
        shapes.value("view", disk.get().view.number);
        self.table.show_shapes(shapes);
    }
}

/// The gateway.
impl Chain {
    /// Resends a request to both ends. The tail can respond to a write whose response was lost.
    fn retry(&mut self, cx: &mut Context<Self>, id: RequestId) {
        let Some(request) = self.open.get(&id) else { return };
        let view = &cx.disk.get().view;
        for end in BTreeSet::from([view.head(), view.tail()]).into_iter().flatten() {
            cx.send(end, Message::Ask { id, request: request.clone() });
        }
        cx.set_timer(Timer::Retry(id), RETRY_INTERVAL);
    }

    fn on_answer(&mut self, cx: &mut Context<Self>, id: RequestId, answer: Answer) {
        if self.open.remove(&id).is_some() {
            cx.cancel_timer(Timer::Retry(id));
            match answer {
                Ok(response) => cx.reply(id, response),
                Err(code) => cx.reply_error(id, code, code.to_string()),
            }
        }
    }
}

/// The server.
impl Chain {
    fn on_ask(&mut self, cx: &mut Context<Self>, from: NodeId, id: RequestId, request: Request) {
        let Place { view, whole } = cx.disk.get();
        let (me, whole) = (Some(cx.id()), *whole);
        let (head, tail) = (whole && view.head() == me, whole && view.tail() == me);
        if let Request::Read { key } = request {
            if tail && cx.now() < self.lease {
                cx.send(from, Message::Answer { id, answer: self.table.read(key) }); // rule 7
            }
        } else if let Some(answer) = self.table.answer(from, id) {
            if tail {
                cx.send(from, Message::Answer { id, answer: answer.clone() }); // rule 3
            }
        } else if head {
            self.store(cx, vec![Entry { gateway: from, id, request }]); // rule 1
        }
    }

    fn on_pass(&mut self, cx: &mut Context<Self>, start: usize, mut entries: Vec<Entry>) {
        let length = cx.disk.log().len();
        if start > length {
            return; // an earlier entry was lost, and will be sent again
        }
        entries.drain(..(length - start).min(entries.len()));
        self.store(cx, entries);
    }

    /// Appends entries to the history and forwards them. The tail responds to the clients instead.
    fn store(&mut self, cx: &mut Context<Self>, entries: Vec<Entry>) {
        let start = cx.disk.log().len();
        for entry in &entries {
            self.table.apply(entry);
            cx.disk.append(entry.clone());
        }
        if !cx.disk.get().whole {
            let view = cx.disk.get().view.clone();
            cx.disk.set(Place { view, whole: true }); // rule 5: the predecessor sent everything
            cx.sync();
            return; // the old tail acknowledged these, or they will be retried
        }
        cx.sync(); // rule 2
        let view = &cx.disk.get().view;
        if let Some(next) = view.after(cx.id()) {
            if !entries.is_empty() {
                let view = view.number;
                cx.send(next, Message::Pass { view, start, entries });
            }
            return;
        }
        for (at, Entry { gateway, id, .. }) in (start as u64..).zip(entries) {
            let name = (u64::from(id.client) << 32) | u64::from(id.sequence);
            cx.agree(STABLE_ORDER, at, name);
            if let Some(answer) = self.table.answer(gateway, id) {
                cx.send(gateway, Message::Answer { id, answer: answer.clone() }); // rule 3
            }
        }
    }

    /// Sends the successor any entries that it is missing. A successor with an empty history always
    /// gets a reply, so that it can tell when it has caught up.
    fn on_stored(cx: &mut Context<Self>, from: NodeId, length: usize) {
        let Place { view, whole } = cx.disk.get();
        let missing = cx.disk.log().get(length..).unwrap_or_default();
        if *whole && (length == 0 || !missing.is_empty()) {
            let (view, entries) = (view.number, missing.to_vec());
            cx.send(from, Message::Pass { view, start: length, entries }); // rule 4
        }
    }

    /// Sends heartbeats to the view service and to this server's predecessor.
    fn send_heartbeats(cx: &mut Context<Self>) {
        if cx.id() == SERVICE && cx.node_count() > 1 {
            return;
        }
        let asked = cx.now();
        let whole = cx.disk.get().whole_since(cx.id());
        cx.send(SERVICE, Message::Alive { whole, asked });
        let view = &cx.disk.get().view;
        if let Some(before) = view.before(cx.id()) {
            let (view, length) = (view.number, cx.disk.log().len());
            cx.send(before, Message::Stored { view, length });
        }
    }

    fn on_lease(&mut self, cx: &mut Context<Self>, view: View, asked: Time) {
        if view.number > cx.disk.get().view.number {
            self.enter(cx, view);
        }
        self.lease = self.lease.max(asked + LEASE); // counted from the request, not from now
    }

    /// Moves this server to a new view.
    fn enter(&mut self, cx: &mut Context<Self>, view: View) {
        let me = cx.id();
        if !Place::enter(&mut cx.disk, me, view) {
            self.table = Table::default(); // rule 5
        }
        cx.sync();
    }
}

/// The view service.
impl Chain {
    fn on_alive(&mut self, cx: &mut Context<Self>, from: NodeId, whole: Option<u64>, asked: Time) {
        let now = cx.now();
        let Some(service) = &mut self.service else { return };
        service.heard(now, from, whole);
        if let Some(view) = service.next(now, &cx.disk.get().view) {
            cx.note("a new view");
            self.enter(cx, view);
        }
        cx.send(from, Message::Lease { view: cx.disk.get().view.clone(), asked });
    }
}
