//! Unique ids: each id is new in the whole cluster, and no node asks another for it.
//!
//! PROBLEM     Every request must be answered at once with an id that no node has used before. This
//!             must also work on a node that is cut off from all others, or that has just lost its
//!             memory in a crash.
//! IDEA        Make collisions impossible by construction. An id has three parts, and two ids
//!             differ in at least one: the node's name differs between nodes, the boot number
//!             between two boots of one node, and the counter between two ids of one boot.
//! RULES       1. The boot number is on disk, synced, before the first id of that boot is used.
//!             2. The counter grows with every id.
//! MESSAGES    none between nodes: an answer that needs no other node is available in any partition
//! COST        One sync per boot, none per id. A timestamp would save the sync but be wrong: a wall
//!             clock may show the same time twice [rfc9562 §6.1]. Random bits would save it too,
//!             and the risk of a collision would depend on their number [rfc9562 §6.7].
//! CAVEATS     If the disk loses a synced boot number, ids repeat. To survive that, draw the boot
//!             number at random from 64 bits instead.
//! READ NEXT   broadcast/flooding.rs, where nodes send messages to each other

use splitbrain_core::workload::unique_ids::{self, Id, Request, Response};
use splitbrain_core::{Context, Node, NodeId, RequestId, Shapes, Wal};

/// A node that builds ids from its name, its boot number and a counter.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct UniqueIds {
    /// The number of times this node has started, including this start.
    boot: u64,
    /// The number of ids created since the last start.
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
