//! Lamport's mutual exclusion: a request queue with a copy on every node and no coordinator.
//!
//! PROBLEM     Only one node at a time may use a resource, and in the order of the requests. A
//!             coordinator would have to know that order, but the requests may reach it in a
//!             different one.
//! IDEA        Every node keeps the whole queue of requests, in the order of Lamport's stamps. A
//!             node whose request is first in its own queue must still make sure that no earlier
//!             request is on its way. It is sure once every other node has sent something later,
//!             because links keep their order [lamport1978 p. 561].
//! RULES       1. A node sends its request, with a stamp, to all nodes ([lamport1978 rule 1]).
//!             2. The receiver puts the request into its queue and acknowledges it with a later
//!                time ([lamport1978 rule 2]).
//!             3. A node that is done removes its request from its queue and sends a release to all
//!                nodes ([lamport1978 rule 3]).
//!             4. The receiver of a release removes that request as well ([lamport1978 rule 4]).
//!             5. A node enters when its request is the first in its queue, and it has received
//!                something with a later stamp from every other node ([lamport1978 rule 5]).
//!             6. The protected resource is a table with a copy on every node. A release contains
//!                its sender's writes, so the next node to enter has received them all.
//!             7. Writes may arrive out of order: a release may overtake the release of a node that
//!                entered earlier. So each value has the stamp of the request under which it was
//!                written, and the value with the larger stamp stays.
//! MESSAGES    Request                     to all: I want to enter
//!             Acknowledge                 back: your request is in my queue
//!             Release { request, writes } to all: I am done, and these are my writes
//!             Each message carries the time at which it was sent.
//! COST        3(n - 1) messages for each entry, which serves all clients that wait at this node.
//! CAVEATS     Every node must answer before any node may enter, so one node that stays down stops
//!             all others. Real locks therefore do not work like this. The algorithm matters as a
//!             proof that any state machine can be replicated: all replicas get the same commands
//!             in the same order [schneider1990 §2]. raft.rs does that with a majority. The links
//!             must keep their order, and no message may be lost: perfect.rs provides both.
//! READ NEXT   vector.rs

use std::collections::{BTreeMap, BTreeSet};
use std::fmt;

use serde::{Deserialize, Serialize};
use splitbrain_algorithms::perfect::{Perfect, Process, Turn};
use splitbrain_core::workload::lin_kv::{LinKv, Request, Response};
use splitbrain_core::{ErrorCode, NodeId, RequestId, Shapes};

use super::lamport::{LamportClock, Stamp};

/// The rule that no two processes are in the critical section.
const ONE_AT_A_TIME: &str = "one process at a time: n{value} is in section {subject}";

/// The process as a node.
pub type LamportMutex = Perfect<MutualExclusion>;

/// A process that enters the critical section to serve its clients.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct MutualExclusion {
    me: NodeId,
    clock: LamportClock,
    /// The requests without a release, as far as this process knows.
    queue: BTreeSet<Stamp>,
    /// The stamp of the last message from each other process.
    heard: BTreeMap<NodeId, Stamp>,
    /// The stamp of this process's own request, and the clients that it will serve.
    own: Option<(Stamp, Vec<(RequestId, Request)>)>,
    /// The clients that arrived after this request was sent.
    waiting: Vec<(RequestId, Request)>,
    /// The number of entries so far, by any process.
    entries: u64,
    /// The protected table: each value with the stamp of the request under which it was written.
    table: BTreeMap<u64, (Stamp, u64)>,
}

/// A message between processes.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub struct Message {
    /// The time of sending, on the sender's clock.
    pub time: u64,
    /// The content.
    pub body: Body,
}

/// Shows a message as its content and its time.
impl fmt::Debug for Message {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{:?} at {}", self.body, self.time)
    }
}

/// The content of a message.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
#[serde(tag = "type", rename_all = "snake_case")]
pub enum Body {
    /// The sender wants to enter.
    Request,
    /// The request is in the sender's queue.
    Acknowledge,
    /// The sender has left.
    Release {
        /// The request with which the sender had entered.
        request: Stamp,
        /// The values that it wrote, by key.
        writes: BTreeMap<u64, u64>,
    },
}

impl Process for MutualExclusion {
    type Api = LinKv;
    type Message = Message;

