//! A partitioned log: every log has one owner, and clients may use any node.
//!
//! PROBLEM     Many clients write to many logs through many nodes. In each log, every message must
//!             have a unique offset, appear once, and stay, although nodes crash, and messages
//!             between nodes are lost and duplicated.
//! IDEA        Each log belongs to one node. This owner alone decides the order of the messages
//!             [kreps2011 §3.1]. A node that gets a client's request is only a gateway: it passes
//!             the request on to the owners, and retries until they answer. The owner must
//!             recognise a retry: it stores the origin of each message with the message, and
//!             repeats the same answer (KIP-98).
//! RULES       1. A log has one owner, and all nodes agree on it, because it follows from the log's
//!                name.
//!             2. An offset is sent only when its message is on disk.
//!             3. An append is executed once. Its origin and its message are in one record on disk,
//!                so a crash keeps both or neither.
//!             4. No two requests have the same name, not even after a restart of the gateway.
//!             5. A poll is answered when all owners have answered. If one log were missing, the
//!                client would assume that it has read that log to its end.
//!             6. A committed offset never goes back, and is on disk before the owner confirms it.
//! MESSAGES    Ask    { call, log, what }     gateway to owner: execute this on your log
//!             Answer { call, log, reply }    back
//! COST        Two messages for each log of a request that the gateway does not own; one sync per
//!             message and per commit.
//! CAVEATS     A log is as available as its owner: while the owner is down, nobody can read or
//!             write the log. Replicas that take over need consensus on the current owner: Kafka
//!             asks its controller, Redpanda runs Raft for each log. The names of requests are kept
//!             forever; Kafka keeps one number per producer, which must then send in order.
//! READ NEXT   sequencer.rs: the same for transactions, which need one owner for all keys

use std::collections::BTreeMap;
use std::time::Duration;

use serde::{Deserialize, Serialize};
use splitbrain_core::workload::kafka::{Kafka, LogName, Record, Request, Response};
use splitbrain_core::{Context, Node, NodeId, RequestId, Shapes, Wal, ms};

/// The time to wait for answers before the remaining owners are asked again.
const RETRY: Duration = ms(200);
/// The maximum number of messages per log in one poll. The client will poll again for the rest.
const PAGE: usize = 16;

/// The owner of some logs, and a gateway to all logs.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct PartitionedLog {
    /// The logs that this node owns. All of them are on disk. An offset is an index into the list.
    logs: BTreeMap<LogName, Vec<u64>>,
    /// The committed offset of each of these logs: how far clients have read.
    committed: BTreeMap<LogName, u64>,
    /// The executed appends, with the offset of each.
    done: BTreeMap<(NodeId, Call), u64>,
    /// The clients' requests that wait for owners.
    open: BTreeMap<Call, Open>,
    /// The name of the last call.
    call: Call,
}

/// The name of a request that a gateway passes on.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub struct Call {
    /// The gateway's boot: after a crash it forgets its calls, and must not reuse their names.
    pub boot: u64,
    /// The number of the call in that boot.
    pub number: u64,
}

/// A request to the owner of a log.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum What {
    /// Append this message.
    Append(u64),
    /// Return the messages from this offset on.
    Show(u64),
    /// Clients have read up to this offset: commit it.
    Commit(u64),
    /// Return the committed offset.
    Committed,
}

/// The owner's answer.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Reply {
    /// The message has this offset.
    Appended(u64),
    /// These are the messages.
    Shown(Vec<Record>),
    /// This is the committed offset, if there is one.
    Committed(Option<u64>),
}

/// A message between nodes.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
#[serde(tag = "type", rename_all = "snake_case")]
pub enum Message {
    /// Execute this request on your log.
    Ask {
        /// The name of the call, for the answer.
        call: Call,
        /// The log.
        log: LogName,
        /// The request.
        what: What,
    },
    /// The request has been executed.
    Answer {
        /// The call that is answered.
        call: Call,
        /// The log.
        log: LogName,
        /// The result.
        reply: Reply,
    },
}

/// The timers of a node.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum Timer {
    /// Ask the owners again that have not answered.
    Retry(Call),
}

/// A record on disk. Records are in the order of their execution.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
#[serde(tag = "type", rename_all = "snake_case")]
pub enum Entry {
    /// A message was appended to a log.
    Append {
        /// The log.
        log: LogName,
        /// The message.
        message: u64,
        /// The gateway that passed it on.
        gateway: NodeId,
        /// The gateway's call.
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

/// A client's request that waits for owners.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
struct Open {
    request: RequestId,
    /// The requests to the owners of these logs that are not answered yet.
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
    /// The number of boots, and all changes to the logs.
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
            Request::Poll { offsets } => (Kind::Poll, each(offsets, What::Show)),
            Request::CommitOffsets { offsets } => (Kind::Commit, each(offsets, What::Commit)),
            Request::ListCommittedOffsets { keys } => {
                (Kind::List, keys.into_iter().map(|log| (log, What::Committed)).collect())
            }
        };
        self.call.number += 1;
        let open = Open { request: id, asked, answered: BTreeMap::new(), kind };
        self.open.insert(self.call, open);
        self.ask(cx, self.call);
    }

