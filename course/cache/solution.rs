//! A look-aside cache that uses leases to prevent stale sets and thundering herds.

use std::collections::BTreeMap;
use std::time::Duration;

use serde::{Deserialize, Serialize};
use splitbrain::load::Both;
use splitbrain::workload::cache::{self, Database, Request, Response, Row};
use splitbrain::workload::key_name;
use splitbrain::{Context, Node, NodeId, RequestId, Shapes, Time, Wal, ms};

/// How long a web server waits for a response before retrying.
const RETRY_INTERVAL: Duration = ms(100);
/// How long it waits before retrying a database read, which is slower.
const DB_READ_TIMEOUT: Duration = ms(400);
/// How long a client waits before giving up.
const CLIENT_TIMEOUT: Duration = ms(1_000);
//<
/// How soon a web server retries after the cache tells it to wait.
const POLL_INTERVAL: Duration = ms(15);
/// How long a lease holder has the exclusive right to fill a key. This outlasts a slow read.
const LEASE_DURATION: Duration = ms(400);
//>

/// A node that acts as either a web server or the cache server.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
struct Server {
    /// On a web server, the client requests in progress.
    open: BTreeMap<RequestId, Step>,
    /// On a web server, the request that each database read belongs to, keyed by the read's tag.
    fills: BTreeMap<u64, RequestId>,
    /// On the cache server, the entry for each key.
    entries: BTreeMap<u64, Entry>,
    /// The last unique number that this node issued.
    number: u64,
}

/// What a request is waiting for.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
enum Step {
    /// A row, from the cache or from the database.
    Get { key: u64 },
    /// The database's acknowledgement of a write.
    Write { key: u64, value: u64 },
    //<
    /// The cache's acknowledgement that it has invalidated the stale row.
    Delete { row: Row },
    //>
}

#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
enum Entry {
    //<
    /// The lease holder is reading from the database. Only its `Set` will be accepted.
    Leased { lease: u64, since: Time },
    //>
    /// A row that was read from the database no earlier than `since`.
    Filled { row: Row, since: Time },
}

/// The database's messages plus your own, such as `Message::Own(Own::Get { .. })`.
type Message = cache::Message<Own>;

/// The messages between a web server and the cache.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Serialize, Deserialize)]
enum Own {
    Get { id: RequestId, key: u64 },
    Hit { id: RequestId, row: Row },
    //<
    Miss { id: RequestId, lease: u64 },
    Wait { id: RequestId },
    Set { row: Row, lease: u64 },
    Delete { id: RequestId, key: u64 },
    Deleted { id: RequestId },
    //>
    //| Miss { id: RequestId },
    //| Set { row: Row },
}

#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
enum Timer {
    Retry(RequestId),
    GiveUp(RequestId),
}

impl Node for Server {
    type Api = cache::Cache;
    type Message = Message;
    type Timer = Timer;
    /// The boot count.
    type Disk = Wal<u64, ()>;

    fn start(cx: &mut Context<Self>) -> Self {
        // Messages from before a crash may still arrive, so numbers must be unique across restarts.
        let boot = cx.disk.get() + 1;
        cx.disk.set(boot);
        cx.sync();
        Self {
            open: BTreeMap::new(),
            fills: BTreeMap::new(),
            entries: BTreeMap::new(),
            number: (boot - 1) * 1_000_000_000,
        }
    }

    fn on_request(&mut self, cx: &mut Context<Self>, id: RequestId, request: Request) {
        let step = match request {
            Request::Read { key } => Step::Get { key },
            Request::Write { key, value } => Step::Write { key, value },
        };
        self.open.insert(id, step);
        cx.set_timer(Timer::GiveUp(id), CLIENT_TIMEOUT);
        self.send_step(cx, id);
    }

    fn on_message(&mut self, cx: &mut Context<Self>, from: NodeId, message: Message) {
        match message {
            // Messages for the cache server.
            Message::Own(Own::Get { id, key }) => {
                let reply = self.get(cx, id, key);
                cx.send(from, Message::Own(reply));
            }
            //<
            Message::Own(Own::Set { row, lease }) => self.set(row, lease),
            Message::Own(Own::Delete { id, key }) => {
                // [nishtala2013 §3.2.1] A delete also revokes the lease, because its holder may
                // have read a stale row.
                self.entries.remove(&key);
                cx.send(from, Message::Own(Own::Deleted { id }));
            }
            //>
            //| Message::Own(Own::Set { row }) => self.set(cx, row),
            // Messages for a web server.
            Message::Own(Own::Hit { id, row }) => self.respond(cx, id, Response::ReadOk { row }),
            //<
            Message::Own(Own::Miss { id, lease }) => self.on_miss(cx, id, lease),
            Message::Own(Own::Wait { id }) => cx.set_timer(Timer::Retry(id), POLL_INTERVAL),
            Message::Own(Own::Deleted { id }) => self.on_deleted(cx, id),
            //>
            //| Message::Own(Own::Miss { id }) => self.on_miss(cx, id),
            Message::Found { row, tag } => self.on_found(cx, row, tag),
            Message::Written { id, row } => self.on_written(cx, id, row),
            // Only the database receives these.
            Message::Read { .. } | Message::Write { .. } => {}
        }
    }

    fn on_timer(&mut self, cx: &mut Context<Self>, timer: Timer) {
        match timer {
            Timer::Retry(id) => self.send_step(cx, id),
            Timer::GiveUp(id) => _ = self.open.remove(&id),
        }
    }

