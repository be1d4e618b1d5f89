//! Flooding: send each value to every neighbour, and retransmit it until it is acknowledged.
//!
//! A client sends a value to one node, and every node must receive it soon afterwards. The network
//! may drop, duplicate or delay messages, or be partitioned for a while. Any node may crash,
//! including the one that has just responded to the client.
//!
//! When a node learns a new value, it forwards it in a `Tell` to every neighbour except the sender.
//! It then *owes* the value to each of those neighbours, and keeps retransmitting it until that
//! neighbour acknowledges it with `Heard`.
//!
//! # Rules
//!
//! 1. A node persists a value before acknowledging it, because the client or neighbour stops
//!    sending the value once it is acknowledged.
//! 2. A node does not forward a value that it already knows. Otherwise, the flood would never end.
//! 3. After a restart, a node no longer knows what was acknowledged, so it resends every value to
//!    every neighbour.
//! 4. Receiving a value from a neighbour counts as an acknowledgement from that neighbour.
//!
//! # Cost and limitations
//!
//! Each value costs one `Tell` and one `Heard` per link, and an idle cluster sends nothing. In a
//! tree of n nodes, that is 2(n - 1) messages per broadcast. Denser topologies need more messages
//! but fewer hops. Under load, batching would save messages (see the `broadcast/batched` variant).
//! The set of known values and the log both grow without bound.
//!
//! Next, read `gossip.rs`, which makes the opposite trade-off for the same workload.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use serde::{Deserialize, Serialize};
use splitbrain_core::workload::broadcast::{Broadcast, Request, Response};
use splitbrain_core::{Context, Node, NodeId, RequestId, Shapes, Wal, ms};

/// The retransmission interval, which allows for a few round trips.
const RETRY_INTERVAL: Duration = ms(300);

/// A node that stores values and forwards them to its neighbours.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct Flooding {
    /// Every value that this node knows. All of them have been persisted.
    known: BTreeSet<u64>,
    /// For each neighbour, the values that it has not acknowledged yet.
    owed: BTreeMap<NodeId, BTreeSet<u64>>,
}

/// A message between nodes.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
#[serde(tag = "type", rename_all = "snake_case")]
pub enum Message {
    /// Asks the receiver to store these values.
    Tell {
        /// Values that the receiver may be missing.
        messages: BTreeSet<u64>,
    },
    /// Acknowledges a `Tell` once its values have been persisted.
    Heard {
        /// The values being acknowledged.
        messages: BTreeSet<u64>,
    },
}

/// The timers that a node can set.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum Timer {
    /// Retransmit unacknowledged values.
    Retry,
}

impl Node for Flooding {
    type Api = Broadcast;
    type Message = Message;
    type Timer = Timer;
    /// All known values, in the order in which they arrived.
    type Disk = Wal<(), u64>;

    fn start(cx: &mut Context<Self>) -> Self {
        let known: BTreeSet<u64> = cx.disk.log().iter().copied().collect();
        // Rule 3. Until the topology arrives, treat every peer as a neighbour.
        let owed = cx.peers().map(|peer| (peer, known.clone())).collect();
        cx.set_timer(Timer::Retry, RETRY_INTERVAL);
        Self { known, owed }
    }

    fn on_request(&mut self, cx: &mut Context<Self>, id: RequestId, request: Request) {
        match request {
            Request::Topology { mut topology } => {
                let neighbors = topology.remove(&cx.id()).unwrap_or_default();
                self.set_neighbors(neighbors);
                cx.reply(id, Response::TopologyOk);
            }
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
            Message::Tell { messages } => self.on_tell(cx, from, messages),
            Message::Heard { messages } => self.on_heard(from, &messages),
        }
    }

    fn on_timer(&mut self, cx: &mut Context<Self>, Timer::Retry: Timer) {
        for (neighbor, owed) in &self.owed {
            if !owed.is_empty() {
                cx.sometimes("a value is retransmitted");
                cx.send(*neighbor, Message::Tell { messages: owed.clone() });
            }
        }
        cx.set_timer(Timer::Retry, RETRY_INTERVAL);
    }

    fn show_shapes(&self, _: &Self::Disk, shapes: &mut Shapes) {
        shapes.value("known", format_args!("{:?}", self.known));
        shapes.table("owed to", self.owed.iter().map(|(node, owed)| (node, format!("{owed:?}"))));
    }
}

impl Flooding {
    fn on_tell(&mut self, cx: &mut Context<Self>, from: NodeId, messages: BTreeSet<u64>) {
        self.on_heard(from, &messages); // rule 4
        self.learn(cx, Some(from), &messages);
        cx.send(from, Message::Heard { messages });
    }

    fn on_heard(&mut self, from: NodeId, messages: &BTreeSet<u64>) {
        if let Some(owed) = self.owed.get_mut(&from) {
            owed.retain(|message| !messages.contains(message));
        }
    }

    /// Replaces the set of neighbours. A new neighbour has not acknowledged any values yet.
    fn set_neighbors(&mut self, neighbors: Vec<NodeId>) {
        let mut before = std::mem::take(&mut self.owed);
        for neighbor in neighbors {
            let owed = before.remove(&neighbor).unwrap_or_else(|| self.known.clone());
            self.owed.insert(neighbor, owed);
        }
    }

    /// Persists any new values and forwards them to every neighbour except the sender. Once this
    /// returns, it is safe to acknowledge `messages`.
    fn learn(&mut self, cx: &mut Context<Self>, from: Option<NodeId>, messages: &BTreeSet<u64>) {
        let new: BTreeSet<u64> = messages.difference(&self.known).copied().collect();
        if new.is_empty() {
            return; // deduplicate
        }
        for message in &new {
            cx.disk.append(*message);
        }
        cx.sync(); // persist
        self.known.extend(&new);

        for (&neighbor, owed) in &mut self.owed {
            let should_tell = from != Some(neighbor);
            if should_tell {
                owed.extend(&new);
                cx.send(neighbor, Message::Tell { messages: new.clone() });
            }
        }
    }
}