    fn new(me: NodeId, count: usize) -> Self {
        let everyone = NodeId::all(u16::try_from(count).unwrap_or(u16::MAX));
        let nothing = |node| (node, Stamp { time: 0, node });
        Self {
            me,
            clock: LamportClock::default(),
            queue: BTreeSet::new(),
            heard: everyone.filter(|node| *node != me).map(nothing).collect(),
            own: None,
            waiting: Vec::new(),
            entries: 0,
            table: BTreeMap::new(),
        }
    }

    fn on_request(&mut self, turn: &mut Turn<'_, Self>, id: RequestId, request: Request) {
        self.waiting.push((id, request));
        self.ask(turn);
        self.enter(turn);
    }

    fn on_message(&mut self, turn: &mut Turn<'_, Self>, from: NodeId, message: Message) {
        let stamp = Stamp { time: message.time, node: from };
        self.clock.receive(message.time);
        self.heard.insert(from, stamp);
        match message.body {
            Body::Request => {
                self.queue.insert(stamp);
                let time = self.clock.tick();
                turn.send(from, Message { time, body: Body::Acknowledge }); // [lamport1978 rule 2]
            }
            Body::Acknowledge => {}
            Body::Release { request, writes } => {
                self.queue.remove(&request); // [lamport1978 rule 4]
                self.entries += 1;
                for (key, value) in writes {
                    self.write(request, key, value); // rule 6
                }
            }
        }
        self.enter(turn);
    }

    fn show_shapes(&self, shapes: &mut Shapes) {
        shapes.clock("Lamport", [self.clock.now()]);
        shapes.table("queue", self.queue.iter().map(|request| (request.node, request.time)));
    }
}

impl MutualExclusion {
    /// Requests to enter for all waiting clients, unless a request of this process is open.
    fn ask(&mut self, turn: &mut Turn<'_, Self>) {
        if self.own.is_none() && !self.waiting.is_empty() {
            let stamp = Stamp { time: self.clock.tick(), node: self.me };
            self.queue.insert(stamp);
            self.own = Some((stamp, std::mem::take(&mut self.waiting)));
            let time = stamp.time;
            turn.broadcast(Message { time, body: Body::Request }); // [lamport1978 rule 1]
        }
    }

    /// Whether this process has requested to enter, and may do so.
    fn may_enter(&self) -> bool {
        self.own.as_ref().is_some_and(|(own, _)| {
            let first = self.queue.first() == Some(own);
            first && self.heard.values().all(|heard| heard > own) // [lamport1978 rule 5]
        })
    }

    /// Enters if allowed, serves the clients, and leaves.
    fn enter(&mut self, turn: &mut Turn<'_, Self>) {
        while self.may_enter()
            && let Some((stamp, clients)) = self.own.take()
        {
            turn.agree(ONE_AT_A_TIME, self.entries, u64::from(self.me.0) + 1);
            self.entries += 1;
            let mut writes = BTreeMap::new();
            for (id, request) in clients {
                match self.serve(stamp, &request, &mut writes) {
                    Ok(response) => turn.reply(id, response),
                    Err((code, text)) => turn.reply_error(id, code, text),
                }
            }
            self.queue.remove(&stamp); // [lamport1978 rule 3]
            let time = self.clock.tick();
            turn.broadcast(Message { time, body: Body::Release { request: stamp, writes } });
            self.ask(turn);
        }
    }

    /// Executes a client's request, and adds its write to `writes`.
    fn serve(
        &mut self,
        stamp: Stamp,
        request: &Request,
        writes: &mut BTreeMap<u64, u64>,
    ) -> Result<Response, (ErrorCode, &'static str)> {
        let held = self.table.get(&request.key()).map(|(_, value)| *value);
        let nothing = (ErrorCode::KEY_DOES_NOT_EXIST, "no such key");
        let (value, response) = match *request {
            Request::Read { .. } => {
                return held.map(|value| Response::ReadOk { value }).ok_or(nothing);
            }
            Request::Write { value, .. } => (value, Response::WriteOk),
            Request::Cas { from, to, .. } => match held {
                Some(held) if held == from => (to, Response::CasOk),
                Some(_) => return Err((ErrorCode::PRECONDITION_FAILED, "another value")),
                None => return Err(nothing),
            },
        };
        self.write(stamp, request.key(), value);
        writes.insert(request.key(), value);
        Ok(response)
    }

    /// Writes a value, unless the current value has a later stamp.
    fn write(&mut self, stamp: Stamp, key: u64, value: u64) {
        if self.table.get(&key).is_none_or(|(held, _)| *held <= stamp) {
            self.table.insert(key, (stamp, value)); // rule 7
        }
    }
}