    fn show_shapes(&self, _disk: &Self::Disk, shapes: &mut Shapes) {
        let describe = |entry: &Entry| match entry {
            Entry::Leased { lease, .. } => format!("lease {lease}"), //<
            Entry::Filled { row, .. } => row.value().to_string(),
        };
        if !self.entries.is_empty() {
            shapes.table(
                "rows",
                self.entries.iter().map(|(key, entry)| (key_name(*key), describe(entry))),
            );
        }
    }
}

/// The cache server.
impl Server {
    fn get(&mut self, cx: &mut Context<Self>, id: RequestId, key: u64) -> Own {
        //<
        let now = cx.now();
        match self.entries.get(&key) {
            Some(&Entry::Filled { row, since }) if now < since + cache::AGE_MAX => {
                Own::Hit { id, row }
            }
            // [nishtala2013 §3.2.1] While one web server fills a key, the others wait.
            Some(&Entry::Leased { since, .. }) if now < since + LEASE_DURATION => Own::Wait { id },
            _ => {
                self.number += 1;
                self.entries.insert(key, Entry::Leased { lease: self.number, since: now });
                Own::Miss { id, lease: self.number }
            }
        }
        //>
        //| // TODO: serve the row from `entries` unless it has expired.
        //| // TODO: on a miss, grant a lease to one web server and tell the others to wait.
        //| let _ = (cx, key);
        //| Own::Miss { id }
    }

    //<
    fn set(&mut self, row: Row, lease: u64) {
        // Measure the row's age from the start of the lease, the earliest it could have been read.
        if let Some(&Entry::Leased { lease: valid, since }) = self.entries.get(&row.key())
            && lease == valid
        {
            self.entries.insert(row.key(), Entry::Filled { row, since });
        }
    }
    //>
    //| fn set(&mut self, cx: &mut Context<Self>, row: Row) {
    //|     // TODO: accept the row only if its lease is still valid.
    //|     self.entries.insert(row.key(), Entry::Filled { row, since: cx.now() });
    //| }
}

/// A web server.
impl Server {
    /// Sends or resends the message for a request's current step.
    fn send_step(&self, cx: &mut Context<Self>, id: RequestId) {
        let (to, message) = match self.open.get(&id) {
            Some(&Step::Get { key }) => ("cache", Message::Own(Own::Get { id, key })),
            Some(&Step::Write { key, value }) => ("database", Message::Write { id, key, value }),
            //<
            Some(Step::Delete { row }) => {
                ("cache", Message::Own(Own::Delete { id, key: row.key() }))
            }
            //>
            None => return,
        };
        cx.send(cx.part(to)[0], message);
        cx.set_timer(Timer::Retry(id), RETRY_INTERVAL);
    }

    //<
    fn on_miss(&mut self, cx: &mut Context<Self>, id: RequestId, lease: u64) {
        // Clean up fills whose response was lost and whose request has since ended.
        self.fills.retain(|_, id| self.open.contains_key(id));
        if let Some(&Step::Get { key }) = self.open.get(&id)
            && self.fills.insert(lease, id).is_none()
        {
            cx.send(cx.part("database")[0], Message::Read { key, tag: lease });
            cx.set_timer(Timer::Retry(id), DB_READ_TIMEOUT);
        }
    }
    //>
    //| fn on_miss(&mut self, cx: &mut Context<Self>, id: RequestId) {
    //|     if let Some(&Step::Get { key }) = self.open.get(&id) {
    //|         self.number += 1;
    //|         self.fills.insert(self.number, id);
    //|         cx.send(cx.part("database")[0], Message::Read { key, tag: self.number });
    //|         cx.set_timer(Timer::Retry(id), DB_READ_TIMEOUT);
    //|     }
    //| }

    fn on_found(&mut self, cx: &mut Context<Self>, row: Row, tag: u64) {
        if let Some(id) = self.fills.remove(&tag) {
            //<
            cx.send(cx.part("cache")[0], Message::Own(Own::Set { row, lease: tag }));
            //>
            //| cx.send(cx.part("cache")[0], Message::Own(Own::Set { row }));
            self.respond(cx, id, Response::ReadOk { row });
        }
    }

    fn on_written(&mut self, cx: &mut Context<Self>, id: RequestId, row: Row) {
        //<
        if let Some(step @ Step::Write { .. }) = self.open.get_mut(&id) {
            *step = Step::Delete { row };
            self.send_step(cx, id);
        }
        //>
        //| // TODO: the cache may still have the old row.
        //| self.respond(cx, id, Response::WriteOk { row });
    }

    //<
    fn on_deleted(&mut self, cx: &mut Context<Self>, id: RequestId) {
        if let Some(&Step::Delete { row }) = self.open.get(&id) {
            self.respond(cx, id, Response::WriteOk { row });
        }
    }

    //>
    /// Responds to the client, unless the request has already ended.
    fn respond(&mut self, cx: &mut Context<Self>, id: RequestId, response: Response) {
        if self.open.remove(&id).is_some() {
            cx.cancel_timer(Timer::Retry(id));
            cx.cancel_timer(Timer::GiveUp(id));
            cx.reply(id, response);
        }
    }
}

fn main() -> std::process::ExitCode {
    splitbrain::exercise::<Both<Database<Own>, Server>>()
}
