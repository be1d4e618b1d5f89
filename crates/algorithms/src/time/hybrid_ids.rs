//! Ids that sort by time: a hybrid clock that survives crashes and clock jumps.
//!
//! PROBLEM     An id should show when it was created, and a node that has seen an id should create
//!             only larger ones. But a wall clock may be set back, and a restarted node has
//!             forgotten which ids it created.
//! IDEA        A hybrid clock never goes back while the node runs. To survive a crash, the node
//!             keeps a *ceiling* on disk: a time that no stamp has reached yet. After a restart it
//!             begins there. The ceiling is far enough ahead that it seldom has to be raised.
//! RULES       1. Every stamp is below the ceiling: before a stamp reaches it, a higher ceiling is
//!                on disk.
//!             2. A restarted node begins at the ceiling.
//!             3. An id contains a stamp and the node's name, so no two nodes create the same id.
//!             4. A node that has received an id creates larger ones, unless the clocks are too far
//!                apart [kulkarni2014 fig. 5].
//! MESSAGES    Given { stamp, boot, number }   to one peer: I have just created this id
//! COST        A message for each id, and at most one sync per second of the clock.
//! CAVEATS     After each restart the clock is ahead by up to the distance of the ceiling. Until
//!             the wall clock has caught up, the time in new stamps stays the same, and only their
//!             counter grows.
//! READ NEXT   offset.rs; unique_ids.rs for ids without a time

use std::collections::BTreeMap;
use std::time::Duration;

use serde::{Deserialize, Serialize};
use splitbrain_core::workload::unique_ids::{Id, Request, Response, UniqueIds};
use splitbrain_core::{Context, Node, NodeId, RequestId, Shapes, Wal, ms};

use super::hybrid::{HybridClock, HybridStamp};

/// The distance between a new ceiling and the stamp that made it necessary.
const CEILING_MS: u64 = 1_000;
/// The maximum lead of a message over the wall clock. Messages with a larger lead are refused.
const AHEAD_MAX: Duration = ms(500);

/// A node that creates ids.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct HybridIds {
    clock: HybridClock,
    /// The ceiling and the boot number, as they are on disk.
    ceiling: Ceiling,
    /// The number of ids created since the last start.
    given: u64,
    /// The latest known id of each peer, by boot and number.
    heard: BTreeMap<NodeId, Given>,
}

/// The data that must survive a crash.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, Default, Serialize, Deserialize)]
pub struct Ceiling {
    /// All stamps are below this time.
    pub wall_ms: u64,
    /// The number of times the node has started.
    pub boot: u64,
}

/// The message about a new id. Ordered by boot and number, as the sender created its ids.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub struct Given {
    /// The boot in which the id was created.
    pub boot: u64,
    /// The number of the id in that boot, from 1.
    pub number: u64,
    /// The stamp of the id.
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
        self.raise(cx, stamp);
        self.given += 1;
        let HybridStamp { wall_ms, count } = stamp;
        let name = format!("{wall_ms:08}.{count:03}-{}", cx.id()); // rule 3
        cx.reply(id, Response::GenerateOk { id: Id::from(name.as_str()) });
        self.tell(cx, Given { boot: self.ceiling.boot, number: self.given, stamp });
    }

    fn on_message(&mut self, cx: &mut Context<Self>, from: NodeId, given: Given) {
        let wall = cx.wall();
        if let Some(stamp) = self.clock.receive(wall, given.stamp, AHEAD_MAX) {
            cx.always(stamp > given.stamp, "a new stamp is larger than a received one"); // rule 4
            self.raise(cx, stamp);
        }
        self.compare(cx, from, given);
    }

    fn show_shapes(&self, _: &Self::Disk, shapes: &mut Shapes) {
        let HybridStamp { wall_ms, count } = self.clock.now();
        shapes.value("clock", format_args!("{wall_ms}.{count}"));
        shapes.value("ceiling", self.ceiling.wall_ms);
    }
}

impl HybridIds {
    /// Raises the ceiling if `stamp` has reached it.
    fn raise(&mut self, cx: &mut Context<Self>, stamp: HybridStamp) {
        if stamp.wall_ms >= self.ceiling.wall_ms {
            self.ceiling.wall_ms = stamp.wall_ms + CEILING_MS;
            cx.disk.set(self.ceiling);
            cx.sync(); // rule 1
        }
    }

    /// Sends the new id to one random peer.
    fn tell(&self, cx: &mut Context<Self>, given: Given) {
        let peers: Vec<NodeId> = cx.peers().collect();
        if let Ok(count @ 1..) = u32::try_from(peers.len()) {
            let peer = peers[cx.choose(count) as usize];
            cx.send(peer, given);
        }
    }

    /// Asserts that of two ids of one node, the later one has the larger stamp.
    fn compare(&mut self, cx: &mut Context<Self>, from: NodeId, given: Given) {
        let known = *self.heard.entry(from).or_insert(given);
        let (first, second) = (known.min(given), known.max(given));
        cx.always(first == second || first.stamp < second.stamp, "a node's stamps only grow");
        self.heard.insert(from, second);
    }
}
