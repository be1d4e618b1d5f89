//! A store that protects read-modify-write cycles with a distributed lock and fencing tokens.
//!
//! This store can only be updated as a whole, so a writer has to load everything, modify its copy
//! and write it back. If two nodes do this concurrently, one of the updates is lost.
//!
//! A writer therefore takes a lock first. The lock has to be a lease, because its holder may crash,
//! but a lease alone is not safe. If the holder is paused, its clock runs slow or its message is
//! delayed, its write may arrive after the next holder's read. To prevent this, each lease has an
//! increasing *fencing token*. The store remembers the highest token that it has seen in any load
//! or save, and rejects requests with a lower one (Kleppmann 2016).
//!
//! # Rules
//!
//! 1. Only one node holds the lock at a time. It is granted again once it is released or expires
//!    [gray1989 §2], each time with a higher token, which is persisted first.
//! 2. The holder measures its lease from the time of its request, and starts no writes after it
//!    expires. This only avoids wasted work, since safety comes from rule 3.
//! 3. The store rejects any token lower than the highest that it has seen. It persists a new
//!    highest token before returning the data.
//! 4. A rejected write may be a retry of one that succeeded, so the writer must not report a
//!    definite failure.
//!
//! # Cost and limitations
//!
//! Each batch of updates from a node takes seven messages, plus the wait for the lock. Client reads
//! do not take the lock.
//!
//! The lock service (n1) and the store (n2) are not replicated, so the system is only as durable
//! and available as those two nodes. A store that supports compare-and-set would not need a lock at
//! all.
//!
//! Next, read `lease.rs`, a minimal version that the explorer can check exhaustively.

use std::collections::BTreeMap;
use std::time::Duration;

use serde::{Deserialize, Serialize};
use splitbrain_algorithms::time::dotted::pairs;
use splitbrain_algorithms::views::replica::{Answer, carry_out};
use splitbrain_core::workload::key_name;
use splitbrain_core::workload::lin_kv::{LinKv, Request, Response};
use splitbrain_core::{Context, ErrorCode, Node, NodeId, RequestId, Shapes, Time, Wal, ms};

/// The length of a lease.
const LEASE_DURATION: Duration = ms(150);
/// How long to wait for a response before retrying a request.
const RETRY_INTERVAL: Duration = ms(50);
/// The node that runs the lock service.
const LOCK_SERVICE: NodeId = NodeId(0);

/// The contents of the store.
type Values = BTreeMap<u64, u64>;

/// A node that writes on behalf of its clients. Node n1 also runs the lock service, and n2 the
/// store.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct LockedStore {
    /// The current lease, if this node is the lock service.
    lent: Option<Lent>,
    /// Client updates that are waiting for the lock.
    queue: Vec<(RequestId, Request)>,
    /// The state of this node's read-modify-write cycle.
    work: Work,
    /// Client reads that are waiting for the store's response.
    reads: BTreeMap<RequestId, u64>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
struct Lent {
    to: NodeId,
    /// When the holder made its request, according to its own clock. This doubles as a request ID.
    asked: Time,
    token: u64,
    /// When the lease expires, according to the lock service's clock.
    until: Time,
}

/// The steps of a read-modify-write cycle.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
enum Work {
    Idle,
    /// Waiting for the lock.
    Locking {
        asked: Time,
    },
    /// Holding the lock and reading the store.
    Loading {
        token: u64,
        until: Time,
    },
    /// Writing the new values back. The responses are sent once that succeeds.
    Saving {
        token: u64,
        values: Values,
        answers: Vec<(RequestId, Answer)>,
    },
}

/// A message between nodes.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
#[serde(tag = "type", rename_all = "snake_case")]
pub enum Message {
    /// Requests the lock from the lock service.
    Acquire {
        /// The time of the first attempt, by the sender's clock.
        asked: Time,
    },
    /// Grants a lease, which the holder measures from the time of its request.
    Granted {
        /// The lease's fencing token.
        token: u64,
        /// The time of the request.
        asked: Time,
    },
    /// Releases the lock.
    Release {
        /// The lease's fencing token.
        token: u64,
    },
    /// Requests the full contents of the store.
    Load {
        /// The lease's fencing token.
        token: u64,
    },
    /// The response to `Load`.
    Loaded {
        /// The lease's fencing token.
        token: u64,
        /// All values.
        #[serde(with = "pairs")]
        values: Values,
    },
    /// Replaces the contents of the store.
    Save {
        /// The lease's fencing token.
        token: u64,
        /// All new values.
        #[serde(with = "pairs")]
        values: Values,
    },
    /// Acknowledges a `Save` once it has been persisted.
    Saved {
        /// The lease's fencing token.
        token: u64,
    },
    /// Rejects a request because the store has seen a higher token.
    Refused {
        /// The lease's fencing token.
        token: u64,
    },
    /// Reads a single key without taking the lock.
    Read {
        /// The client's request.
        id: RequestId,
        /// The key.
        key: u64,
    },
    /// The response to `Read`.
    Value {
        /// The client's request.
        id: RequestId,
        /// The value, if there is one.
        value: Option<u64>,
    },
}

