//! Anti-entropy: periodically compare the full state with one peer at a time.
//!
//! This solves the same problem as `flooding.rs`. With flooding, traffic grows with the number of
//! broadcasts times the number of links, and every node has to track acknowledgements.
//!
//! Anti-entropy does not track individual values. Instead, each node periodically compares its
//! state with a peer's, and the two exchange their differences [demers1987 §1.3]. The node sends a
//! checksum in `Compare`. If it does not match, the peer responds with all its values in `Mine`,
//! and gets the ones that it is missing in `Yours`. Nothing needs to be acknowledged or
//! retransmitted, because if a round fails, a later one finds the same differences.
//!
//! # Rules
//!
//! 1. A node persists a value before acknowledging it to the client. It offers that value in every
//!    round, so the other nodes only need to keep it in memory.
//! 2. A node picks peers in round-robin order instead of at random, so every pair of nodes is
//!    guaranteed to compare state.
//!
//! # Cost and limitations
//!
//! Each node sends one `Compare` per round, followed by up to two more messages if the states
//! differ, regardless of the number of broadcasts. In exchange, a value takes several rounds to
//! reach every node. `Mine` contains every known value, which a Merkle tree would avoid. Nodes
//! ignore the topology and talk to every peer.
//!
//! Next, read `g_set.rs`, which does the same without checksums and explains why it converges.

use std::collections::BTreeSet;
use std::ops::RangeInclusive;
use std::time::Duration;

use serde::{Deserialize, Serialize};
use splitbrain_core::workload::broadcast::{Broadcast, Request, Response};
use splitbrain_core::{Context, Fingerprint, Node, NodeId, RequestId, Shapes, Wal, ms};

/// The anti-entropy interval, with jitter so that the nodes do not all send at once.
const GOSSIP_INTERVAL: RangeInclusive<Duration> = ms(80)..=ms(120);

/// A node that stores values and periodically reconciles them with its peers.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct Gossip {
    /// Every value that this node knows. Only those from its own clients are persisted.
    known: BTreeSet<u64>,
    /// The peer that was contacted in the previous round.
    last: NodeId,
}

/// A message between nodes.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
#[serde(tag = "type", rename_all = "snake_case")]
pub enum Message {
    /// Starts a round by asking the receiver to compare checksums.
    Compare {
        /// The checksum of all the sender's values.
        checksum: u64,
    },
    /// The response to `Compare` if the checksums differ.
    Mine {
        /// All the sender's values.
        messages: BTreeSet<u64>,
    },
    /// The response to `Mine` if its sender is missing any values.
    Yours {
        /// The values that the receiver is missing.
        messages: BTreeSet<u64>,
    },
}

/// The timers that a node can set.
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
        cx.set_timer(Timer::Round, GOSSIP_INTERVAL);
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
        cx.set_timer(Timer::Round, GOSSIP_INTERVAL);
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
        let missing: BTreeSet<u64> = self.known.difference(messages).copied().collect();
        if !missing.is_empty() {
            cx.send(from, Message::Yours { messages: missing });
        }
        self.known.extend(messages);
    }

    fn checksum(&self) -> u64 {
        Fingerprint::of(&self.known).0
    }
}
