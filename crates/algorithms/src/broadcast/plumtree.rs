//! Plumtree: broadcast over a tree that forms from the traffic, and repairs itself.
//!
//! PROBLEM     A flood is fast, but sends each value over every link: most copies are thrown away.
//!             A tree needs only n - 1 copies; but who builds it, and what if a branch breaks?
//! IDEA        Begin with a flood. A second copy of a value shows a link that is not needed. The
//!             receiver says so, and from then on that link carries only *names* of values, now and
//!             then. The other links, the fastest ones, form a tree. A node that lacks a named
//!             value asks for it, and the link becomes a branch again (Leitão et al. 2007).
//! RULES       1. A value is on disk before it is acknowledged.
//!             2. A new value goes at once to all eager peers but the one it came from (Leitão et
//!                al. 2007).
//!             3. A copy of a known value prunes the link on which it came, on both sides.
//!             4. Names go to every peer that may lack the value, repeatedly until the peer says
//!                that it has it. This repairs lost names, lost values and crashes.
//!             5. A node that lacks a named value asks for it, and grafts the link: both ends
//!                become eager again.
//! MESSAGES    Gossip { messages }   to eager peers: new values
//!             Prune                 back: I had them already
//!             Have { messages, ask }   to peers that may lack them: I have these; do you?
//!             Graft { messages }    back: I lack these; send them, and later values too
//! COST        Without faults n - 1 copies of each value, and its name twice between any two nodes.
//! CAVEATS     Every peer is a neighbour here; large clusters use a peer sampling service for that.
//!             The known values, and the lists of which peer has them, grow without bound.
//! READ NEXT   causal.rs

use std::collections::{BTreeMap, BTreeSet};
use std::ops::RangeInclusive;
use std::time::Duration;

use serde::{Deserialize, Serialize};
use splitbrain_core::workload::broadcast::{Broadcast, Request, Response};
use splitbrain_core::{Context, Node, NodeId, RequestId, Shapes, Wal, ms};

/// The time between two rounds of names. A range, so that the nodes do not all act at once.
const PERIOD: RangeInclusive<Duration> = ms(180)..=ms(220);

/// A node that stores values, and knows which peers to send them to.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct Plumtree {
    /// All values that this node knows. All of them are on disk.
    known: BTreeSet<u64>,
    /// The peers that get new values at once: the branches of the tree at this node.
    eager: BTreeSet<NodeId>,
    /// The values that each peer is known to have.
    has: BTreeMap<NodeId, BTreeSet<u64>>,
}

/// A message between nodes.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
#[serde(tag = "type", rename_all = "snake_case")]
pub enum Message {
    /// New values.
    Gossip {
        /// Values that are new to the sender, or that the receiver has asked for.
        messages: BTreeSet<u64>,
    },
    /// I had these values already.
    Prune,
    /// I have these values.
    Have {
        /// Their names. Here these are the values themselves, which are short.
        messages: BTreeSet<u64>,
        /// Whether the receiver should reply with those that it has.
        ask: bool,
    },
    /// Send me these, and later values too.
    Graft {
        /// The values that the sender lacks.
        messages: BTreeSet<u64>,
    },
}

/// The timers of a node.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum Timer {
    /// Send the names of values.
    Names,
}

impl Node for Plumtree {
    type Api = Broadcast;
    type Message = Message;
    type Timer = Timer;
    /// All known values, in the order in which they arrived.
    type Disk = Wal<(), u64>;

    fn start(cx: &mut Context<Self>) -> Self {
        cx.set_timer(Timer::Names, PERIOD);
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
        cx.set_timer(Timer::Names, PERIOD);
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
        let (held, lacked): (BTreeSet<u64>, BTreeSet<u64>) =
            messages.iter().partition(|message| self.known.contains(message));
        if ask && !held.is_empty() {
            cx.send(from, Message::Have { messages: held, ask: false }); // rule 4
        }
        if !lacked.is_empty() {
            cx.sometimes("the tree is repaired");
            self.eager.insert(from);
            cx.send(from, Message::Graft { messages: lacked }); // rule 5
        }
    }

    fn on_graft(&mut self, cx: &mut Context<Self>, from: NodeId, messages: &BTreeSet<u64>) {
        self.eager.insert(from); // rule 5
        let messages: BTreeSet<u64> = messages.intersection(&self.known).copied().collect();
        cx.send(from, Message::Gossip { messages });
    }

    /// Stores new values, and passes them on to the eager peers. When this returns, `messages` may
    /// be acknowledged.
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
