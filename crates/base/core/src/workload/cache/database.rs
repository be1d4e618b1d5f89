//! The slow database, with a limited number of connections, that the `cache` workload provides.
//!
//! Any node can send it a `Read` or a `Write`, and gets back `Found` or `Written`. Jobs wait for a
//! connection in a single unbounded queue. A read sees the row as it was when the job started, but
//! responds only when the job finishes. A write takes effect when its job finishes, and at most
//! once per client request.

use std::collections::{BTreeMap, VecDeque};
use std::fmt;
use std::marker::PhantomData;

use serde::{Deserialize, Serialize};

use super::{Cache, Request, Row};
use crate::workload::key_name;
use crate::{Context, Data, ErrorCode, Given, Node, NodeId, RequestId, Shapes, Wal, ms, us};

/// A message in a cluster with a [`Database`]. `T` is your own message type, for communication
/// between the other nodes.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub enum Message<T> {
    /// Asks the database to read a row.
    Read {
        /// The key.
        key: u64,
        /// A number of your choice, which the response echoes.
        tag: u64,
    },
    /// The database's response to `Read`, with the row as it was when the read started.
    Found {
        /// The row.
        row: Row,
        /// The tag from the `Read`.
        tag: u64,
    },
    /// Asks the database to write a row. A duplicate is acknowledged but not applied again.
    Write {
        /// The client's request.
        id: RequestId,
        /// The key.
        key: u64,
        /// The new value.
        value: u64,
    },
    /// The database's response to `Write`, sent once the write is durable.
    Written {
        /// The client's request.
        id: RequestId,
        /// The row immediately after the write.
        row: Row,
    },
    /// One of your own messages, which the database ignores.
    Own(T),
}

/// A slow database that runs in the cluster's `database` part.
///
/// | Parameter | Meaning | Default |
/// |---|---|---|
/// | `database.connections` | maximum number of concurrent jobs | 8 |
/// | `database.read-ms` | mean read time; each read varies by up to 50% | 40 |
/// | `database.write-ms` | write time | 5 |
///
/// It reports a `queue` gauge and `reads`, `writes` and `miss` counters. A read counts as a new
/// miss unless an earlier read of the same key is still pending, with no write in between.
#[derive(Clone, PartialEq, Eq, Hash)]
pub struct Database<T> {
    rows: BTreeMap<u64, Row>,
    /// The answers to all writes.
    written: BTreeMap<RequestId, Row>,
    /// The jobs on which it works, by their connections.
    busy: BTreeMap<u64, (NodeId, Job)>,
    queue: VecDeque<(NodeId, Job)>,
    herds: BTreeMap<u64, Herd>,
    messages: PhantomData<fn() -> T>,
}

#[derive(Clone, Copy, PartialEq, Eq, Hash)]
enum Job {
    /// It has the row from the moment at which its work begins.
    Read {
        key: u64,
        tag: u64,
        row: Option<Row>,
    },
    Write {
        id: RequestId,
        key: u64,
        value: u64,
    },
}

/// The open reads of one key.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Default)]
struct Herd {
    reads: u64,
    /// Whether the key was written after the last of them arrived.
    is_outdated: bool,
}

impl<T: Data> Given for Database<T> {
    const PART: &'static str = "database";
    const BESIDE: &'static str = "cache";
}

impl<T: Data> Node for Database<T> {
    type Api = Cache;
    type Message = Message<T>;
    /// Fires when a connection finishes its job.
    type Timer = Done;
    type Disk = Wal<(), (RequestId, Row)>;

    fn start(cx: &mut Context<Self>) -> Self {
        let log = cx.disk.log();
        Self {
            rows: log.iter().map(|(_, row)| (row.key, *row)).collect(),
            written: log.iter().copied().collect(),
            busy: BTreeMap::new(),
            queue: VecDeque::new(),
            herds: BTreeMap::new(),
            messages: PhantomData,
        }
    }

    fn on_request(&mut self, cx: &mut Context<Self>, id: RequestId, _: Request) {
        cx.reply_error(id, ErrorCode::NOT_SUPPORTED, "the database answers only other nodes");
    }

