//! Exactly once with a memory that does not grow: each gateway makes one call at a time, so the
//! server has to remember only the last call of each gateway.
//!
//! Requests that arrive during a call wait, and go into the next call together. The server ignores
//! a call if it has already counted a later one of the same gateway.

use std::collections::BTreeMap;
use std::time::Duration;

use serde::{Deserialize, Serialize};
use splitbrain::workload::g_counter::{self, Request, Response};
use splitbrain::{Context, Node, NodeId, RequestId, Shapes, Wal, ms};

/// The node that has the counter.
const SERVER: NodeId = NodeId(0);
/// How long a gateway waits for an answer before it sends the call again.
const RETRY: Duration = ms(60);

#[derive(Clone, PartialEq, Eq, Hash, Debug)]
struct OneByOne {
    /// The number of the last call.
    number: Number,
    /// The requests in this call. Empty if the call was answered.
    asked: Vec<Asked>,
    /// The requests for the next call.
    waiting: Vec<Asked>,
}

/// A client's request, and the amount to add; `None` for a read.
type Asked = (RequestId, Option<u64>);

/// The gateway's boot number, and the number of the call since that boot. Later calls have larger
/// numbers.
#[derive(
    Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Default, Debug, Serialize, Deserialize,
)]
struct Number {
    boot: u64,
    call: u64,
}

#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Serialize, Deserialize)]
enum Message {
    /// To the server: add this amount, which may be 0.
    Ask { number: Number, add: u64 },
    /// Back to the gateway.
    Answer { number: Number, total: u64 },
}

#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
enum Timer {
    Retry,
}

/// The data on disk.
#[derive(Clone, PartialEq, Eq, Hash, Default, Debug)]
struct Kept {
    /// How many times this node has started.
    boots: u64,
    /// For the server: the sum, and the last call of each gateway in this sum.
    total: u64,
    last: BTreeMap<NodeId, Number>,
}

impl Node for OneByOne {
    type Api = g_counter::GCounter;
    type Message = Message;
    type Timer = Timer;
    type Disk = Wal<Kept, ()>;

    fn start(cx: &mut Context<Self>) -> Self {
        let mut kept = cx.disk.get().clone();
        kept.boots += 1;
        let number = Number { boot: kept.boots, call: 0 };
        cx.disk.set(kept);
        cx.sync();
        Self { number, asked: Vec::new(), waiting: Vec::new() }
    }

    fn on_request(&mut self, cx: &mut Context<Self>, client: RequestId, request: Request) {
        self.waiting.push(match request {
            Request::Add { delta } => (client, Some(delta)),
            Request::Read => (client, None),
        });
        self.call(cx);
    }

    fn on_message(&mut self, cx: &mut Context<Self>, from: NodeId, message: Message) {
        match message {
            Message::Ask { number, add } => {
                let mut kept = cx.disk.get().clone();
                let last = kept.last.entry(from).or_default();
                if add > 0 && number > *last {
                    *last = number;
                    kept.total += add;
                    cx.disk.set(kept);
                    cx.sync();
                }
                cx.send(from, Message::Answer { number, total: cx.disk.get().total });
            }
            Message::Answer { number, total } if number == self.number => {
                for (client, add) in std::mem::take(&mut self.asked) {
                    cx.reply(
                        client,
                        match add {
                            Some(_) => Response::AddOk,
                            None => Response::ReadOk { value: total },
                        },
                    );
                }
                cx.cancel_timer(Timer::Retry);
                self.call(cx);
            }
            Message::Answer { .. } => {} // a second answer to an earlier call
        }
    }

    fn on_timer(&mut self, cx: &mut Context<Self>, Timer::Retry: Timer) {
        self.ask(cx);
    }

    fn show_shapes(&self, disk: &Self::Disk, shapes: &mut Shapes) {
        shapes.value("total", disk.get().total);
        shapes.value("open calls", self.asked.len());
    }
}

impl OneByOne {
    /// Makes the next call, if there are requests for it and no other call is open.
    fn call(&mut self, cx: &mut Context<Self>) {
        if self.asked.is_empty() && !self.waiting.is_empty() {
            self.asked = std::mem::take(&mut self.waiting);
            self.number.call += 1;
            self.ask(cx);
        }
    }

    /// Sends the open call, for the first time or again.
    fn ask(&self, cx: &mut Context<Self>) {
        let add = self.asked.iter().filter_map(|(_, add)| *add).sum();
        cx.send(SERVER, Message::Ask { number: self.number, add });
        cx.set_timer(Timer::Retry, RETRY);
    }
}

fn main() -> std::process::ExitCode {
    splitbrain::exercise::<OneByOne>()
}
