//! G-Set: a set that only grows, and needs no agreement.
//!
//! PROBLEM     Any node must accept an add at any time, even while it is cut off, and in the end
//!             all must have the same set. Messages may be late, duplicated, reordered or lost.
//! IDEA        Send the whole state as a message, and merge two states by their union. A union does
//!             not depend on order (commutative), grouping (associative) or repetition
//!             (idempotent), so the resulting set does not either. A value with such a merge is a
//!             state-based CRDT [shapiro2011 §2].
//! RULES       1. An add is on the disk of the node that acknowledges it
//!                [shapiro2011 §3.3.1, plus a disk]. Others may keep it in memory: if they forget
//!                it, they will be sent it again.
//!             2. The state only grows: a merge never removes an element.
//!             3. Every peer gets its turn to receive the state, forever.
//! MESSAGES    Merge { elements }   to the peer whose turn it is: my whole set
//! COST        The whole state in every message, busy or idle. To avoid that, send only changes
//!             (delta states), or compare checksums first (broadcast/gossip.rs).
//! CAVEATS     Elements cannot be removed. That needs tombstones: the 2P-Set and the OR-Set.
//! READ NEXT   g_counter.rs: the same idea for adds that must count each time

use std::collections::BTreeSet;
use std::ops::RangeInclusive;
use std::time::Duration;

use serde::{Deserialize, Serialize};
use splitbrain_core::workload::g_set::{self, Request, Response};
use splitbrain_core::{Context, Node, NodeId, RequestId, Shapes, Wal, ms};

/// The time between two merges. A range, so that the nodes do not all act at once.
const PERIOD: RangeInclusive<Duration> = ms(80)..=ms(120);

/// A replica of the set.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct GSet {
    /// The set, as far as this node knows.
    elements: BTreeSet<u64>,
    /// The peer that was last sent the set.
    last: NodeId,
}

/// A message between nodes.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
#[serde(tag = "type", rename_all = "snake_case")]
pub enum Message {
    /// Add these elements to yours.
    Merge {
        /// The sender's whole set.
        elements: BTreeSet<u64>,
    },
}

/// The timers of a node.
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
        cx.set_timer(Timer::Round, PERIOD);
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
        cx.set_timer(Timer::Round, PERIOD);
    }

    fn show_shapes(&self, _: &Self::Disk, shapes: &mut Shapes) {
        shapes.value("set", format_args!("{:?}", self.elements));
    }
}