    fn on_message(&mut self, cx: &mut Context<Self>, from: NodeId, message: Message<T>) {
        let job = match message {
            Message::Read { key, tag } => {
                let herd = self.herds.entry(key).or_default();
                cx.count("reads", 1);
                cx.count("miss", u64::from(herd.reads == 0 || herd.is_outdated));
                *herd = Herd { reads: herd.reads + 1, is_outdated: false };
                Job::Read { key, tag, row: None }
            }
            Message::Write { id, key, value } => Job::Write { id, key, value },
            Message::Found { .. } | Message::Written { .. } | Message::Own(_) => return,
        };
        self.queue.push_back((from, job));
        self.begin_next(cx);
    }

    fn on_timer(&mut self, cx: &mut Context<Self>, Done(connection): Done) {
        match self.busy.remove(&connection) {
            Some((to, Job::Read { key, tag, row: Some(row) })) => {
                self.herds.entry(key).and_modify(|herd| herd.reads -= 1);
                cx.send(to, Message::Found { row, tag });
            }
            Some((to, Job::Write { id, key, value })) => {
                let row = self.write(cx, id, key, value);
                cx.send(to, Message::Written { id, row });
            }
            Some((_, Job::Read { row: None, .. })) | None => {}
        }
        self.begin_next(cx);
    }

    fn show_shapes(&self, _: &Self::Disk, shapes: &mut Shapes) {
        let mut rows: BTreeMap<u64, u64> = self.herds.keys().map(|key| (*key, 0)).collect();
        rows.extend(self.rows.values().map(|row| (row.key, row.value)));
        shapes.table("rows", rows.into_iter().map(|(key, value)| (key_name(key), value)));
    }
}

/// The [`Database`] timer, which identifies the connection that finished its job.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub struct Done(u64);

impl<T: Data> Database<T> {
    /// Begins the oldest job, if a connection is free.
    fn begin_next(&mut self, cx: &mut Context<Self>) {
        let mut connections = 0..cx.parameter("database.connections", 8);
        if let Some(free) = connections.find(|connection| !self.busy.contains_key(connection))
            && let Some((from, mut job)) = self.queue.pop_front()
        {
            let takes = match &mut job {
                Job::Read { key, row, .. } => {
                    *row = Some(self.row(cx, *key));
                    let percent = 50 + u64::from(cx.choose(101));
                    us(cx.parameter("database.read-ms", 40).saturating_mul(percent * 10))
                }
                Job::Write { .. } => ms(cx.parameter("database.write-ms", 5)),
            };
            self.busy.insert(free, (from, job));
            cx.work(Done(free), takes);
        }
        cx.gauge("queue", self.queue.len());
    }

    /// The row of a key as it is now.
    fn row(&self, cx: &mut Context<Self>, key: u64) -> Row {
        let (value, version) = self.rows.get(&key).map_or((0, 0), |row| (row.value, row.version));
        Row { key, value, version, at: cx.now() }
    }

    /// Carries out a write, unless that has happened before.
    fn write(&mut self, cx: &mut Context<Self>, id: RequestId, key: u64, value: u64) -> Row {
        if let Some(row) = self.written.get(&id) {
            return *row;
        }
        let old = self.row(cx, key);
        let row = Row { value, version: old.version + 1, ..old };
        self.rows.insert(key, row);
        self.written.insert(id, row);
        self.herds.entry(key).or_default().is_outdated = true;
        cx.count("writes", 1);
        cx.disk.append((id, row));
        cx.sync();
        row
    }
}

/// Shows only the fields that help to explain a response in a failure report.
impl<T> fmt::Debug for Database<T> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let read = |(_, job): &(NodeId, Job)| match job {
            Job::Read { row, .. } => *row,
            Job::Write { .. } => None,
        };
        f.debug_struct("Database")
            .field("rows", &self.rows.values().collect::<Vec<_>>())
            .field("reading", &self.busy.values().filter_map(read).collect::<Vec<_>>())
            .field("queue", &self.queue.len())
            .finish()
    }
}

/// Formats `Own` messages without the wrapper.
impl<T: fmt::Debug> fmt::Debug for Message<T> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Read { key, tag } => {
                f.debug_struct("Read").field("key", key).field("tag", tag).finish()
            }
            Self::Found { row, tag } => {
                f.debug_struct("Found").field("row", row).field("tag", tag).finish()
            }
            Self::Write { id, key, value } => {
                let mut write = f.debug_struct("Write");
                write.field("id", id).field("key", key).field("value", value).finish()
            }
            Self::Written { id, row } => {
                f.debug_struct("Written").field("id", id).field("row", row).finish()
            }
            Self::Own(message) => message.fmt(f),
        }
    }
}
