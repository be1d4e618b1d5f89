//! OR-Set: a set whose elements are removed and added again all the time.
//!
//! PROBLEM     Every node has a replica of a list, and people edit it: an edit removes an entry and
//!             adds it again. Two concurrent edits of one entry must not lose it, and an old
//!             replica must not bring a removed entry back.
//! IDEA        Replicate the set of dotted.rs. A remove affects only observed dots, so the add of a
//!             concurrent edit wins [shapiro2011 §3.3.5].
//! RULES       1. An add is on the disk of the node that acknowledges it, together with the node's
//!                count, so that no dot is used twice.
//!             2. An edit is on disk before others see it, because they then drop the old dot.
//!             3. States are joined as in dotted.rs.
//!             4. Every peer gets its turn to receive the state, forever.
//! MESSAGES    Merge { state }   to the peer whose turn it is: my whole set
//! COST        The whole state in every message, as for g_set.rs.
//! CAVEATS     The edits are artificial: now and then a node removes one of its entries and adds it
//!             again. The workload itself has no remove.
//! READ NEXT   text.rs, where the order of elements matters too

use std::ops::RangeInclusive;
use std::time::Duration;

use serde::{Deserialize, Serialize};
use splitbrain_core::workload::g_set::{self, Request, Response};
use splitbrain_core::{Context, Node, NodeId, RequestId, Shapes, Wal, ms};

use super::Join;
use super::dotted::OrSet;

/// The time between two merges. A range, so that the nodes do not all act at once.
const PERIOD: RangeInclusive<Duration> = ms(80)..=ms(120);

/// A replica of the set.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct OrSetNode {
    /// The set, as far as this node knows. This node's own changes are on disk.
    set: OrSet<u64>,
    /// The peer that was last sent the set.
    last: NodeId,
}

/// A message between nodes.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
#[serde(tag = "type", rename_all = "snake_case")]
pub enum Message {
    /// Join this set.
    Merge {
        /// The sender's whole set.
        state: OrSet<u64>,
    },
}

/// The timers of a node.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum Timer {
    /// Edit an element, and send the state to the next peer.
    Round,
}

impl Node for OrSetNode {
    type Api = g_set::GSet;
    type Message = Message;
    type Timer = Timer;
    /// The set after this node's last own change.
    type Disk = Wal<OrSet<u64>, ()>;

    fn start(cx: &mut Context<Self>) -> Self {
        cx.set_timer(Timer::Round, PERIOD);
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
        cx.set_timer(Timer::Round, PERIOD);
    }

    fn show_shapes(&self, _: &Self::Disk, shapes: &mut Shapes) {
        shapes.value("set", format_args!("{:?}", self.set.keys()));
    }
}

impl OrSetNode {
    /// Adds an element. If it is there, this is a remove and an add.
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