/// The timers that a node can set.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum Timer {
    /// Retry every outstanding request.
    Retry,
}

/// The persistent state. The lock service keeps the last token that it issued, and the store keeps
/// its contents and the highest token that it has seen.
#[derive(Clone, Debug, PartialEq, Eq, Hash, Default, Serialize, Deserialize)]
pub struct Kept {
    token: u64,
    values: Values,
}

impl Node for LockedStore {
    type Api = LinKv;
    type Message = Message;
    type Timer = Timer;
    type Disk = Wal<Kept, ()>;

    fn start(cx: &mut Context<Self>) -> Self {
        cx.set_timer(Timer::Retry, RETRY_INTERVAL);
        Self { lent: None, queue: Vec::new(), work: Work::Idle, reads: BTreeMap::new() }
    }

    fn on_request(&mut self, cx: &mut Context<Self>, id: RequestId, request: Request) {
        if let Request::Read { key } = request {
            self.reads.insert(id, key);
            cx.send(store(cx), Message::Read { id, key });
            return;
        }
        self.queue.push((id, request));
        self.lock(cx);
    }

    fn on_message(&mut self, cx: &mut Context<Self>, from: NodeId, message: Message) {
        match message {
            Message::Acquire { asked } => self.on_acquire(cx, from, asked),
            Message::Release { token } => {
                self.lent = self.lent.filter(|lent| lent.token != token);
            }
            Message::Load { token } => Self::load(cx, from, token),
            Message::Save { token, values } => Self::save(cx, from, token, values),
            Message::Read { id, key } => {
                let value = cx.disk.get().values.get(&key).copied();
                cx.send(from, Message::Value { id, value });
            }
            Message::Granted { token, asked } => self.on_granted(cx, token, asked),
            Message::Loaded { token, values } => self.on_loaded(cx, token, values),
            Message::Saved { token } => self.on_saved(cx, token),
            Message::Refused { token } => self.on_refused(cx, token),
            Message::Value { id, value } => {
                if self.reads.remove(&id).is_some() {
                    let answer = value.ok_or(ErrorCode::KEY_DOES_NOT_EXIST);
                    reply(cx, id, answer.map(|value| Response::ReadOk { value }));
                }
            }
        }
    }

    fn on_timer(&mut self, cx: &mut Context<Self>, Timer::Retry: Timer) {
        for (id, key) in &self.reads {
            cx.send(store(cx), Message::Read { id: *id, key: *key });
        }
        let now = cx.now();
        if matches!(self.work, Work::Locking { asked } if now.since(asked) > LEASE_DURATION / 2) {
            self.work = Work::Idle; // a grant that is still in flight would arrive too late
            self.lock(cx);
        } else {
            self.send_request(cx);
        }
        cx.set_timer(Timer::Retry, RETRY_INTERVAL);
    }

    fn show_shapes(&self, disk: &Self::Disk, shapes: &mut Shapes) {
        let Kept { token, values } = disk.get();
        if *token > 0 {
            shapes.value("largest token", token);
        }
        if let Work::Loading { token, .. } | Work::Saving { token, .. } = self.work {
            shapes.value("holds token", token);
        }
        if !values.is_empty() {
            let pair = |(key, value): (&u64, &u64)| format!("{}={value}", key_name(*key));
            shapes.value("store", values.iter().map(pair).collect::<Vec<_>>().join(" "));
        }
    }
}

/// The node that runs the lock service.
impl LockedStore {
    fn on_acquire(&mut self, cx: &mut Context<Self>, to: NodeId, asked: Time) {
        let now = cx.now();
        if let Some(lent) = self.lent
            && now < lent.until
            && (lent.to != to || lent.asked >= asked)
        {
            if (lent.to, lent.asked) == (to, asked) {
                cx.send(to, Message::Granted { token: lent.token, asked }); // a retry
            }
            return; // rule 1
        }
        let token = cx.disk.get().token + 1;
        cx.disk.set(Kept { token, ..cx.disk.get().clone() });
        cx.sync(); // rule 1
        self.lent = Some(Lent { to, asked, token, until: now + LEASE_DURATION });
        cx.send(to, Message::Granted { token, asked });
    }
}

