//! PN-Counter: a counter that supports decrements, built from two grow-only counters.
//!
//! A G-Counter works because a higher count is always newer. Decrements break that assumption:
//! after +5 and -3, a replica cannot tell whether 5 or 2 is the latest value.
//!
//! A PN-Counter tracks increments and decrements separately. Neither sum ever decreases, so each
//! can be merged by taking the maximum. The counter's value is their difference.
//!
//! # Rules
//!
//! The G-Counter's rules apply to both sums [shapiro2011 §3.1.3]:
//!
//! 1. A node updates only its own tally.
//! 2. A node persists its tally before anyone can see it.
//! 3. Merging takes the maximum of each node's increments and, separately, of its decrements.
//!
//! # Limitations
//!
//! The counter cannot enforce a lower bound, because two nodes may each spend the last unit. Reads
//! are clamped to the range of an `i64`.
//!
//! Next, read `abd.rs`, a register whose nodes must agree on which write came last.

use std::collections::BTreeMap;
use std::ops::RangeInclusive;
use std::time::Duration;

use serde::{Deserialize, Serialize};
use splitbrain_core::workload::pn_counter::{self, Request, Response};
use splitbrain_core::{Context, Node, NodeId, RequestId, Shapes, Wal, ms};

/// The gossip interval, with jitter so that the nodes do not all send at once.
const GOSSIP_INTERVAL: RangeInclusive<Duration> = ms(80)..=ms(120);

/// A replica of the counter.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct PnCounter {
    /// The latest known tally for each node.
    tallies: BTreeMap<NodeId, Tally>,
    /// The peer that was contacted in the previous round.
    last: NodeId,
}

/// One node's increments and decrements. Neither sum ever decreases.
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
    /// Asks the receiver to merge these tallies into its own by taking the maximum of each sum.
    Merge {
        /// All tallies that the sender knows.
        tallies: BTreeMap<NodeId, Tally>,
    },
}

/// The timers that a node can set.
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
        cx.set_timer(Timer::Round, GOSSIP_INTERVAL);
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
        cx.set_timer(Timer::Round, GOSSIP_INTERVAL);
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
