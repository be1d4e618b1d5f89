//! Time-ordered IDs from a hybrid clock that tolerates crashes and clock jumps.
//!
//! An ID should show when it was created, and a node should generate only IDs that are greater than
//! any it has seen. However, wall clocks can jump backward, and a restarted node does not remember
//! its earlier IDs.
//!
//! A hybrid clock is monotonic while the node is running. To stay monotonic across crashes, the
//! node persists a *ceiling*, a time that none of its timestamps has reached. The ceiling is set
//! far enough ahead to need at most one sync per second of clock time. Each ID also costs one
//! message, which announces it to a random peer.
//!
//! # Rules
//!
//! 1. Before using a timestamp that reaches the ceiling, a node persists a higher ceiling.
//! 2. A restarted node starts its clock at the ceiling.
//! 3. An ID combines a timestamp with the node ID, so different nodes never generate the same one.
//! 4. After receiving an ID, a node generates only greater ones, unless the clocks are too far
//!    apart [kulkarni2014 fig. 5].
//!
//! # Limitations
//!
//! Each restart can move the clock ahead by up to the ceiling's margin. Until the wall clock
//! catches up, new timestamps differ only in their counter.
//!
//! Read `offset.rs` next, or see `unique_ids.rs` for IDs without timestamps.

use std::collections::BTreeMap;
use std::time::Duration;

use serde::{Deserialize, Serialize};
use splitbrain_core::workload::unique_ids::{Id, Request, Response, UniqueIds};
use splitbrain_core::{Context, Node, NodeId, RequestId, Shapes, Wal, ms};

use super::hybrid::{HybridClock, HybridStamp};

/// How far a new ceiling is set above the current timestamp.
const CEILING_MS: u64 = 1_000;
/// How far a received timestamp may be ahead of the local wall clock before it is rejected.
const MAX_SKEW: Duration = ms(500);

/// A node that generates time-ordered IDs.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct HybridIds {
    clock: HybridClock,
    /// An in-memory copy of the persisted ceiling and boot number.
    ceiling: Ceiling,
    /// The number of IDs generated since the last restart.
    given: u64,
    /// The most recently generated ID received from each peer.
    heard: BTreeMap<NodeId, Given>,
}

/// The data that must survive a crash.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, Default, Serialize, Deserialize)]
pub struct Ceiling {
    /// An exclusive upper bound on the time in this node's timestamps.
    pub wall_ms: u64,
    /// The number of times the node has started.
    pub boot: u64,
}

/// Announces a new ID. A sender's announcements sort in the order that it generated them.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub struct Given {
    /// The sender's boot number when it generated the ID.
    pub boot: u64,
    /// The ID's sequence number within that boot, starting at 1.
    pub number: u64,
    /// The ID's timestamp.
    pub stamp: HybridStamp,
}

impl Node for HybridIds {
    type Api = UniqueIds;
    type Message = Given;
    type Timer = ();
    /// The ceiling.
    type Disk = Wal<Ceiling, ()>;

    fn start(cx: &mut Context<Self>) -> Self {
        let Ceiling { wall_ms, boot } = *cx.disk.get();
        let ceiling = Ceiling { wall_ms, boot: boot + 1 };
        cx.disk.set(ceiling);
        cx.sync();
        let clock = HybridClock::after(HybridStamp { wall_ms, count: 0 }); // rule 2
        Self { clock, ceiling, given: 0, heard: BTreeMap::new() }
    }

    fn on_request(&mut self, cx: &mut Context<Self>, id: RequestId, Request::Generate: Request) {
        let before = self.clock.now();
        let stamp = self.clock.tick(cx.wall());
        cx.always(stamp > before, "a stamp is larger than the one before");
        self.raise_ceiling(cx, stamp);
        self.given += 1;
        let HybridStamp { wall_ms, count } = stamp;
        let name = format!("{wall_ms:08}.{count:03}-{}", cx.id()); // rule 3
        cx.reply(id, Response::GenerateOk { id: Id::from(name.as_str()) });
        self.announce(cx, Given { boot: self.ceiling.boot, number: self.given, stamp });
    }

    fn on_message(&mut self, cx: &mut Context<Self>, from: NodeId, given: Given) {
        let wall = cx.wall();
        if let Some(stamp) = self.clock.receive(wall, given.stamp, MAX_SKEW) {
            cx.always(stamp > given.stamp, "a new stamp is larger than a received one"); // rule 4
            self.raise_ceiling(cx, stamp);
        }
        self.check_monotonic(cx, from, given);
    }

    fn show_shapes(&self, _: &Self::Disk, shapes: &mut Shapes) {
        let HybridStamp { wall_ms, count } = self.clock.now();
        shapes.value("clock", format_args!("{wall_ms}.{count}"));
        shapes.value("ceiling", self.ceiling.wall_ms);
    }
}

impl HybridIds {
    /// Raises the ceiling if `stamp` has reached it.
    fn raise_ceiling(&mut self, cx: &mut Context<Self>, stamp: HybridStamp) {
        if stamp.wall_ms >= self.ceiling.wall_ms {
            self.ceiling.wall_ms = stamp.wall_ms + CEILING_MS;
            cx.disk.set(self.ceiling);
            cx.sync(); // rule 1
        }
    }

    /// Sends the new ID to a random peer.
    fn announce(&self, cx: &mut Context<Self>, given: Given) {
        let peers: Vec<NodeId> = cx.peers().collect();
        if let Ok(count @ 1..) = u32::try_from(peers.len()) {
            let peer = peers[cx.choose(count) as usize];
            cx.send(peer, given);
        }
    }

    /// Asserts that a peer's timestamps increase in the order that it generated its IDs.
    fn check_monotonic(&mut self, cx: &mut Context<Self>, from: NodeId, given: Given) {
        let known = *self.heard.entry(from).or_insert(given);
        let (first, second) = (known.min(given), known.max(given));
        cx.always(first == second || first.stamp < second.stamp, "a node's stamps only grow");
        self.heard.insert(from, second);
    }
}
