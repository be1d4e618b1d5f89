//! A partitioned log, in which each log has a single owner and clients can use any node.
//!
//! Many clients append to many logs through different nodes. Every message must get a unique offset
//! in its log, appear exactly once and never be lost, even if nodes crash and the network drops or
//! duplicates messages.
//!
//! Each log is owned by one node, which alone decides the order of its messages [kreps2011 §3.1].
//! The node that receives a client request acts as a gateway: it forwards the request to the owners
//! and retries until they respond. To make retries idempotent, the owner stores the request ID with
//! each message, and returns the same offset for a duplicate (KIP-98).
//!
//! # Rules
//!
//! 1. A log's owner is derived from its name, so every node agrees on it.
//! 2. The owner persists a message before revealing its offset.
//! 3. Each append is executed once. The request ID and the message share one disk record, so either
//!    both survive a crash or neither does.
//! 4. Request IDs are unique, even across gateway restarts.
//! 5. A poll waits for every owner to respond. If a log were left out, the client would assume that
//!    it had reached the end of that log.
//! 6. A committed offset never decreases, and is persisted before it is acknowledged.
//!
//! # Cost and limitations
//!
//! A request takes two messages for each log that the gateway does not own. Each append or offset
//! commit takes one disk sync.
//!
//! A log cannot be read or written while its owner is down. Failing over to a replica would require
//! consensus on the new owner, for which Kafka uses its controller and Redpanda runs a Raft group
//! per log. Request IDs are kept forever, whereas Kafka keeps a sequence number per producer and
//! requires producers to send in order.
//!
//! Next, read `sequencer.rs`, which applies this design to transactions by giving all keys the same
//! owner.

use std::collections::BTreeMap;
use std::time::Duration;

use serde::{Deserialize, Serialize};
use splitbrain_core::workload::kafka::{Kafka, LogName, Record, Request, Response};
use splitbrain_core::{Context, Node, NodeId, RequestId, Shapes, Wal, ms};

/// How long to wait before retrying the owners that have not responded.
const RETRY_INTERVAL: Duration = ms(200);
/// The maximum number of messages per log in one poll. The client will poll again for the rest.
const PAGE_SIZE: usize = 16;

/// A node that owns some of the logs and acts as a gateway to all of them.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct PartitionedLog {
    /// The logs that this node owns, indexed by offset. All of them have been persisted.
    logs: BTreeMap<LogName, Vec<u64>>,
    /// Each log's committed offset, which records how far consumers have read.
    committed: BTreeMap<LogName, u64>,
    /// The offset assigned to each append, for deduplicating retries.
    done: BTreeMap<Key, u64>,
    /// Client requests that are waiting for responses from owners.
    open: BTreeMap<Call, Open>,
    /// The most recently assigned request ID.
    call: Call,
}

/// The ID of a request that a gateway forwards.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub struct Call {
    /// The gateway's boot count, which keeps IDs unique when a restart resets the sequence number.
    pub boot: u64,
    /// The request's sequence number within that boot.
    pub number: u64,
}

/// An append's idempotency key: the gateway that forwarded it, and that gateway's request ID.
type Key = (NodeId, Call);

/// A request to the owner of a log.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum What {
    /// Append this message.
    Append(u64),
    /// Return the messages starting at this offset.
    Show(u64),
    /// Record that consumers have read up to this offset.
    Commit(u64),
    /// Return the committed offset.
    Committed,
}

/// The owner's response.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Reply {
    /// The offset assigned to the message.
    Appended(u64),
    /// The requested messages.
    Shown(Vec<Record>),
    /// The committed offset, if there is one.
    Committed(Option<u64>),
}

/// A message between nodes.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
#[serde(tag = "type", rename_all = "snake_case")]
pub enum Message {
    /// Forwards a request from a gateway to the log's owner.
    Ask {
        /// The request ID, which is echoed in the response.
        call: Call,
        /// The log.
        log: LogName,
        /// The request.
        what: What,
    },
    /// The owner's response to `Ask`.
    Answer {
        /// The ID of the original request.
        call: Call,
        /// The log.
        log: LogName,
        /// The result.
        reply: Reply,
    },
}

/// The timers that a node can set.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum Timer {
    /// Retry the owners that have not responded.
    Retry(Call),
}

