//! Efficient broadcast: 25 nodes, and few messages.
//!
//! Read README.md in this folder first. There are three TODOs.

use std::collections::BTreeSet;

use serde::{Deserialize, Serialize};
use splitbrain::workload::broadcast::{self, Request, Response};
use splitbrain::{Context, Node, NodeId, RequestId, Shapes, Wal};

/// All nodes send to the hub, and the hub sends to all. TODO 3: what if the hub is silent?
const HUB: NodeId = NodeId(0);

#[derive(Clone, PartialEq, Eq, Hash, Debug)]
struct Broadcast {
    /// The known values. All of them are on disk.
    known: BTreeSet<u64>,
}

#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Serialize, Deserialize)]
enum Message {
    /// Store these values.
    Tell { messages: BTreeSet<u64> },
}

#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
enum Timer {}

impl Node for Broadcast {
    type Api = broadcast::Broadcast;
    type Message = Message;
    type Timer = Timer;
    type Disk = Wal<(), u64>;

    fn start(cx: &mut Context<Self>) -> Self {
        Self { known: cx.disk.log().iter().copied().collect() }
    }

    fn on_request(&mut self, cx: &mut Context<Self>, id: RequestId, request: Request) {
        match request {
            Request::Topology { .. } => cx.reply(id, Response::TopologyOk),
            Request::Read => {
                cx.reply(id, Response::ReadOk { messages: self.known.iter().copied().collect() });
            }
            Request::Broadcast { message } => {
                let messages = BTreeSet::from([message]);
                self.learn(cx, &messages);
                // TODO 1: this is sent only once, and the message may be lost.
                // TODO 2: this is sent immediately. Which other values could go with it?
                if cx.id() == HUB {
                    cx.broadcast(Message::Tell { messages });
                } else {
                    cx.send(HUB, Message::Tell { messages });
                }
                cx.reply(id, Response::BroadcastOk);
            }
        }
    }

    fn on_message(&mut self, cx: &mut Context<Self>, _from: NodeId, message: Message) {
        match message {
            Message::Tell { messages } => {
                let is_new = !messages.is_subset(&self.known);
                self.learn(cx, &messages);
                if cx.id() == HUB && is_new {
                    cx.broadcast(Message::Tell { messages });
                }
            }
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

impl Broadcast {
    /// Keeps the new values. When this returns, they are on disk.
    fn learn(&mut self, cx: &mut Context<Self>, messages: &BTreeSet<u64>) {
        for message in messages {
            if self.known.insert(*message) {
                cx.disk.append(*message);
            }
        }
        cx.sync();
    }
}

fn main() -> std::process::ExitCode {
    splitbrain::exercise::<Broadcast>()
}
