//! Uniform reliable broadcast: if any node delivers a value, every surviving node does too.
//!
//! Suppose that a node receives a value, returns it to a client, and then fails permanently. The
//! client has acted on a value that no other node will ever see. Reliable broadcast allows this,
//! because it only makes promises about nodes that stay up.
//!
//! Here, a node *delivers* a value (makes it visible to reads) only once a majority has stored it.
//! If any minority then fails, a surviving node still has the value and relays it
//! [cachin2011 §3.4]. Each sender numbers its values, and every node stores them in that order. One
//! counter per sender is therefore enough to describe what a node has, and delivery is FIFO
//! [cachin2011 §3.9].
//!
//! # Rules
//!
//! 1. A node persists a value before acknowledging it [cachin2011 §3.7].
//! 2. A value is delivered once a majority has acknowledged it and its sender's earlier values have
//!    been delivered.
//! 3. A node relays each value to every node that has not acknowledged it, regardless of where the
//!    value originated.
//! 4. Sequence numbers have no gaps. A value that arrives out of order is dropped, and will be
//!    retransmitted.
//! 5. The client gets a response once its value has been delivered.
//!
//! # Cost and limitations
//!
//! Each broadcast takes n(n - 1) messages, because every node acknowledges the value to every other
//! node. Delivery takes two message delays.
//!
//! No new values are delivered without a majority, and a restarted node must first relearn which
//! values a majority has. Values from different senders are not ordered (see `total_order.rs`).
//!
//! Next, read `causal.rs`.

use std::collections::BTreeMap;
use std::time::Duration;

use serde::{Deserialize, Serialize};
use splitbrain_algorithms::time::vector::VectorClock;
use splitbrain_core::workload::broadcast::{Broadcast, Request, Response};
use splitbrain_core::{Context, Node, NodeId, RequestId, Shapes, Wal, ms};

/// How often unacknowledged values are retransmitted.
const RETRY_INTERVAL: Duration = ms(300);

/// A node that stores values and delivers them once a majority has them.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct UniformBroadcast {
    /// The persisted values, keyed by sender and sequence number.
    kept: BTreeMap<(NodeId, u64), u64>,
    /// For each node, including this one, how many values it has acknowledged from each sender.
    have: BTreeMap<NodeId, VectorClock>,
    /// How many values have been delivered from each sender.
    shown: VectorClock,
    /// The delivered values, in order.
    messages: Vec<u64>,
    /// Client requests that are waiting for delivery, keyed by sequence number.
    waiting: BTreeMap<u64, RequestId>,
}

/// A value with its sender and sequence number.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub struct Post {
    /// The node whose client broadcast it.
    pub sender: NodeId,
    /// The sender's sequence number for the value, starting at 1.
    pub number: u64,
    /// The value.
    pub message: u64,
}

/// A message between nodes.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
#[serde(tag = "type", rename_all = "snake_case")]
pub enum Message {
    /// Asks the receiver to store these values.
    Tell {
        /// Values that the receiver may be missing, in sequence order for each sender.
        posts: Vec<Post>,
    },
    /// Acknowledges every value that the sending node has persisted.
    Have {
        /// How many values it has from each sender, as `(sender, count)` pairs.
        counts: Vec<(NodeId, u64)>,
    },
}

/// The timers that a node can set.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum Timer {
    /// Retransmit values to the nodes that have not acknowledged them.
    Retry,
}

impl Node for UniformBroadcast {
    type Api = Broadcast;
    type Message = Message;
    type Timer = Timer;
    /// Every stored value, in order of arrival.
    type Disk = Wal<(), Post>;

    fn start(cx: &mut Context<Self>) -> Self {
        let mut node = Self {
            kept: BTreeMap::new(),
            have: BTreeMap::new(),
            shown: VectorClock::default(),
            messages: Vec::new(),
            waiting: BTreeMap::new(),
        };
        for post in cx.disk.log() {
            node.insert(cx.id(), *post);
        }
        node.deliver(cx); // a cluster of one is a majority
        cx.set_timer(Timer::Retry, RETRY_INTERVAL);
        node
    }

