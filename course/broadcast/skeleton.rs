//! Broadcast: every number that one node receives must reach all nodes.
//!
//! Read README.md in this folder first. There are four TODOs.

use std::collections::BTreeSet;

use serde::{Deserialize, Serialize};
use splitbrain::workload::broadcast::{self, Request, Response};
use splitbrain::{Context, Node, NodeId, RequestId, Shapes, Wal};

/// The state of a node.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
struct Broadcast {
    known: BTreeSet<u64>,
}

/// The messages between nodes. TODO 1: how does a node learn that its message arrived?
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Serialize, Deserialize)]
enum Message {
    Tell { messages: BTreeSet<u64> },
}

/// The timers of a node. TODO 2: there are none yet.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
enum Timer {}

impl Node for Broadcast {
    type Api = broadcast::Broadcast;
    type Message = Message;
    type Timer = Timer;
    /// A log of the known numbers. TODO 3: nothing is written to it yet.
    type Disk = Wal<(), u64>;

    fn start(_cx: &mut Context<Self>) -> Self {
        Self { known: BTreeSet::new() }
    }

    fn on_request(&mut self, cx: &mut Context<Self>, id: RequestId, request: Request) {
        match request {
            Request::Topology { .. } => cx.reply(id, Response::TopologyOk),
            Request::Read => {
                cx.reply(id, Response::ReadOk { messages: self.known.iter().copied().collect() });
            }
            Request::Broadcast { message } => {
                self.known.insert(message);
                // TODO 4: this is sent once. Send it until each peer has confirmed it.
                cx.broadcast(Message::Tell { messages: BTreeSet::from([message]) });
                cx.reply(id, Response::BroadcastOk);
            }
        }
    }

    fn on_message(&mut self, _cx: &mut Context<Self>, _from: NodeId, message: Message) {
        match message {
            Message::Tell { messages } => self.known.extend(messages),
        }
    }

    fn on_timer(&mut self, _cx: &mut Context<Self>, timer: Timer) {
        match timer {}
    }

    /// The state that verdicts and pictures show. It has no effect on the run.
    fn show_shapes(&self, _disk: &Self::Disk, shapes: &mut Shapes) {
        shapes.table("known", self.known.iter().map(|value| (value, "yes")));
    }
}

fn main() -> std::process::ExitCode {
    splitbrain::exercise::<Broadcast>()
}
