//! G-Set: a grow-only set that needs no coordination.
//!
//! Every node must be able to accept an add at any time, even during a partition, and all nodes
//! must eventually have the same set. Messages may be delayed, duplicated, reordered or lost.
//!
//! Nodes send each other their full state and merge it by taking the union. The result does not
//! depend on order, grouping or repetition, because union is commutative, associative and
//! idempotent. A data type with such a merge is a state-based CRDT [shapiro2011 §2].
//!
//! # Rules
//!
//! 1. A node persists an add before acknowledging it [shapiro2011 §3.3.1, plus a disk]. Other nodes
//!    only need to keep it in memory, because they will receive it again after a crash.
//! 2. The state only grows, so a merge never removes an element.
//! 3. A node keeps sending its state to each of its peers in turn.
//!
//! # Cost and limitations
//!
//! Every message carries the full state, even when nothing has changed. Sending deltas or comparing
//! checksums first (see `broadcast/gossip.rs`) would avoid that. Removing elements requires extra
//! metadata such as tombstones, as in the 2P-Set and the OR-Set.
//!
//! Next, read `g_counter.rs`, which applies the same idea to increments, where repeats must count.

use std::collections::BTreeSet;
use std::ops::RangeInclusive;
use std::time::Duration;

use serde::{Deserialize, Serialize};
use splitbrain_core::workload::g_set::{self, Request, Response};
use splitbrain_core::{Context, Node, NodeId, RequestId, Shapes, Wal, ms};

/// The gossip interval, with jitter so that the nodes do not all send at once.
const GOSSIP_INTERVAL: RangeInclusive<Duration> = ms(80)..=ms(120);

/// A replica of the set.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct GSet {
    /// The set, as far as this node knows.
    elements: BTreeSet<u64>,
    /// The peer that was contacted in the previous round.
    last: NodeId,
}

/// A message between nodes.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
#[serde(tag = "type", rename_all = "snake_case")]
pub enum Message {
    /// Asks the receiver to add these elements to its set.
    Merge {
        /// The sender's whole set.
        elements: BTreeSet<u64>,
    },
}

/// The timers that a node can set.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum Timer {
    /// Send the state to the next peer.
    Round,
}

impl Node for GSet {
    type Api = g_set::GSet;
    type Message = Message;
    type Timer = Timer;
    /// The elements that clients have added at this node.
    type Disk = Wal<(), u64>;

    fn start(cx: &mut Context<Self>) -> Self {
        cx.set_timer(Timer::Round, GOSSIP_INTERVAL);
        Self { elements: cx.disk.log().iter().copied().collect(), last: cx.id() }
    }

    fn on_request(&mut self, cx: &mut Context<Self>, id: RequestId, request: Request) {
        match request {
            Request::Add { element } => {
                cx.disk.append(element);
                cx.sync(); // rule 1
                self.elements.insert(element);
                cx.reply(id, Response::AddOk);
            }
            Request::Read => {
                let value = self.elements.iter().copied().collect();
                cx.reply(id, Response::ReadOk { value });
            }
        }
    }

    fn on_message(&mut self, _: &mut Context<Self>, _: NodeId, message: Message) {
        let Message::Merge { elements } = message;
        self.elements.extend(elements); // rule 2
    }

    fn on_timer(&mut self, cx: &mut Context<Self>, Timer::Round: Timer) {
        let next = cx.peers().find(|peer| *peer > self.last).or_else(|| cx.peers().next());
        if let Some(peer) = next {
            self.last = peer; // rule 3
            cx.send(peer, Message::Merge { elements: self.elements.clone() });
        }
        cx.set_timer(Timer::Round, GOSSIP_INTERVAL);
    }

    fn show_shapes(&self, _: &Self::Disk, shapes: &mut Shapes) {
        shapes.value("set", format_args!("{:?}", self.elements));
    }
}
