//! Chain replication: writes enter at one end, reads are answered at the other.
//!
//! PROBLEM     All replicas of a store must apply the same writes in the same order, and a read
//!             must not miss an acknowledged write. If a primary asks all others, even for reads,
//!             it does all the work while its backups are idle.
//! IDEA        Arrange the replicas in a chain. The *head* receives the writes and orders them;
//!             each server passes its writes on to the next one. When a write reaches the *tail*,
//!             all servers have it, and only then is it answered. So the tail knows every
//!             acknowledged write, and answers reads alone [vanrenesse2004 §3]. If a server fails,
//!             the servers before it have all writes of the servers after it, so no acknowledged
//!             write is lost.
//! RULES       1. The head adds a write to its history once, however often it is requested.
//!             2. A server has a write on disk before it passes it on. So each history is a prefix
//!                of the history of the server before it [vanrenesse2004 §3.1].
//!             3. Only the tail answers: reads, and writes that are in its history.
//!             4. The view service removes a silent server. The server before the gap then sends
//!                the one after it the entries that it lacks [vanrenesse2004 §3.1].
//!             5. A new server is added at the end, without its old data. It takes part only when
//!                it has the complete history [vanrenesse2004 §3.1].
//!             6. Messages from another view are refused.
//!             7. The tail answers reads only during its lease. The paper assumes that a removed
//!                server has stopped. Here it may only be cut off, and would return old values.
//! MESSAGES    Alive  { whole, asked }          to n1, regularly: I am up
//!             Lease  { view, asked }           back: this is the view, and you have a lease
//!             Stored { view, length }          to the server before, regularly: my length
//!             Pass   { view, start, entries }  to the next server: the history from `start` on
//!             Ask    { id, request }           to the head or to the tail, for a client
//!             Answer { id, answer }            back
//! COST        n messages for a write on n servers, one after another, and a sync on each; two
//!             messages for a read. In addition, two messages per server and tick.
//! CAVEATS     One slow server delays all writes, until it is removed. While a new server receives
//!             the history, nothing is answered; in the paper the old tail continues until then.
//!             The history grows without bound.
//! READ NEXT   primary.rs: the same service without a chain, and without clocks

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use serde::{Deserialize, Serialize};
use splitbrain_core::workload::lin_kv::{LinKv, Request};
use splitbrain_core::{Context, Node, NodeId, RequestId, Shapes, Time, ms};

use super::replica::{Answer, Disk, Entry, Place, Table};
use super::service::{LEASE, Service, View};

/// The rule that all nodes assert together.
const ONE_PLACE: &str =
    "an answered request keeps its place in the history: place {subject} has request #{value}";

/// The view service.
const SERVICE: NodeId = NodeId(0);
/// The time between two signs of life.
const TICK: Duration = ms(100);
/// The time to wait for an answer before a request is repeated.
const RETRY: Duration = ms(100);

/// A server of the chain, or the view service; and on every node a gateway for clients.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct Chain {
    /// The result of the history on disk.
    table: Table,
    /// The end of this server's lease.
    lease: Time,
    /// The view service, if it runs on this node.
    service: Option<Service>,
    /// The clients' requests that are not answered yet.
    open: BTreeMap<RequestId, Request>,
}

/// A message between nodes.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
#[serde(tag = "type", rename_all = "snake_case")]
pub enum Message {
    /// I am up.
    Alive {
        /// The first view in which the sender had the complete history; `None` if it lacks entries.
        whole: Option<u64>,
        /// The time of sending, by the sender's clock.
        asked: Time,
    },
    /// You have a lease from your request on.
    Lease {
        /// The newest view.
        view: View,
        /// The time of the request.
        asked: Time,
    },
    /// My history has this length.
    Stored {
        /// The sender's view.
        view: u64,
        /// The number of entries.
        length: usize,
    },
    /// My history, from `start` on.
    Pass {
        /// The sender's view.
        view: u64,
        /// The index of the first entry.
        start: usize,
        /// All the sender's entries from there on.
        entries: Vec<Entry>,
    },
    /// A client's request.
    Ask {
        /// The name of the request.
        id: RequestId,
        /// The request.
        request: Request,
    },
    /// The answer to a client's request.
    Answer {
        /// The name of the request.
        id: RequestId,
        /// The answer.
        answer: Answer,
    },
}

/// The timers of a node.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum Timer {
    /// Send a sign of life.
    Tick,
    /// Repeat a request that was not answered.
    Retry(RequestId),
}

impl Node for Chain {
    type Api = LinKv;
    type Message = Message;
    type Timer = Timer;
    /// The place in the chain, and the history.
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
        cx.set_timer(Timer::Retry(id), RETRY);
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
                Self::give_sign(cx);
                cx.set_timer(Timer::Tick, TICK);
            }
            Timer::Retry(id) => self.ask_again(cx, id),
        }
    }

    fn show_shapes(&self, disk: &Self::Disk, shapes: &mut Shapes) {
        shapes.value("view", disk.get().view.number);
        self.table.show_shapes(shapes);
    }
}

/// The gateway.
impl Chain {
    /// Repeats a request, to both ends: the tail can answer a write if only the answer was lost.
    fn ask_again(&mut self, cx: &mut Context<Self>, id: RequestId) {
        let Some(request) = self.open.get(&id) else { return };
        let view = &cx.disk.get().view;
        for end in BTreeSet::from([view.head(), view.tail()]).into_iter().flatten() {
            cx.send(end, Message::Ask { id, request: request.clone() });
        }
        cx.set_timer(Timer::Retry(id), RETRY);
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

    /// Adds entries to the history, and passes them on to the next server. The tail answers them.
    fn store(&mut self, cx: &mut Context<Self>, entries: Vec<Entry>) {
        let start = cx.disk.log().len();
        for entry in &entries {
            self.table.apply(entry);
            cx.disk.append(entry.clone());
        }
        if !cx.disk.get().whole {
            let view = cx.disk.get().view.clone();
            cx.disk.set(Place { view, whole: true }); // rule 5: the server before sent everything
            cx.sync();
            return; // the old tail answered these, or they are sent again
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
            cx.agree(ONE_PLACE, at, name);
            if let Some(answer) = self.table.answer(gateway, id) {
                cx.send(gateway, Message::Answer { id, answer: answer.clone() }); // rule 3
            }
        }
    }

    /// Sends the next server the entries that it lacks. An empty server gets a message in any case.
    fn on_stored(cx: &mut Context<Self>, from: NodeId, length: usize) {
        let Place { view, whole } = cx.disk.get();
        let missing = cx.disk.log().get(length..).unwrap_or_default();
        if *whole && (length == 0 || !missing.is_empty()) {
            let (view, entries) = (view.number, missing.to_vec());
            cx.send(from, Message::Pass { view, start: length, entries }); // rule 4
        }
    }

    /// Sends a sign of life to the service and to the server before.
    fn give_sign(cx: &mut Context<Self>) {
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