/// A record in the write-ahead log. Records are stored in execution order.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
#[serde(tag = "type", rename_all = "snake_case")]
pub enum Entry {
    /// A message was appended to a log.
    Append {
        /// The log.
        log: LogName,
        /// The message.
        message: u64,
        /// The gateway that forwarded the request.
        gateway: NodeId,
        /// The gateway's request ID.
        call: Call,
    },
    /// Clients have read a log up to this offset.
    Commit {
        /// The log.
        log: LogName,
        /// The offset.
        offset: u64,
    },
}

/// A client request that is waiting for responses from owners.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
struct Open {
    request: RequestId,
    /// The outstanding request for each log.
    asked: BTreeMap<LogName, What>,
    answered: BTreeMap<LogName, Reply>,
    kind: Kind,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
enum Kind {
    Send,
    Poll,
    Commit,
    List,
}

impl Node for PartitionedLog {
    type Api = Kafka;
    type Message = Message;
    type Timer = Timer;
    /// The boot count and every change to the logs.
    type Disk = Wal<u64, Entry>;

    fn start(cx: &mut Context<Self>) -> Self {
        let boot = cx.disk.get() + 1;
        cx.disk.set(boot); // rule 4
        cx.sync();
        let mut node = Self {
            logs: BTreeMap::new(),
            committed: BTreeMap::new(),
            done: BTreeMap::new(),
            open: BTreeMap::new(),
            call: Call { boot, number: 0 },
        };
        for entry in cx.disk.log() {
            node.apply(*entry);
        }
        node
    }

    fn on_request(&mut self, cx: &mut Context<Self>, id: RequestId, request: Request) {
        let (kind, asked) = match request {
            Request::Send { key, msg } => (Kind::Send, BTreeMap::from([(key, What::Append(msg))])),
            Request::Poll { offsets } => (Kind::Poll, per_log(offsets, What::Show)),
            Request::CommitOffsets { offsets } => (Kind::Commit, per_log(offsets, What::Commit)),
            Request::ListCommittedOffsets { keys } => {
                (Kind::List, keys.into_iter().map(|log| (log, What::Committed)).collect())
            }
        };
        let open = Open { request: id, asked, answered: BTreeMap::new(), kind };
        self.attempt(cx, open, None);
    }

    fn on_message(&mut self, cx: &mut Context<Self>, from: NodeId, message: Message) {
        match message {
            Message::Ask { call, log, what } => {
                let reply = self.execute(cx, from, call, log, what);
                cx.send(from, Message::Answer { call, log, reply });
            }
            Message::Answer { call, log, reply } => self.on_answer(cx, call, log, reply),
        }
    }

    fn on_timer(&mut self, cx: &mut Context<Self>, Timer::Retry(call): Timer) {
        if let Some(open) = self.open.remove(&call) {
            self.attempt(cx, open, Some(call.number));
        }
    }

    fn show_shapes(&self, _: &Self::Disk, shapes: &mut Shapes) {
        shapes.table("logs", self.logs.iter().map(|(name, log)| (name, format!("{log:?}"))));
        shapes.table("committed offsets", &self.committed);
    }
}

/// The gateway.
impl PartitionedLog {
    /// Forwards a request. For a retry, `previous` is the sequence number of its last attempt.
    fn attempt(&mut self, cx: &mut Context<Self>, open: Open, previous: Option<u64>) {
        let highest = self.call.number;
        let key = previous.unwrap_or(highest + 1);
        self.call.number = highest.max(key);

        let call = Call { number: key, ..self.call };
        self.open.insert(call, open);
        self.forward(cx, call);
    }

    /// Sends the outstanding requests to their owners. Requests for local logs run immediately.
    fn forward(&mut self, cx: &mut Context<Self>, call: Call) {
        let Some(open) = self.open.get(&call) else { return };
        cx.set_timer(Timer::Retry(call), RETRY_INTERVAL);
        for (log, what) in open.asked.clone() {
            let owner = owner(cx, log);
            if owner == cx.id() {
                let reply = self.execute(cx, owner, call, log, what);
                self.on_answer(cx, call, log, reply);
            } else {
                cx.send(owner, Message::Ask { call, log, what });
            }
        }
        self.respond_if_done(cx, call);
    }

    fn on_answer(&mut self, cx: &mut Context<Self>, call: Call, log: LogName, reply: Reply) {
        let Some(open) = self.open.get_mut(&call) else {
            return; // a duplicate response to a completed request
        };
        if open.asked.remove(&log).is_some() {
            open.answered.insert(log, reply);
        }
        self.respond_if_done(cx, call);
    }