    fn on_request(&mut self, cx: &mut Context<Self>, id: RequestId, request: Request) {
        match request {
            Request::Topology { .. } => cx.reply(id, Response::TopologyOk),
            Request::Read => cx.reply(id, Response::ReadOk { messages: self.messages.clone() }),
            Request::Broadcast { message } => {
                let (sender, number) = (cx.id(), self.acked(cx.id(), cx.id()) + 1);
                let post = Post { sender, number, message };
                self.waiting.insert(number, id); // rule 5
                self.persist(cx, &[post]);
                cx.broadcast(Message::Tell { posts: vec![post] });
            }
        }
    }

    fn on_message(&mut self, cx: &mut Context<Self>, from: NodeId, message: Message) {
        match message {
            Message::Tell { posts } => {
                let theirs = posts.iter().map(|post| (post.sender, post.number)).collect();
                self.have.entry(from).or_default().join(&theirs); // the sender of a value has it
                let any_new = self.persist(cx, &posts);
                let counts = self.have.entry(cx.id()).or_default().iter().collect();
                let have = Message::Have { counts };
                if any_new { cx.broadcast(have) } else { cx.send(from, have) }
            }
            Message::Have { counts } => {
                self.have.entry(from).or_default().join(&counts.into_iter().collect());
                self.deliver(cx);
            }
        }
    }

    fn on_timer(&mut self, cx: &mut Context<Self>, Timer::Retry: Timer) {
        for peer in cx.peers() {
            let is_missing = |((sender, number), _): &(&(NodeId, u64), &u64)| {
                *number > self.acked(peer, *sender)
            };
            let missing = self.kept.iter().filter(is_missing); // rule 3
            let post = |(&(sender, number), &message)| Post { sender, number, message };
            let posts: Vec<Post> = missing.map(post).collect();
            if !posts.is_empty() {
                cx.sometimes("a value is retransmitted");
                cx.send(peer, Message::Tell { posts });
            }
        }
        cx.set_timer(Timer::Retry, RETRY_INTERVAL);
    }

    fn show_shapes(&self, _: &Self::Disk, shapes: &mut Shapes) {
        shapes.value("stored", self.kept.len());
        shapes.value("delivered", format_args!("{:?}", self.messages));
    }
}

impl UniformBroadcast {
    /// Returns how many of `sender`'s values `node` has acknowledged.
    fn acked(&self, node: NodeId, sender: NodeId) -> u64 {
        self.have.get(&node).map_or(0, |counts| counts.get(sender))
    }

    /// Persists any new values so that they can be acknowledged, and returns whether there were
    /// any.
    fn persist(&mut self, cx: &mut Context<Self>, posts: &[Post]) -> bool {
        let before = self.kept.len();
        for post in posts {
            if post.number == self.acked(cx.id(), post.sender) + 1 {
                cx.disk.append(*post); // rule 4
                self.insert(cx.id(), *post);
            }
        }
        cx.sync(); // rule 1
        self.deliver(cx);
        self.kept.len() > before
    }

    fn insert(&mut self, me: NodeId, post: Post) {
        self.kept.insert((post.sender, post.number), post.message);
        self.have.entry(me).or_default().tick(post.sender);
    }

    /// Delivers every value that has reached a majority.
    fn deliver(&mut self, cx: &mut Context<Self>) {
        while let Some((sender, number, message)) = self.next_deliverable(cx) {
            let majority = self.ack_count(cx, sender, number) >= cx.majority();
            cx.always(majority, "a node shows only values that a majority has");
            let in_order = self.shown.tick(sender) == number;
            cx.always(in_order, "the values of a sender are shown in order");
            self.messages.push(message);
            if sender == cx.id()
                && let Some(id) = self.waiting.remove(&number)
            {
                cx.reply(id, Response::BroadcastOk); // rule 5
            }
        }
    }

    /// Finds a value that has reached a majority and is next in its sender's sequence.
    fn next_deliverable(&self, cx: &Context<Self>) -> Option<(NodeId, u64, u64)> {
        cx.peers().chain([cx.id()]).find_map(|sender| {
            let number = self.shown.get(sender) + 1;
            let message = *self.kept.get(&(sender, number))?;
            let majority = self.ack_count(cx, sender, number) >= cx.majority();
            majority.then_some((sender, number, message)) // rule 2
        })
    }

    /// Counts the nodes that have acknowledged this value.
    fn ack_count(&self, cx: &Context<Self>, sender: NodeId, number: u64) -> usize {
        cx.peers().chain([cx.id()]).filter(|node| self.acked(*node, sender) >= number).count()
    }
}
