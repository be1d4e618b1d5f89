//! Anti-entropy: compare the whole state with one peer after another.
//!
//! PROBLEM     The problem of flooding.rs. But there the traffic grows with the number of
//!             broadcasts times the number of links, and every node must track what it owes.
//! IDEA        Do not track single values. Each node periodically compares its whole state with one
//!             peer's, and the two exchange the differences [demers1987 §1.3]. The comparison is
//!             cheap: a checksum shows whether there is any difference. If a round fails, a later
//!             one finds the same differences again, so no message is retransmitted, and no node
//!             owes anything.
//! RULES       1. A value is on the disk of the node that acknowledges it. That node offers it in
//!                every round, so all others may keep it in memory only.
//!             2. A node compares with its peers in turn, not with random ones, so all nodes meet.
//! MESSAGES    Compare { checksum }   to the peer whose turn it is
//!             Mine { messages }      back, if the checksums differ: all my values
//!             Yours { messages }     back again: the values that you lack
//! COST        One Compare per node and period, and two more messages if there is a difference,
//!             however many broadcasts there were. The price: a value takes several periods to
//!             reach all nodes. `Mine` contains all known values; Merkle trees would shorten it.
//! CAVEATS     The topology is ignored: nodes talk to every peer.
//! READ NEXT   g_set.rs: the same without checksums, and the theory of why it works

use std::collections::BTreeSet;
use std::ops::RangeInclusive;
use std::time::Duration;

use serde::{Deserialize, Serialize};
use splitbrain_core::workload::broadcast::{Broadcast, Request, Response};
use splitbrain_core::{Context, Fingerprint, Node, NodeId, RequestId, Shapes, Wal, ms};

/// The time between two comparisons. A range, so that the nodes do not all act at once.
const PERIOD: RangeInclusive<Duration> = ms(80)..=ms(120);

/// A node that stores values, and compares them with its peers.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct Gossip {
    /// All values that this node knows. Those from its own clients are on disk.
    known: BTreeSet<u64>,
    /// The peer of the last comparison.
    last: NodeId,
}

/// A message between nodes.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
#[serde(tag = "type", rename_all = "snake_case")]
pub enum Message {
    /// Do you have the same values?
    Compare {
        /// The checksum of all the sender's values.
        checksum: u64,
    },
    /// No: these are mine.
    Mine {
        /// All the sender's values.
        messages: BTreeSet<u64>,
    },
    /// You lack these.
    Yours {
        /// Values that the sender has and the receiver lacks.
        messages: BTreeSet<u64>,
    },
}

/// The timers of a node.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum Timer {
    /// Compare with the next peer.
    Round,
}

impl Node for Gossip {
    type Api = Broadcast;
    type Message = Message;
    type Timer = Timer;
    /// The values from this node's clients.
    type Disk = Wal<(), u64>;

    fn start(cx: &mut Context<Self>) -> Self {
        cx.set_timer(Timer::Round, PERIOD);
        Self { known: cx.disk.log().iter().copied().collect(), last: cx.id() }
    }

    fn on_request(&mut self, cx: &mut Context<Self>, id: RequestId, request: Request) {
        match request {
            Request::Topology { .. } => cx.reply(id, Response::TopologyOk),
            Request::Broadcast { message } => {
                cx.disk.append(message);
                cx.sync(); // rule 1
                self.known.insert(message);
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
            Message::Compare { checksum } => self.on_compare(cx, from, checksum),
            Message::Mine { messages } => self.on_mine(cx, from, &messages),
            Message::Yours { messages } => self.known.extend(messages),
        }
    }

    fn on_timer(&mut self, cx: &mut Context<Self>, Timer::Round: Timer) {
        let next = cx.peers().find(|peer| *peer > self.last).or_else(|| cx.peers().next());
        if let Some(peer) = next {
            self.last = peer; // rule 2
            cx.send(peer, Message::Compare { checksum: self.checksum() });
        }
        cx.set_timer(Timer::Round, PERIOD);
    }

    fn show_shapes(&self, _: &Self::Disk, shapes: &mut Shapes) {
        shapes.value("known", format_args!("{:?}", self.known));
    }
}

impl Gossip {
    fn on_compare(&self, cx: &mut Context<Self>, from: NodeId, checksum: u64) {
        if checksum != self.checksum() {
            cx.send(from, Message::Mine { messages: self.known.clone() });
        }
    }

    fn on_mine(&mut self, cx: &mut Context<Self>, from: NodeId, messages: &BTreeSet<u64>) {
        let lacked: BTreeSet<u64> = self.known.difference(messages).copied().collect();
        if !lacked.is_empty() {
            cx.send(from, Message::Yours { messages: lacked });
        }
        self.known.extend(messages);
    }

    fn checksum(&self) -> u64 {
        Fingerprint::of(&self.known).0
    }
}
