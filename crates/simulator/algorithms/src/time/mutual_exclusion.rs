//! Lamport's mutual exclusion algorithm, which replicates a request queue without a coordinator.
//!
//! Nodes must use a shared resource one at a time, in the order that they requested it. A central
//! coordinator cannot guarantee that, because requests may reach it in a different order. Instead,
//! every node keeps the whole queue, sorted by Lamport timestamp. A node at the front of its own
//! queue must still rule out an earlier request that is in flight. Because links are FIFO, it can
//! do so once it has received a later timestamp from every other node [lamport1978 p. 561].
//!
//! Entering the critical section costs 3(n - 1) messages and serves a whole batch of waiting
//! clients.
//!
//! # Rules
//!
//! 1. A node broadcasts a timestamped request [lamport1978 rule 1].
//! 2. Each receiver queues the request and acknowledges it with a later timestamp
//!    [lamport1978 rule 2].
//! 3. When a node is done, it dequeues its request and broadcasts a release [lamport1978 rule 3].
//! 4. Each receiver of the release dequeues that request too [lamport1978 rule 4].
//! 5. A node enters once its request is at the front of its queue and it has received a later
//!    timestamp from every other node [lamport1978 rule 5].
//! 6. The shared resource is a replicated table. A release carries the sender's writes, so the next
//!    node has all of them before it enters.
//! 7. Releases from different nodes can arrive out of order. Each value is therefore tagged with
//!    the timestamp of the request that wrote it, and the higher timestamp wins.
//!
//! # Limitations
//!
//! Every node must respond before any node can enter, so one failed node blocks all the others.
//! This makes the algorithm impractical as a lock. It matters because it shows that any state
//! machine can be replicated by giving all replicas the same commands in the same order
//! [schneider1990 §2], which `raft.rs` does with only a majority. It also needs reliable FIFO
//! links, which `perfect.rs` provides.
//!
//! Read `vector.rs` next.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt;

use serde::{Deserialize, Serialize};
use splitbrain_algorithms::perfect::{Perfect, Process, Turn};
use splitbrain_core::workload::lin_kv::{LinKv, Request, Response};
use splitbrain_core::{ErrorCode, NodeId, RequestId, Shapes};

use super::lamport::{LamportClock, Stamp};

/// The invariant that at most one process is in the critical section.
const ONE_AT_A_TIME: &str = "one process at a time: n{value} is in section {subject}";

/// A node that runs the [`MutualExclusion`] process.
pub type LamportMutex = Perfect<MutualExclusion>;

/// A process that enters the critical section to serve its clients.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct MutualExclusion {
    me: NodeId,
    clock: LamportClock,
    /// The known requests that have not been released yet.
    queue: BTreeSet<Stamp>,
    /// The timestamp of the latest message from each peer.
    heard: BTreeMap<NodeId, Stamp>,
    /// The timestamp of this process's pending request, and the clients that it will serve.
    own: Option<(Stamp, Vec<(RequestId, Request)>)>,
    /// The clients that arrived after this request was sent.
    waiting: Vec<(RequestId, Request)>,
    /// The number of times that any process is known to have entered the critical section.
    entries: u64,
    /// The shared table. Each value is tagged with the timestamp of the request that wrote it.
    table: BTreeMap<u64, (Stamp, u64)>,
}

/// A message between processes.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub struct Message {
    /// The sender's Lamport timestamp.
    pub time: u64,
    /// The content.
    pub body: Body,
}

/// Formats a message as its body followed by its timestamp.
impl fmt::Debug for Message {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{:?} at {}", self.body, self.time)
    }
}

/// The content of a message.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
#[serde(tag = "type", rename_all = "snake_case")]
pub enum Body {
    /// Requests the lock.
    Request,
    /// Confirms that a request has been queued.
    Acknowledge,
    /// Releases the lock.
    Release {
        /// The request being released.
        request: Stamp,
        /// The writes made in the critical section.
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
        self.request_lock(turn);
        self.try_enter(turn);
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
        self.try_enter(turn);
    }

    fn show_shapes(&self, shapes: &mut Shapes) {
        shapes.clock("Lamport", [self.clock.now()]);
        shapes.table("queue", self.queue.iter().map(|request| (request.node, request.time)));
    }
}

impl MutualExclusion {
    /// Requests the lock for all waiting clients, unless a request is already pending.
    fn request_lock(&mut self, turn: &mut Turn<'_, Self>) {
        if self.own.is_none() && !self.waiting.is_empty() {
            let stamp = Stamp { time: self.clock.tick(), node: self.me };
            self.queue.insert(stamp);
            self.own = Some((stamp, std::mem::take(&mut self.waiting)));
            let time = stamp.time;
            turn.broadcast(Message { time, body: Body::Request }); // [lamport1978 rule 1]
        }
    }

    /// Returns whether this process's pending request has been granted.
    fn may_enter(&self) -> bool {
        self.own.as_ref().is_some_and(|(own, _)| {
            let first = self.queue.first() == Some(own);
            first && self.heard.values().all(|heard| heard > own) // [lamport1978 rule 5]
        })
    }

    /// Enters the critical section if allowed, serves the clients and releases the lock.
    fn try_enter(&mut self, turn: &mut Turn<'_, Self>) {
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
            self.request_lock(turn);
        }
    }

    /// Executes a client's request, and adds its write to `writes`.
    fn serve(
        &mut self,
        stamp: Stamp,
        request: &Request,
        writes: &mut BTreeMap<u64, u64>,
    ) -> Result<Response, (ErrorCode, &'static str)> {
        let current = self.table.get(&request.key()).map(|(_, value)| *value);
        let nothing = (ErrorCode::KEY_DOES_NOT_EXIST, "no such key");
        let (value, response) = match *request {
            Request::Read { .. } => {
                return current.map(|value| Response::ReadOk { value }).ok_or(nothing);
            }
            Request::Write { value, .. } => (value, Response::WriteOk),
            Request::Cas { from, to, .. } => match current {
                Some(current) if current == from => (to, Response::CasOk),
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
        if self.table.get(&key).is_none_or(|(current, _)| *current <= stamp) {
            self.table.insert(key, (stamp, value)); // rule 7
        }
    }
}
