//! OR-Set: a replicated set whose elements can be removed and added again.
//!
//! Every node has a replica of a list, and users edit an entry by removing it and adding it back.
//! Two concurrent edits must not lose the entry, and a stale replica must not resurrect one that
//! was removed.
//!
//! This node replicates the observed-remove set from `dotted.rs`. A remove affects only the dots
//! that it has observed, so the add from a concurrent edit wins [shapiro2011 §3.3.5].
//!
//! # Rules
//!
//! 1. A node persists an add before acknowledging it. It also persists its counter, so that it
//!    never reuses a dot.
//! 2. A node persists an edit before its peers see it, because they will then drop the old dot.
//! 3. States are joined as described in `dotted.rs`.
//! 4. A node keeps sending its state to each of its peers in turn.
//!
//! # Cost and limitations
//!
//! As in `g_set.rs`, every message carries the full state. This workload has no remove operation,
//! so the edits are synthetic: each node periodically removes an entry and adds it back.
//!
//! Next, read `text.rs`, where the order of the elements also matters.

use std::ops::RangeInclusive;
use std::time::Duration;

use serde::{Deserialize, Serialize};
use splitbrain_core::workload::g_set::{self, Request, Response};
use splitbrain_core::{Context, Node, NodeId, RequestId, Shapes, Wal, ms};

use super::Join;
use super::dotted::OrSet;

/// The gossip interval, with jitter so that the nodes do not all send at once.
const GOSSIP_INTERVAL: RangeInclusive<Duration> = ms(80)..=ms(120);

/// A replica of the set.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct OrSetNode {
    /// The local replica. This node's own updates have been persisted.
    set: OrSet<u64>,
    /// The peer that was contacted in the previous round.
    last: NodeId,
}

/// A message between nodes.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
#[serde(tag = "type", rename_all = "snake_case")]
pub enum Message {
    /// Asks the receiver to join this set into its own.
    Merge {
        /// The sender's whole set.
        state: OrSet<u64>,
    },
}

/// The timers that a node can set.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum Timer {
    /// Edit an element, and send the state to the next peer.
    Round,
}

impl Node for OrSetNode {
    type Api = g_set::GSet;
    type Message = Message;
    type Timer = Timer;
    /// The set as of the last local update.
    type Disk = Wal<OrSet<u64>, ()>;

    fn start(cx: &mut Context<Self>) -> Self {
        cx.set_timer(Timer::Round, GOSSIP_INTERVAL);
        Self { set: cx.disk.get().clone(), last: cx.id() }
    }

    fn on_request(&mut self, cx: &mut Context<Self>, id: RequestId, request: Request) {
        match request {
            Request::Add { element } => {
                self.put(cx, element); // rule 1
                cx.reply(id, Response::AddOk);
            }
            Request::Read => {
                let value = self.set.keys().into_iter().copied().collect();
                cx.reply(id, Response::ReadOk { value });
            }
        }
    }

    fn on_message(&mut self, _: &mut Context<Self>, _: NodeId, message: Message) {
        let Message::Merge { state } = message;
        self.set.join(&state); // rule 3
    }

    fn on_timer(&mut self, cx: &mut Context<Self>, Timer::Round: Timer) {
        self.edit(cx);
        let next = cx.peers().find(|peer| *peer > self.last).or_else(|| cx.peers().next());
        if let Some(peer) = next {
            self.last = peer; // rule 4
            cx.send(peer, Message::Merge { state: self.set.clone() });
        }
        cx.set_timer(Timer::Round, GOSSIP_INTERVAL);
    }

    fn show_shapes(&self, _: &Self::Disk, shapes: &mut Shapes) {
        shapes.value("set", format_args!("{:?}", self.set.keys()));
    }
}

impl OrSetNode {
    /// Adds an element and persists the set. An existing element is removed and added again.
    #[track_caller]
    fn put(&mut self, cx: &mut Context<Self>, element: u64) {
        self.set.put(cx.id(), element, ());
        cx.disk.set(self.set.clone());
        cx.sync();
    }

    /// Edits a random element.
    fn edit(&mut self, cx: &mut Context<Self>) {
        let elements: Vec<u64> = self.set.keys().into_iter().copied().collect();
        if let Ok(count @ 1..) = u32::try_from(elements.len()) {
            let element = elements[cx.choose(count) as usize];
            self.put(cx, element); // rule 2
        }
    }
}
