//! Uniform reliable broadcast: once any node, even a lost one, has shown a value, all will.
//!
//! PROBLEM     A node receives a value, shows it to a client, and never comes back. The client has
//!             acted on the value, and no other node has ever received it. Reliable broadcast
//!             allows that: its promise covers only nodes that stay.
//! IDEA        A node does not show a value when it receives it, but when a majority has it. If any
//!             minority is lost then, a remaining node has the value and passes it on
//!             [cachin2011 §3.4]. Each sender numbers its values, and all nodes keep them in that
//!             order. So one number per sender describes everything that a node has, and a sender's
//!             first value is also shown first [cachin2011 §3.9].
//! RULES       1. A node has a value on disk before it claims to have it [cachin2011 §3.7].
//!             2. A value is shown when a majority claims to have it, and the earlier values of its
//!                sender are shown.
//!             3. A node sends each value that it has to all nodes that do not claim to have it,
//!                whoever the original sender was.
//!             4. A sender's numbers have no gaps: a value that arrives too early is not kept, and
//!                will be sent again.
//!             5. The client is answered when its value is shown.
//! MESSAGES    Tell { posts }   to nodes that may lack them: store these values
//!             Have { counts }  to all: I have this many values of each sender on disk
//! COST        n(n - 1) messages for each broadcast: every node tells every other that it has the
//!             value. So a value is shown after two message delays.
//! CAVEATS     Without a majority no new value is shown. A restarted node must first learn
//!             again which values a majority has. Values of different senders have no common order:
//!             see total_order.rs.
//! READ NEXT   causal.rs

use std::collections::BTreeMap;
use std::time::Duration;

use serde::{Deserialize, Serialize};
use splitbrain_algorithms::time::vector::VectorClock;
use splitbrain_core::workload::broadcast::{Broadcast, Request, Response};
use splitbrain_core::{Context, Node, NodeId, RequestId, Shapes, Wal, ms};

/// The time between two retransmissions to nodes that do not claim to have a value.
const RETRY: Duration = ms(300);

/// A node that stores all values it receives, and shows those that a majority has.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct UniformBroadcast {
    /// All received values, by sender and number. All of them are on disk.
    kept: BTreeMap<(NodeId, u64), u64>,
    /// The number of each sender's values that each node claims to have, this node included.
    have: BTreeMap<NodeId, VectorClock>,
    /// The number of each sender's values that are shown.
    shown: VectorClock,
    /// The values that are shown, in order.
    messages: Vec<u64>,
    /// The clients that wait until their values are shown, by the number of the value.
    waiting: BTreeMap<u64, RequestId>,
}

/// A value with its sender and number.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub struct Post {
    /// The node whose client broadcast it.
    pub sender: NodeId,
    /// Its number among the values of that node, from 1.
    pub number: u64,
    /// The value.
    pub message: u64,
}

/// A message between nodes.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
#[serde(tag = "type", rename_all = "snake_case")]
pub enum Message {
    /// Store these values.
    Tell {
        /// Values that the receiver may lack, in the order of each sender.
        posts: Vec<Post>,
    },
    /// I have these values on disk.
    Have {
        /// The number of values of each sender, as pairs.
        counts: Vec<(NodeId, u64)>,
    },
}

/// The timers of a node.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum Timer {
    /// Retransmit values to nodes that do not claim to have them.
    Retry,
}

