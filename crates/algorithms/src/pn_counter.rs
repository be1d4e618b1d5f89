//! PN-Counter: a counter that goes up and down, made of two that only go up.
//!
//! PROBLEM     The G-Counter works because the larger number is the newer one. With decrements that
//!             is wrong: after +5 and -3, is 5 or 2 the newer value of the slot?
//! IDEA        Count increments and decrements separately. Each of the two sums only grows, so it
//!             merges by maximum. The value is their difference.
//! RULES       As for the G-Counter, twice [shapiro2011 §3.1.3]:
//!             1. A node adds to its own tally only.
//!             2. The tally is on its owner's disk before anyone may see it.
//!             3. The merge takes the larger increments and the larger decrements, node by node.
//! MESSAGES    Merge { tallies }   to the peer whose turn it is: all tallies that I know
//! CAVEATS     The value cannot be kept above zero: two nodes may each spend the last unit.
//!             A value outside the range of an `i64` is shown as the nearest `i64`.
//! READ NEXT   abd.rs, a register, where nodes must agree on which write was last

use std::collections::BTreeMap;
use std::ops::RangeInclusive;
use std::time::Duration;

use serde::{Deserialize, Serialize};
use splitbrain_core::workload::pn_counter::{self, Request, Response};
use splitbrain_core::{Context, Node, NodeId, RequestId, Shapes, Wal, ms};

/// The time between two merges. A range, so that the nodes do not all act at once.
const PERIOD: RangeInclusive<Duration> = ms(80)..=ms(120);

/// A replica of the counter.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct PnCounter {
    /// The tally of each node, as far as this node knows.
    tallies: BTreeMap<NodeId, Tally>,
    /// The peer that was last sent the tallies.
    last: NodeId,
}

/// The increments and decrements of one node. Both sums only grow.
#[derive(
    Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Default, Serialize, Deserialize,
)]
pub struct Tally {
    /// The sum of all increments.
    pub ups: u64,
    /// The sum of all decrements.
    pub downs: u64,
}

/// A message between nodes.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
#[serde(tag = "type", rename_all = "snake_case")]
pub enum Message {
    /// In each tally, take the larger of your numbers and mine.
    Merge {
        /// All tallies that the sender knows.
        tallies: BTreeMap<NodeId, Tally>,
    },
}

/// The timers of a node.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum Timer {
    /// Send the tallies to the next peer.
    Round,
}

impl Node for PnCounter {
    type Api = pn_counter::PnCounter;
    type Message = Message;
    type Timer = Timer;
    /// This node's own tally.
    type Disk = Wal<Tally, ()>;

    fn start(cx: &mut Context<Self>) -> Self {
        cx.set_timer(Timer::Round, PERIOD);
        Self { tallies: BTreeMap::from([(cx.id(), *cx.disk.get())]), last: cx.id() }
    }

    fn on_request(&mut self, cx: &mut Context<Self>, id: RequestId, request: Request) {
        match request {
            Request::Add { delta } => {
                let own = self.tallies.entry(cx.id()).or_default(); // rule 1
                own.count(delta);
                cx.disk.set(*own);
                cx.sync(); // rule 2
                cx.reply(id, Response::AddOk);
            }
            Request::Read => cx.reply(id, Response::ReadOk { value: self.value() }),
        }
    }

    fn on_message(&mut self, _: &mut Context<Self>, _: NodeId, message: Message) {
        let Message::Merge { tallies } = message;
        for (node, theirs) in tallies {
            self.tallies.entry(node).or_default().merge(theirs);
        }
    }

    fn on_timer(&mut self, cx: &mut Context<Self>, Timer::Round: Timer) {
        let next = cx.peers().find(|peer| *peer > self.last).or_else(|| cx.peers().next());
        if let Some(peer) = next {
            self.last = peer;
            cx.send(peer, Message::Merge { tallies: self.tallies.clone() });
        }
        cx.set_timer(Timer::Round, PERIOD);
    }

    fn show_shapes(&self, _: &Self::Disk, shapes: &mut Shapes) {
        let text = |tally: &Tally| format!("+{} -{}", tally.ups, tally.downs);
        shapes.table("slots", self.tallies.iter().map(|(node, tally)| (node, text(tally))));
    }
}

impl PnCounter {
    fn value(&self) -> i64 {
        let sum = |part: fn(&Tally) -> u64| -> i128 {
            self.tallies.values().map(part).map(i128::from).sum()
        };
        let value = sum(|tally| tally.ups) - sum(|tally| tally.downs);
        i64::try_from(value).unwrap_or(if value < 0 { i64::MIN } else { i64::MAX })
    }
}

impl Tally {
    const fn count(&mut self, delta: i64) {
        let side = if delta < 0 { &mut self.downs } else { &mut self.ups };
        *side = side.saturating_add(delta.unsigned_abs());
    }

    fn merge(&mut self, theirs: Self) {
        self.ups = self.ups.max(theirs.ups); // rule 3
        self.downs = self.downs.max(theirs.downs);
    }
}
