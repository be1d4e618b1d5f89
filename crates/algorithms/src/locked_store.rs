//! A store behind a lock: read, change and write back, without interference.
//!
//! PROBLEM     A store can only be read as a whole and written as a whole. To change a value, a
//!             node reads everything, changes its copy, and writes that back. If two nodes do it at
//!             the same time, one of them undoes the other's change.
//! IDEA        Take a lock first. It is a lease, because its holder may die. But then it is not
//!             safe: if the holder is paused, its clock is slow, or its message is late, it may
//!             write after the next holder has read. So the lease has a number, the *fencing
//!             token*. The store remembers the largest token that it has seen, in reads too, and
//!             refuses every request with a smaller one (Kleppmann 2016).
//! RULES       1. One node at a time has the lock. It is granted again after a release or a timeout
//!                [gray1989 §2], each time with a larger token, which is on disk first.
//!             2. The holder counts the lease from its request. After the lease it begins no new
//!                write. That only avoids useless work; rule 3 makes the lock safe.
//!             3. The store refuses a token smaller than the largest it has seen. The largest is
//!                on its disk before the holder gets the data.
//!             4. The sender of a refused write does not know whether it has taken effect: an
//!                earlier copy may have arrived. So it must not report a definite failure.
//! MESSAGES    Acquire { asked }         to n1: may I have the lock?
//!             Granted { token, asked }  back, if the lock is free
//!             Release { token }         to n1: I am done
//!             Load    { token }         to the store, n2
//!             Loaded  { token, values } back
//!             Save    { token, values } to the store
//!             Saved   { token }         back
//!             Refused { token }         back, if the store has seen a larger token
//!             Read    { id, key }       to the store: a read needs no lock
//!             Value   { id, value }     back
//! COST        Seven messages for all changes that wait at one node, and the wait for the lock.
//! CAVEATS     The lock service and the store are one node each, as safe and as available as these
//!             two nodes and their disks. A store with compare-and-set needs no lock at all.
//! READ NEXT   lease.rs, a minimal version that the explorer checks completely

use std::collections::BTreeMap;
use std::time::Duration;

use serde::{Deserialize, Serialize};
use splitbrain_algorithms::time::dotted::pairs;
use splitbrain_algorithms::views::replica::{Answer, carry_out};
use splitbrain_core::workload::key_name;
use splitbrain_core::workload::lin_kv::{LinKv, Request, Response};
use splitbrain_core::{Context, ErrorCode, Node, NodeId, RequestId, Shapes, Time, Wal, ms};

/// The length of a lease.
const LEASE: Duration = ms(150);
/// The time to wait for an answer before a request is repeated.
const RETRY: Duration = ms(50);
/// The lock service.
const LOCK: NodeId = NodeId(0);

/// The content of the store.
type Values = BTreeMap<u64, u64>;

/// The lock service on n1, the store on n2, and on every node a writer for its clients.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct LockedStore {
    /// On the lock service: the current lease.
    lent: Option<Lent>,
    /// The clients' changes that wait for the lock.
    queue: Vec<(RequestId, Request)>,
    /// The progress of this node's changes.
    work: Work,
    /// The clients' reads that wait for the store.
    reads: BTreeMap<RequestId, u64>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
struct Lent {
    to: NodeId,
    /// The time of the holder's request, by its own clock. It identifies the request.
    asked: Time,
    token: u64,
    /// The end of the lease, by the lock service's clock.
    until: Time,
}

/// The progress of a writer.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
enum Work {
    Idle,
    /// It has asked for the lock.
    Locking {
        asked: Time,
    },
    /// It has the lock, and reads the store.
    Loading {
        token: u64,
        until: Time,
    },
    /// It writes back. Then it sends these answers.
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
    /// May I have the lock?
    Acquire {
        /// The time of the first attempt, by the sender's clock.
        asked: Time,
    },
    /// Yes, for a fixed time from your request on.
    Granted {
        /// The number of the lease.
        token: u64,
        /// The time of the request.
        asked: Time,
    },
    /// I do not need the lock any more.
    Release {
        /// The number of the lease.
        token: u64,
    },
    /// What is in the store?
    Load {
        /// The number of the lease.
        token: u64,
    },
    /// This is in the store.
    Loaded {
        /// The number of the lease.
        token: u64,
        /// All values.
        #[serde(with = "pairs")]
        values: Values,
    },
    /// Replace the content of the store.
    Save {
        /// The number of the lease.
        token: u64,
        /// All new values.
        #[serde(with = "pairs")]
        values: Values,
    },
    /// It is written.
    Saved {
        /// The number of the lease.
        token: u64,
    },
    /// Another node has had the lock in the meantime.
    Refused {
        /// The number of the lease.
        token: u64,
    },
    /// What is the value of this key? For a client that only reads.
    Read {
        /// The client's request.
        id: RequestId,
        /// The key.
        key: u64,
    },
    /// The value of the key.
    Value {
        /// The client's request.
        id: RequestId,
        /// The value, if there is one.
        value: Option<u64>,
    },
}

