//! Causal broadcast: no answer before its question.
//!
//! PROBLEM     One node asks, another answers, and a third one gets the answer first. Links that
//!             keep their order do not help, because the two messages used different links.
//! IDEA        Each message states, as a vector, how many messages of each node its sender had
//!             delivered. A receiver first delivers at least as many itself (Birman et al.
//!             1991), [cachin2011 §3.9.4].
//! RULES       1. A message carries the number of messages of each node that its sender had
//!                delivered, and the number that the sender itself had broadcast.
//!             2. A message is delivered when all of these have been delivered here. So the
//!                messages of one sender are delivered in order, and each once.
//!             3. The vector counts delivered messages, not arrived ones.
//! MESSAGES    Post { message, seen, answers }   to all
//! COST        n - 1 messages for each broadcast, with n numbers in each. A message waits only if
//!             it has overtaken another one.
//! CAVEATS     A message that arrives too early is stored until its causes have arrived. Concurrent
//!             messages come in any order: see total_order.rs. Everything that the sender had
//!             delivered counts as a cause, even if it had no influence.
//! READ NEXT   total_order.rs

use std::collections::BTreeSet;

use serde::{Deserialize, Serialize};
use splitbrain_algorithms::perfect::{Perfect, Process, Turn};
use splitbrain_algorithms::time::vector::VectorClock;
use splitbrain_core::workload::broadcast::{Broadcast, Request, Response};
use splitbrain_core::{NodeId, RequestId, Shapes};

/// The process as a node.
pub type CausalBroadcast = Perfect<Causal>;

/// A process that broadcasts messages, and delivers them in causal order.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct Causal {
    /// The number of messages of each process that were delivered.
    seen: VectorClock,
    /// The delivered messages, in order.
    delivered: Vec<u64>,
    /// The messages that wait for their causes.
    early: BTreeSet<(NodeId, Post)>,
}

/// A broadcast message on its way.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub struct Post {
    /// The content.
    pub message: u64,
    /// The number of messages of each process that its sender had delivered, as pairs.
    pub seen: Vec<(NodeId, u64)>,
    /// The message that its sender had delivered last. It is not needed, except to check the order.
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
        while let Some((from, post)) = self.next() {
            self.deliver(turn, from, &post);
        }
    }

    fn show_shapes(&self, shapes: &mut Shapes) {
        shapes.value("delivered", format_args!("{:?}", self.delivered));
        shapes.value("held back", self.early.len());
    }
}

impl Causal {
    /// Removes and returns a waiting message whose causes have all been delivered.
    fn next(&mut self) -> Option<(NodeId, Post)> {
        let next = self.early.iter().find(|(from, post)| self.is_due(*from, post)).cloned()?;
        self.early.take(&next)
    }

    /// Whether this node has delivered all that the sender had, and the sender's earlier posts.
    fn is_due(&self, from: NodeId, post: &Post) -> bool {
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
