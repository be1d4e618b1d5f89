//! Counter: every node counts, and in the end all show the same sum.
//!
//! Read README.md in this folder first. There are four TODOs.

use serde::{Deserialize, Serialize};
use splitbrain::workload::pn_counter::{self, Request, Response};
use splitbrain::{Context, Node, NodeId, RequestId, Shapes, Wal};

#[derive(Clone, PartialEq, Eq, Hash, Debug)]
struct Counter {
    /// TODO 1: which node has counted how much?
    value: i64,
}

/// TODO 2: what do the nodes send to each other?
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Serialize, Deserialize)]
enum Message {}

/// TODO 3: when do they send it?
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
enum Timer {}

impl Node for Counter {
    type Api = pn_counter::PnCounter;
    type Message = Message;
    type Timer = Timer;
    /// A register. TODO 4: what must survive a crash?
    type Disk = Wal<i64, ()>;

    fn start(cx: &mut Context<Self>) -> Self {
        Self { value: *cx.disk.get() }
    }

    fn on_request(&mut self, cx: &mut Context<Self>, id: RequestId, request: Request) {
        match request {
            Request::Add { delta } => {
                self.value += delta;
                cx.disk.set(self.value);
                cx.sync();
                cx.reply(id, Response::AddOk);
            }
            Request::Read => cx.reply(id, Response::ReadOk { value: self.value }),
        }
    }

    fn on_message(&mut self, _cx: &mut Context<Self>, _from: NodeId, message: Message) {
        match message {}
    }

    fn on_timer(&mut self, _cx: &mut Context<Self>, timer: Timer) {
        match timer {}
    }

    /// The state that verdicts and pictures show. It has no effect on the run.
    fn show_shapes(&self, _disk: &Self::Disk, shapes: &mut Shapes) {
        // Once you have a map, show it with `shapes.table("name", rows)`.
        shapes.value("value", self.value);
    }
}

fn main() -> std::process::ExitCode {
    splitbrain::exercise::<Counter>()
}
