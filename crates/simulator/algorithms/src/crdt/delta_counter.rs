//! A delta-state counter, which sends only what has changed.
//!
//! A state-based CRDT keeps sending its full state, even if only one number has changed.
//!
//! An update can itself be represented as a small state, or *delta*, such as a single node's tally.
//! Since the join works on states of any size, a node can buffer its deltas and send each peer the
//! join of those that it has not acknowledged. This is called a *delta interval* [almeida2018 §4].
//! A node that has just started has no deltas or acknowledgements, so it begins by sending its full
//! state.
//!
//! # Rules
//!
//! 1. A node updates only its own tally, and persists it before anyone can see it.
//! 2. A node persists the tallies that it receives before acknowledging them, because they will not
//!    be sent again.
//! 3. A delta counts as delivered only once the peer has acknowledged it.
//! 4. Sequence numbers start from 1 again after a restart, so an acknowledgement includes the boot
//!    count as well as the last sequence number that it covers.
//! 5. Tallies learned from a peer also form a delta, which is forwarded to the other peers.
//!
//! # Cost and limitations
//!
//! Each node sends one `Delta` per round while there are changes, and nothing otherwise. Deltas are
//! kept until every peer has acknowledged them, so the buffer grows while a peer is down. It could
//! be bounded by falling back to sending the full state.
//!
//! Next, read `abd.rs`, a register whose nodes must agree on which write came last.

use std::collections::BTreeMap;
use std::ops::RangeInclusive;
use std::time::Duration;

use serde::{Deserialize, Serialize};
use splitbrain_core::workload::pn_counter::{PnCounter, Request, Response};
use splitbrain_core::{Context, Node, NodeId, RequestId, Shapes, Wal, ms};

/// The gossip interval, with jitter so that the nodes do not all send at once.
const GOSSIP_INTERVAL: RangeInclusive<Duration> = ms(80)..=ms(120);

/// Per-node tallies, which represent either the full state or a delta.
pub type Tallies = BTreeMap<NodeId, Tally>;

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

/// A replica of the counter.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct DeltaCounter {
    /// Every tally that this node knows. All of them have been persisted.
    tallies: Tallies,
    /// How many times this node has started.
    boot: u64,
    /// The sequence number of the latest delta since this node started.
    changes: u64,
    /// Deltas that at least one peer has not acknowledged, keyed by sequence number.
    deltas: BTreeMap<u64, Tallies>,
    /// The last delta that each peer acknowledged. A peer with no entry needs the full state.
    confirmed: BTreeMap<NodeId, u64>,
    /// The peer that was chosen in the previous round.
    last: NodeId,
}

/// A message between nodes.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
#[serde(tag = "type", rename_all = "snake_case")]
pub enum Message {
    /// Asks the receiver to join these tallies into its state.
    Delta {
        /// The sender's boot count.
        boot: u64,
        /// The sequence number of the last delta included.
        upto: u64,
        /// The tallies that changed.
        tallies: Tallies,
    },
    /// Acknowledges a `Delta` once it has been joined and persisted.
    Confirm {
        /// The boot count from the `Delta`.
        boot: u64,
        /// The sequence number of the last delta being acknowledged.
        upto: u64,
    },
}

/// The timers that a node can set.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum Timer {
    /// Send the next peer the deltas that it has not acknowledged.
    Round,
}

impl Node for DeltaCounter {
    type Api = PnCounter;
    type Message = Message;
    type Timer = Timer;
    /// The boot count and all the tallies.
    type Disk = Wal<(u64, Tallies), ()>;

    fn start(cx: &mut Context<Self>) -> Self {
        cx.set_timer(Timer::Round, GOSSIP_INTERVAL);
        let (boots, tallies) = cx.disk.get().clone();
        let node = Self {
            tallies,
            boot: boots + 1, // rule 4
            changes: 0,
            deltas: BTreeMap::new(),
            confirmed: BTreeMap::new(),
            last: cx.id(),
        };
        node.save(cx);
        node
    }

