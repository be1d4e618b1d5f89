//! Globally unique IDs, generated without coordination.
//!
//! A node must respond to every request immediately with an ID that has never been used, even if it
//! is partitioned or has just restarted. Each ID has three parts, which together make collisions
//! impossible. The node ID distinguishes nodes, a boot number distinguishes restarts of the same
//! node, and a counter distinguishes IDs within one boot. Nodes never exchange messages, so they
//! stay available during any partition.
//!
//! # Rules
//!
//! 1. The boot number is synced to disk before the first ID of that boot is issued.
//! 2. The counter is incremented for every ID.
//!
//! # Cost
//!
//! The only cost is one sync per boot. A timestamp would avoid the sync, but a wall clock can show
//! the same time twice [rfc9562 §6.1]. Random IDs would also avoid it, with a collision risk that
//! depends on the number of bits [rfc9562 §6.7].
//!
//! # Limitations
//!
//! IDs repeat if the disk loses a synced boot number. To tolerate that, use a random 64-bit boot
//! number instead.
//!
//! Read `broadcast/flooding.rs` next, in which nodes send messages to each other.

use splitbrain_core::workload::unique_ids::{self, Id, Request, Response};
use splitbrain_core::{Context, Node, NodeId, RequestId, Shapes, Wal};

/// A node that builds IDs from its node ID, its boot number and a counter.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct UniqueIds {
    /// The number of times this node has started, including this start.
    boot: u64,
    /// The number of IDs generated since the last restart.
    given: u64,
}

impl Node for UniqueIds {
    type Api = unique_ids::UniqueIds;
    type Message = ();
    type Timer = ();
    /// The number of boots.
    type Disk = Wal<u64, ()>;

    fn start(cx: &mut Context<Self>) -> Self {
        let boot = cx.disk.get() + 1;
        cx.disk.set(boot);
        cx.sync();
        Self { boot, given: 0 }
    }

    fn on_request(&mut self, cx: &mut Context<Self>, id: RequestId, Request::Generate: Request) {
        self.given += 1;
        let name = format!("{}-{}-{}", cx.id(), self.boot, self.given);
        cx.reply(id, Response::GenerateOk { id: Id::from(name.as_str()) });
    }

    fn on_message(&mut self, _: &mut Context<Self>, _: NodeId, (): ()) {}

    fn show_shapes(&self, _: &Self::Disk, shapes: &mut Shapes) {
        shapes.value("boot", self.boot);
        shapes.value("counter", self.given);
    }
}
