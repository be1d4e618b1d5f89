//<
//! Unique IDs built from a node ID, a boot count and a counter. No two IDs share all three.
//>
//| //! Unique IDs: never issue the same ID twice.
//| //!
//| //! Read README.md in this directory first. There are two TODOs.

use splitbrain::workload::unique_ids::{self, Id, Request, Response};
//| use splitbrain::{Context, Node, NodeId, RequestId, Shapes};
use splitbrain::{Context, Node, NodeId, RequestId, Shapes, Wal}; //<

/// The state of a node.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
struct UniqueIds {
    //<
    /// How many times this node has started, including the current start.
    boot: u64,
    /// The number of IDs issued since the last start.
    //>
    //| /// The number of IDs that this node has issued.
    issued: u64,
}

impl Node for UniqueIds {
    type Api = unique_ids::UniqueIds;
    type Message = ();
    type Timer = ();
    //<
    /// The boot count.
    type Disk = Wal<u64, ()>;

    fn start(cx: &mut Context<Self>) -> Self {
        let boot = cx.disk.get() + 1;
        cx.disk.set(boot);
        // Without a sync, a crash could lose the boot count, and the next start would reuse it.
        cx.sync();
        Self { boot, issued: 0 }
    }
    //>
    //| /// TODO 2: what does a node need to remember after a crash?
    //| type Disk = ();
    //|
    //| fn start(_cx: &mut Context<Self>) -> Self {
    //|     Self { issued: 0 }
    //| }

    fn on_request(&mut self, cx: &mut Context<Self>, id: RequestId, Request::Generate: Request) {
        self.issued += 1;
        //| // TODO 1: what must an ID contain so that no node ever issues it again?
        //| let unique_id = format!("{}", self.issued);
        let unique_id = format!("{}-{}-{}", cx.id(), self.boot, self.issued); //<
        cx.reply(id, Response::GenerateOk { id: Id::from(unique_id.as_str()) });
    }

    //<
    fn on_message(&mut self, _: &mut Context<Self>, _: NodeId, (): ()) {}

    //>
    //| fn on_message(&mut self, _cx: &mut Context<Self>, _from: NodeId, _message: ()) {}
    //|
    //| /// Describes this node's state for reports and diagrams. It does not affect the run.
    fn show_shapes(&self, _disk: &Self::Disk, shapes: &mut Shapes) {
        shapes.value("boot", self.boot); //<
        shapes.value("issued", self.issued);
    }
}

fn main() -> std::process::ExitCode {
    splitbrain::exercise::<UniqueIds>()
}
//|
//| /// Run these with `cargo test --bin unique-ids`.
//| #[cfg(test)]
//| mod tests {
//|     use splitbrain::Test;
//|
//|     use super::*;
//|
//|     // Add a test for a single node. Can it fail, too?
//|     #[test]
//|     fn two_nodes_never_return_the_same_id() {
//|         Test::<UniqueIds>::new().nodes(2).seeds(0..20).run().assert_valid();
//|     }
//| }
