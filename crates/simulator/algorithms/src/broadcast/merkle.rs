//! Merkle trees: find the one missing value among a million.
//!
//! In `gossip.rs`, a checksum mismatch makes a node send all its values, even if only one is
//! missing.
//!
//! A Merkle tree splits the values into ranges, and recursively splits those into smaller ranges.
//! Each range's checksum is computed from its children's checksums (Merkle 1987). When two nodes
//! disagree at the root, they compare its children and descend only into those that differ. Traffic
//! therefore depends on the number of differences and the height of the tree, instead of on the
//! number of values [decandia2007 §4.7].
//!
//! # Rules
//!
//! 1. A node persists a value before acknowledging it to the client. As in `gossip.rs`, the other
//!    nodes only need to keep it in memory.
//! 2. Ranges with the same values have the same checksum, and a range's checksum covers all its
//!    children.
//! 3. The comparison descends into exactly those children whose checksums differ.
//! 4. When it reaches a leaf, the two nodes exchange their values in that leaf.
//! 5. A node keeps cycling through all its peers.
//!
//! # Cost and limitations
//!
//! Each node sends one `Compare` per round, and about one more per level for each difference. The
//! exchange is stateless: if a message is lost, a later round finds the difference again. Checksums
//! are recomputed on every use, whereas a large store would cache them.
//!
//! Next, read `plumtree.rs`.

use std::collections::BTreeSet;
use std::ops::RangeInclusive;
use std::time::Duration;

use serde::{Deserialize, Serialize};
use splitbrain_core::workload::broadcast::{Broadcast, Request, Response};
use splitbrain_core::{Context, Fingerprint, Node, NodeId, RequestId, Shapes, Wal, ms};

/// The anti-entropy interval, with jitter so that the nodes do not all send at once.
const GOSSIP_INTERVAL: RangeInclusive<Duration> = ms(80)..=ms(120);
/// The base-2 logarithm of the fanout: each range has 2² = 4 children.
const FANOUT_LOG2: u32 = 2;
/// The number of levels below the root, which gives 4³ = 64 leaves.
const HEIGHT: u32 = 3;

/// A node that stores values and periodically reconciles them with its peers.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct Merkle {
    tree: Tree,
    /// The peer that was contacted in the previous round.
    last: NodeId,
}

/// A set of values organised as a tree of ranges. Values are assigned to leaves by hash, so the
/// ranges fill evenly.
#[derive(Clone, Debug, PartialEq, Eq, Hash, Default)]
pub struct Tree {
    /// The values, as `(leaf index, value)` pairs.
    messages: BTreeSet<(u64, u64)>,
}

/// A node in the tree, which covers a range of leaves.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub struct Part {
    /// The level in the tree. The root is at depth 0 and covers every value.
    pub depth: u32,
    /// The position within that level.
    pub index: u64,
}

/// A message between nodes.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
#[serde(tag = "type", rename_all = "snake_case")]
pub enum Message {
    /// Asks the receiver to compare the children of a range with its own.
    Compare {
        /// The range.
        range: Part,
        /// The checksum of each child.
        parts: Vec<u64>,
    },
    /// Carries the values in a leaf whose checksums differ.
    Leaf {
        /// The leaf.
        range: Part,
        /// All the sender's values in the leaf or, in a response, only the missing ones.
        messages: BTreeSet<u64>,
        /// Whether the receiver should respond with the values that the sender is missing.
        back: bool,
    },
}

/// The timers that a node can set.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum Timer {
    /// Compare with the next peer.
    Round,
}

impl Node for Merkle {
    type Api = Broadcast;
    type Message = Message;
    type Timer = Timer;
    /// The values from this node's clients.
    type Disk = Wal<(), u64>;

    fn start(cx: &mut Context<Self>) -> Self {
        cx.set_timer(Timer::Round, GOSSIP_INTERVAL);
        let mut tree = Tree::default();
        tree.extend(cx.disk.log().iter().copied());
        Self { tree, last: cx.id() }
    }

    fn on_request(&mut self, cx: &mut Context<Self>, id: RequestId, request: Request) {
        match request {
            Request::Topology { .. } => cx.reply(id, Response::TopologyOk),
            Request::Broadcast { message } => {
                cx.disk.append(message);
                cx.sync(); // rule 1
                self.tree.extend([message]);
                cx.reply(id, Response::BroadcastOk);
            }
            Request::Read => {
                let messages = self.tree.within(Part::ALL).collect();
                cx.reply(id, Response::ReadOk { messages });
            }
        }
    }

    fn on_message(&mut self, cx: &mut Context<Self>, from: NodeId, message: Message) {
        match message {
            Message::Compare { range, parts } => self.on_compare(cx, from, range, &parts),
            Message::Leaf { range, messages, back } => {
                self.on_leaf(cx, from, range, messages, back);
            }
        }
    }

