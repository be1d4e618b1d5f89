//<
//! A PN-counter: a counter that supports increments and decrements, built from two grow-only
//! counters (Shapiro et al. 2011).

use std::collections::BTreeMap;
use std::ops::RangeInclusive;
use std::time::Duration;
//>
//| //! Counter: every node accepts updates, and all nodes converge on the same value.
//| //!
//| //! Read README.md in this directory first. There are four TODOs.

use serde::{Deserialize, Serialize};
use splitbrain::workload::pn_counter::{self, Request, Response};
//<
use splitbrain::{Context, Node, NodeId, RequestId, Shapes, Wal, ms};

/// The time between gossip rounds, with jitter so that nodes don't all send at once.
const GOSSIP_INTERVAL: RangeInclusive<Duration> = ms(300)..=ms(400);
//>
//| use splitbrain::{Context, Node, NodeId, RequestId, Shapes, Wal};

#[derive(Clone, PartialEq, Eq, Hash, Debug)]
struct Counter {
    //<
    /// The latest known tally for each node.
    tallies: BTreeMap<NodeId, Tally>,
    //>
    //| /// TODO 1: how much has each node contributed?
    //| value: i64,
}

//<
/// One node's total increments and total decrements. Neither ever decreases.
#[derive(
    Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Default, Debug, Serialize, Deserialize,
)]
struct Tally {
    increments: u64,
    decrements: u64,
}

/// The sender's latest known tally for each node.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Serialize, Deserialize)]
struct Message(BTreeMap<NodeId, Tally>);

//>
//| /// TODO 2: what do the nodes send to each other?
//| #[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Serialize, Deserialize)]
//| enum Message {}
//|
//| /// TODO 3: when do they send it?
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
//<
enum Timer {
    Gossip,
}

impl Node for Counter {
    type Api = pn_counter::PnCounter;
    type Message = Message;
    type Timer = Timer;
    /// This node's own tally.
    type Disk = Wal<Tally, ()>;

    fn start(cx: &mut Context<Self>) -> Self {
        cx.set_timer(Timer::Gossip, GOSSIP_INTERVAL);
        Self { tallies: BTreeMap::from([(cx.id(), *cx.disk.get())]) }
    }

    fn on_request(&mut self, cx: &mut Context<Self>, id: RequestId, request: Request) {
        match request {
            Request::Add { delta } => {
                let own = self.tallies.entry(cx.id()).or_default();
                own.add(delta);
                cx.disk.set(*own);
                // Sync first. If a crash rolled the tally back, merges would swallow later updates.
                cx.sync();
                cx.reply(id, Response::AddOk);
            }
            Request::Read => cx.reply(id, Response::ReadOk { value: self.value() }),
        }
    }

    fn on_message(&mut self, _: &mut Context<Self>, _: NodeId, Message(tallies): Message) {
        for (node, other) in tallies {
            self.tallies.entry(node).or_default().merge(other);
        }
    }

    fn on_timer(&mut self, cx: &mut Context<Self>, Timer::Gossip: Timer) {
        // Gossip to a random peer, so that every peer is eventually reached.
        let mut peers: Vec<NodeId> = cx.peers().collect();
        cx.shuffle(&mut peers);
        if let Some(peer) = peers.first() {
            cx.send(*peer, Message(self.tallies.clone()));
        }
        cx.set_timer(Timer::Gossip, GOSSIP_INTERVAL);
    }

    fn show_shapes(&self, _disk: &Self::Disk, shapes: &mut Shapes) {
        let describe = |tally: &Tally| format!("+{} -{}", tally.increments, tally.decrements);
        shapes.table("tallies", self.tallies.iter().map(|(node, tally)| (node, describe(tally))));
    }
}

impl Counter {
    fn value(&self) -> i64 {
        let increments: u64 = self.tallies.values().map(|tally| tally.increments).sum();
        let decrements: u64 = self.tallies.values().map(|tally| tally.decrements).sum();
        increments.cast_signed() - decrements.cast_signed()
    }
}

impl Tally {
    fn add(&mut self, delta: i64) {
        let side = if delta.is_negative() { &mut self.decrements } else { &mut self.increments };
        *side += delta.unsigned_abs();
    }

    fn merge(&mut self, other: Self) {
        self.increments = self.increments.max(other.increments);
        self.decrements = self.decrements.max(other.decrements);
    }
}
//>
//| enum Timer {}
//|
//| impl Node for Counter {
//|     type Api = pn_counter::PnCounter;
//|     type Message = Message;
//|     type Timer = Timer;
//|     /// A single stored value. TODO 4: what must survive a crash?
//|     type Disk = Wal<i64, ()>;
//|
//|     fn start(cx: &mut Context<Self>) -> Self {
//|         Self { value: *cx.disk.get() }
//|     }
//|
//|     fn on_request(&mut self, cx: &mut Context<Self>, id: RequestId, request: Request) {
//|         match request {
//|             Request::Add { delta } => {
//|                 self.value += delta;
//|                 cx.disk.set(self.value);
//|                 cx.sync();
//|                 cx.reply(id, Response::AddOk);
//|             }
//|             Request::Read => cx.reply(id, Response::ReadOk { value: self.value }),
//|         }
//|     }
//|
//|     fn on_message(&mut self, _cx: &mut Context<Self>, _from: NodeId, message: Message) {
//|         match message {}
//|     }
//|
//|     fn on_timer(&mut self, _cx: &mut Context<Self>, timer: Timer) {
//|         match timer {}
//|     }
//|
//|     /// Describes this node's state for reports and diagrams. It does not affect the run.
//|     fn show_shapes(&self, _disk: &Self::Disk, shapes: &mut Shapes) {
//|         // Once you have a map, show it with `shapes.table("name", rows)`.
//|         shapes.value("value", self.value);
//|     }
//| }

fn main() -> std::process::ExitCode {
    splitbrain::exercise::<Counter>()
}