/// The store.
impl LockedStore {
    fn load(cx: &mut Context<Self>, from: NodeId, token: u64) {
        let Kept { token: largest, values } = cx.disk.get().clone();
        if token < largest {
            cx.send(from, Message::Refused { token });
            return;
        }
        if token > largest {
            cx.disk.set(Kept { token, values: values.clone() });
            cx.sync(); // rule 3
        }
        cx.send(from, Message::Loaded { token, values });
    }

    fn save(cx: &mut Context<Self>, from: NodeId, token: u64, values: Values) {
        let largest = cx.disk.get().token;
        let must_reject = token < largest;
        if must_reject {
            cx.sometimes("a late write is refused");
            cx.send(from, Message::Refused { token }); // rule 3
            return;
        }
        cx.disk.set(Kept { token, values });
        cx.sync();
        cx.send(from, Message::Saved { token });
    }
}

/// The writer.
impl LockedStore {
    /// Requests the lock if the writer is idle and has updates queued.
    fn lock(&mut self, cx: &mut Context<Self>) {
        if self.work == Work::Idle && !self.queue.is_empty() {
            self.work = Work::Locking { asked: cx.now() };
            self.send_request(cx);
        }
    }

    /// Sends or resends the request for the current step.
    #[track_caller]
    fn send_request(&self, cx: &mut Context<Self>) {
        match &self.work {
            Work::Idle => {}
            Work::Locking { asked } => cx.send(LOCK_SERVICE, Message::Acquire { asked: *asked }),
            Work::Loading { token, .. } => cx.send(store(cx), Message::Load { token: *token }),
            Work::Saving { token, values, .. } => {
                cx.send(store(cx), Message::Save { token: *token, values: values.clone() });
            }
        }
    }

    fn on_granted(&mut self, cx: &mut Context<Self>, token: u64, asked: Time) {
        let until = asked + LEASE_DURATION; // rule 2
        match self.work {
            Work::Locking { asked: mine } if mine == asked && cx.now() < until => {
                self.work = Work::Loading { token, until };
                self.send_request(cx);
            }
            Work::Loading { token: mine, .. } | Work::Saving { token: mine, .. }
                if mine == token => {}
            _ => cx.send(LOCK_SERVICE, Message::Release { token }), // the grant arrived too late
        }
    }

    /// Applies all waiting changes to a copy of the data.
    fn on_loaded(&mut self, cx: &mut Context<Self>, loaded: u64, mut values: Values) {
        match self.work {
            Work::Loading { token, until } if token == loaded => {
                if cx.now() >= until {
                    self.unlock(cx, token); // rule 2
                    return;
                }
            }
            _ => return,
        }
        let waiting = std::mem::take(&mut self.queue).into_iter();
        let answers = waiting.map(|(id, request)| (id, carry_out(&mut values, &request))).collect();
        self.work = Work::Saving { token: loaded, values, answers };
        self.send_request(cx);
    }

    fn on_saved(&mut self, cx: &mut Context<Self>, saved: u64) {
        let Work::Saving { token, answers, .. } = &mut self.work else { return };
        if *token == saved {
            for (id, answer) in std::mem::take(answers) {
                reply(cx, id, answer);
            }
            self.unlock(cx, saved);
        }
    }

    fn on_refused(&mut self, cx: &mut Context<Self>, refused: u64) {
        match &mut self.work {
            Work::Loading { token, .. } if *token == refused => self.unlock(cx, refused),
            Work::Saving { token, answers, .. } if *token == refused => {
                for (id, _) in std::mem::take(answers) {
                    cx.reply_error(id, ErrorCode::TIMEOUT, "the lock was lost"); // rule 4
                }
                self.unlock(cx, refused);
            }
            _ => {}
        }
    }

    /// Releases the lock, and requests it again if more updates are queued.
    #[track_caller]
    fn unlock(&mut self, cx: &mut Context<Self>, token: u64) {
        cx.send(LOCK_SERVICE, Message::Release { token });
        self.work = Work::Idle;
        self.lock(cx);
    }
}

/// The node with the store: n2, if it exists.
fn store(cx: &Context<LockedStore>) -> NodeId {
    NodeId(u16::from(cx.node_count() > 1))
}

#[track_caller]
fn reply(cx: &mut Context<LockedStore>, id: RequestId, answer: Answer) {
    match answer {
        Ok(response) => cx.reply(id, response),
        Err(code) => cx.reply_error(id, code, code.to_string()),
    }
}
