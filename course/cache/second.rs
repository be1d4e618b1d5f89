//! A read-through cache with request coalescing. Only the cache server talks to the database, and
//! concurrent readers of a key all wait for the same database read.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use serde::{Deserialize, Serialize};
use splitbrain::load::Both;
use splitbrain::workload::cache::{self, Database, Request, Response, Row};
use splitbrain::{Context, Node, NodeId, RequestId, Wal, ms};

/// How long a web server waits for the cache before retrying.
const RETRY_INTERVAL: Duration = ms(120);
/// How long the cache waits for a row before retrying.
const DB_READ_TIMEOUT: Duration = ms(350);

#[derive(Clone, PartialEq, Eq, Hash, Debug, Default)]
struct Server {
    /// On a web server, the client requests in progress.
    pending: BTreeMap<RequestId, Request>,
    /// On the cache server, the cached rows and the database reads and writes in progress.
    rows: BTreeMap<u64, Row>,
    fills: BTreeMap<u64, Fill>,
    writers: BTreeMap<RequestId, NodeId>,
    /// On the cache server, the tag of the latest database read.
    tag: u64,
}

/// A database read and the requests that are waiting for it.
#[derive(Clone, PartialEq, Eq, Hash, Debug, Default)]
struct Fill {
    tag: u64,
    readers: BTreeSet<(NodeId, RequestId)>,
}

type Message = cache::Message<CacheMessage>;

#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Serialize, Deserialize)]
enum CacheMessage {
    Forward { id: RequestId, request: Request },
    Reply { id: RequestId, response: Response },
}

#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
enum Timer {
    Retry(RequestId),
    RetryRead { key: u64 },
    Expire { key: u64 },
}

impl Node for Server {
    type Api = cache::Cache;
    type Message = Message;
    type Timer = Timer;
    /// The boot count.
    type Disk = Wal<u64, ()>;

    fn start(cx: &mut Context<Self>) -> Self {
        let boot = *cx.disk.get();
        cx.disk.set(boot + 1);
        cx.sync();
        Self { tag: boot << 32, ..Self::default() }
    }

    fn on_request(&mut self, cx: &mut Context<Self>, id: RequestId, request: Request) {
        self.pending.insert(id, request);
        self.on_timer(cx, Timer::Retry(id));
    }

    fn on_message(&mut self, cx: &mut Context<Self>, from: NodeId, message: Message) {
        match message {
            Message::Own(CacheMessage::Forward { id, request: Request::Read { key } }) => {
                self.on_read(cx, from, id, key);
            }
            Message::Own(CacheMessage::Forward { id, request: Request::Write { key, value } }) => {
                self.writers.insert(id, from);
                cx.send(cx.part("database")[0], Message::Write { id, key, value });
            }
            Message::Own(CacheMessage::Reply { id, response }) => {
                if self.pending.remove(&id).is_some() {
                    cx.cancel_timer(Timer::Retry(id));
                    cx.reply(id, response);
                }
            }
            Message::Found { row, tag } => self.on_found(cx, row, tag),
            Message::Written { id, row } => self.on_written(cx, id, row),
            Message::Read { .. } | Message::Write { .. } => {}
        }
    }

    fn on_timer(&mut self, cx: &mut Context<Self>, timer: Timer) {
        match timer {
            Timer::Retry(id) => {
                if let Some(&request) = self.pending.get(&id) {
                    cx.send(
                        cx.part("cache")[0],
                        Message::Own(CacheMessage::Forward { id, request }),
                    );
                    cx.set_timer(timer, RETRY_INTERVAL);
                }
            }
            Timer::RetryRead { key } => self.fill(cx, key),
            Timer::Expire { key } => drop(self.rows.remove(&key)),
        }
    }
}

impl Server {
    fn on_read(&mut self, cx: &mut Context<Self>, from: NodeId, id: RequestId, key: u64) {
        if let Some(&row) = self.rows.get(&key) {
            let response = Response::ReadOk { row };
            return cx.send(from, Message::Own(CacheMessage::Reply { id, response }));
        }
        if !self.fills.contains_key(&key) {
            self.fill(cx, key);
        }
        self.fills.entry(key).or_default().readers.insert((from, id));
    }

    /// Reads a key from the database. Responses to earlier reads of that key will be ignored.
    fn fill(&mut self, cx: &mut Context<Self>, key: u64) {
        self.tag += 1;
        self.fills.entry(key).or_default().tag = self.tag;
        cx.send(cx.part("database")[0], Message::Read { key, tag: self.tag });
        cx.set_timer(Timer::RetryRead { key }, DB_READ_TIMEOUT);
        cx.set_timer(Timer::Expire { key }, cache::AGE_MAX);
    }

    fn on_found(&mut self, cx: &mut Context<Self>, row: Row, tag: u64) {
        let key = row.key();
        if self.fills.get(&key).is_none_or(|fill| fill.tag != tag) {
            return;
        }
        cx.cancel_timer(Timer::RetryRead { key });
        self.rows.insert(key, row);
        for (to, id) in self.fills.remove(&key).unwrap_or_default().readers {
            cx.send(
                to,
                Message::Own(CacheMessage::Reply { id, response: Response::ReadOk { row } }),
            );
        }
    }

    fn on_written(&mut self, cx: &mut Context<Self>, id: RequestId, row: Row) {
        let Some(to) = self.writers.remove(&id) else { return };
        self.rows.remove(&row.key());
        // A read that is already in flight may return the old row.
        if self.fills.contains_key(&row.key()) {
            self.fill(cx, row.key());
        }
        cx.send(to, Message::Own(CacheMessage::Reply { id, response: Response::WriteOk { row } }));
    }
}

fn main() -> std::process::ExitCode {
    splitbrain::exercise::<Both<Database<CacheMessage>, Server>>()
}
