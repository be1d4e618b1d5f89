//! Causal broadcast: a reply is never delivered before the message that it replies to.
//!
//! Suppose that one node posts a question and a second node replies. A third node may receive the
//! reply first. FIFO links do not help, because the two messages travel over different links.
//!
//! To prevent this, each message carries a vector clock that counts the messages its sender had
//! delivered from each node. The receiver holds the message back until it has caught up with that
//! clock (Birman et al. 1991), [cachin2011 §3.9.4].
//!
//! # Rules
//!
//! 1. A message's vector clock counts everything that its sender had delivered, including the
//!    sender's own earlier broadcasts.
//! 2. A node delivers a message only after it has delivered all of those. As a result, each
//!    sender's messages are delivered in order and exactly once.
//! 3. The vector clock advances when a message is delivered, not when it arrives.
//!
//! # Cost and limitations
//!
//! Each broadcast sends n - 1 `Post` messages with n counters each. A message is delayed only if it
//! overtakes one of its dependencies, in which case it is buffered until they arrive. Everything
//! that the sender had delivered counts as a dependency, even if it was unrelated.
//!
//! Concurrent messages may be delivered in any order. `total_order.rs` orders those too.

use std::collections::BTreeSet;

use serde::{Deserialize, Serialize};
use splitbrain_algorithms::perfect::{Perfect, Process, Turn};
use splitbrain_algorithms::time::vector::VectorClock;
use splitbrain_core::workload::broadcast::{Broadcast, Request, Response};
use splitbrain_core::{NodeId, RequestId, Shapes};

/// The process, wrapped so that it can run as a node.
pub type CausalBroadcast = Perfect<Causal>;

/// A process that broadcasts messages and delivers them in causal order.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct Causal {
    /// How many messages have been delivered from each process.
    seen: VectorClock,
    /// The delivered messages, in order.
    delivered: Vec<u64>,
    /// Messages that are held back until their dependencies have been delivered.
    early: BTreeSet<(NodeId, Post)>,
}

/// A broadcast message and its causal dependencies.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub struct Post {
    /// The payload.
    pub message: u64,
    /// The sender's vector clock, as `(process, messages delivered)` pairs.
    pub seen: Vec<(NodeId, u64)>,
    /// The last message that the sender delivered. Only the ordering assertion uses this.
    pub answers: Option<u64>,
}

impl Process for Causal {
    type Api = Broadcast;
    type Message = Post;

    fn new(_: NodeId, _: usize) -> Self {
        Self { seen: VectorClock::default(), delivered: Vec::new(), early: BTreeSet::new() }
    }

    fn on_request(&mut self, turn: &mut Turn<'_, Self>, id: RequestId, request: Request) {
        match request {
            Request::Topology { .. } => turn.reply(id, Response::TopologyOk),
            Request::Broadcast { message } => {
                let answers = self.delivered.last().copied();
                let post = Post { message, seen: self.seen.iter().collect(), answers }; // rule 1
                turn.broadcast(post.clone());
                self.deliver(turn, turn.id(), &post);
                turn.reply(id, Response::BroadcastOk);
            }
            Request::Read => {
                turn.reply(id, Response::ReadOk { messages: self.delivered.clone() });
            }
        }
    }

    fn on_message(&mut self, turn: &mut Turn<'_, Self>, from: NodeId, post: Post) {
        self.early.insert((from, post));
        while let Some((from, post)) = self.pop_ready() {
            self.deliver(turn, from, &post);
        }
    }

    fn show_shapes(&self, shapes: &mut Shapes) {
        shapes.value("delivered", format_args!("{:?}", self.delivered));
        shapes.value("held back", self.early.len());
    }
}

impl Causal {
    /// Removes and returns a buffered message whose dependencies have all been delivered.
    fn pop_ready(&mut self) -> Option<(NodeId, Post)> {
        let next = self.early.iter().find(|(from, post)| self.is_ready(*from, post)).cloned()?;
        self.early.take(&next)
    }

    /// Whether `post` is the sender's next message and all its dependencies have been delivered.
    fn is_ready(&self, from: NodeId, post: &Post) -> bool {
        let past: VectorClock = post.seen.iter().copied().collect();
        self.seen.knows(&past) && self.seen.get(from) == past.get(from) // rule 2
    }

    fn deliver(&mut self, turn: &mut Turn<'_, Self>, from: NodeId, post: &Post) {
        let known = post.answers.is_none_or(|answered| self.delivered.contains(&answered));
        turn.always(known, "a message is delivered after the message that it answers");
        turn.always(!self.delivered.contains(&post.message), "each message is delivered once");
        self.seen.tick(from); // rule 3
        self.delivered.push(post.message);
    }
}