    fn on_message(&mut self, cx: &mut Context<Self>, from: NodeId, message: Message) {
        match message {
            Message::Ask { call, log, what } => {
                let reply = self.carry_out(cx, from, call, log, what);
                cx.send(from, Message::Answer { call, log, reply });
            }
            Message::Answer { call, log, reply } => self.on_answer(cx, call, log, reply),
        }
    }

    fn on_timer(&mut self, cx: &mut Context<Self>, Timer::Retry(call): Timer) {
        self.ask(cx, call);
    }

    fn show_shapes(&self, _: &Self::Disk, shapes: &mut Shapes) {
        shapes.table("logs", self.logs.iter().map(|(name, log)| (name, format!("{log:?}"))));
        shapes.table("committed offsets", &self.committed);
    }
}

/// The gateway.
impl PartitionedLog {
    /// Asks the owners that have not answered. If this node is an owner, it answers itself at once.
    fn ask(&mut self, cx: &mut Context<Self>, call: Call) {
        let Some(open) = self.open.get(&call) else { return };
        cx.set_timer(Timer::Retry(call), RETRY);
        for (log, what) in open.asked.clone() {
            let owner = owner(cx, log);
            if owner == cx.id() {
                let reply = self.carry_out(cx, owner, call, log, what);
                self.on_answer(cx, call, log, reply);
            } else {
                cx.send(owner, Message::Ask { call, log, what });
            }
        }
        self.answer_if_done(cx, call);
    }

    fn on_answer(&mut self, cx: &mut Context<Self>, call: Call, log: LogName, reply: Reply) {
        let Some(open) = self.open.get_mut(&call) else {
            return; // the request is done: this is a duplicate answer
        };
        if open.asked.remove(&log).is_some() {
            open.answered.insert(log, reply);
        }
        self.answer_if_done(cx, call);
    }

    fn answer_if_done(&mut self, cx: &mut Context<Self>, call: Call) {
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
    /// Executes a request to the owner. When this returns, the reply may be sent.
    fn carry_out(
        &mut self,
        cx: &mut Context<Self>,
        gateway: NodeId,
        call: Call,
        log: LogName,
        what: What,
    ) -> Reply {
        match what {
            What::Append(message) => {
                if let Some(offset) = self.done.get(&(gateway, call)) {
                    return Reply::Appended(*offset); // rule 3
                }
                self.write(cx, Entry::Append { log, message, gateway, call });
                Reply::Appended(self.done[&(gateway, call)])
            }
            What::Show(from) => Reply::Shown(self.show(log, from)),
            What::Commit(offset) => {
                if self.committed.get(&log).is_none_or(|committed| *committed < offset) {
                    self.write(cx, Entry::Commit { log, offset }); // rule 6
                }
                Reply::Committed(Some(offset))
            }
            What::Committed => Reply::Committed(self.committed.get(&log).copied()),
        }
    }

    fn show(&self, log: LogName, from: u64) -> Vec<Record> {
        let messages = self.logs.get(&log).map_or(&[][..], Vec::as_slice);
        let records = (0..).zip(messages).map(|(offset, message)| Record(offset, *message));
        records.skip_while(|record| record.offset() < from).take(PAGE).collect()
    }

    #[track_caller]
    fn write(&mut self, cx: &mut Context<Self>, entry: Entry) {
        cx.disk.append(entry);
        cx.sync(); // rules 2 and 6
        self.apply(entry);
    }

    /// Applies an entry, when it is written and when it is read from disk after a restart.
    fn apply(&mut self, entry: Entry) {
        match entry {
            Entry::Append { log, message, gateway, call } => {
                let messages = self.logs.entry(log).or_default();
                self.done.insert((gateway, call), messages.len() as u64); // rule 3
                messages.push(message);
            }
            Entry::Commit { log, offset } => {
                self.committed.insert(log, offset);
            }
        }
    }
}

impl Open {
    /// The answer to the client, once all owners have answered.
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

/// The same request for each log, with the log's offset.
fn each(offsets: BTreeMap<LogName, u64>, what: fn(u64) -> What) -> BTreeMap<LogName, What> {
    offsets.into_iter().map(|(log, offset)| (log, what(offset))).collect()
}