    fn on_timer(&mut self, cx: &mut Context<Self>, Timer::Round: Timer) {
        let next = cx.peers().find(|peer| *peer > self.last).or_else(|| cx.peers().next());
        if let Some(peer) = next {
            self.last = peer; // rule 5
            self.compare(cx, peer, Part::ALL);
        }
        cx.set_timer(Timer::Round, GOSSIP_INTERVAL);
    }

    fn show_shapes(&self, _: &Self::Disk, shapes: &mut Shapes) {
        let known: BTreeSet<u64> = self.tree.messages.iter().map(|(_, value)| *value).collect();
        shapes.value("known", format_args!("{known:?}"));
        shapes.value("root", self.tree.short_checksum(Part::ALL));
        // A diagram has room for every level only if the tree is small.
        for depth in 1..=if known.len() <= 6 { HEIGHT } else { 1 } {
            let ranges = (0..1 << (FANOUT_LOG2 * depth)).map(|index| Part { depth, index });
            let filled = ranges.filter(|range| self.tree.within(*range).next().is_some());
            let rows = filled.map(|range| (range.path(), self.tree.short_checksum(range)));
            shapes.table(&format!("level {depth}"), rows);
        }
    }
}

impl Merkle {
    #[track_caller]
    fn compare(&self, cx: &mut Context<Self>, with: NodeId, range: Part) {
        let parts = range.parts().map(|part| self.tree.checksum(part)).collect();
        cx.send(with, Message::Compare { range, parts });
    }

    fn on_compare(&self, cx: &mut Context<Self>, from: NodeId, range: Part, theirs: &[u64]) {
        for (part, theirs) in range.parts().zip(theirs) {
            if self.tree.checksum(part) == *theirs {
                continue; // rule 3
            }
            if part.depth < HEIGHT {
                self.compare(cx, from, part);
            } else {
                let messages = self.tree.within(part).collect();
                cx.send(from, Message::Leaf { range: part, messages, back: true }); // rule 4
            }
        }
    }

    fn on_leaf(
        &mut self,
        cx: &mut Context<Self>,
        from: NodeId,
        range: Part,
        messages: BTreeSet<u64>,
        back: bool,
    ) {
        let missing: BTreeSet<u64> =
            self.tree.within(range).filter(|message| !messages.contains(message)).collect();
        if back && !missing.is_empty() {
            cx.send(from, Message::Leaf { range, messages: missing, back: false });
        }
        self.tree.extend(messages);
    }
}

impl Part {
    /// The root, which covers every value.
    pub const ALL: Self = Self { depth: 0, index: 0 };

    /// Returns the children of this range, in order.
    pub fn parts(self) -> impl Iterator<Item = Self> {
        let first = self.index << FANOUT_LOG2;
        (first..first + (1 << FANOUT_LOG2)).map(move |index| Self { depth: self.depth + 1, index })
    }

    /// Formats the path from the root. For example, `2.3` is the second child's third child.
    fn path(self) -> String {
        let number =
            |up: u32| ((self.index >> (FANOUT_LOG2 * up)) % (1_u64 << FANOUT_LOG2) + 1).to_string();
        (0..self.depth).rev().map(number).collect::<Vec<_>>().join(".")
    }

    /// Returns the leaf indexes that this range covers, as a half-open interval.
    const fn leaves(self) -> (u64, u64) {
        let below = FANOUT_LOG2 * HEIGHT.saturating_sub(self.depth);
        (self.index << below, (self.index + 1) << below)
    }
}

impl Tree {
    /// Adds values.
    pub fn extend(&mut self, messages: impl IntoIterator<Item = u64>) {
        let leaf = |message: u64| Fingerprint::of(&message).0 >> (64 - FANOUT_LOG2 * HEIGHT);
        self.messages.extend(messages.into_iter().map(|message| (leaf(message), message)));
    }

    /// The values in a range.
    pub fn within(&self, range: Part) -> impl Iterator<Item = u64> {
        let (first, end) = range.leaves();
        self.messages.range((first, 0)..(end, 0)).map(|(_, message)| *message)
    }

    /// Returns a range's checksum. Different sets of values almost certainly have different
    /// checksums.
    pub fn checksum(&self, range: Part) -> u64 {
        if range.depth < HEIGHT {
            let parts: Vec<u64> = range.parts().map(|part| self.checksum(part)).collect();
            Fingerprint::of(&parts).0 // rule 2
        } else {
            let messages: Vec<u64> = self.within(range).collect();
            Fingerprint::of(&messages).0
        }
    }

    fn short_checksum(&self, range: Part) -> String {
        format!("{:04x}", self.checksum(range) >> 48)
    }
}
