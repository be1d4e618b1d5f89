//! G-Counter: a grow-only counter that needs no coordination.
//!
//! Every node must be able to accept an increment at any time, and all nodes must eventually report
//! the same total. Nodes cannot simply exchange their totals: adding them would count some
//! increments twice, and taking the maximum would lose some.
//!
//! Instead, each node has its own slot, which no other node increments. A higher count in a slot is
//! always the newer one, so replicas merge by taking the maximum. The counter's value is the sum of
//! the slots.
//!
//! # Rules
//!
//! 1. A node increments only its own slot [shapiro2011 §3.1.2].
//! 2. A node persists its slot before anyone can see the new count. If a crash rolled the slot
//!    back, other nodes would ignore later increments as stale.
//! 3. Merging takes the maximum of each slot. A node that loses the other nodes' slots in a crash
//!    gets them back through gossip.
//!
//! # Cost and limitations
//!
//! Each increment takes one disk sync. In each round, a node sends all n slots to the next peer in
//! round-robin order. The counter saturates at 2^64 - 1.
//!
//! Next, read `pn_counter.rs`, which also supports decrements.

use std::collections::BTreeMap;
use std::ops::RangeInclusive;
use std::time::Duration;

use serde::{Deserialize, Serialize};
use splitbrain_core::workload::g_counter::{self, Request, Response};
use splitbrain_core::{Context, Node, NodeId, RequestId, Shapes, Wal, ms};

/// The gossip interval, with jitter so that the nodes do not all send at once.
const GOSSIP_INTERVAL: RangeInclusive<Duration> = ms(80)..=ms(120);

/// A replica of the counter.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct GCounter {
    /// The latest known count for each node.
    slots: BTreeMap<NodeId, u64>,
    /// The peer that was contacted in the previous round.
    last: NodeId,
}

/// A message between nodes.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
#[serde(tag = "type", rename_all = "snake_case")]
pub enum Message {
    /// Asks the receiver to merge these slots into its own by taking the maximum of each.
    Merge {
        /// All slots that the sender knows.
        slots: BTreeMap<NodeId, u64>,
    },
}

/// The timers that a node can set.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum Timer {
    /// Send the slots to the next peer.
    Round,
}

impl Node for GCounter {
    type Api = g_counter::GCounter;
    type Message = Message;
    type Timer = Timer;
    /// This node's own slot.
    type Disk = Wal<u64, ()>;

    fn start(cx: &mut Context<Self>) -> Self {
        cx.set_timer(Timer::Round, GOSSIP_INTERVAL);
        Self { slots: BTreeMap::from([(cx.id(), *cx.disk.get())]), last: cx.id() }
    }

    fn on_request(&mut self, cx: &mut Context<Self>, id: RequestId, request: Request) {
        match request {
            Request::Add { delta } => {
                let own = self.slots.entry(cx.id()).or_default(); // rule 1
                *own = own.saturating_add(delta);
                cx.disk.set(*own);
                cx.sync(); // rule 2
                cx.reply(id, Response::AddOk);
            }
            Request::Read => {
                let value = self.slots.values().copied().fold(0, u64::saturating_add);
                cx.reply(id, Response::ReadOk { value });
            }
        }
    }

    fn on_message(&mut self, _: &mut Context<Self>, _: NodeId, message: Message) {
        let Message::Merge { slots } = message;
        for (node, theirs) in slots {
            let mine = self.slots.get(&node).copied().unwrap_or(0);
            let merged = mine.max(theirs);
            self.slots.insert(node, merged);
        }
    }

    fn on_timer(&mut self, cx: &mut Context<Self>, Timer::Round: Timer) {
        let next = cx.peers().find(|peer| *peer > self.last).or_else(|| cx.peers().next());
        if let Some(peer) = next {
            self.last = peer;
            cx.send(peer, Message::Merge { slots: self.slots.clone() });
        }
        cx.set_timer(Timer::Round, GOSSIP_INTERVAL);
    }

    fn show_shapes(&self, _: &Self::Disk, shapes: &mut Shapes) {
        shapes.table("slots", &self.slots);
        shapes.value("sum", self.slots.values().copied().fold(0, u64::saturating_add));
    }
}