    fn on_request(&mut self, cx: &mut Context<Self>, id: RequestId, request: Request) {
        match request {
            Request::Add { delta } => {
                let mut own = self.tallies.get(&cx.id()).copied().unwrap_or_default();
                own.count(delta);
                self.merge(cx, &BTreeMap::from([(cx.id(), own)])); // rule 1
                cx.reply(id, Response::AddOk);
            }
            Request::Read => cx.reply(id, Response::ReadOk { value: self.value() }),
        }
    }

    fn on_message(&mut self, cx: &mut Context<Self>, from: NodeId, message: Message) {
        match message {
            Message::Delta { boot, upto, tallies } => {
                self.merge(cx, &tallies); // rule 2
                cx.send(from, Message::Confirm { boot, upto });
            }
            Message::Confirm { boot, upto } => self.on_confirm(cx, from, boot, upto),
        }
    }

    fn on_timer(&mut self, cx: &mut Context<Self>, Timer::Round: Timer) {
        let next = cx.peers().find(|peer| *peer > self.last).or_else(|| cx.peers().next());
        if let Some(peer) = next {
            self.last = peer;
            let (boot, upto) = (self.boot, self.changes);
            if let Some(tallies) = self.delta_interval(peer) {
                cx.send(peer, Message::Delta { boot, upto, tallies });
            }
        }
        cx.set_timer(Timer::Round, GOSSIP_INTERVAL);
    }

    fn show_shapes(&self, _: &Self::Disk, shapes: &mut Shapes) {
        let text = |tally: &Tally| format!("+{} -{}", tally.ups, tally.downs);
        shapes.table("slots", self.tallies.iter().map(|(node, tally)| (node, text(tally))));
        shapes.value("deltas", self.deltas.len());
    }
}

impl DeltaCounter {
    /// Joins `tallies` and records what changed as a delta. They are then safe to acknowledge.
    fn merge(&mut self, cx: &mut Context<Self>, tallies: &Tallies) {
        let mut delta = Tallies::new();
        for (node, theirs) in tallies {
            let ours = self.tallies.entry(*node).or_default();
            let before = *ours;
            ours.join(*theirs);
            if *ours != before {
                delta.insert(*node, *ours);
            }
        }
        if !delta.is_empty() {
            self.changes += 1;
            self.deltas.insert(self.changes, delta); // rule 5
            self.save(cx);
        }
        if cx.node_count() == 1 {
            self.deltas.clear(); // there are no peers to acknowledge them
        }
    }

    /// Returns the tallies to send to a peer, or `None` if it is up to date. A peer that has not
    /// acknowledged anything gets the full state.
    fn delta_interval(&self, peer: NodeId) -> Option<Tallies> {
        let Some(confirmed) = self.confirmed.get(&peer) else {
            return Some(self.tallies.clone());
        };
        let mut interval = Tallies::new();
        for (node, tally) in self.deltas.range(confirmed + 1..).flat_map(|(_, delta)| delta) {
            interval.entry(*node).or_default().join(*tally);
        }
        (!interval.is_empty()).then_some(interval)
    }

    fn on_confirm(&mut self, cx: &Context<Self>, from: NodeId, boot: u64, upto: u64) {
        if boot != self.boot {
            return; // rule 4
        }
        let confirmed = self.confirmed.entry(from).or_default();
        *confirmed = upto.max(*confirmed); // rule 3
        let by_all = cx.peers().map(|peer| self.confirmed.get(&peer).copied().unwrap_or(0)).min();
        self.deltas = self.deltas.split_off(&(by_all.unwrap_or(0) + 1));
    }

    #[track_caller]
    fn save(&self, cx: &mut Context<Self>) {
        cx.disk.set((self.boot, self.tallies.clone()));
        cx.sync();
    }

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

    fn join(&mut self, theirs: Self) {
        self.ups = self.ups.max(theirs.ups);
        self.downs = self.downs.max(theirs.downs);
    }
}
