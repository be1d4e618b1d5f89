//! Exactly once: a counter on one node, and gateways that must not count twice.
//!
//! Read README.md in this folder first. There are four TODOs.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};
use splitbrain::workload::g_counter::{self, Request, Response};
use splitbrain::{Context, Node, NodeId, RequestId, Shapes};

/// The node that has the counter.
const SERVER: NodeId = NodeId(0);

#[derive(Clone, PartialEq, Eq, Hash, Debug)]
struct ExactlyOnce {
    /// Server: the sum.
    total: u64,
    /// Gateway: how many calls it has made.
    calls: u64,
    /// Gateway: the calls that are not answered, by their numbers.
    open: BTreeMap<u64, Call>,
}

/// A client's request on its way to the server.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
struct Call {
    client: RequestId,
    request: Request,
}

#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Serialize, Deserialize)]
enum Message {
    /// To the server. TODO 2: how does the server recognise a call that it has seen before?
    Ask { number: u64, request: Request },
    /// Back to the gateway. TODO 4: is it the answer to a call that was made since the last crash?
    Answer { number: u64, total: u64 },
}

/// TODO 1: a call or its answer may be lost. Who notices it, and when?
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
enum Timer {}

impl Node for ExactlyOnce {
    type Api = g_counter::GCounter;
    type Message = Message;
    type Timer = Timer;
    /// TODO 3: which data must survive a crash, and which parts of it must not survive alone?
    type Disk = ();

    fn start(_cx: &mut Context<Self>) -> Self {
        Self { total: 0, calls: 0, open: BTreeMap::new() }
    }

    fn on_request(&mut self, cx: &mut Context<Self>, client: RequestId, request: Request) {
        self.calls += 1;
        // The server is a gateway, too: a node may send to itself.
        cx.send(SERVER, Message::Ask { number: self.calls, request: request.clone() });
        self.open.insert(self.calls, Call { client, request });
    }

    fn on_message(&mut self, cx: &mut Context<Self>, from: NodeId, message: Message) {
        match message {
            Message::Ask { number, request } => {
                if let Request::Add { delta } = request {
                    self.total += delta;
                }
                cx.send(from, Message::Answer { number, total: self.total });
            }
            Message::Answer { number, total } => self.on_answer(cx, number, total),
        }
    }

    fn on_timer(&mut self, _cx: &mut Context<Self>, timer: Timer) {
        match timer {}
    }

    /// The state that verdicts and pictures show. It has no effect on the run.
    fn show_shapes(&self, _disk: &Self::Disk, shapes: &mut Shapes) {
        shapes.value("total", self.total);
        shapes.value("open calls", self.open.len());
    }
}

impl ExactlyOnce {
    /// Gateway: passes the answer on to the client.
    fn on_answer(&mut self, cx: &mut Context<Self>, number: u64, total: u64) {
        if let Some(call) = self.open.remove(&number) {
            match call.request {
                Request::Add { .. } => cx.reply(call.client, Response::AddOk),
                Request::Read => cx.reply(call.client, Response::ReadOk { value: total }),
            }
        }
    }
}

fn main() -> std::process::ExitCode {
    splitbrain::exercise::<ExactlyOnce>()
}