    fn respond_if_done(&mut self, cx: &mut Context<Self>, call: Call) {
        if self.open.get(&call).is_some_and(|open| open.asked.is_empty()) // rule 5
            && let Some(open) = self.open.remove(&call)
        {
            cx.cancel_timer(Timer::Retry(call));
            cx.reply(open.request, open.response());
        }
    }
}

/// The owner.
impl PartitionedLog {
    /// Executes a request on a log that this node owns. Once this returns, it is safe to reply.
    fn execute(
        &mut self,
        cx: &mut Context<Self>,
        gateway: NodeId,
        call: Call,
        log: LogName,
        what: What,
    ) -> Reply {
        match what {
            What::Append(message) => self.append(cx, (gateway, call), log, message),
            What::Show(from) => Reply::Shown(self.fetch(log, from)),
            What::Commit(offset) => {
                if self.committed.get(&log).is_none_or(|committed| *committed < offset) {
                    self.write(cx, Entry::Commit { log, offset }); // rule 6
                }
                Reply::Committed(Some(offset))
            }
            What::Committed => Reply::Committed(self.committed.get(&log).copied()),
        }
    }

    /// Appends a message, unless an earlier attempt has already done so (rule 3).
    fn append(&mut self, cx: &mut Context<Self>, key: Key, log: LogName, message: u64) -> Reply {
        let saved = self.done.get(&key).copied();
        let next = self.next_offset(log);
        let (should_write, offset) = (saved.is_none(), saved.unwrap_or(next));

        if should_write {
            self.write(cx, Entry::Append { log, message, gateway: key.0, call: key.1 });
        }
        Reply::Appended(offset)
    }

    fn next_offset(&self, log: LogName) -> u64 {
        self.logs.get(&log).map_or(0, Vec::len) as u64
    }

    fn fetch(&self, log: LogName, from: u64) -> Vec<Record> {
        let messages = self.logs.get(&log).map_or(&[][..], Vec::as_slice);
        let records = (0..).zip(messages).map(|(offset, message)| Record(offset, *message));
        records.skip_while(|record| record.offset() < from).take(PAGE_SIZE).collect()
    }

    #[track_caller]
    fn write(&mut self, cx: &mut Context<Self>, entry: Entry) {
        cx.disk.append(entry);
        cx.sync(); // rules 2 and 6
        self.apply(entry);
    }

    /// Applies an entry to the in-memory state, either after writing it or during recovery.
    fn apply(&mut self, entry: Entry) {
        match entry {
            Entry::Append { log, message, gateway, call } => {
                self.done.insert((gateway, call), self.next_offset(log)); // rule 3
                self.logs.entry(log).or_default().push(message);
            }
            Entry::Commit { log, offset } => {
                self.committed.insert(log, offset);
            }
        }
    }
}

impl Open {
    /// Builds the client's response once every owner has replied.
    fn response(self) -> Response {
        let mut appended = 0;
        let mut msgs = BTreeMap::new();
        let mut offsets = BTreeMap::new();
        for (log, reply) in self.answered {
            match reply {
                Reply::Appended(offset) => appended = offset,
                Reply::Shown(records) if records.is_empty() => {}
                Reply::Shown(records) => _ = msgs.insert(log, records),
                Reply::Committed(None) => {}
                Reply::Committed(Some(offset)) => _ = offsets.insert(log, offset),
            }
        }
        match self.kind {
            Kind::Send => Response::SendOk { offset: appended },
            Kind::Poll => Response::PollOk { msgs },
            Kind::Commit => Response::CommitOffsetsOk,
            Kind::List => Response::ListCommittedOffsetsOk { offsets },
        }
    }
}

/// The owner of a log (rule 1).
fn owner(cx: &Context<PartitionedLog>, log: LogName) -> NodeId {
    let node = log.0 % cx.node_count() as u64;
    NodeId(u16::try_from(node).expect("there are fewer nodes than that"))
}

/// Builds one request per log from that log's offset.
fn per_log(offsets: BTreeMap<LogName, u64>, what: fn(u64) -> What) -> BTreeMap<LogName, What> {
    offsets.into_iter().map(|(log, offset)| (log, what(offset))).collect()
}