/// The timers of a node.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum Timer {
    /// Repeat all requests that are not answered.
    Retry,
}

/// The data that must not be forgotten: the last token of the lock service, or the largest token
/// that the store has seen, with the store's content.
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
        cx.set_timer(Timer::Retry, RETRY);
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
            Message::Acquire { asked } => self.lend(cx, from, asked),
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
        if matches!(self.work, Work::Locking { asked } if now.since(asked) > LEASE / 2) {
            self.work = Work::Idle; // a grant that is still on its way would be too late
            self.lock(cx);
        } else {
            self.go_on(cx);
        }
        cx.set_timer(Timer::Retry, RETRY);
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

/// The lock service.
impl LockedStore {
    fn lend(&mut self, cx: &mut Context<Self>, to: NodeId, asked: Time) {
        let now = cx.now();
        if let Some(lent) = self.lent
            && now < lent.until
            && (lent.to != to || lent.asked >= asked)
        {
            if (lent.to, lent.asked) == (to, asked) {
                cx.send(to, Message::Granted { token: lent.token, asked }); // a repeated request
            }
            return; // rule 1
        }
        let token = cx.disk.get().token + 1;
        cx.disk.set(Kept { token, ..cx.disk.get().clone() });
        cx.sync(); // rule 1
        self.lent = Some(Lent { to, asked, token, until: now + LEASE });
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
        if token < cx.disk.get().token {
            cx.sometimes("a late write is refused");
            cx.send(from, Message::Refused { token }); // rule 3
            return;
        }
        cx.disk.set(Kept { token, values });
        cx.sync();
        cx.send(from, Message::Saved { token });
    }
}

/// A writer.
impl LockedStore {
    /// Asks for the lock, if any changes wait.
    fn lock(&mut self, cx: &mut Context<Self>) {
        if self.work == Work::Idle && !self.queue.is_empty() {
            self.work = Work::Locking { asked: cx.now() };
            self.go_on(cx);
        }
    }

    /// Sends the request of the current step, for the first time or again.
    #[track_caller]
    fn go_on(&self, cx: &mut Context<Self>) {
        match &self.work {
            Work::Idle => {}
            Work::Locking { asked } => cx.send(LOCK, Message::Acquire { asked: *asked }),
            Work::Loading { token, .. } => cx.send(store(cx), Message::Load { token: *token }),
            Work::Saving { token, values, .. } => {
                cx.send(store(cx), Message::Save { token: *token, values: values.clone() });
            }
        }
    }

    fn on_granted(&mut self, cx: &mut Context<Self>, token: u64, asked: Time) {
        let until = asked + LEASE; // rule 2
        match self.work {
            Work::Locking { asked: mine } if mine == asked && cx.now() < until => {
                self.work = Work::Loading { token, until };
                self.go_on(cx);
            }
            Work::Loading { token: mine, .. } | Work::Saving { token: mine, .. }
                if mine == token => {}
            _ => cx.send(LOCK, Message::Release { token }), // it came too late
        }
    }

    /// Applies all waiting changes to a copy of the data.
    fn on_loaded(&mut self, cx: &mut Context<Self>, loaded: u64, mut values: Values) {
        match self.work {
            Work::Loading { token, until } if token == loaded => {
                if cx.now() >= until {
                    self.give_back(cx, token); // rule 2
                    return;
                }
            }
            _ => return,
        }
        let waiting = std::mem::take(&mut self.queue).into_iter();
        let answers = waiting.map(|(id, request)| (id, carry_out(&mut values, &request))).collect();
        self.work = Work::Saving { token: loaded, values, answers };
        self.go_on(cx);
    }

    fn on_saved(&mut self, cx: &mut Context<Self>, saved: u64) {
        let Work::Saving { token, answers, .. } = &mut self.work else { return };
        if *token == saved {
            for (id, answer) in std::mem::take(answers) {
                reply(cx, id, answer);
            }
            self.give_back(cx, saved);
        }
    }

    fn on_refused(&mut self, cx: &mut Context<Self>, refused: u64) {
        match &mut self.work {
            Work::Loading { token, .. } if *token == refused => self.give_back(cx, refused),
            Work::Saving { token, answers, .. } if *token == refused => {
                for (id, _) in std::mem::take(answers) {
                    cx.reply_error(id, ErrorCode::TIMEOUT, "the lock was lost"); // rule 4
                }
                self.give_back(cx, refused);
            }
            _ => {}
        }
    }

    /// Releases the lock, and asks for it again if more changes wait.
    #[track_caller]
    fn give_back(&mut self, cx: &mut Context<Self>, token: u64) {
        cx.send(LOCK, Message::Release { token });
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
