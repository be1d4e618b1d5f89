//! Primary and backups, done right: a service names the primary, and all members must agree to each
//! answer.
//!
//! PROBLEM     In primary_backup.rs a backup that gets no heartbeat takes over, and then there are
//!             two primaries. One of them acknowledges writes that the other never receives.
//! IDEA        Two things are needed, and neither is a better timeout. First, only the view service
//!             decides *who is the primary*. Second, the primary can do *nothing alone*: all
//!             backups of its view must have a request before it is answered. A primary that was
//!             replaced may not know it. But at least one of its backups is in the next view, and
//!             refuses its messages (Budhiraja and others 1993).
//! RULES       1. The primary orders the writes, each once. A write is answered when all members of
//!                the view have it on disk.
//!             2. A read is answered when all backups have answered a message that was sent after
//!                the read arrived. A replaced primary would return an old value, but at least one
//!                backup refuses its messages.
//!             3. Messages from another view are refused.
//!             4. A new view starts again from the new primary's history: the backups copy it, and
//!                drop all other entries. These were not on all members, so no client got an answer
//!                to them.
//!             5. A new member has nothing, and can take over only with the complete history.
//! MESSAGES    Alive  { whole }                       to n1, regularly: I am up
//!             Now    { view }                        back: this is the current view
//!             Copy   { view, start, entries, sent }  primary to all: the history from `start` on
//!             Stored { view, length, sent }          back: our histories agree up to here
//!             Ask    { id, request }                 to the primary, for a client
//!             Answer { id, answer }                  back
//! COST        One round trip to all members for each read and write; for a write also a sync on
//!             each. Clocks are never compared, so the length of a silence does not matter.
//! CAVEATS     All members must answer, not a majority: one backup that is cut off stops everything
//!             until the service removes it. In return, a single remaining replica is enough. The
//!             history grows without bound.
//! READ NEXT   raft.rs, where the members themselves elect a leader

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use serde::{Deserialize, Serialize};
use splitbrain_core::workload::lin_kv::{LinKv, Request};
use splitbrain_core::{Context, Node, NodeId, RequestId, Shapes, Time, ms};

use super::replica::{Answer, Disk, Entry, Place, Table};
use super::service::{Service, View};

/// The rule that all nodes assert together.
const ONE_PLACE: &str =
    "an answered request keeps its place in the history: place {subject} has request #{value}";

/// The view service.
const SERVICE: NodeId = NodeId(0);
/// The time between two signs of life.
const TICK: Duration = ms(100);
/// The time to wait for an answer before a request is repeated.
const RETRY: Duration = ms(100);

/// A replica, or the view service; and on every node a gateway for clients.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct Primary {
    /// On a backup: how many of its first entries are known to equal the primary's, in this view.
    agreed: usize,
    /// On the primary: this number for each backup, and when the primary asked for the number.
    stored: BTreeMap<NodeId, (usize, Time)>,
    /// On the primary: the number of entries that all members have, and the table after them.
    done: usize,
    table: Table,
    /// On the primary: the writes that wait for an answer.
    writes: BTreeSet<(NodeId, RequestId)>,
    /// On the primary: the reads that wait for an answer.
    reads: BTreeMap<(NodeId, RequestId), Read>,
    /// The service, on its node.
    service: Option<Service>,
    /// The clients' requests that are not answered yet.
    open: BTreeMap<RequestId, Request>,
}

/// A read that waits until this node is certainly still the primary.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
struct Read {
    key: u64,
    /// The length of the history when the read arrived: the read must see every answered write.
    after: usize,
    /// The time at which it arrived.
    asked: Time,
}

/// A message between nodes.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
#[serde(tag = "type", rename_all = "snake_case")]
pub enum Message {
    /// I am up.
    Alive {
        /// The first view in which the sender had the complete history; `None` if it lacks entries.
        whole: Option<u64>,
    },
    /// This is the newest view.
    Now {
        /// The view.
        view: View,
    },
    /// Make your history equal to mine, from `start` on.
    Copy {
        /// The primary's view.
        view: u64,
        /// The index of the first entry.
        start: usize,
        /// All the primary's entries from there on.
        entries: Vec<Entry>,
        /// The time of sending, by the primary's clock.
        sent: Time,
    },
    /// My history equals yours up to here.
    Stored {
        /// The view.
        view: u64,
        /// The number of equal entries.
        length: usize,
        /// The time at which the `Copy` was sent, by the primary's clock.
        sent: Time,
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
    /// Send a sign of life; the primary also sends each backup the entries that it lacks.
    Tick,
    /// Repeat a request that was not answered.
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
        self.ask(cx, id);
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
                self.settle(cx);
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
                self.copy(cx);
                cx.set_timer(Timer::Tick, TICK);
            }
            Timer::Retry(id) => self.ask(cx, id),
        }
    }

    fn show_shapes(&self, disk: &Self::Disk, shapes: &mut Shapes) {
        shapes.value("view", disk.get().view.number);
        self.table.show_shapes(shapes);
    }
}

/// The gateway.
impl Primary {
    fn ask(&mut self, cx: &mut Context<Self>, id: RequestId) {
        let Some(request) = self.open.get(&id) else { return };
        if let Some(primary) = cx.disk.get().view.head() {
            cx.send(primary, Message::Ask { id, request: request.clone() });
        }
        cx.set_timer(Timer::Retry(id), RETRY);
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
    fn leads(cx: &Context<Self>) -> bool {
        let Place { view, whole } = cx.disk.get();
        *whole && view.head() == Some(cx.id())
    }

    fn on_ask(&mut self, cx: &mut Context<Self>, from: NodeId, id: RequestId, request: Request) {
        if !Self::leads(cx) {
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
        self.copy(cx);
        self.settle(cx);
    }

    /// Sends each backup the entries that it may lack. Its answer shows that it is still a backup.
    fn copy(&self, cx: &mut Context<Self>) {
        if !Self::leads(cx) {
            return;
        }
        let (view, sent) = (cx.disk.get().view.number, cx.now());
        for backup in Self::backups(cx) {
            let start = self.stored.get(&backup).map_or(0, |(length, _)| *length);
            let entries = cx.disk.log().get(start..).unwrap_or_default().to_vec();
            cx.send(backup, Message::Copy { view, start, entries, sent });
        }
    }

    /// Applies the entries that all members have, and answers the requests that wait for them.
    fn settle(&mut self, cx: &mut Context<Self>) {
        let backups = Self::backups(cx);
        let stored = |backup: &NodeId| self.stored.get(backup).map_or(0, |(length, _)| *length);
        let done = backups.iter().map(stored).min().unwrap_or(cx.disk.log().len()); // rule 1
        for entry in cx.disk.log().get(self.done..done).unwrap_or_default().to_vec() {
            let name = (u64::from(entry.id.client) << 32) | u64::from(entry.id.sequence);
            cx.agree(ONE_PLACE, self.done as u64, name);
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
            let sure = read.after <= *done && backups.iter().all(since); // rule 2
            if sure {
                cx.send(*gateway, Message::Answer { id: *id, answer: table.read(read.key) });
            }
            !sure
        });
    }

    fn backups(cx: &Context<Self>) -> Vec<NodeId> {
        let members = cx.disk.get().view.members.iter().map(|member| member.node);
        members.filter(|node| *node != cx.id()).collect()
    }
}

/// A backup.
impl Primary {
    /// Makes this history equal to the primary's, as far as the entries go.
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
        self.copy(cx);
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
