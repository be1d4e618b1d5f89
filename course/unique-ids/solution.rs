//<
//! Unique ids: node, boot and counter. Two ids differ in one of the three.
//>
//| //! Unique ids: no id is ever given twice.
//| //!
//| //! Read README.md in this folder first. There are two TODOs.

use splitbrain::workload::unique_ids::{self, Id, Request, Response};
//| use splitbrain::{Context, Node, NodeId, RequestId, Shapes};
use splitbrain::{Context, Node, NodeId, RequestId, Shapes, Wal}; //<

/// The state of a node.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
struct UniqueIds {
    //<
    /// How many times this node has started, including the current start.
    boot: u64,
    /// How many ids it has given since this start.
    //>
    //| /// How many ids this node has given.
    given: u64,
}

impl Node for UniqueIds {
    type Api = unique_ids::UniqueIds;
    type Message = ();
    type Timer = ();
    //<
    /// The number of boots.
    type Disk = Wal<u64, ()>;

    fn start(cx: &mut Context<Self>) -> Self {
        let boot = cx.disk.get() + 1;
        cx.disk.set(boot);
        // If a crash could lose the boot number, the next start would use the same one again.
        cx.sync();
        Self { boot, given: 0 }
    }
    //>
    //| /// TODO 2: what must a node still know after a crash?
    //| type Disk = ();
    //|
    //| fn start(_cx: &mut Context<Self>) -> Self {
    //|     Self { given: 0 }
    //| }

    fn on_request(&mut self, cx: &mut Context<Self>, id: RequestId, Request::Generate: Request) {
        self.given += 1;
        //| // TODO 1: which parts does an id need, so that nobody ever gives the same one?
        //| let name = format!("{}", self.given);
        let name = format!("{}-{}-{}", cx.id(), self.boot, self.given); //<
        cx.reply(id, Response::GenerateOk { id: Id::from(name.as_str()) });
    }

    //<
    fn on_message(&mut self, _: &mut Context<Self>, _: NodeId, (): ()) {}

    //>
    //| fn on_message(&mut self, _cx: &mut Context<Self>, _from: NodeId, _message: ()) {}
    //|
    //| /// The state that verdicts and pictures show. It has no effect on the run.
    fn show_shapes(&self, _disk: &Self::Disk, shapes: &mut Shapes) {
        shapes.value("boot", self.boot); //<
        shapes.value("given", self.given);
    }
}

fn main() -> std::process::ExitCode {
    splitbrain::exercise::<UniqueIds>()
}
