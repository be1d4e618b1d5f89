//! Plumtree: broadcast over a spanning tree that builds and repairs itself.
//!
//! Flooding is fast, but it sends each value over every link, so most copies are redundant. A
//! spanning tree needs only n - 1 copies, but it has to be built, and then repaired whenever a link
//! fails.
//!
//! Plumtree starts by flooding. A duplicate shows that a link is redundant, so the receiver
//! *prunes* it. The link is now *lazy*, and carries only periodic announcements of message IDs. The
//! remaining *eager* links are the fastest ones, and they form a tree. If a node is missing an
//! announced value, it requests it and *grafts* that link back onto the tree (Leitão et al. 2007).
//!
//! # Rules
//!
//! 1. A node persists a value before acknowledging it.
//! 2. A new value is pushed immediately to every eager peer except the sender (Leitão et al. 2007).
//! 3. A duplicate causes both ends to prune the link that it arrived on.
//! 4. A node keeps announcing a value to each peer until it knows that the peer has it. This
//!    recovers from lost announcements, lost values and crashes.
//! 5. A node that is missing an announced value requests it with `Graft`, which makes the link
//!    eager at both ends.
//!
//! # Cost and limitations
//!
//! Without faults, each value is sent n - 1 times, and its ID is sent twice between each pair of
//! nodes. Every peer is a neighbour here, whereas a large cluster would use a peer sampling
//! service. The known values, and the record of which peers have them, grow without bound.
//!
//! Next, read `causal.rs`.

use std::collections::{BTreeMap, BTreeSet};
use std::ops::RangeInclusive;
use std::time::Duration;

use serde::{Deserialize, Serialize};
use splitbrain_core::workload::broadcast::{Broadcast, Request, Response};
use splitbrain_core::{Context, Node, NodeId, RequestId, Shapes, Wal, ms};

/// The announcement interval, with jitter so that the nodes do not all send at once.
const ANNOUNCE_INTERVAL: RangeInclusive<Duration> = ms(180)..=ms(220);

/// A node that stores values and pushes them along the spanning tree.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct Plumtree {
    /// Every value that this node knows. All of them have been persisted.
    known: BTreeSet<u64>,
    /// This node's neighbours in the tree, which receive new values immediately.
    eager: BTreeSet<NodeId>,
    /// The values that each peer is known to have.
    has: BTreeMap<NodeId, BTreeSet<u64>>,
}

/// A message between nodes.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
#[serde(tag = "type", rename_all = "snake_case")]
pub enum Message {
    /// Pushes values to an eager peer.
    Gossip {
        /// Values that are new to the sender, or that the receiver has asked for.
        messages: BTreeSet<u64>,
    },
    /// Reports a duplicate and removes the link from the tree.
    Prune,
    /// Announces values that the sender has (`IHAVE` in the paper).
    Have {
        /// The message IDs. Our values are small, so they serve as their own IDs.
        messages: BTreeSet<u64>,
        /// Whether the receiver should reply with those that it has.
        ask: bool,
    },
    /// Requests missing values and adds the link to the tree.
    Graft {
        /// The values that the sender is missing.
        messages: BTreeSet<u64>,
    },
}

/// The timers that a node can set.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum Timer {
    /// Announce values to the peers that may be missing them.
    Names,
}

impl Node for Plumtree {
    type Api = Broadcast;
    type Message = Message;
    type Timer = Timer;
    /// All known values, in the order in which they arrived.
    type Disk = Wal<(), u64>;

    fn start(cx: &mut Context<Self>) -> Self {
        cx.set_timer(Timer::Names, ANNOUNCE_INTERVAL);
        let known = cx.disk.log().iter().copied().collect();
        Self { known, eager: cx.peers().collect(), has: BTreeMap::new() }
    }

    fn on_request(&mut self, cx: &mut Context<Self>, id: RequestId, request: Request) {
        match request {
            Request::Topology { .. } => cx.reply(id, Response::TopologyOk),
            Request::Broadcast { message } => {
                self.learn(cx, None, &BTreeSet::from([message]));
                cx.reply(id, Response::BroadcastOk);
            }
            Request::Read => {
                let messages = self.known.iter().copied().collect();
                cx.reply(id, Response::ReadOk { messages });
            }
        }
    }

    fn on_message(&mut self, cx: &mut Context<Self>, from: NodeId, message: Message) {
        match message {
            Message::Gossip { messages } => self.on_gossip(cx, from, &messages),
            Message::Prune => _ = self.eager.remove(&from), // rule 3
            Message::Have { messages, ask } => self.on_have(cx, from, &messages, ask),
            Message::Graft { messages } => self.on_graft(cx, from, &messages),
        }
    }

    fn on_timer(&mut self, cx: &mut Context<Self>, Timer::Names: Timer) {
        for peer in cx.peers() {
            let has = self.has.entry(peer).or_default();
            let messages: BTreeSet<u64> = self.known.difference(has).copied().collect();
            if !messages.is_empty() {
                cx.send(peer, Message::Have { messages, ask: true }); // rule 4
            }
        }
        cx.set_timer(Timer::Names, ANNOUNCE_INTERVAL);
    }

    fn show_shapes(&self, _: &Self::Disk, shapes: &mut Shapes) {
        shapes.value("known", format_args!("{:?}", self.known));
        let eager: Vec<String> = self.eager.iter().map(NodeId::to_string).collect();
        shapes.value("eager", eager.join(" "));
    }
}

impl Plumtree {
    fn on_gossip(&mut self, cx: &mut Context<Self>, from: NodeId, messages: &BTreeSet<u64>) {
        self.has.entry(from).or_default().extend(messages);
        if messages.is_subset(&self.known) {
            self.eager.remove(&from);
            cx.send(from, Message::Prune); // rule 3
        } else {
            self.eager.insert(from);
            self.learn(cx, Some(from), messages);
        }
    }

    fn on_have(
        &mut self,
        cx: &mut Context<Self>,
        from: NodeId,
        messages: &BTreeSet<u64>,
        ask: bool,
    ) {
        self.has.entry(from).or_default().extend(messages);
        let (held, missing): (BTreeSet<u64>, BTreeSet<u64>) =
            messages.iter().partition(|message| self.known.contains(message));
        if ask && !held.is_empty() {
            cx.send(from, Message::Have { messages: held, ask: false }); // rule 4
        }
        if !missing.is_empty() {
            cx.sometimes("the tree is repaired");
            self.eager.insert(from);
            cx.send(from, Message::Graft { messages: missing }); // rule 5
        }
    }

    fn on_graft(&mut self, cx: &mut Context<Self>, from: NodeId, messages: &BTreeSet<u64>) {
        self.eager.insert(from); // rule 5
        let messages: BTreeSet<u64> = messages.intersection(&self.known).copied().collect();
        cx.send(from, Message::Gossip { messages });
    }

    /// Persists any new values and pushes them to the eager peers. Once this returns, it is safe to
    /// acknowledge `messages`.
    fn learn(&mut self, cx: &mut Context<Self>, from: Option<NodeId>, messages: &BTreeSet<u64>) {
        let new: BTreeSet<u64> = messages.difference(&self.known).copied().collect();
        for message in &new {
            cx.disk.append(*message);
        }
        cx.sync(); // rule 1
        self.known.extend(&new);
        for peer in self.eager.iter().filter(|peer| Some(**peer) != from) {
            cx.send(*peer, Message::Gossip { messages: new.clone() }); // rule 2
        }
    }
}