impl Node for UniformBroadcast {
    type Api = Broadcast;
    type Message = Message;
    type Timer = Timer;
    /// All received values, in the order of their arrival.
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
            node.keep(cx.id(), *post);
        }
        node.deliver(cx); // a cluster of one is a majority
        cx.set_timer(Timer::Retry, RETRY);
        node
    }

    fn on_request(&mut self, cx: &mut Context<Self>, id: RequestId, request: Request) {
        match request {
            Request::Topology { .. } => cx.reply(id, Response::TopologyOk),
            Request::Read => cx.reply(id, Response::ReadOk { messages: self.messages.clone() }),
            Request::Broadcast { message } => {
                let (sender, number) = (cx.id(), self.has(cx.id(), cx.id()) + 1);
                let post = Post { sender, number, message };
                self.waiting.insert(number, id); // rule 5
                self.hear(cx, &[post]);
                cx.broadcast(Message::Tell { posts: vec![post] });
            }
        }
    }

    fn on_message(&mut self, cx: &mut Context<Self>, from: NodeId, message: Message) {
        match message {
            Message::Tell { posts } => {
                let theirs = posts.iter().map(|post| (post.sender, post.number)).collect();
                self.have.entry(from).or_default().join(&theirs); // the sender of a value has it
                let news = self.hear(cx, &posts);
                let counts = self.have.entry(cx.id()).or_default().iter().collect();
                let have = Message::Have { counts };
                if news { cx.broadcast(have) } else { cx.send(from, have) }
            }
            Message::Have { counts } => {
                self.have.entry(from).or_default().join(&counts.into_iter().collect());
                self.deliver(cx);
            }
        }
    }

    fn on_timer(&mut self, cx: &mut Context<Self>, Timer::Retry: Timer) {
        for peer in cx.peers() {
            let lacks =
                |((sender, number), _): &(&(NodeId, u64), &u64)| *number > self.has(peer, *sender);
            let missing = self.kept.iter().filter(lacks); // rule 3
            let post = |(&(sender, number), &message)| Post { sender, number, message };
            let posts: Vec<Post> = missing.map(post).collect();
            if !posts.is_empty() {
                cx.sometimes("a value is retransmitted");
                cx.send(peer, Message::Tell { posts });
            }
        }
        cx.set_timer(Timer::Retry, RETRY);
    }

    fn show_shapes(&self, _: &Self::Disk, shapes: &mut Shapes) {
        shapes.value("stored", self.kept.len());
        shapes.value("delivered", format_args!("{:?}", self.messages));
    }
}

impl UniformBroadcast {
    /// The number of values of `sender` that `node` claims to have.
    fn has(&self, node: NodeId, sender: NodeId) -> u64 {
        self.have.get(&node).map_or(0, |counts| counts.get(sender))
    }

    /// Stores new values. When this returns, the node may claim to have them. Returns whether any
    /// value was new.
    fn hear(&mut self, cx: &mut Context<Self>, posts: &[Post]) -> bool {
        let before = self.kept.len();
        for post in posts {
            if post.number == self.has(cx.id(), post.sender) + 1 {
                cx.disk.append(*post); // rule 4
                self.keep(cx.id(), *post);
            }
        }
        cx.sync(); // rule 1
        self.deliver(cx);
        self.kept.len() > before
    }

    fn keep(&mut self, me: NodeId, post: Post) {
        self.kept.insert((post.sender, post.number), post.message);
        self.have.entry(me).or_default().tick(post.sender);
    }

    /// Shows all values that a majority has by now.
    fn deliver(&mut self, cx: &mut Context<Self>) {
        while let Some((sender, number, message)) = self.next(cx) {
            let majority = self.holders(cx, sender, number) >= cx.majority();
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

    /// A value that a majority has, and that is the next of its sender.
    fn next(&self, cx: &Context<Self>) -> Option<(NodeId, u64, u64)> {
        cx.peers().chain([cx.id()]).find_map(|sender| {
            let number = self.shown.get(sender) + 1;
            let message = *self.kept.get(&(sender, number))?;
            let majority = self.holders(cx, sender, number) >= cx.majority();
            majority.then_some((sender, number, message)) // rule 2
        })
    }

    /// The number of nodes that claim to have this value.
    fn holders(&self, cx: &Context<Self>, sender: NodeId, number: u64) -> usize {
        cx.peers().chain([cx.id()]).filter(|node| self.has(*node, sender) >= number).count()
    }
}
