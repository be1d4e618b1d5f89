//! Unique ids: no id is ever given twice.
//!
//! Read README.md in this folder first. There are two TODOs.

use splitbrain::workload::unique_ids::{self, Id, Request, Response};
use splitbrain::{Context, Node, NodeId, RequestId, Shapes};

/// The state of a node.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
struct UniqueIds {
    /// How many ids this node has given.
    given: u64,
}

impl Node for UniqueIds {
    type Api = unique_ids::UniqueIds;
    type Message = ();
    type Timer = ();
    /// TODO 2: what must a node still know after a crash?
    type Disk = ();

    fn start(_cx: &mut Context<Self>) -> Self {
        Self { given: 0 }
    }

    fn on_request(&mut self, cx: &mut Context<Self>, id: RequestId, Request::Generate: Request) {
        self.given += 1;
        // TODO 1: which parts does an id need, so that nobody ever gives the same one?
        let name = format!("{}", self.given);
        cx.reply(id, Response::GenerateOk { id: Id::from(name.as_str()) });
    }

    fn on_message(&mut self, _cx: &mut Context<Self>, _from: NodeId, _message: ()) {}

    /// The state that verdicts and pictures show. It has no effect on the run.
    fn show_shapes(&self, _disk: &Self::Disk, shapes: &mut Shapes) {
        shapes.value("given", self.given);
    }
}

fn main() -> std::process::ExitCode {
    splitbrain::exercise::<UniqueIds>()
}
